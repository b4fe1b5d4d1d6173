// This test runs six rounds of the chaos test on three real processes. `npx tsx
// scripts/chaos/cluster.ts` runs it for longer.
import { expect, test } from 'vitest'
import { startProcessCluster } from '../support/servers/cluster.js'
import { seededRandom } from '../support/values/seeded-random.js'
import { runChaos } from '../support/workloads/chaos.js'

test('responses stay linearizable while members and clients are killed, suspended and lose disks', async () => {
  const flags = ['--heartbeat-interval=50', '--election-timeout=500', '--snapshot-count=100']
  const more = ['--snapshot-catchup-entries=200', '--log-level=warn']
  await using cluster = await startProcessCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: [...flags, ...more],
  })
  const result = await runChaos(cluster, { rounds: 6, random: seededRandom(6) })
  expect(result.answered).toBeGreaterThan(100)
  expect(result).toMatchObject({ kills: 5, pauses: 1, lostDisks: 1 })
  expect(result.holds).toBeGreaterThan(1)
  expect(result.writes).toBeGreaterThan(10)
  expect(result.undecided).toBe(0)
})
