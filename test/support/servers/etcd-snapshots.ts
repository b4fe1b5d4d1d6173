// This module waits for the Raft snapshots of a real etcd. etcd writes them in the background, so
// the writes that cause one can be acknowledged long before it is on disk.
import { systemFiles } from '../../../src/platform/files/files.js'
import { silentLog } from '../../../src/platform/log.js'
import { readWalSnapshots } from '../../../src/storage/wal/reader.js'
import { eventually } from './cluster.js'
import type { RealEtcd } from './real-etcd.js'

/** Waits until the WAL records `count` snapshots, besides the empty one that begins every WAL. */
export async function waitForSnapshots(etcd: RealEtcd, count: number): Promise<void> {
  const options = { files: systemFiles, log: silentLog }
  await eventually(`${count} snapshots`, async () => {
    const positions = await readWalSnapshots(`${etcd.dir}/data/member/wal`, options)
    return positions.length > count ? true : undefined
  })
}
