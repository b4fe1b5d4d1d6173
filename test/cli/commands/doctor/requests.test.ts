// Tests that `doctor` does not blame the server for the time that requests spend on the network.
import { expect, test } from 'vitest'
import {
  type ClusterCheckDeps,
  checkLatency,
  checkLogin,
} from '../../../../src/cli/commands/doctor/requests.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

const roundTripMs = 600

/** Returns stubs of a distant cluster whose server needs `serverMs` for a read or a write. */
function distantCluster(serverMs: number): ClusterCheckDeps {
  const clock = createManualClock()
  const respond = async () => clock.advance(roundTripMs + serverMs)
  const auth = {
    authStatus: async () => ({ enabled: true }),
    userGet: async () => ({ roles: ['root'] }),
  }
  return {
    ctx: { isPasswordMissing: () => false, clock, globals: { dialTimeoutMs: 10_000 } },
    connection: { roundTripMs, kv: { range: respond, txn: respond }, auth },
    facts: { where: 'far:2379', user: 'root' },
  } as unknown as ClusterCheckDeps
}

test.each([
  ['read', 5, undefined],
  ['write', 5, undefined],
  ['read', 150, 'slowRead'],
  ['write', 150, 'slowWrite'],
] as const)('a %s that takes the server %i ms', async (operation, serverMs, problem) => {
  const [finding] = await checkLatency(distantCluster(serverMs), operation, { isRepeatable: false })
  expect(finding?.problem).toBe(problem)
  expect(finding?.seen).toContain(`${serverMs}.0 ms`)
})

test.each([
  [100, undefined],
  [1500, 'slowLogin'],
])('a login that takes the server %i ms', async (serverMs, problem) => {
  const [finding] = await checkLogin(distantCluster(0), 4 * roundTripMs + serverMs)
  expect(finding?.problem).toBe(problem)
})
