// `LeafSweep` merges the records of overlapping leaves in revision order. It only moves forward.
import { compareRevisions, type Revision } from '../../../storage/mvcc/key-index.js'
import { firstOf, isSuccessor, type KeyLeaf, lastOf } from './key-leaf.js'
import type { KeyRecord, LeafStore } from './leaf-store.js'

export interface SweepDeps {
  readonly store: LeafStore
  /** All intact leaves of the file, ordered by their first record. */
  readonly allLeaves: readonly KeyLeaf[]
}

export const endOfHistory: Revision = { main: Number.POSITIVE_INFINITY, sub: 0 }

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

const hasRecords = ({ records, index }: LeafCursor): boolean => index < records.length
const currentOf = ({ records, index }: LeafCursor): Revision => records[index] ?? endOfHistory

export class LeafSweep {
  readonly #deps: SweepDeps
  #nextLeaf = 0
  /** The leaves that have begun and not yet ended. */
  #cursors: LeafCursor[] = []

  constructor(deps: SweepDeps) {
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

  /** Skips and returns the next leaf, if it ends before `end` and overlaps no other one. */
  takeSeparateLeaf(end: Revision): KeyLeaf | undefined {
    const leaf = this.#deps.allLeaves[this.#nextLeaf]
    const following = this.#deps.allLeaves[this.#nextLeaf + 1]
    if (leaf === undefined || this.#cursors.some(hasRecords)) return undefined
    const last = lastOf(leaf)
    if (compareRevisions(last, end) >= 0) return undefined
    if (following !== undefined && compareRevisions(last, firstOf(following)) >= 0) return undefined
    this.#nextLeaf++
    return leaf
  }

  /** Returns the next record, or undefined if there is none before `end`. */
  async next(end: Revision): Promise<FoundRecord | undefined> {
    this.#cursors = this.#cursors.filter(hasRecords)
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
