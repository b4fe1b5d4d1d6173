// `Storage` is the read-only interface through which the Raft core reads the persisted part of its
// log.
//
// The core never writes to it. The caller persists a `Ready`, adds its contents to the storage and
// calls `RawNode.advance`; the core then drops its own copy of those entries and reads them from
// here. All reads are synchronous, so a server keeps the recent log in a `MemoryStorage` in
// addition to the file on disk.
//
//     compacted | first ........ last | not yet persisted (Unstable)
//               ^ the term of first - 1 is kept, to match the next append against
import { strict as assert } from 'node:assert'
import {
  ConfState,
  type Entry,
  type HardState,
  type Snapshot,
} from '../../protocol/etcd/gen/raft.js'

export interface Storage {
  /**
   * Returns the state that the member had when it stopped. Raft calls this at startup. `confState`
   * is the configuration at the index passed as `RaftConfig.applied`.
   */
  initialState(): { hardState: HardState; confState: ConfState }
  /**
   * Returns the entries in [lo, hi), limited to `bytesMax` but at least one. The range must lie
   * within [firstIndex, lastIndex + 1].
   */
  entries(lo: number, hi: number, bytesMax: number): Entry[]
  /**
   * Returns the term at `index` if firstIndex - 1 <= index <= lastIndex, and undefined otherwise.
   */
  term(index: number): number | undefined
  firstIndex(): number
  lastIndex(): number
  /**
   * Returns the newest snapshot for catching up a slow member, or undefined if none is available
   * now.
   */
  snapshot(): Snapshot | undefined
}

/** Returns the size of an entry for the purpose of size limits: its data plus a fixed overhead. */
export const entryBytes = (entry: Entry): number => (entry.Data?.length ?? 0) + 16

export const entriesBytes = (entries: readonly Entry[]): number =>
  entries.reduce((sum, entry) => sum + entryBytes(entry), 0)

/**
 * Returns the longest prefix of entries[from..to) that fits in `bytesMax`, but at least one entry.
 */
export function sliceToBytes(
  entries: readonly Entry[],
  range: { from: number; to: number },
  bytesMax: number,
): Entry[] {
  let bytes = 0
  let end = range.from
  // Measure before copying, because the range may be much longer than the limit allows.
  for (; end < range.to; end++) {
    const entry = entries[end]
    if (entry === undefined) break
    bytes += entryBytes(entry)
    if (bytes > bytesMax && end > range.from) break
  }
  return entries.slice(range.from, end)
}

export const emptyConfState = (): ConfState => ConfState.fromPartial({})

/** A `Storage` that keeps the uncompacted log in memory. */
export class MemoryStorage implements Storage {
  #hardState: HardState = { term: 0, vote: 0n, commit: 0 }
  #snapshot: Snapshot | undefined
  #confState: ConfState = emptyConfState()
  /** The index and term of the entry just before `#entries[0]`. */
  #lastCompacted = { index: 0, term: 0 }
  #entries: Entry[] = []
  #bytes = 0

  /** The total size of the retained entries, as measured by `entriesBytes`. */
  get bytes(): number {
    return this.#bytes
  }

  initialState(): { hardState: HardState; confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#confState }
  }

  entries(lo: number, hi: number, bytesMax: number): Entry[] {
    const { index } = this.#lastCompacted
    assert(
      index < lo && lo <= hi && hi <= this.lastIndex() + 1,
      `entries [${lo}, ${hi}) requested, [${index + 1}, ${this.lastIndex() + 1}) kept`,
    )
    return sliceToBytes(this.#entries, { from: lo - index - 1, to: hi - index - 1 }, bytesMax)
  }

  term(index: number): number | undefined {
    if (index === this.#lastCompacted.index) return this.#lastCompacted.term
    return this.#entries[index - this.#lastCompacted.index - 1]?.Term
  }

  firstIndex(): number {
    return this.#lastCompacted.index + 1
  }

  lastIndex(): number {
    return this.#lastCompacted.index + this.#entries.length
  }

  snapshot(): Snapshot | undefined {
    return this.#snapshot
  }

  /** Returns the first index of the longest log suffix that fits in `bytesMax`. */
  firstIndexWithinBytes(bytesMax: number): number {
    let remainingBytes = this.#bytes
    let offset = 0
    for (; remainingBytes > bytesMax; offset++) {
      const entry = this.#entries[offset]
      if (entry === undefined) break
      remainingBytes -= entryBytes(entry)
    }
    return this.firstIndex() + offset
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState
  }

  /** Appends entries, replacing any existing entries from the first new index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0]
    if (first === undefined) return
    const keepCount = first.Index - this.firstIndex()
    if (keepCount < 0) {
      // Skip the start of the batch, which is already compacted.
      this.append(entries.slice(-keepCount))
      return
    }
    assert(
      keepCount <= this.#entries.length,
      `entry ${first.Index} leaves a hole after ${this.lastIndex()}`,
    )
    if (keepCount < this.#entries.length) {
      this.#bytes -= entriesBytes(this.#entries.slice(keepCount))
      this.#entries = this.#entries.slice(0, keepCount)
    }
    for (const entry of entries) this.#entries.push(entry)
    this.#bytes += entriesBytes(entries)
  }

  /** Replaces all contents with a snapshot that was received from a leader or loaded from disk. */
  applySnapshot(snapshot: Snapshot): void {
    const { index, term, conf_state } = snapshotMetadata(snapshot)
    this.#snapshot = snapshot
    this.#confState = conf_state ?? emptyConfState()
    this.#lastCompacted = { index, term }
    this.#entries = []
    this.#bytes = 0
  }

  /** Records a snapshot of the state applied up to `index`, without truncating the log. */
  createSnapshot(index: number, confState: ConfState, data: Buffer): Snapshot {
    const term = this.term(index)
    assert(
      term !== undefined,
      `snapshot at ${index}, log is [${this.firstIndex()}, ${this.lastIndex()}]`,
    )
    this.#confState = confState
    this.#snapshot = { data, metadata: { conf_state: confState, index, term } }
    return this.#snapshot
  }

  /** Discards the entries up to and including `index`. The term of that entry remains available. */
  compact(index: number): void {
    const term = this.term(index)
    assert(
      term !== undefined,
      `compact to ${index}, log is [${this.firstIndex()}, ${this.lastIndex()}]`,
    )
    const count = index - this.#lastCompacted.index
    this.#bytes -= entriesBytes(this.#entries.slice(0, count))
    this.#entries = this.#entries.slice(count)
    this.#lastCompacted = { index, term }
  }
}

/** Returns the metadata of `snapshot`, asserting that it is present. */
export function snapshotMetadata(snapshot: Snapshot): {
  index: number
  term: number
  conf_state: ConfState | undefined
} {
  assert(snapshot.metadata !== undefined, 'a snapshot without metadata')
  return snapshot.metadata
}
