// These tests move a data directory between a real etcd and the bundled server.
// data-directory.scheduled.test.ts also kills the servers during writes.
import { rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { type Files, systemFiles } from '../../src/platform/files/files.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { AdvancingClock } from '../../src/sdk/test-server/clock.js'
import { checkDatabase } from '../../src/storage/bbolt/check.js'
import { openDatabase } from '../../src/storage/bbolt/reader.js'
import { decodeUint64, metaKey } from '../../src/storage/schema.js'
import { connected } from '../support/clients/connecting.js'
import { eventually } from '../support/servers/cluster.js'
import { copyLiveDataDir, startEmbedded } from '../support/servers/embedded.js'
import { installedClusterVersion } from '../support/servers/etcd-version.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { asRoot, changeMore, stateOf } from './moved-data.js'
import { fillEverything } from './whole-state.js'

/** Returns the index of the last entry that was applied to the database. */
async function readConsistentIndex(dbFile: string): Promise<number | undefined> {
  const database = await openDatabase(dbFile, { files: systemFiles })
  try {
    const index = await database.get('meta', metaKey.consistentIndex)
    return index && decodeUint64(index)
  } finally {
    await database.close()
  }
}

/**
 * The server waits ten times as long as a checkpoint took before it starts the next, which a busy
 * disk can extend beyond a minute. A copy of the directory also sees the data that is not synced.
 */
const unsyncedFiles: Files = {
  ...systemFiles,
  open: async (file, mode) => ({ ...(await systemFiles.open(file, mode)), sync: async () => {} }),
  syncDir: async () => {},
}

describeWithEtcd('a directory', () => {
  test('of a bundled server that is killed after an idle second has all data in its database', async () => {
    const clock = new AdvancingClock(systemClock)
    await using bundled = await startEmbedded({ clock, files: unsyncedFiles })
    const waitForCheckpoint = async () => {
      clock.shift(1_000)
      clock.runDueTimers()
      const { appliedIndex } = bundled.server.service.node
      await eventually(
        'a checkpoint',
        async () => (await readConsistentIndex(bundled.dbFile)) === appliedIndex || undefined,
      )
    }
    await using first = await connected(bundled.endpoint)
    await fillEverything(first, 2000)
    await waitForCheckpoint()
    await asRoot(bundled.endpoint, async ({ kv }) => {
      // The database already holds these revisions, so the compaction remains pending there.
      await kv.compact({ revision: String(bundled.server.service.store.revision - 2) })
      await kv.put({ key: Buffer.from('key/5'), value: Buffer.from('after the compaction') })
    })
    await waitForCheckpoint()
    const state = await stateOf(bundled.endpoint)

    await using etcd = await startRealEtcd()
    await etcd.stop()
    await rm(`${etcd.dir}/data`, { recursive: true })
    await copyLiveDataDir(bundled.dataDir, `${etcd.dir}/data`)
    await etcd.start()
    expect(await stateOf(etcd.endpoint)).toEqual(state)
    await asRoot(etcd.endpoint, changeMore)
    await etcd.stop()
    expect(
      (await checkDatabase(`${etcd.dir}/data/member/snap/db`, { files: systemFiles })).findings,
    ).toEqual([])
  })

  test('keeps its alarms and cluster version when it moves between servers', async () => {
    await using etcd = await startRealEtcd()
    const alarms = (endpoint: string) =>
      withConnection(endpoint, async ({ maintenance }) => (await maintenance.alarm({})).alarms)
    const raise = (endpoint: string, memberID: string) =>
      withConnection(endpoint, ({ maintenance }) =>
        maintenance.alarm({ action: 1, memberID, alarm: 1 }),
      )
    await raise(etcd.endpoint, '7')
    await etcd.stop()
    await using embedded = await startEmbedded({ dataDir: `${etcd.dir}/data` })
    expect(await alarms(embedded.endpoint)).toEqual([{ memberID: '7', alarm: 1 }])
    await raise(embedded.endpoint, '8')
    const { cluster } = await versionOf(embedded.endpoint)
    expect(cluster).toBe(installedClusterVersion)
    await embedded.stop()
    await etcd.start()
    expect((await alarms(etcd.endpoint)).map(({ memberID }) => memberID).sort()).toEqual(['7', '8'])
  })
})

async function withConnection<T>(
  endpoint: string,
  work: (to: Connection) => Promise<T>,
): Promise<T> {
  await using connection = await connected(endpoint)
  return await work(connection)
}

async function versionOf(endpoint: string): Promise<{ cluster: string }> {
  const response = await fetch(`http://${endpoint}/version`)
  const { etcdcluster } = (await response.json()) as { etcdcluster: string }
  return { cluster: etcdcluster }
}
