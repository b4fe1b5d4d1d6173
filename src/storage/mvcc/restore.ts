// `Restorer` rebuilds the MVCC store from the `key` bucket of a database file, which it reads in
// revision order.
//
// The restored revision is the maximum of the last record's revision and the compact revisions,
// because a compaction may have removed the last change. A record with an empty value is a marker
// left by `snapshot restore --bump-revision`; it represents a revision but no key.
//
// If a compaction was scheduled but not finished, the file still contains the records that it would
// remove. They may not fit in memory together with the retained ones, so `Restorer` removes them in
// repeated compaction passes while the file is still being read.

import { CorruptionError } from '../errors.js'
import { refuseLargeRevision } from '../large-revision.js'
import { decodeRevision, type RevisionKey } from '../schema.js'
import { compactSync } from './compaction.js'
import { compareRevisions, type Revision, StoredRecord } from './key-index.js'
import { type ParsedKeyValue, parseKeyValue, tombstoneSize } from './key-value.js'
import { allocateInBlock } from './slab.js'
import {
  appendRecord,
  createStoreState,
  detachIfOnlyTombstone,
  estimateMemory,
  type StoreState,
} from './store-state.js'

/**
 * The location of one item of the `key` bucket within a page. Offsets are cheaper than views of the
 * key and the value.
 */
export interface BucketRecord {
  readonly bytes: Buffer
  /**
   * The start of the item's key, which is an encoded revision of 17 bytes, or 18 for a tombstone.
   */
  readonly keyStart: number
  /** The start of the value, which is also the end of the key. */
  readonly valueStart: number
  readonly valueEnd: number
}

export interface RestoreOptions {
  /** The path of the database file, for error messages. */
  readonly source: string
  /**
   * The compact revisions from the `meta` bucket, or undefined if the store was never compacted.
   */
  readonly scheduledCompactRevision?: number | undefined
  readonly finishedCompactRevision?: number | undefined
}

/** The minimum number of new records that justifies a compaction pass. */
const compactionRecordsMin = 10_000
/**
 * The next pass also waits until the number of records has grown by this fraction since the end of
 * the last pass.
 */
const compactionGrowthRatio = 0.25

/** Builds the store state one record at a time, so that the file can be read incrementally. */
export class Restorer {
  readonly #state = createStoreState()
  readonly #options: RestoreOptions
  #lastRevision: Revision = { main: 0, sub: -1 }
  #recordCount = 0
  /** The number of records at which the next compaction pass runs. */
  #nextCompactionAt = compactionRecordsMin

  constructor(options: RestoreOptions) {
    this.#options = options
  }

  /** Adds a record and copies its bytes. Records must be added in revision order. */
  add(record: BucketRecord): void {
    const revision = decodeRevision(record.bytes, record.keyStart, record.valueStart)
    if (revision === undefined) {
      const { bytes, keyStart, valueStart, valueEnd } = record
      refuseLargeRevision(
        bytes.subarray(keyStart, valueStart),
        bytes.subarray(valueStart, valueEnd),
      )
      throw this.#corruptionError(record, '17 or 18 bytes of a revision')
    }
    if (compareRevisions(this.#lastRevision, revision) >= 0)
      throw this.#corruptionError(record, 'increasing revisions')
    const { scheduledCompactRevision = -1, finishedCompactRevision } = this.#options
    // Records after the compact revision are all retained, so the last pass precedes them.
    const isRetained = revision.main > scheduledCompactRevision
    if (isRetained || this.#state.records.length >= this.#nextCompactionAt) this.compact()
    const added = addRecord(this.#state, revision, record)
    if (added === undefined)
      throw this.#corruptionError(record, 'a KeyValue that matches its revision')
    if (revision.main === finishedCompactRevision) detachIfOnlyTombstone(this.#state, added)
    this.#lastRevision = revision
    this.#recordCount++
  }

  /** The estimated V8 heap use of the records so far. */
  get heapBytes(): number {
    return estimateMemory(this.#state).heapBytes
  }

  /** Removes the records so far that the scheduled compaction makes obsolete. */
  compact(): void {
    const { scheduledCompactRevision = -1, finishedCompactRevision = -1 } = this.#options
    if (this.#lastRevision.main > scheduledCompactRevision) return
    if (scheduledCompactRevision <= finishedCompactRevision) return
    compactSync(this.#state, scheduledCompactRevision)
    this.#nextCompactionAt =
      this.#state.records.length * (1 + compactionGrowthRatio) + compactionRecordsMin
  }

  finish(): StoreState {
    const state = this.#state
    state.tree.recountLive()
    const { scheduledCompactRevision = -1, finishedCompactRevision = -1 } = this.#options
    const { main } = this.#lastRevision
    state.compactRevision = finishedCompactRevision
    state.revision = Math.max(1, main, finishedCompactRevision, scheduledCompactRevision)
    return state
  }

  /**
   * Creates the error for an invalid record. The error's `offset` is the index of the record in the
   * bucket, because only the caller has the file offset.
   */
  #corruptionError(
    { bytes, keyStart, valueStart }: BucketRecord,
    expected: string,
  ): CorruptionError {
    const { source: file } = this.#options
    const found = `record ${bytes.toString('hex', keyStart, valueStart)}`
    return new CorruptionError('key bucket of', {
      file,
      offset: this.#recordCount,
      expected,
      found,
    })
  }
}

/**
 * Adds a record to `state`. Returns undefined if its value is not a canonically encoded `KeyValue`
 * that matches its revision key.
 */
function addRecord(
  state: StoreState,
  { main, sub, tombstone }: RevisionKey,
  { bytes, valueStart: start, valueEnd: end }: BucketRecord,
): StoredRecord | undefined {
  const size = end - start
  const kv = size === 0 ? revisionMarker(start, main) : parseKeyValue(bytes, start, end)
  if (kv === undefined) return undefined
  const { keyStart, keyEnd, fields } = kv
  if (!tombstone && fields.modRevision !== main) return undefined
  if (tombstone && size !== tombstoneSize(keyEnd - keyStart)) return undefined
  const index = state.tree.findOrAdd(bytes.toString('latin1', keyStart, keyEnd))
  const block = state.slab.blockFor(size)
  const offset = allocateInBlock(block, size)
  bytes.copy(block.bytes, offset, start, end)
  const record = new StoredRecord({ index, main, sub, tombstone }, { block, offset, size })
  index.append(record)
  appendRecord(state, record)
  return record
}

const revisionMarker = (start: number, modRevision: number): ParsedKeyValue => ({
  keyStart: start,
  keyEnd: start,
  fields: { createRevision: 0, modRevision, version: 0, lease: 0n },
})
