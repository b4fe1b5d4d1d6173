// This module describes the newest state of a continuous backup as a source for a recovery.
import { join } from 'node:path'
import { clusterId as deriveClusterId } from '../../storage/initial-cluster.js'
import { highestRevisionOf, lastSegment, readChain } from '../backup/chain/chain.js'
import { isRestorable } from '../backup/chain/ranges.js'
import { openStore, type StoreDeps } from '../backup/store/open-store.js'
import { haveOtherHistories } from '../salvage/sample.js'
import type { ReadMembers } from './read-members.js'
import { sampleBackup } from './sample-backup.js'
import type { BackupSource } from './sources.js'

/**
 * Returns the end of the newest history that can be restored. If its writes are not those of the
 * members, the histories before it follow. Throws if the backup cannot be read.
 */
export async function readBackupSources(
  path: string,
  { clusterId, members, sample }: Pick<ReadMembers, 'clusterId' | 'members' | 'sample'>,
  deps: StoreDeps,
): Promise<BackupSource[]> {
  const store = await openStore(path, deps)
  const chain = await readChain(store)
  // Only the WAL has the ID. It is derived from the first members, who may still be the members.
  const ids = members.map(({ id }) => id)
  const ownId = clusterId ?? (ids.length > 0 ? deriveClusterId(ids) : undefined)
  const sources: BackupSource[] = []
  for (const history of chain.histories.toReversed()) {
    const range = history.ranges.findLast(isRestorable)
    if (range === undefined) continue
    const snapshot = history.coverages.at(-1)?.snapshot
    const backupId = lastSegment(history)?.header.clusterId
    const hasOwnId = backupId !== undefined && BigInt(`0x${backupId}`) === ownId
    const hasOtherWrites =
      hasOwnId && haveOtherHistories(await sampleBackup(store, history.coverages, sample), sample)
    sources.push({
      kind: 'backup',
      path,
      moment: `h${history.number}:${range.to}`,
      revision: range.to,
      timeMs: range.toTime,
      snapshotPath: snapshot && !/^s3:/i.test(path) ? join(path, snapshot.file) : undefined,
      highestRevision: highestRevisionOf(chain),
      relation: hasOtherWrites ? 'otherHistory' : hasOwnId ? 'sameHistory' : 'unknown',
    })
    if (!hasOtherWrites) break
  }
  return sources
}
