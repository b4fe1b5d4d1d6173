// This test restarts each member of a cluster under steady writes through all of them. It is the
// short form of `scripts/chaos/rolling-restarts.ts`.
import { expect, test } from 'vitest'
import { startProcessCluster } from '../support/servers/cluster.js'
import { runRollingRestarts } from '../support/workloads/rolling-restarts.js'

test('a rolling restart fails no write and applies none twice', async () => {
  const programs = ['tsctl', 'tsctl', 'tsctl'] as const
  const flags = ['--heartbeat-interval=50', '--election-timeout=1000']
  await using cluster = await startProcessCluster({ programs, flags })
  const result = await runRollingRestarts(cluster, { rounds: 1, writerCount: 6, writesBetween: 20 })
  expect(result.failures).toEqual({})
  expect(result.leaderRestarts).toBeGreaterThan(0)
})
