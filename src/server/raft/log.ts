// `Log` is the Raft log of one member. It presents the persisted (stable) entries and the unstable
// (not yet persisted) entries as one sequence.
//
// Its indexes satisfy these invariants:
//
//     applied <= committed <= lastIndex
//     applied <= stableIndex <= lastIndex
//
// A committed entry never changes (state machine safety, Raft §5.4.3). An append that would replace
// one indicates a bug or data loss, and stops the member.
import { strict as assert } from 'node:assert'
import { type Entry, EntryType, type Snapshot } from '../../protocol/etcd/gen/raft.js'
import { Unstable } from './log-unstable.js'
import { entryBytes, type Storage, snapshotMetadata } from './storage.js'

interface EntryId {
  index: number
  term: number
}

export class Log {
  readonly #storage: Storage
  readonly unstable: Unstable
  #committed: number
  #applied: number

  constructor(storage: Storage, initial: { commit: number; applied: number }) {
    const compactedIndex = storage.firstIndex() - 1
    const last = storage.lastIndex()
    const { commit } = initial
    const applied = initial.applied === 0 ? compactedIndex : initial.applied
    assert(
      (commit === 0 || commit >= compactedIndex) &&
        commit <= last &&
        applied >= compactedIndex &&
        applied <= last,
      `commit ${commit} and applied ${applied} must lie in the log [${compactedIndex}, ${last}]`,
    )
    this.#storage = storage
    this.unstable = new Unstable(last + 1)
    // A change of only the commit index is not synced to disk, so after a crash it may lag behind
    // the applied index. Applied entries are always committed.
    this.#committed = Math.max(commit, applied)
    this.#applied = applied
  }

  get committed(): number {
    return this.#committed
  }

  get applied(): number {
    return this.#applied
  }

  firstIndex(): number {
    const { snapshot } = this.unstable
    return snapshot ? snapshotMetadata(snapshot).index + 1 : this.#storage.firstIndex()
  }

  lastIndex(): number {
    return this.unstable.lastIndex() ?? this.#storage.lastIndex()
  }

  /**
   * Returns the last persisted index. The result is meaningless while a snapshot is waiting to be
   * persisted.
   */
  stableIndex(): number {
    return this.unstable.offset - 1
  }

  lastEntryId(): EntryId {
    const index = this.lastIndex()
    const term = this.term(index)
    assert(term !== undefined, `the last entry ${index} has no term`)
    return { index, term }
  }

  /**
   * Returns the term of the entry at `index`, or undefined if the entry is compacted or does not
   * exist yet.
   */
  term(index: number): number | undefined {
    if (index + 1 < this.firstIndex() || index > this.lastIndex()) return undefined
    return this.unstable.term(index) ?? this.#storage.term(index)
  }

  matches({ index, term }: EntryId): boolean {
    return this.term(index) === term
  }

  /**
   * Returns whether a log that ends with the given entry is at least as up to date as this one, as
   * a candidate's must be to get a vote (Raft §5.4.1).
   */
  isUpToDate({ index, term }: EntryId): boolean {
    const last = this.lastEntryId()
    return term > last.term || (term === last.term && index >= last.index)
  }

  /** Appends entries, asserting that no committed entry is replaced. */
  append(entries: readonly Entry[]): void {
    const first = entries[0]
    if (first === undefined) return
    // A plain assert() would build its message for every proposal.
    if (first.Index <= this.#committed) {
      assert.fail(`entry ${first.Index} would replace a committed one (commit ${this.#committed})`)
    }
    this.unstable.append(entries)
  }

  /**
   * Handles a leader's append of the entries that follow `previous` (Raft §5.3). Returns the last
   * index that now matches the leader's log, or undefined if this log does not contain `previous`.
   */
  appendAfter(previous: EntryId, entries: readonly Entry[], commit: number): number | undefined {
    if (!this.matches(previous)) return undefined
    const lastNewIndex = previous.index + entries.length
    // Keep the entries that already match, so that a delayed, shorter append cannot truncate newer
    // entries.
    const firstMismatch = entries.findIndex(
      (entry) => !this.matches({ index: entry.Index, term: entry.Term }),
    )
    if (firstMismatch >= 0)
      this.append(firstMismatch === 0 ? entries : entries.slice(firstMismatch))
    this.commitTo(Math.min(commit, lastNewIndex))
    return lastNewIndex
  }

  /**
   * Returns the last entry at or before `index` whose term is at most `term`. Suppose that another
   * member's log has `term` at `index`. Terms never decrease along a log, so the returned entry is
   * the last one up to `index` at which the two logs can match. A returned term of 0 means that the
   * term is unknown.
   */
  lastIndexWithTermAtMost(index: number, term: number): EntryId {
    for (let candidateIndex = index; candidateIndex > 0; candidateIndex--) {
      const localTerm = this.term(candidateIndex)
      if (localTerm === undefined) return { index: candidateIndex, term: 0 }
      if (localTerm <= term) return { index: candidateIndex, term: localTerm }
    }
    return { index: 0, term: 0 }
  }

  /**
   * Returns the entries from index `lo` on, limited to `bytesMax`, or undefined if `lo` is
   * compacted.
   */
  entriesFrom(lo: number, bytesMax: number): Entry[] | undefined {
    if (lo < this.firstIndex()) return undefined
    return this.#slice(lo, this.lastIndex() + 1, bytesMax)
  }

  /**
   * Returns the next entries to apply, which are both committed and persisted. There are none while
   * a snapshot is waiting to be persisted.
   */
  nextCommitted(bytesMax: number): Entry[] {
    if (!this.hasNextCommitted()) return []
    const hi = Math.min(this.#committed, this.stableIndex()) + 1
    return this.#storage.entries(this.#applied + 1, hi, bytesMax)
  }

  hasNextCommitted(): boolean {
    return (
      this.unstable.snapshot === undefined &&
      Math.min(this.#committed, this.stableIndex()) > this.#applied
    )
  }

  hasUnappliedConfChange(bytesMax: number): boolean {
    for (let lo = this.#applied + 1; lo <= this.#committed; ) {
      const batch = this.#slice(lo, this.#committed + 1, bytesMax)
      if (batch.some(({ Type }) => Type !== EntryType.EntryNormal)) return true
      lo += batch.length
    }
    return false
  }

  commitTo(index: number): void {
    if (index <= this.#committed) return
    assert(
      index <= this.lastIndex(),
      `commit ${index} is beyond the end ${this.lastIndex()}: this log lost acknowledged entries`,
    )
    this.#committed = index
  }

  /**
   * Commits up to `index`, which the leader of `term` has found on a majority, and returns whether
   * the commit index advanced. An entry from an older term is never committed by counting replicas,
   * because another leader could still replace it (Raft §5.4.2, figure 8).
   */
  maybeCommit(index: number, term: number): boolean {
    if (index <= this.#committed || this.term(index) !== term) return false
    this.commitTo(index)
    return true
  }

  appliedTo(index: number): void {
    if (index <= this.#applied) return
    assert(index <= this.#committed, `applied ${index} is beyond commit ${this.#committed}`)
    this.#applied = index
  }

  snapshot(): Snapshot | undefined {
    return this.#storage.snapshot()
  }

  /** Replaces the whole log with a snapshot, which is persisted with the next `Ready`. */
  restore(snapshot: Snapshot): void {
    this.#committed = snapshotMetadata(snapshot).index
    this.unstable.restore(snapshot)
  }

  #slice(lo: number, hi: number, bytesMax: number): Entry[] {
    const { offset, entries } = this.unstable
    if (lo >= offset) return this.unstable.slice(lo, hi, bytesMax)
    const stable = this.#storage.entries(lo, Math.min(hi, offset), bytesMax)
    if (hi <= offset || lo + stable.length < offset) return stable
    // Continue with unstable entries while they fit. A result must contain at least one entry,
    // whatever its size, but `stable` already does.
    let bytes = stable.reduce((sum, entry) => sum + entryBytes(entry), 0)
    for (const entry of entries) {
      bytes += entryBytes(entry)
      if (entry.Index >= hi || bytes > bytesMax) break
      stable.push(entry)
    }
    return stable
  }
}
