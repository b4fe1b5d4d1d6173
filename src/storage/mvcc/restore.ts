// restore.ts: a store from the key bucket of a db file, read in revision order.
//
// The newest revision is the largest one seen, raised to the compact revisions, because a
// compaction may have removed the very last change. A record with no value at all is the marker
// which a restore with bumped revisions leaves: it stands for a revision and for no key.
//
// A file may have many records that a compaction lets go, more than fit into memory together with
// those that stay. So they are removed while the others are still being read.

import { CorruptionError } from '../errors.js'
import { decodeRevision, type RevisionKey } from '../schema.js'
import { compactSync } from './compaction.js'
import { compareRevisions, type Revision, StoredRecord } from './key-index.js'
import { type ParsedKeyValue, parseKeyValue, tombstoneSize } from './key-value.js'
import { allocateInBlock } from './slab.js'
import { appendRecord, newStoreState, type StoreState } from './store-state.js'

/** One item of the key bucket, as it stands in a page: a view of each part would cost more. */
export interface BucketRecord {
  readonly bytes: Buffer
  /** Of the revision: 17 bytes, 18 for a tombstone. */
  readonly keyStart: number
  /** The value follows the key. */
  readonly valueStart: number
  readonly valueEnd: number
}

export interface RestoreOptions {
  /** The db file, for the message that refuses it. */
  readonly source: string
  /** As the meta bucket has them; undefined: never compacted. */
  readonly scheduledCompactRevision?: number | undefined
  readonly finishedCompactRevision?: number | undefined
}

/** Fewer records are not worth a look. */
const compactionRecordsMin = 10_000
/** Of those that were left the last time: so many more may gather. */
const compactionGrowthRatio = 0.25

/** Builds the state record by record, so that a file can be read piece by piece. */
export class Restorer {
  readonly #state = newStoreState()
  readonly #options: RestoreOptions
  #lastRevision: Revision = { main: 0, sub: -1 }
  #recordCount = 0
  /** Records to gather before the next removal. */
  #nextCompactionAt = compactionRecordsMin

  constructor(options: RestoreOptions) {
    this.#options = options
  }

  /** Records come in revision order; their bytes are copied. */
  add(record: BucketRecord): void {
    const revision = decodeRevision(record.bytes, record.keyStart, record.valueStart)
    if (revision === undefined) throw this.#corruptionError(record, '17 or 18 bytes of a revision')
    if (compareRevisions(this.#lastRevision, revision) >= 0)
      throw this.#corruptionError(record, 'rising revisions')
    if (!addRecord(this.#state, revision, record)) {
      throw this.#corruptionError(record, 'a KeyValue that fits its revision')
    }
    this.#lastRevision = revision
    this.#recordCount++
    if (this.#state.records.length >= this.#nextCompactionAt) this.#compactEarly()
  }

  #compactEarly(): void {
    const { scheduledCompactRevision = -1, finishedCompactRevision = -1 } = this.#options
    // Those that are newer than the compaction all stay.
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

  /** `offset` counts records here: where they stand in the file is known to who reads it. */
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

/** False if the bytes are not what a store writes. */
function addRecord(
  state: StoreState,
  { main, sub, tombstone }: RevisionKey,
  { bytes, valueStart: start, valueEnd: end }: BucketRecord,
): boolean {
  const size = end - start
  const kv = size === 0 ? revisionMarker(start, main) : parseKeyValue(bytes, start, end)
  if (kv === undefined) return false
  const { keyStart, keyEnd, fields } = kv
  if (!tombstone && fields.modRevision !== main) return false
  if (tombstone && size !== tombstoneSize(keyEnd - keyStart)) return false
  const index = state.tree.findOrAdd(bytes.toString('latin1', keyStart, keyEnd))
  const block = state.slab.blockFor(size)
  const offset = allocateInBlock(block, size)
  bytes.copy(block.bytes, offset, start, end)
  const record = new StoredRecord({ index, main, sub, tombstone }, { block, offset, size })
  index.append(record)
  appendRecord(state, record)
  return true
}

const revisionMarker = (start: number, modRevision: number): ParsedKeyValue => ({
  keyStart: start,
  keyEnd: start,
  fields: { createRevision: 0, modRevision, version: 0, lease: 0n },
})
