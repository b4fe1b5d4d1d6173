// This module fills the gaps of a key tree with records from pages that the tree does not
// reference: the children of a lost branch, and the old copies of leaves in free pages.
//
// A record never changes, so any copy of it is right. Free pages also hold records that a
// compaction has removed, however, and nothing shows that a compacted range is complete. Such a
// range is filled as well as possible, but it stays among the unverified ones.
import { compareRevisions, type Revision } from '../../../storage/mvcc/key-index.js'
import { mergeRanges, type RevisionRange } from '../report.js'
import { firstOf, isSuccessor, type KeyLeaf, lastOf, revisionBefore } from './key-leaf.js'
import { type KeyTree, origin } from './key-tree.js'
import type { KeyRecord, LeafStore } from './leaf-store.js'

/** The records that the database still has. */
export interface KeyHistory {
  readonly leaves: readonly KeyLeaf[]
  /** The revisions whose records may be missing, or may have been removed by a compaction. */
  readonly gaps: readonly RevisionRange[]
}

export interface FillDeps {
  readonly store: LeafStore
  /** All intact leaves of the file, ordered by their first record. */
  readonly allLeaves: readonly KeyLeaf[]
  readonly compactRevision: number
  /** Returns whether a compaction is known to have removed the record. */
  isObsolete(record: KeyRecord): boolean
}

const endOfHistory: Revision = { main: Number.POSITIVE_INFINITY, sub: 0 }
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
  { store, compactRevision, isObsolete }: FillDeps,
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
    if (isSuccessor(previous, next) && (isInOneLeaf || next.sub > 0)) return
    const from = Math.max(previous.main, lowest, compactRevision + 1)
    if (from <= revisionBefore(next)) gaps.push({ from, to: revisionBefore(next) })
  }

  for (await sweep.seek(start); ; ) {
    const found = await sweep.next(end)
    if (found === undefined) break
    const { record } = found
    if (record.main <= compactRevision && (found.isOmitted || isObsolete(record))) continue
    checkAdjacent(record, found)
    if (found.hasDifferentCopy) gaps.push({ from: record.main, to: record.main })
    previous = record
    pending.push(record)
    pendingBytes += record.key.length + record.value.length
    if (pendingBytes < pendingBytesMax) continue
    leaves.push(...(await store.append(pending)))
    pending = []
    pendingBytes = 0
  }
  checkAdjacent(end, { isInOneLeaf: sweep.continuesWith(end) })
  return { leaves: leaves.concat(await store.append(pending)), gaps }
}

interface FoundRecord {
  readonly record: KeyRecord
  /** Whether one leaf has both this record and the one that was written before it. */
  readonly isInOneLeaf: boolean
  /** Whether some leaf has earlier and later records, but not this one. */
  readonly isOmitted: boolean
  readonly hasDifferentCopy: boolean
}

interface LeafCursor {
  readonly records: readonly KeyRecord[]
  index: number
}

const currentOf = ({ records, index }: LeafCursor): Revision => records[index] ?? endOfHistory

/** Merges the records of overlapping leaves in revision order. It only moves forward. */
class LeafSweep {
  readonly #deps: FillDeps
  #nextLeaf = 0
  /** The leaves that have begun and not yet ended. */
  #cursors: LeafCursor[] = []

  constructor(deps: FillDeps) {
    this.#deps = deps
  }

  /** Skips the records before `start`. */
  async seek(start: Revision): Promise<void> {
    for (; compareRevisions(this.#nextLeafStart(), start) < 0; this.#nextLeaf++) {
      const leaf = this.#deps.allLeaves[this.#nextLeaf]
      if (leaf !== undefined && compareRevisions(lastOf(leaf), start) >= 0) await this.#open(leaf)
    }
    for (const cursor of this.#cursors) {
      while (compareRevisions(currentOf(cursor), start) < 0) cursor.index++
    }
  }

  /** Returns the next record, or undefined if there is none before `end`. */
  async next(end: Revision): Promise<FoundRecord | undefined> {
    this.#cursors = this.#cursors.filter(({ records, index }) => index < records.length)
    let lowest = this.#nextLeafStart()
    for (const cursor of this.#cursors) {
      if (compareRevisions(currentOf(cursor), lowest) < 0) lowest = currentOf(cursor)
    }
    if (lowest === endOfHistory || compareRevisions(lowest, end) >= 0) return undefined
    while (compareRevisions(this.#nextLeafStart(), lowest) === 0) {
      const leaf = this.#deps.allLeaves[this.#nextLeaf++]
      if (leaf !== undefined) await this.#open(leaf)
    }
    const isInOneLeaf = this.continuesWith(lowest)
    const [record, ...copies] = this.#cursors
      .filter((cursor) => compareRevisions(currentOf(cursor), lowest) === 0)
      .map((cursor) => cursor.records[cursor.index++])
    if (record === undefined) return undefined
    const isOmitted = copies.length + 1 < this.#cursors.length
    const hasDifferentCopy = copies.some((copy) => !copy?.value.equals(record.value))
    return { record, isInOneLeaf, isOmitted, hasDifferentCopy }
  }

  /** Returns whether a leaf has `revision` next, directly after its predecessor. */
  continuesWith(revision: Revision): boolean {
    return this.#cursors.some(({ records, index }) => {
      const previous = records[index - 1]
      const current = records[index]
      if (previous === undefined || current === undefined) return false
      return compareRevisions(current, revision) === 0 && isSuccessor(previous, current)
    })
  }

  #nextLeafStart(): Revision {
    const leaf = this.#deps.allLeaves[this.#nextLeaf]
    return leaf === undefined ? endOfHistory : firstOf(leaf)
  }

  async #open(leaf: KeyLeaf): Promise<void> {
    this.#cursors.push({ records: await this.#deps.store.readRecords(leaf), index: 0 })
  }
}
