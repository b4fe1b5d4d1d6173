// store.ts: the multi-version store: every revision of every key, in memory.
//
// Records stand twice: by key (TreeIndex of KeyIndex) for reads, and in revision order (`records`)
// for watch history, HashKV and the checkpoint. Both lists share the Stored objects. Everything is
// synchronous; a write transaction runs from begin() to end() without a pause, so no reader sees
// half of one.
//
//     tree     a: [2 5†]   b: [3 6]          records   [a@2 b@3 a@5† b@6]
//
// A record carries its lease, and that is all the store knows of leases.
//
// What every put and range runs through (this file, key-index, tree-index and slab)
// says `private`, the rest of the room `#`: with `#` there, too, a put took up to 9 % more
// processor time in the store, of interleaved runs in processes of their own.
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
  estimateMemory,
  newStoreState,
  type StoreMemory,
  type StoreState,
} from './store-state.js'

export type { RevisionHash } from './hash.js'
export type { StoredRecord } from './key-index.js'
export type { RangeReadOptions, RangeResult } from './range.js'
export type { BucketRecord, RestoreOptions } from './restore.js'
export type { StoreMemory } from './store-state.js'

/** A restore under way. */
interface RestoreSession {
  /** @throws CorruptionError for a record that no store wrote */
  add(record: BucketRecord): void
  commit(): void
}

/** Told of each revision when it becomes the newest; the list is not empty and in sub order. */
type ChangeListener = (changes: readonly StoredRecord[], revision: number) => void

export class Store {
  private state: StoreState = newStoreState()
  private compactor = new Compactor(this.state, -1)
  private readonly listeners: ChangeListener[] = []
  private readonly restoreListeners: ((previousRevision: number) => void)[] = []
  private isWriting = false

  /** Main revision of the newest change; 1 at first. */
  get revision(): number {
    return this.state.revision
  }

  /** Oldest revision that can be read or watched; -1: never compacted. */
  get compactRevision(): number {
    return this.state.compactRevision
  }

  /** For the meta bucket; -1: none. A restart goes on with what is scheduled and not finished. */
  get scheduledCompactRevision(): number {
    return this.compactor.scheduledRevision
  }

  get finishedCompactRevision(): number {
    return this.compactor.finishedRevision
  }

  /** Keys that exist at the newest revision. */
  get keyCount(): number {
    return this.state.tree.liveCount
  }

  /** Size of all records as items of the key bucket: what a checkpoint will hold, without pages. */
  get bytes(): number {
    return this.state.bytes
  }

  /** What the store takes of V8's heap and beside it, and what deleting every key would add. */
  get memory(): StoreMemory {
    return estimateMemory(this.state)
  }

  get recordCount(): number {
    return this.state.records.length
  }

  /** The fastest read: one key at the newest revision. */
  get(key: Buffer): StoredRecord | undefined {
    return this.state.tree.get(keyText(key))?.at(this.state.revision)
  }

  /** `end` undefined: one key; one NUL byte: everything from `key` on. */
  range(key: Buffer, end: Buffer | undefined, options: RangeReadOptions = {}): RangeResult {
    return readRange(this.state, { key, end, current: this.state.revision }, options)
  }

  /** Keys that belong to a lease by their newest put: what the lessor is told after a restore. */
  leasedKeys(): { key: Buffer; lease: bigint }[] {
    const keys: { key: Buffer; lease: bigint }[] = []
    this.state.tree.walkAll(({ latest }) => {
      if (latest !== undefined && latest.lease !== 0n) {
        keys.push({ key: latest.key, lease: latest.lease })
      }
    })
    return keys
  }

  /** Visits the records of one key from a revision on, in order, until `visit` answers false. */
  visitHistory(key: string, since: number, visit: (record: StoredRecord) => boolean): void {
    this.state.tree.get(key)?.visitSince(since, visit)
  }

  /** The same for each key in [start, end), in key order, deleted ones included. */
  visitHistories(
    { start, end }: { start: string; end: string },
    since: number,
    /** Told of a key before its records; false: no further key. */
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

  /** Told after a restore, with the revision at which the store stood before. */
  onRestored(listener: (previousRevision: number) => void): void {
    this.restoreListeners.push(listener)
  }

  /** Readers see it at once; the memory comes back through compactionSteps(). */
  compact(revision: number, { isResumed = false } = {}): void {
    if (revision <= this.state.compactRevision) throw new EtcdError('compacted')
    if (revision > this.state.revision) throw new EtcdError('futureRevision')
    this.state.compactRevision = revision
    this.compactor.schedule(revision, { isResumed })
  }

  /** Does the scheduled removals, looking at that many records between two yields. */
  *compactionSteps(stepRecords = recordsPerStep): Generator<void, void, void> {
    while (this.compactor.step(stepRecords)) yield
  }

  /** 0: the newest; below 0: a hash over nothing. */
  hashKv(revision: number): RevisionHash {
    const steps = this.hashKvSteps(revision)
    for (;;) {
      const step = steps.next()
      if (step.done) return step.value
    }
  }

  /**
   * The same with a few milliseconds between two yields, in which reads and writes may go on;
   * removals wait. To be run to its end, or ended by return().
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

  /** Hashes that the last compactions left behind, oldest first; they do not survive a restart. */
  compactionHashes(): readonly RevisionHash[] {
    return this.compactor.hashes.all()
  }

  /** The records of revision `from` and later, in order: a view that nothing later changes. */
  records(from = 0): Iterable<StoredRecord> {
    const { records } = this.state
    const { length } = records
    const start = revisionLowerBound(records, from)
    return {
      *[Symbol.iterator]() {
        for (let i = start; i < length; i++) yield records[i] as StoredRecord // i < length
      },
    }
  }

  /** The list behind records(), with the index where `from` begins; it only grows at its end. */
  recordsFrom(from: number): { list: readonly StoredRecord[]; start: number } {
    return { list: this.state.records, start: revisionLowerBound(this.state.records, from) }
  }

  /**
   * Starts to read a key bucket; finish() puts it in the place of everything. The records come in
   * revision order, and may come piece by piece: until finish() the store is as it was.
   */
  beginRestore(options: RestoreOptions): RestoreSession {
    const restorer = new Restorer(options)
    return {
      add: (record) => restorer.add(record),
      commit: () => this.replaceState(restorer.finish(), options),
    }
  }

  /** restoring() for records that are there all at once. */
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

  /** Made once, not for each transaction. */
  private readonly commit = (changes: readonly StoredRecord[]): void => {
    this.isWriting = false
    if (changes.length === 0) return
    this.state.revision++
    for (const listener of this.listeners) listener(changes, this.state.revision)
  }
}

/**
 * One transaction of changes. All of them share the main revision after the store's; the
 * sub-revision counts them. Reads inside see what was written so far. There is no way back: whoever
 * writes has checked before that every operation can succeed.
 */
export class WriteTxn {
  private readonly state: StoreState
  private readonly commit: (changes: readonly StoredRecord[]) => void
  private readonly changes: StoredRecord[] = []
  private readonly main: number
  private isOpen = true

  constructor(state: StoreState, commit: (changes: readonly StoredRecord[]) => void) {
    this.state = state
    this.commit = commit
    this.main = state.revision + 1
  }

  get hasChanges(): boolean {
    return this.changes.length > 0
  }

  /** The revision that an answer inside the transaction carries: raised by the first change. */
  get revision(): number {
    return this.hasChanges ? this.main : this.main - 1
  }

  range(key: Buffer, end: Buffer | undefined, options: RangeReadOptions = {}): RangeResult {
    return readRange(this.state, { key, end, current: this.revision }, options)
  }

  /** Copies the bytes. The lease (0: none) exists: the caller has checked, and tells the lessor. */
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

  /** Deletes what is there, in key order, and returns it as it was. */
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

  /** Makes the changes the newest revision and tells the watchers. */
  end(): readonly StoredRecord[] {
    assert(this.isOpen, 'a transaction ends once')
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
    const sub = this.changes.length
    return new StoredRecord({ index, main, sub, tombstone: false }, { block, offset, size })
  }

  private addTombstone(previous: StoredRecord): void {
    const { index, key } = previous
    const size = tombstoneSize(key.length)
    const block = this.state.slab.blockFor(size)
    const offset = allocateInBlock(block, size)
    writeTombstone(block.bytes, offset, key)
    const revision = { main: this.main, sub: this.changes.length }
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
