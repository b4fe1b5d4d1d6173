// A short run of the backup chaos test. `npx tsx scripts/chaos/backup.ts` runs the long version.
import { expect, test } from 'vitest'
import { testDir } from '../../support/disks/test-dirs.js'
import { startProcessCluster } from '../../support/servers/cluster.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { folderTarget, runBackupChaos } from './chaos.js'

test('a backup matches the cluster while members and the backup agent are being killed', async () => {
  await using cluster = await startProcessCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: ['--heartbeat-interval=50', '--election-timeout=500', '--log-level=warn'],
  })
  const folder = testDir()
  const random = seededRandom(5)
  const report = await runBackupChaos(cluster, { ...folderTarget(folder), writes: 100, random })
  expect(report.problems).toEqual([])
  expect(report.sameStates + report.statesInGaps).toBe(report.states)
  expect(report.sameHashes + report.hashesInGaps).toBe(report.hashes)
  expect(report.sameStates).toBeGreaterThan(20)
  expect(Math.min(report.memberKills, report.followerKills, report.compactions)).toBeGreaterThan(0)
})
