// Tests which connection a `Pool` chooses when it avoids all of its servers.
import { expect, test } from 'vitest'
import type { ClientSession } from '../../../../src/protocol/grpc/client/client-session.js'
import { Pool } from '../../../../src/protocol/grpc/client/pool.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

const sessionOn = (port: number) =>
  ({
    address: { host: '127.0.0.1', port },
    state: 'ready',
    hasCapacity: true,
    acceptsCalls: true,
  }) as ClientSession

test.each([
  ['failed earlier is preferred', { keepsRejecting: false }, 'first'],
  ['keeps rejecting calls comes last', { keepsRejecting: true }, 'second'],
] as const)('a server that %s', (_, options, expected) => {
  const sessions = { first: sessionOn(1), second: sessionOn(2) }
  const clock = createManualClock()
  const pool = new Pool({
    addresses: Object.values(sessions).map(({ address }) => address),
    clock,
    open: () => expect.unreachable(),
  })
  for (const session of Object.values(sessions)) pool.add(session)
  pool.avoid(sessions.first.address, options)
  clock.advance(1)
  pool.avoid(sessions.second.address)
  const chosen = Array.from({ length: 20 }, () => pool.next()).filter((one) => one !== undefined)
  expect(new Set(chosen)).toEqual(new Set([sessions[expected]]))
})
