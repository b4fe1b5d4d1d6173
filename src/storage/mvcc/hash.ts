// This module computes HashKV, the hash that members use to compare their data. It is a CRC-32C
// over the bucket name "key", followed by the key and value of each record in that bucket, in
// order. These records are excluded:
//
//   - records that are newer than the requested revision;
//   - obsolete records at or before the compact revision, because some members may not have
//     removed them yet;
//   - a tombstone exactly at the compact revision, which older etcd releases remove.
//
// A record counts as obsolete if a compaction at the requested revision would discard it. If no key
// exists at the requested revision, a compaction at the compact revision is the criterion instead.
//
// The result does not depend on how many records a running compaction has removed so far.
import { crc32c } from '../crc32c.js'
import { revisionKeySize, tombstoneKeySize } from '../schema.js'
import type { StoredRecord } from './key-index.js'

export interface RevisionHash {
  readonly hash: number
  /** The compact revision at the time of hashing, or -1 if the store had never been compacted. */
  readonly compactRevision: number
  readonly hashRevision: number
}

/**
 * The size of the buffer that collects records, so that the checksum runs over long chunks. It does
 * not affect the result.
 */
const bufferBytes = 64 * 1024
const bucketName = Buffer.from('key')

export class RevisionHasher {
  readonly #revisions: Omit<RevisionHash, 'hash'>
  #crc = crc32c(bucketName)
  readonly #buffer = Buffer.allocUnsafeSlow(bufferBytes)
  #bufferedBytes = 0

  constructor(revisions: Omit<RevisionHash, 'hash'>) {
    this.#revisions = revisions
  }

  /**
   * Adds a record. Records must be added in revision order. `isRetained` means that a compaction at
   * `hashRevision` would keep this record.
   */
  add(record: StoredRecord, isRetained: boolean): void {
    const { main, tombstone } = record
    const { hashRevision, compactRevision } = this.#revisions
    if (main > hashRevision) return
    if (main <= compactRevision && (tombstone || !isRetained)) return
    if (this.#bufferedBytes + tombstoneKeySize + record.size > bufferBytes) this.#flush()
    this.#bufferedBytes = writeRevisionKey(this.#buffer, this.#bufferedBytes, record)
    if (this.#bufferedBytes + record.size <= bufferBytes) {
      this.#bufferedBytes = record.copyTo(this.#buffer, this.#bufferedBytes)
      return
    }
    this.#flush()
    this.#crc = crc32c(record.encoded, this.#crc)
  }

  result(): RevisionHash {
    this.#flush()
    return { hash: this.#crc, ...this.#revisions }
  }

  #flush(): void {
    this.#crc = crc32c(this.#buffer.subarray(0, this.#bufferedBytes), this.#crc)
    this.#bufferedBytes = 0
  }
}

/** The number of records to hash between two yields, which takes a few milliseconds. */
const recordsPerStep = 10_000

/**
 * A step of a hash or a compaction also ends after this many bytes, which take a few milliseconds.
 * Otherwise a step over large values could last longer than an election timeout.
 */
export const bytesPerStep = 8 * 1024 * 1024

/**
 * Hashes `records` in one pass, yielding periodically. No compaction may remove any of them until
 * it has finished.
 */
export function* hashSteps(
  records: readonly StoredRecord[],
  revisions: { hashRevision: number; compactRevision: number },
): Generator<void, RevisionHash, void> {
  const hasher = new RevisionHasher(revisions)
  const { hashRevision, compactRevision } = revisions
  const { length } = records
  // Choose the revision at which a compacted record must still be current to be hashed. This is
  // normally `hashRevision`. If no key exists at `hashRevision`, a compaction at that revision
  // would keep nothing, and `compactRevision` is used instead.
  const retentionRevision = (yield* hasLiveKeyAt(records, hashRevision))
    ? hashRevision
    : compactRevision
  let stepBytes = 0
  for (let i = 0; i < length; i++) {
    const record = records[i] as StoredRecord // `i < length`, so the element exists.
    if (record.main > hashRevision) break
    const isCompacted = record.main <= compactRevision
    hasher.add(record, !isCompacted || record.index.newestAt(retentionRevision) === record)
    stepBytes += record.size
    if (stepBytes < bytesPerStep && i % recordsPerStep < recordsPerStep - 1) continue
    stepBytes = 0
    yield
  }
  return hasher.result()
}

/** Returns whether any key exists at `revision`. */
function* hasLiveKeyAt(
  records: readonly StoredRecord[],
  revision: number,
): Generator<void, boolean, void> {
  const { length } = records
  for (let i = 0; i < length; i++) {
    const record = records[i] as StoredRecord // `i < length`, so the element exists.
    if (record.main > revision) return false
    if (record.index.at(revision) !== undefined) return true
    if (i % recordsPerStep === recordsPerStep - 1) yield
  }
  return false
}

/** The hashes computed by recent compactions, each at that compaction's revision. */
export class CompactionHashes {
  #hashes: RevisionHash[] = []
  /** The number of hashes that etcd keeps. Members compare the newest ones. */
  static readonly #hashesMax = 10

  add(hash: RevisionHash): void {
    this.#hashes = [...this.#hashes, hash].slice(-CompactionHashes.#hashesMax)
  }

  at(revision: number): RevisionHash | undefined {
    return this.#hashes.find(({ hashRevision }) => hashRevision === revision)
  }

  /** Returns all stored hashes, oldest first. */
  all(): readonly RevisionHash[] {
    return this.#hashes
  }
}

/**
 * Writes the same bytes as `encodeRevision` directly into `target`, and returns the offset just
 * past them.
 */
function writeRevisionKey(
  target: Buffer,
  offset: number,
  { main, sub, tombstone }: StoredRecord,
): number {
  target.writeUInt32BE(Math.floor(main / 2 ** 32), offset)
  target.writeUInt32BE(main >>> 0, offset + 4)
  target[offset + 8] = 0x5f
  target.writeUInt32BE(0, offset + 9)
  target.writeUInt32BE(sub, offset + 13)
  if (!tombstone) return offset + revisionKeySize
  target[offset + revisionKeySize] = 0x74
  return offset + tombstoneKeySize
}
