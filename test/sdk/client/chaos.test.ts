// This is the short form of scripts/chaos-client.ts: one real etcd with authentication, and one
// round for each fault that concerns logins or restores.
import { expect, test } from 'vitest'
import { seededRandom } from '../../support/cutting-proxy.js'
import { describeWithEtcd } from '../../support/real-etcd.js'
import { allowSlowTests } from '../../support/timeouts.js'
import { runClientChaos } from './chaos.js'

allowSlowTests()

describeWithEtcd('programs with a user', () => {
  test.each(['simple', 'jwt'] as const)('recover from faults with %s tokens', async (tokens) => {
    const errorCounts = await runClientChaos({
      program: 'etcd',
      memberCount: 1,
      tokens,
      faults: ['restore', tokens === 'simple' ? 'permission' : 'password'],
      maxFaultMs: 200,
      random: seededRandom(1),
    })
    expect(errorCounts.historyChanged).toBeGreaterThan(0)
  })
})
