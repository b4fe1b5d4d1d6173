// This module describes a continuous backup as sources for a recovery: the end of its newest
// history, and of each earlier one that may be the right one instead.
import { join } from 'node:path'
import { isBucketPath } from '../../platform/files/url-scheme.js'
import { clusterId as deriveClusterId } from '../../storage/initial-cluster.js'
import { highestRevisionOf, lastSegment, readChain } from '../backup/chain/chain.js'
import { type History, isRestorable, type RestorableRange } from '../backup/chain/ranges.js'
import { findWipedHistories } from '../backup/chain/wiped-histories.js'
import { openStore, type StoreDeps } from '../backup/store/open-store.js'
import { haveOtherHistories } from '../salvage/sample.js'
import type { ReadMembers } from './read-members.js'
import { sampleBackup } from './sample-backup.js'
import type { BackupSource } from './sources.js'

interface Candidate {
  readonly history: History
  readonly range: RestorableRange
  readonly hasOwnId: boolean
  /** Whether it has the members' writes. It is undefined if they have no revision in common. */
  readonly agrees: boolean | undefined
}

/** Returns the sources, with the most likely one first. Throws if the backup cannot be read. */
export async function readBackupSources(
  path: string,
  { clusterId, members, sample }: Pick<ReadMembers, 'clusterId' | 'members' | 'sample'>,
  deps: StoreDeps,
): Promise<BackupSource[]> {
  const store = await openStore(path, deps)
  const chain = await readChain(store)
  const wiped = findWipedHistories(chain)
  // Only the WAL has the ID. It is derived from the first members, who may still be the members.
  const ids = members.map(({ id }) => id)
  const ownId = clusterId ?? (ids.length > 0 ? deriveClusterId(ids) : undefined)
  const candidates: Candidate[] = []
  for (const history of chain.histories.toReversed()) {
    const range = history.ranges.findLast(isRestorable)
    const isNeeded = wiped.includes(history) || candidates.every(({ agrees }) => agrees === false)
    if (range === undefined || !isNeeded) continue
    const backupId = lastSegment(history)?.header.clusterId
    const hasOwnId = backupId !== undefined && BigInt(`0x${backupId}`) === ownId
    const writes = hasOwnId ? await sampleBackup(store, history.coverages, sample) : []
    const agrees = writes.length === 0 ? undefined : !haveOtherHistories(writes, sample)
    candidates.push({ history, range, hasOwnId, agrees })
  }

  // The revisions of only one history can be compared with those of the members.
  const chosen =
    candidates.find(({ agrees }) => agrees) ??
    (wiped.length === 0
      ? candidates.find(({ agrees }) => agrees === undefined)
      : candidates.find(({ history }) => sample.length === 0 && history === wiped[0]))
  const relationOf = (candidate: Candidate): BackupSource['relation'] => {
    if (candidate === chosen) return candidate.hasOwnId ? 'sameHistory' : 'unknown'
    return chosen !== undefined || candidate.agrees === false ? 'otherHistory' : 'unknown'
  }
  return candidates
    .toSorted((a, b) => Number(b === chosen) - Number(a === chosen))
    .map((candidate) => {
      const { history, range } = candidate
      const snapshot = history.coverages.at(-1)?.snapshot
      return {
        kind: 'backup',
        name: candidates.length > 1 ? `${path}@h${history.number}` : path,
        path,
        moment: `h${history.number}:${range.to}`,
        revision: range.to,
        timeMs: range.toTime,
        snapshotPath: snapshot && !isBucketPath(path) ? join(path, snapshot.file) : undefined,
        highestRevision: highestRevisionOf(chain),
        relation: relationOf(candidate),
        hasDiverged: candidate === candidates[0] && candidate.agrees === false,
      }
    })
}
