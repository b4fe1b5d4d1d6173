// prune.ts: what of a backup can go when only so much of the past is wanted: the oldest snapshots,
// each with the changes up to the next one. What is left is as good as before for all the time
// since. The newest snapshot stays, and the one that was compared with the cluster last.
import type { Chain } from './chain.js'
import { indexedName, kindOf } from './file-names.js'
import type { Proof } from './proof.js'
import type { StoredFile } from './store.js'

/** Every moment since `time`, in milliseconds since 1970, can still be read afterwards. */
export function prunable(
  { runs, stored }: Chain,
  { time, proof }: { time: number; proof: Proof | undefined },
): StoredFile[] {
  const snapshots = runs.flatMap((run) => run.snapshots.map((snapshot) => ({ run, snapshot })))
  const proved = snapshots.findIndex(({ snapshot }) => snapshot.file === proof?.snapshot)
  const needed = snapshots.findLastIndex(({ snapshot }) => snapshot.time <= time)
  const kept = snapshots[proved < 0 ? needed : Math.min(proved, needed)]
  if (kept === undefined) return []
  const { run, snapshot } = kept
  // The file that names the snapshot stands for its being finished.
  const first = run.files.find(({ begin, last }) => {
    return last > snapshot.revision || begin.snapshot?.file === snapshot.file
  })
  return stored.filter(({ name }) => {
    const isOfSnapshot = kindOf(indexedName(name)) === 'db'
    return name < (isOfSnapshot ? snapshot.file : (first?.name ?? ''))
  })
}
