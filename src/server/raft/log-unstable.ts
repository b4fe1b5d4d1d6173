// `Unstable` holds the tail of the Raft log that may not be on disk yet.
//
// It contains the entries from `offset` on, and possibly a snapshot that replaces all earlier
// entries. They shadow whatever the storage holds at the same indexes:
//
//     storage    1 2 3 4 5
//     unstable         4 5 6      offset 4: entries 4 and 5 in storage are obsolete
//
// Entries are removed when the caller of `RawNode.advance` confirms that they are persisted.
import { strict as assert } from 'node:assert'
import type { Entry, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { sliceToBytes, snapshotMetadata } from './storage.js'

export class Unstable {
  #snapshot: Snapshot | undefined
  #offset: number
  #entries: Entry[] = []

  constructor(offset: number) {
    this.#offset = offset
  }

  get snapshot(): Snapshot | undefined {
    return this.#snapshot
  }

  /**
   * The index of `entries[0]`, or of the next entry if `entries` is empty. All lower indexes are
   * persisted, unless `snapshot` is set. In that case they are covered by the snapshot, which is
   * not persisted yet.
   */
  get offset(): number {
    return this.#offset
  }

  get entries(): Entry[] {
    return this.#entries
  }

  /** Returns the last unstable index, or undefined if there are neither entries nor a snapshot. */
  lastIndex(): number | undefined {
    if (this.#entries.length > 0 || this.#snapshot) return this.#offset + this.#entries.length - 1
    return undefined
  }

  term(index: number): number | undefined {
    if (index >= this.#offset) return this.#entries[index - this.#offset]?.Term
    if (!this.#snapshot) return undefined
    const { index: snapshotIndex, term } = snapshotMetadata(this.#snapshot)
    return index === snapshotIndex ? term : undefined
  }

  /**
   * Returns the entries in [lo, hi), limited to `bytesMax`. The range must lie within [offset,
   * lastIndex + 1].
   */
  slice(lo: number, hi: number, bytesMax: number): Entry[] {
    const { offset } = this
    const end = offset + this.#entries.length
    assert(offset <= lo && lo <= hi && hi <= end, `[${lo}, ${hi}) of unstable [${offset}, ${end})`)
    return sliceToBytes(this.#entries, { from: lo - offset, to: hi - offset }, bytesMax)
  }

  /** Appends entries, replacing any existing entries from the first new index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0]
    if (first === undefined) return
    if (first.Index <= this.#offset) {
      this.#offset = first.Index
      this.#entries = []
    } else if (first.Index < this.#offset + this.#entries.length) {
      this.#entries = this.#entries.slice(0, first.Index - this.#offset)
    }
    for (const entry of entries) this.#entries.push(entry)
  }

  /**
   * Marks everything up to the given entry as persisted. If the entry no longer has that term, a
   * newer leader replaced it during the write, and the call is ignored. For example:
   *
   *     A Ready holds 5(term 2). The leader of term 3 sends its own entry 5. Then
   *     5(term 2) is reported as saved, but 5(term 3) still has to be written.
   */
  stableTo(index: number, term: number): void {
    if (index < this.#offset || this.term(index) !== term) return
    this.#entries = this.#entries.slice(index - this.#offset + 1)
    this.#offset = index + 1
  }

  stableSnapshotTo(index: number): void {
    if (this.#snapshot && snapshotMetadata(this.#snapshot).index === index)
      this.#snapshot = undefined
  }

  restore(snapshot: Snapshot): void {
    this.#snapshot = snapshot
    this.#offset = snapshotMetadata(snapshot).index + 1
    this.#entries = []
  }
}
