// This module implements MVCC compaction: it incrementally removes the records that no read can
// reach any more.
//
// `Store.compact` advances the compact revision immediately, and a `CompactionJob` removes the
// records later. This example compacts at revision 6. Its keys are a and b, the numbers are
// revisions, and † marks a tombstone:
//
//              revisions by key       list of all records
//     before   a: 2 4 6† 9    b: 3    [a2 b3 a4 a6† a9]
//     after    a: 6† 9        b: 3    [b3 a6† a9]           the next compaction removes a6†
//
// A job scans the records from oldest to newest while writes keep appending to the same list. It
// collects the retained records in a new list, which replaces the old one when the scan reaches the
// end. Code that is iterating over the old list keeps an unchanged view.
//
// During the scan the job also computes the hash at its revision, which HashKV returns from then
// on. As in etcd, it does so only if the previous compaction had finished when this one was
// requested. A job that is resumed after a restart stores no hash either: some of its records may
// already be gone, and the hash would falsely indicate that this member is corrupt.
import { bytesPerStep, CompactionHashes, RevisionHasher } from './hash.js'
import type { StoredRecord } from './key-index.js'
import { allocateInBlock } from './slab.js'
import { bucketItemBytes, detachIfOnlyTombstone, type StoreState } from './store-state.js'

/**
 * The default number of records per step. A step takes a millisecond or two, so requests are not
 * delayed.
 */
export const recordsPerStep = 2000

export class Compactor {
  readonly hashes = new CompactionHashes()
  readonly #state: StoreState
  readonly #jobs: CompactionJob[] = []
  #finishedRevision: number
  #holdCount = 0

  constructor(state: StoreState, finishedRevision: number) {
    this.#state = state
    this.#finishedRevision = finishedRevision
  }

  /** The revision of the last compaction whose records have all been removed. */
  get finishedRevision(): number {
    return this.#finishedRevision
  }

  /**
   * The revision of the last scheduled compaction, or -1 if there was none. Invariant:
   * finishedRevision <= scheduledRevision.
   */
  get scheduledRevision(): number {
    return this.#jobs.at(-1)?.revision ?? this.#finishedRevision
  }

  /**
   * Queues a compaction job. `isResumed` means that the compaction was started before the member
   * restarted.
   */
  schedule(revision: number, { isResumed = false } = {}): void {
    const previousRevision = this.scheduledRevision
    const storesHash = !isResumed && this.#jobs.length === 0
    this.#jobs.push(new CompactionJob(this.#state, { revision, previousRevision, storesHash }))
  }

  /** Suspends the removal of records until the returned function is called. */
  hold(): () => void {
    this.#holdCount++
    return () => {
      this.#holdCount--
    }
  }

  /** Whether `step` has records to process, and is not suspended. */
  get canStep(): boolean {
    return this.#jobs.length > 0 && this.#holdCount === 0
  }

  /** Processes up to `count` records. Returns false if no work remains. */
  step(count: number): boolean {
    const job = this.#jobs[0]
    if (job === undefined) return false
    if (this.#holdCount > 0) return true
    if (job.step(count)) {
      this.#jobs.shift()
      this.#finishedRevision = job.revision
      if (job.storesHash) this.hashes.add(job.hasher.result())
    }
    return this.#jobs.length > 0
  }
}

/** Compacts `state` synchronously. The state must not have any readers yet. */
export function compactSync(state: StoreState, revision: number): void {
  const job = new CompactionJob(state, { revision, previousRevision: -1, storesHash: false })
  while (!job.step(state.records.length));
}

interface JobOptions {
  revision: number
  /** The previous compact revision, or -1 if there was none. */
  previousRevision: number
  storesHash: boolean
}

class CompactionJob {
  readonly revision: number
  readonly storesHash: boolean
  readonly hasher: RevisionHasher
  readonly #state: StoreState
  readonly #retainedRecords: StoredRecord[] = []
  #nextIndex = 0

  constructor(state: StoreState, { revision, previousRevision, storesHash }: JobOptions) {
    this.#state = state
    this.revision = revision
    this.storesHash = storesHash
    this.hasher = new RevisionHasher({ hashRevision: revision, compactRevision: previousRevision })
  }

  /**
   * Processes up to `count` records, or fewer if they are large. Returns true when the job has
   * reached the last record.
   */
  step(count: number): boolean {
    const { records } = this.#state
    const end = Math.min(this.#nextIndex + count, records.length)
    for (let bytes = 0; this.#nextIndex < end && bytes < bytesPerStep; this.#nextIndex++) {
      // The index is less than `records.length`, so the element exists.
      const record = records[this.#nextIndex] as StoredRecord
      // A newer record is not hashed, so its size does not matter.
      if (record.main <= this.revision) bytes += record.size
      this.#visit(record)
    }
    if (this.#nextIndex < records.length) return false
    this.#state.records = this.#retainedRecords
    return true
  }

  #visit(record: StoredRecord): void {
    if (record.main > this.revision) {
      this.#retain(record)
      return
    }
    const { index } = record
    index.compact(this.revision)
    const isRetained = record.isDetached ? record.main === this.revision : index.oldest === record
    if (this.storesHash) this.hasher.add(record, isRetained)
    if (isRetained) {
      detachIfOnlyTombstone(this.#state, record)
      this.#retain(record)
    } else this.#drop(record)
  }

  #retain(record: StoredRecord): void {
    this.#retainedRecords.push(record)
    const { slab } = this.#state
    if (!record.isInSparseBlock || slab.isFilling(record.slabBlock)) return
    const block = slab.blockFor(record.size)
    record.moveTo(block, allocateInBlock(block, record.size))
  }

  #drop(record: StoredRecord): void {
    record.release()
    this.#state.sizeBytes -= bucketItemBytes(record)
    const { index } = record
    // The tree may hold a different `KeyIndex` by now, if the key was removed and then written
    // again.
    if (index.isEmpty && this.#state.tree.get(index.key) === index)
      this.#state.tree.remove(index.key)
  }
}
