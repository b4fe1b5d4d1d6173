// hash.ts: HashKV, by which members compare what they hold: CRC-32C over the three bytes `key`,
// then key and value bytes of each record of the key bucket, in order. Left out are
//
//   - records newer than the asked revision;
//   - records at or before the compact revision which a compaction at the *asked* revision would
//     not keep, because members may not have removed them yet; but if every key is deleted by
//     then, those which the compaction that was made has kept;
//   - a tombstone exactly at the compact revision, which older releases of etcd remove.
//
// The rule holds whether or not the compaction has removed anything so far.
import { crc32c } from '../crc32c.js'
import { revisionKeySize, tombstoneKeySize } from '../schema.js'
import type { StoredRecord } from './key-index.js'

export interface RevisionHash {
  readonly hash: number
  /** The compact revision that the hash was made with; -1: never compacted. */
  readonly compactRevision: number
  readonly hashRevision: number
}

/** Bytes are gathered so that the checksum runs over long pieces; any size gives the same sum. */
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

  /** Records come in revision order; `isKept`: a compaction at hashRevision would keep this one. */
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

/** Records hashed between two yields: a few milliseconds. */
const recordsPerStep = 10_000

/** Hashes records in one pass. No compaction may remove any of them before it is through. */
export function* hashSteps(
  records: readonly StoredRecord[],
  revisions: { hashRevision: number; compactRevision: number },
): Generator<void, RevisionHash, void> {
  const hasher = new RevisionHasher(revisions)
  const { hashRevision, compactRevision } = revisions
  const { length } = records
  // Nothing old is left out for a compaction at hashRevision if that would keep nothing at all.
  const retentionRevision = (yield* hasLiveKeyAt(records, hashRevision))
    ? hashRevision
    : compactRevision
  for (let i = 0; i < length; i++) {
    const record = records[i] as StoredRecord // i < length
    if (record.main > hashRevision) break
    const isCompacted = record.main <= compactRevision
    hasher.add(record, !isCompacted || record.index.newestAt(retentionRevision) === record)
    if (i % recordsPerStep === recordsPerStep - 1) yield
  }
  return hasher.result()
}

/** Whether any key exists at a revision. */
function* hasLiveKeyAt(
  records: readonly StoredRecord[],
  revision: number,
): Generator<void, boolean, void> {
  const { length } = records
  for (let i = 0; i < length; i++) {
    const record = records[i] as StoredRecord // i < length
    if (record.main > revision) return false
    if (record.index.at(revision) !== undefined) return true
    if (i % recordsPerStep === recordsPerStep - 1) yield
  }
  return false
}

/** The hashes that compactions left behind, each at the revision it compacted to. */
export class CompactionHashes {
  #hashes: RevisionHash[] = []
  /** As many as etcd remembers; members compare the newest ones. */
  static readonly #hashesMax = 10

  add(hash: RevisionHash): void {
    this.#hashes = [...this.#hashes, hash].slice(-CompactionHashes.#hashesMax)
  }

  at(revision: number): RevisionHash | undefined {
    return this.#hashes.find(({ hashRevision }) => hashRevision === revision)
  }

  /** Oldest first. */
  all(): readonly RevisionHash[] {
    return this.#hashes
  }
}

/** The bytes of schema.ts's encodeRevision, in place. */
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
