// Tests the verdict on a cluster's backup.
import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { readBackupHealth } from '../../../../src/data/keyspace/backups/backup-health.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'

test('a backup is current until it falls behind, is overtaken or loses its snapshot', async () => {
  await using cluster = await startBackedUpCluster()
  await using other = await startBackedUpCluster()
  let now = systemClock.wall()
  const clock = { ...systemClock, wall: () => now }
  const health = (connection = cluster.connection) =>
    readBackupHealth(
      { files, clock, connection, timeoutMs: 60_000, openBucket: () => expect.unreachable() },
      cluster.folder,
    )
  expect(await health()).toMatchObject({ state: 'unreadable' })
  await cluster.record(() => cluster.put('a', '1'))
  const end = systemClock.wall()
  now = (await health()).reach?.toTime ?? 0
  expect(await health()).toMatchObject({ state: 'current', reach: { revision: 2 } })
  expect(await health(other.connection)).toMatchObject({ state: 'wiped' })
  await other.put('a', 'other')
  expect(await health(other.connection)).toMatchObject({ state: 'otherHistory' })

  const reachedTime = now
  now = end + 61_000
  expect((await health()).summary).toMatch(/ has stopped; it covers the time from .* revision 2$/)

  now = reachedTime
  await cluster.put('a', '2')
  await cluster.put('a', '3')
  expect(await health()).toMatchObject({ state: 'current' })
  await cluster.compact()
  expect((await health()).summary).toContain(
    'has stopped, and since then the cluster has compacted revisions',
  )

  const snapshot = (await readdir(cluster.folder)).find((name) => name.endsWith('.db'))
  await rm(path.join(cluster.folder, snapshot ?? 'none'))
  expect(await health()).toMatchObject({ state: 'unrestorable' })
})
