// This module fills the gaps of a key tree with records from pages that the tree does not
// reference: the children of a lost branch, and the old copies of leaves in free pages.
//
// A record never changes, so any copy of it is right. Free pages also hold records that a
// compaction has removed, however, and nothing shows that a compacted range is complete. Such a
// range is filled as well as possible, but it stays among the unverified ones.
import type { Revision } from '../../../storage/mvcc/key-index.js'
import { mergeRanges, type RevisionRange } from '../report.js'
import { firstOf, isSuccessor, type KeyLeaf, lastOf, revisionBefore } from './key-leaf.js'
import { type KeyTree, origin } from './key-tree.js'
import type { KeyRecord } from './leaf-store.js'
import { endOfHistory, LeafSweep, type SweepDeps } from './leaf-sweep.js'
import type { ObsoleteRecords } from './obsolete-records.js'

/** The records that the database still has. */
export interface KeyHistory {
  readonly leaves: readonly KeyLeaf[]
  /** The revisions whose records may be missing, or may have been removed by a compaction. */
  readonly gaps: readonly RevisionRange[]
}

interface FillDeps extends SweepDeps {
  readonly compactRevision: number
  readonly obsolete: ObsoleteRecords
  /** The last sub-revision of the revisions for which it is known. */
  readonly revisionEnds: ReadonlyMap<number, number>
}

const pendingBytesMax = 1024 * 1024

export async function fillGaps(tree: KeyTree, deps: FillDeps): Promise<KeyHistory> {
  const parts: KeyHistory[] = []
  const sweep = new LeafSweep(deps)
  let copiedCount = 0
  for (const { position, first } of tree.gaps) {
    parts.push({ leaves: tree.leaves.slice(copiedCount, position), gaps: [] })
    copiedCount = position
    const previous = tree.leaves[position - 1]
    const next = tree.leaves[position]
    const after = previous ? lastOf(previous) : origin
    parts.push(
      await fillGap({ after, first, end: next ? firstOf(next) : endOfHistory }, sweep, deps),
    )
  }
  return {
    leaves: parts.flatMap(({ leaves }) => leaves).concat(tree.leaves.slice(copiedCount)),
    gaps: mergeRanges(parts.flatMap(({ gaps }) => gaps)),
  }
}

/** Collects the records between `after` and `end`, of which `first` is the first if it is known. */
async function fillGap(
  { after, first, end }: { after: Revision; first: Revision | undefined; end: Revision },
  sweep: LeafSweep,
  { store, compactRevision, obsolete, revisionEnds }: FillDeps,
): Promise<KeyHistory> {
  const leaves: KeyLeaf[] = []
  const gaps: RevisionRange[] = []
  let pending: KeyRecord[] = []
  let pendingBytes = 0
  // A stale branch can name a first record that is too late, so the name must be plausible.
  const isFirstKnown =
    first !== undefined && (first.main <= compactRevision + 1 || isSuccessor(after, first))
  const start = isFirstKnown ? first : { main: after.main, sub: after.sub + 1 }
  const lowest = Math.max(start.main, 2)
  gaps.push({ from: lowest, to: Math.min(compactRevision, revisionBefore(end)) })
  let previous = after

  function checkAdjacent(next: Revision, { isInOneLeaf }: { isInOneLeaf: boolean }): void {
    // At the end of a leaf, a revision may have had further records in a leaf that is lost.
    const isComplete =
      isInOneLeaf || next.sub > 0 || revisionEnds.get(previous.main) === previous.sub
    if (isComplete && isSuccessor(previous, next)) return
    const from = Math.max(previous.main, lowest, compactRevision + 1)
    if (from <= revisionBefore(next)) gaps.push({ from, to: revisionBefore(next) })
  }

  async function flush(): Promise<void> {
    leaves.push(...(await store.append(pending)))
    pending = []
    pendingBytes = 0
  }

  await sweep.seek(start)
  for (;;) {
    // Most leaves have no other copy, and are used as they are.
    const leaf = sweep.takeSeparateLeaf(end)
    if (leaf !== undefined) {
      if (pending.length > 0) await flush()
      checkAdjacent(firstOf(leaf), { isInOneLeaf: false })
      if (leaf.lastSkipped > compactRevision)
        gaps.push({ from: leaf.firstMain, to: leaf.lastSkipped })
      if (!obsolete.leaves.has(leaf)) leaves.push(leaf)
      else leaves.push(...(await store.filter(leaf, (record) => !obsolete.has(record))))
      previous = lastOf(leaf)
      continue
    }
    const found = await sweep.next(end)
    if (found === undefined) break
    const { record } = found
    if ((record.main <= compactRevision && found.isOmitted) || obsolete.has(record)) continue
    checkAdjacent(record, found)
    if (found.hasDifferentCopy) gaps.push({ from: record.main, to: record.main })
    previous = record
    pending.push(record)
    pendingBytes += record.key.length + record.value.length
    if (pendingBytes >= pendingBytesMax) await flush()
  }
  checkAdjacent(end, { isInOneLeaf: sweep.continuesWith(end) })
  await flush()
  return { leaves, gaps }
}
