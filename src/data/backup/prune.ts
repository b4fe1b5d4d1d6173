// This module selects the files that a backup no longer needs for its retention period: the oldest
// snapshots, each with the changes up to the next snapshot. The newest snapshot is always kept. The
// snapshot that was last verified against the cluster is kept too, along with everything after it.
import type { Chain } from './chain.js'
import { fileKindOf, indexedFileName } from './file-names.js'
import type { StoredFile } from './store.js'
import type { Verification } from './verification-record.js'

/**
 * Returns the files that can be deleted while every point since `time` (milliseconds since the Unix
 * epoch) stays readable.
 */
export function prunableFiles(
  { runs, storedFiles }: Chain,
  { time, verification }: { time: number; verification: Verification | undefined },
): StoredFile[] {
  const snapshots = runs.flatMap((run) => run.snapshots.map((snapshot) => ({ run, snapshot })))
  const verifiedIndex = snapshots.findIndex(
    ({ snapshot }) => snapshot.file === verification?.snapshot,
  )
  const neededIndex = snapshots.findLastIndex(({ snapshot }) => snapshot.time <= time)
  const oldestKept =
    snapshots[verifiedIndex < 0 ? neededIndex : Math.min(verifiedIndex, neededIndex)]
  if (oldestKept === undefined) return []
  const { run, snapshot } = oldestKept
  // Keep the segment whose header names the snapshot, because that is what marks the snapshot as
  // complete.
  const firstKeptSegment = run.segments.find(({ header, lastRevision }) => {
    return lastRevision > snapshot.revision || header.snapshot?.file === snapshot.file
  })
  return storedFiles.filter(({ name }) => {
    const isSnapshotOrItsIndex = fileKindOf(indexedFileName(name)) === 'db'
    return name < (isSnapshotOrItsIndex ? snapshot.file : (firstKeptSegment?.name ?? ''))
  })
}
