// This module describes the newest state of a continuous backup as a source for a recovery.
import { join } from 'node:path'
import { clusterId as deriveClusterId } from '../../storage/initial-cluster.js'
import { highestRevisionOf, lastSegment, readChain } from '../backup/chain/chain.js'
import { isRestorable } from '../backup/chain/ranges.js'
import { openStore, type StoreDeps } from '../backup/store/open-store.js'
import type { ReadMembers } from './read-members.js'
import type { BackupSource } from './sources.js'

/** Returns undefined if the backup can restore nothing. Throws if it cannot be read. */
export async function readBackupSource(
  path: string,
  { clusterId, members }: Pick<ReadMembers, 'clusterId' | 'members'>,
  deps: StoreDeps,
): Promise<BackupSource | undefined> {
  const chain = await readChain(await openStore(path, deps))
  const history = chain.histories.findLast(({ ranges }) => ranges.some(isRestorable))
  const range = history?.ranges.findLast(isRestorable)
  if (history === undefined || range === undefined) return undefined
  // Only the WAL has the ID. It is derived from the first members, who may still be the members.
  const ids = members.map(({ id }) => id)
  const ownId = clusterId ?? (ids.length > 0 ? deriveClusterId(ids) : undefined)
  const snapshot = history.coverages.at(-1)?.snapshot
  const backupId = lastSegment(history)?.header.clusterId
  return {
    kind: 'backup',
    path,
    moment: `h${history.number}:${range.to}`,
    revision: range.to,
    timeMs: range.toTime,
    snapshotPath: snapshot && !/^s3:/i.test(path) ? join(path, snapshot.file) : undefined,
    highestRevision: highestRevisionOf(chain),
    isOfCluster: backupId !== undefined && BigInt(`0x${backupId}`) === ownId,
  }
}
