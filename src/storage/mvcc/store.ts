// `Store` is the MVCC key-value store. It keeps every uncompacted revision of every key in memory.
//
// Records are indexed twice: by key (a `TreeIndex` of `KeyIndex` objects) for reads, and in
// revision order (`records`) for watch history, HashKV and writing the database file. Both indexes
// share the `StoredRecord` objects. In this example, a and b are keys, the numbers are revisions,
// and † marks a tombstone:
//
//     by key              a: [2 5†]   b: [3 6]
//     in revision order   [a@2 b@3 a@5† b@6]
//
// All operations are synchronous. A write transaction runs from `begin()` to `end()` without
// yielding, so no reader sees a partial one. Each record contains its lease ID; the store has no
// other involvement with leases.
//
// The classes on the hot path of puts and ranges (`Store`, `WriteTxn`, `StoredRecord`, `KeyIndex`,
// `TreeIndex` and `Slab`) mostly use `private` instead of `#` fields. With `#` fields, a put took
// up to 9% more CPU time in the store.
import assert from 'node:assert'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { Compactor, recordsPerStep } from './compaction.js'
import { hashSteps, type RevisionHash } from './hash.js'
import { KeyIndex, revisionLowerBound, StoredRecord } from './key-index.js'
import { keyValueSize, tombstoneSize, writeKeyValue, writeTombstone } from './key-value.js'
import { endText, keyText, type RangeReadOptions, type RangeResult, readRange } from './range.js'
import { type BucketRecord, type RestoreOptions, Restorer } from './restore.js'
import { allocateInBlock } from './slab.js'
import {
  appendRecord,
  createStoreState,
  estimateMemory,
  type StoreMemory,
  type StoreState,
} from './store-state.js'

export type { RevisionHash } from './hash.js'
export type { StoredRecord } from './key-index.js'
export type { RangeReadOptions, RangeResult } from './range.js'
export type { BucketRecord, RestoreOptions } from './restore.js'
export type { StoreMemory } from './store-state.js'

/** A restore that is in progress. */
interface RestoreSession {
  /**
   * Adds the next record.
   * @throws CorruptionError if the record is malformed or out of order.
   */
  add(record: BucketRecord): void
  /** Returns the estimated V8 heap use of the records so far. */
  heapBytes(): number
  /** Frees obsolete records now, instead of in the next periodic pass. */
  compact(): void
  commit(): void
}

/**
 * Called for each revision when it is committed. `changes` is not empty and is in sub-revision
 * order.
 */
type ChangeListener = (changes: readonly StoredRecord[], revision: number) => void

/**
 * The server accepts no writes at this revision. The changes that still reach the store, from an
 * expired lease or from a log that has them already, join it as further sub-revisions.
 */
export const revisionMax = Number.MAX_SAFE_INTEGER

export class Store {
  private state: StoreState = createStoreState()
  private compactor = new Compactor(this.state, -1)
  private readonly listeners: ChangeListener[] = []
  private readonly restoreListeners: ((previousRevision: number) => void)[] = []
  private isWriting = false

  /** The main revision of the latest change, or 1 for a new store. */
  get revision(): number {
    return this.state.revision
  }

  /** The oldest revision that can be read or watched, or -1 if the store was never compacted. */
  get compactRevision(): number {
    return this.state.compactRevision
  }

  /**
   * The revision of the last scheduled compaction, or -1 if there was none. It is stored in the
   * `meta` bucket so that a restart resumes an unfinished compaction.
   */
  get scheduledCompactRevision(): number {
    return this.compactor.scheduledRevision
  }

  get finishedCompactRevision(): number {
    return this.compactor.finishedRevision
  }

  /** The number of keys that exist at the latest revision. */
  get keyCount(): number {
    return this.state.tree.liveCount
  }

  /**
   * The total size of all records as items of the `key` bucket, excluding the overhead of bbolt
   * pages.
   */
  get sizeBytes(): number {
    return this.state.sizeBytes
  }

  /**
   * The store's estimated memory use on and off the V8 heap, and how much deleting every key would
   * add.
   */
  get memory(): StoreMemory {
    return estimateMemory(this.state)
  }

  get recordCount(): number {
    return this.state.records.length
  }

  /** Returns one key at the latest revision. This is the fastest way to read. */
  get(key: Buffer): StoredRecord | undefined {
    return this.state.tree.get(keyText(key))?.at(this.state.revision)
  }

  /**
   * Reads the range [key, end). If `end` is undefined, reads only `key`; if it is a single NUL
   * byte, reads all keys from `key` on.
   */
  range(key: Buffer, end: Buffer | undefined, options: RangeReadOptions = {}): RangeResult {
    return readRange(this.state, { key, end, current: this.state.revision }, options)
  }

  /**
   * Returns the keys whose latest put has a lease, so that they can be attached to the lessor after
   * a restore.
   */
  leasedKeys(): { key: Buffer; lease: bigint }[] {
    const keys: { key: Buffer; lease: bigint }[] = []
    this.state.tree.walkAll(({ latest }) => {
      if (latest !== undefined && latest.lease !== 0n) {
        keys.push({ key: latest.key, lease: latest.lease })
      }
    })
    return keys
  }

  /**
   * Visits the records of one key in order, from revision `since` on, until `visit` returns false.
   * A tombstone at the compact revision may be missing.
   */
  visitHistory(key: string, since: number, visit: (record: StoredRecord) => boolean): void {
    this.state.tree.get(key)?.visitSince(since, visit)
  }

  /** Like `visitHistory`, for each key in [start, end) in key order, including deleted keys. */
  visitHistories(
    { start, end }: { start: string; end: string },
    since: number,
    /** `begin` is called before the records of each key. If it returns false, the scan stops. */
    { begin, visit }: { begin: () => boolean; visit: (record: StoredRecord) => boolean },
  ): void {
    this.state.tree.walk(start, end, (index) => {
      if (!begin()) return false
      index.visitSince(since, visit)
      return true
    })
  }

  begin(): WriteTxn {
    assert(!this.isWriting, 'one write transaction at a time')
    this.isWriting = true
    return new WriteTxn(this.state, this.commit)
  }

  onChange(listener: ChangeListener): void {
    this.listeners.push(listener)
  }

  /**
   * Registers a listener that is called after a restore, with the revision that the store had
   * before it.
   */
  onRestored(listener: (previousRevision: number) => void): void {
    this.restoreListeners.push(listener)
  }

  /** Advances to `revision` without a change, and compacts up to it. Only a salvage needs this. */
  skipTo(revision: number): void {
    if (revision <= this.state.revision) return
    this.state.revision = revision
    this.compact(revision)
  }

  /**
   * Compacts the store up to `revision`. This affects readers immediately, but `compactionSteps()`
   * frees the memory later.
   */
  compact(revision: number, { isResumed = false } = {}): void {
    if (revision <= this.state.compactRevision) throw new EtcdError('compacted')
    if (revision > this.state.revision) throw new EtcdError('futureRevision')
    this.state.compactRevision = revision
    this.compactor.schedule(revision, { isResumed })
  }

  /** Whether a compaction has records left to remove, and no running hash suspends it. */
  get canRemoveCompacted(): boolean {
    return this.compactor.canStep
  }

  /** Runs the scheduled compactions, yielding after at most `stepRecords` records. */
  *compactionSteps(stepRecords = recordsPerStep): Generator<void, void, void> {
    while (this.compactor.step(stepRecords)) yield
  }

  /**
   * Computes HashKV at `revision`. Zero means the latest revision, and a negative revision hashes
   * no records.
   */
  hashKv(revision: number): RevisionHash {
    const steps = this.hashKvSteps(revision)
    for (;;) {
      const step = steps.next()
      if (step.done) return step.value
    }
  }

  /**
   * Like `hashKv`, but yields every few milliseconds. Reads and writes can continue in between,
   * while compaction is suspended. The caller must either exhaust the generator or call its
   * `return()`.
   */
  *hashKvSteps(revision: number): Generator<void, RevisionHash, void> {
    const { compactRevision, records, revision: latestRevision } = this.state
    const cachedHash = revision > 0 ? this.compactor.hashes.at(revision) : undefined
    if (cachedHash !== undefined) return cachedHash
    if (revision > 0 && revision < compactRevision) throw new EtcdError('compacted')
    if (revision > latestRevision) throw new EtcdError('futureRevision')
    const hashRevision = revision === 0 ? latestRevision : revision
    const release = this.compactor.hold()
    try {
      return yield* hashSteps(records, { hashRevision, compactRevision })
    } finally {
      release()
    }
  }

  /**
   * Returns the hashes computed by recent compactions, oldest first. They are not persisted across
   * restarts.
   */
  compactionHashes(): readonly RevisionHash[] {
    return this.compactor.hashes.all()
  }

  /**
   * Returns the records from revision `from` on, in order. Later changes to the store do not affect
   * the result.
   */
  records(from = 0): Iterable<StoredRecord> {
    const { records } = this.state
    const { length } = records
    const start = revisionLowerBound(records, from)
    return {
      *[Symbol.iterator]() {
        // `i < length`, so the element exists.
        for (let i = start; i < length; i++) yield records[i] as StoredRecord
      },
    }
  }

  /**
   * Returns the append-only array that underlies `records()`, and the index at which revision
   * `from` starts.
   */
  recordsFrom(from: number): { list: readonly StoredRecord[]; start: number } {
    return { list: this.state.records, start: revisionLowerBound(this.state.records, from) }
  }

  /**
   * Starts an incremental restore from a `key` bucket, whose records must be added in revision
   * order. The store is unchanged until the session's `commit()` replaces its contents.
   */
  beginRestore(options: RestoreOptions): RestoreSession {
    const restorer = new Restorer(options)
    return {
      add: (record) => restorer.add(record),
      heapBytes: () => restorer.heapBytes,
      compact: () => restorer.compact(),
      commit: () => this.replaceState(restorer.finish(), options),
    }
  }

  /** Like `beginRestore`, for records that are all available at once. */
  restore(records: Iterable<BucketRecord>, options: RestoreOptions): void {
    const session = this.beginRestore(options)
    for (const record of records) session.add(record)
    session.commit()
  }

  private replaceState(state: StoreState, options: RestoreOptions): void {
    assert(!this.isWriting, 'no restore within a write transaction')
    const { finishedCompactRevision = -1, scheduledCompactRevision = -1 } = options
    const previousRevision = this.state.revision
    this.state = state
    this.compactor = new Compactor(state, finishedCompactRevision)
    if (scheduledCompactRevision > finishedCompactRevision) {
      this.compact(scheduledCompactRevision, { isResumed: true })
    }
    for (const listener of this.restoreListeners) listener(previousRevision)
  }

  /**
   * Commits a write transaction. It is a property so that the closure is created once, not for each
   * transaction.
   */
  private readonly commit = (changes: readonly StoredRecord[]): void => {
    this.isWriting = false
    if (changes.length === 0) return
    if (this.state.revision < revisionMax) this.state.revision++
    for (const listener of this.listeners) listener(changes, this.state.revision)
  }
}

/**
 * A write transaction. All of its changes share the store's next main revision and have consecutive
 * sub-revisions. Reads within it see its earlier writes. There is no rollback, so the caller must
 * check beforehand that every operation can succeed.
 */
export class WriteTxn {
  private readonly state: StoreState
  private readonly commit: (changes: readonly StoredRecord[]) => void
  private readonly changes: StoredRecord[] = []
  private readonly main: number
  private readonly firstSub: number
  private isOpen = true

  constructor(state: StoreState, commit: (changes: readonly StoredRecord[]) => void) {
    this.state = state
    this.commit = commit
    const isAtLimit = state.revision === revisionMax
    this.main = isAtLimit ? revisionMax : state.revision + 1
    this.firstSub = isAtLimit ? (state.records.at(-1)?.sub ?? 0) + 1 : 0
  }

  get hasChanges(): boolean {
    return this.changes.length > 0
  }

  /**
   * The revision that responses within the transaction report. It increases with the first change.
   */
  get revision(): number {
    return this.hasChanges ? this.main : this.state.revision
  }

  range(key: Buffer, end: Buffer | undefined, options: RangeReadOptions = {}): RangeResult {
    return readRange(this.state, { key, end, current: this.revision }, options)
  }

  /**
   * Writes a key, copying its bytes. `lease` is 0n for no lease. The caller must check that the
   * lease exists and attach the key to it in the lessor.
   */
  put(key: Buffer, value: Buffer, lease: bigint): StoredRecord {
    assert(this.isOpen && key.length > 0, 'put needs an open transaction and a key')
    const { tree } = this.state
    const text = keyText(key)
    const existingIndex = tree.get(text)
    const previous = existingIndex?.latest?.tombstone === false ? existingIndex.latest : undefined
    const index = existingIndex ?? new KeyIndex(text)
    const record = this.createPutRecord(index, previous, { key, value, lease })
    index.append(record)
    if (existingIndex === undefined) tree.insert(index)
    else if (previous === undefined) tree.adjustLive(text, 1)
    this.addChange(record)
    return record
  }

  /** Deletes the existing keys in the range, in key order, and returns their previous records. */
  deleteRange(key: Buffer, end: Buffer | undefined): StoredRecord[] {
    assert(this.isOpen, 'deleteRange needs an open transaction')
    const { tree } = this.state
    const liveRecords: StoredRecord[] = []
    const collect = ({ latest }: KeyIndex) => {
      if (latest !== undefined && !latest.tombstone) liveRecords.push(latest)
      return true
    }
    const start = keyText(key)
    if (end !== undefined) tree.walk(start, endText(end), collect)
    else {
      const index = tree.get(start)
      if (index !== undefined) collect(index)
    }
    for (const previous of liveRecords) this.addTombstone(previous)
    return liveRecords
  }

  /** Commits the changes as the latest revision and notifies the watchers. */
  end(): readonly StoredRecord[] {
    assert(this.isOpen, 'the transaction has already ended')
    this.isOpen = false
    this.commit(this.changes)
    return this.changes
  }

  private createPutRecord(
    index: KeyIndex,
    previous: StoredRecord | undefined,
    { key, value, lease }: { key: Buffer; value: Buffer; lease: bigint },
  ): StoredRecord {
    const main = this.main
    const createRevision = previous?.createRevision ?? main
    const version = (previous?.version ?? 0) + 1
    const fields = { createRevision, modRevision: main, version, lease }
    const size = keyValueSize(key.length, value.length, fields)
    const block = this.state.slab.blockFor(size)
    const offset = allocateInBlock(block, size)
    writeKeyValue(block.bytes, offset, { key, value, fields })
    const sub = this.firstSub + this.changes.length
    return new StoredRecord({ index, main, sub, tombstone: false }, { block, offset, size })
  }

  private addTombstone(previous: StoredRecord): void {
    const { index, key } = previous
    const size = tombstoneSize(key.length)
    const block = this.state.slab.blockFor(size)
    const offset = allocateInBlock(block, size)
    writeTombstone(block.bytes, offset, key)
    const revision = { main: this.main, sub: this.firstSub + this.changes.length }
    const record = new StoredRecord(
      { index, ...revision, tombstone: true },
      { block, offset, size },
    )
    index.append(record)
    this.state.tree.adjustLive(index.key, -1)
    this.addChange(record)
  }

  private addChange(record: StoredRecord): void {
    this.changes.push(record)
    appendRecord(this.state, record)
  }
}
