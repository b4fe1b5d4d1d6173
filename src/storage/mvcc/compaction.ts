// compaction.ts: removal of what no read can reach any more, a slice at a time.
//
// compact(6) moves the compact revision at once; the records go later:
//
//     before   a: 2 4 6† 9    b: 3       records   [a2 b3 a4 a6† a9]
//     after    a: 6† 9        b: 3       records   [b3 a6† a9]           next time a6† goes too
//
// A job walks the records from the oldest to the newest while writes go on appending to the same
// list; what it keeps collects in a new list, which takes the place of the old one when the walk
// has caught up. Whoever iterates the old list keeps an unchanged view. On its way the job computes
// the hash at its revision, which HashKV answers from then on; but only if the compaction before
// was through when this one was asked for, as in etcd. One that a restart goes on with may find a
// part of its records gone, and its hash would accuse this member of corruption.
import { CompactionHashes, RevisionHasher } from './hash.js'
import type { StoredRecord } from './key-index.js'
import { allocateInBlock } from './slab.js'
import { bucketItemBytes, type StoreState } from './store-state.js'

/** Records a step looks at by default: a millisecond or two, so that requests get their turn. */
export const recordsPerStep = 2000

export class Compactor {
  readonly hashes = new CompactionHashes()
  readonly #state: StoreState
  readonly #jobs: CompactionJob[] = []
  /** Everything that a compaction at this revision removes is gone. */
  finishedRevision: number
  #holdCount = 0

  constructor(state: StoreState, finishedRevision: number) {
    this.#state = state
    this.finishedRevision = finishedRevision
  }

  /** -1: none. Invariant: finishedRevision <= scheduledRevision. */
  get scheduledRevision(): number {
    return this.#jobs.at(-1)?.revision ?? this.finishedRevision
  }

  /** `isResumed`: an earlier life of the member has begun with it. */
  schedule(revision: number, { isResumed = false } = {}): void {
    const previousRevision = this.scheduledRevision
    const storesHash = !isResumed && this.#jobs.length === 0
    this.#jobs.push(new CompactionJob(this.#state, { revision, previousRevision, storesHash }))
  }

  /** Nothing is removed until the function that this returns is called. */
  hold(): () => void {
    this.#holdCount++
    return () => {
      this.#holdCount--
    }
  }

  /** One slice of work; false when nothing is left to do. */
  step(count: number): boolean {
    const job = this.#jobs[0]
    if (job === undefined) return false
    if (this.#holdCount > 0) return true
    if (job.step(count)) {
      this.#jobs.shift()
      this.finishedRevision = job.revision
      if (job.storesHash) this.hashes.add(job.hasher.result())
    }
    return this.#jobs.length > 0
  }
}

/** Removes at once what a compaction lets go, from a state that nobody reads yet. */
export function compactSync(state: StoreState, revision: number): void {
  new CompactionJob(state, { revision, previousRevision: -1, storesHash: false }).step(
    state.records.length,
  )
}

interface JobOptions {
  revision: number
  /** Compact revision before; -1: none. */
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

  /** Looks at that many records; true when the last one was among them. */
  step(count: number): boolean {
    const { records } = this.#state
    const end = Math.min(this.#nextIndex + count, records.length)
    // Below the length, so there is one.
    for (; this.#nextIndex < end; this.#nextIndex++)
      this.#visit(records[this.#nextIndex] as StoredRecord)
    if (end < records.length) return false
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
    const isRetained = index.oldest === record
    if (this.storesHash) this.hasher.add(record, isRetained)
    if (isRetained) this.#retain(record)
    else this.#drop(record)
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
    this.#state.bytes -= bucketItemBytes(record)
    const { index } = record
    // Another index may stand in the tree by now: the key was written again after it was removed.
    if (index.isEmpty && this.#state.tree.get(index.key) === index)
      this.#state.tree.remove(index.key)
  }
}
