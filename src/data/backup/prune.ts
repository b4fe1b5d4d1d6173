// prune.ts: what of a backup can go when only so much of the past is wanted: the oldest snapshots,
// each with the changes up to the next one. What is left is as good as before for all the time
// since. The newest snapshot stays, and the one that was compared with the cluster last.
import type { Chain } from './chain.js'
import { fileKindOf, indexedFileName } from './file-names.js'
import type { StoredFile } from './store.js'
import type { Verification } from './verification-record.js'

/** Every moment since `time`, in milliseconds since 1970, can still be read afterwards. */
export function prunableFiles(
  { runs, stored }: Chain,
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
  // The file that names the snapshot stands for its being finished.
  const firstKeptSegment = run.segments.find(({ header, last }) => {
    return last > snapshot.revision || header.snapshot?.file === snapshot.file
  })
  return stored.filter(({ name }) => {
    const isSnapshotOrItsIndex = fileKindOf(indexedFileName(name)) === 'db'
    return name < (isSnapshotOrItsIndex ? snapshot.file : (firstKeptSegment?.name ?? ''))
  })
}
