// Tests which connection a `Pool` chooses when none of its servers is in good order.
import { expect, test } from 'vitest'
import type { ClientSession } from '../../../../src/protocol/grpc/client/client-session.js'
import { Pool } from '../../../../src/protocol/grpc/client/pool.js'
import { createManualClock } from '../../../support/manual-clock.js'

const sessionOn = (port: number, isStalled: boolean) =>
  ({
    address: { host: '127.0.0.1', port },
    state: 'ready',
    hasCapacity: true,
    acceptsCalls: true,
    isStalled,
  }) as ClientSession

test.each([
  ['a server that failed once', { keepsRejecting: false }, 'avoided'],
  ['a server that keeps rejecting calls', { keepsRejecting: true }, 'stalled'],
] as const)('between a stalled server and %s', (_, options, expected) => {
  const sessions = { avoided: sessionOn(1, false), stalled: sessionOn(2, true) }
  const pool = new Pool({
    addresses: Object.values(sessions).map(({ address }) => address),
    clock: createManualClock(),
    open: () => expect.unreachable(),
  })
  for (const session of Object.values(sessions)) pool.add(session)
  pool.avoid(sessions.avoided.address, options)
  const chosen = Array.from({ length: 20 }, () => pool.next()).filter((one) => one !== undefined)
  expect(new Set(chosen)).toEqual(new Set([sessions[expected]]))
})
