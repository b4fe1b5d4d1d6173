// `Records` is the MVCC history that a store still holds, in revision order, whether it comes from
// a snapshot, a data directory or a backup. Records are read in place, and a value can be read
// again later by the offset of its record.
import type { Files } from '../../../platform/files/files.js'
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { AuthRecords } from '../../../storage/auth/store.js'
import type { Database } from '../../../storage/bbolt/reader.js'
import type { Item } from '../../../storage/bbolt/writer.js'
import { crc32c } from '../../../storage/crc32c.js'
import { CorruptionError } from '../../../storage/errors.js'
import { decodeLease } from '../../../storage/schema.js'
import { SnapshotError } from '../errors.js'
import { diagnoseTruncation } from '../file/diagnose-file.js'
import {
  firstRevision,
  openSnapshot,
  type RecordBlock,
  readCompactRevision,
  revisionAt,
} from './key-bucket.js'
import type { KeyList } from './merge-key-lists.js'

export interface Records extends AsyncDisposable {
  readonly file: string
  /** An upper bound on the total size of the records. */
  readonly sizeBytes: number
  /** The revision of the last compaction, or -1 if there was none. */
  readonly compactRevision: number
  readonly lastRevision: number
  /** Yields all records in revision order, in blocks of consecutive records. */
  blocks(): AsyncIterable<RecordBlock>
  /** Returns the presorted key lists, which only a backup has, or undefined if there are none. */
  sorted?(): Promise<SortedRecords | undefined>
  /**
   * Reads `size` bytes of a record. `offset` must be derived from `RecordBlock.offset()`, and is
   * not necessarily a position in `file`.
   */
  read(offset: number, size: number): Promise<Buffer>
  /** Returns the granted TTL in seconds of each lease that exists at the newest revision. */
  leaseTtls(): Promise<ReadonlyMap<bigint, number>>
  /** The users and roles after a replay of the WAL, which supersede those of the database. */
  readonly replayedAuth?: AuthRecords
  /** The requests at the end of a member's WAL that were not replayed. */
  readonly uncommitted?: readonly InternalRaftRequest[]
  close(): Promise<void>
}

/**
 * An index of the records by key. Each list covers a range of revisions, and holds the latest
 * record of each key that changed in that range, in key order. The lists run from oldest to newest,
 * so a later list overrides an earlier one.
 */
export interface SortedRecords {
  readonly lists: readonly KeyList[]
  /** Yields all records that are newer than the lists. */
  newerBlocks(): AsyncIterable<RecordBlock>
  /** Translates a record offset into a file and an offset in it, for reporting corruption. */
  locate(offset: number): { file: string; offset: number }
}

/** Throws CorruptionError if `record` does not match the checksum in its key list entry. */
export function checkRecord(
  record: Buffer,
  { recordOffset, crc }: { recordOffset: number; crc: number },
  sorted: SortedRecords | undefined,
): void {
  if (sorted === undefined || crc === 0 || crc32c(record) === crc) return
  const expected = 'a record with a valid checksum'
  throw new CorruptionError('backup', {
    ...sorted.locate(recordOffset),
    expected,
    found: 'invalid data',
  })
}

/**
 * The first offset of the records that `appendRecords` adds in memory. No file is this long, so
 * they cannot collide with file offsets.
 */
const tailOffset = 2 ** 52

/** Returns `records` followed by `items`, which are held in memory. */
export function appendRecords(
  records: Records,
  items: readonly Item[],
  state: Pick<Records, 'compactRevision' | 'lastRevision' | 'leaseTtls' | 'replayedAuth'>,
): Records {
  const tail = new MemoryBlock(items, tailOffset)
  return {
    ...records,
    ...state,
    sizeBytes: records.sizeBytes + tail.bytes.length,
    async *blocks() {
      yield* records.blocks()
      yield tail
    },
    async read(offset, size) {
      if (offset < tailOffset) return records.read(offset, size)
      return tail.bytes.subarray(offset - tailOffset, offset - tailOffset + size)
    },
  }
}

/** A block of records in memory. Each key is followed by its value, as in a leaf page. */
class MemoryBlock implements RecordBlock {
  readonly count: number
  readonly bytes: Buffer
  readonly #baseOffset: number
  /** The start offsets of each key and each value, followed by the end offset. */
  readonly #starts: number[] = [0]

  constructor(items: readonly Item[], offset: number) {
    this.count = items.length
    this.bytes = Buffer.concat(items.flatMap(({ key, value }) => [key, value]))
    this.#baseOffset = offset
    for (const { key, value } of items) {
      const start = this.#starts.at(-1) ?? 0
      this.#starts.push(start + key.length, start + key.length + value.length)
    }
  }

  offset(index: number): number {
    return this.#baseOffset + this.keyStart(index)
  }

  keyStart(index: number): number {
    return this.#starts[2 * index] ?? 0
  }

  valueStart(index: number): number {
    return this.#starts[2 * index + 1] ?? 0
  }

  valueEnd(index: number): number {
    return this.#starts[2 * index + 2] ?? 0
  }
}

/** Returns the granted TTL in seconds of each lease in the `lease` bucket. */
export async function readLeaseTtls(database: Database): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  for await (const leaf of database.leaves('lease')) {
    for (const { value } of leaf) {
      const lease = decodeLease(value)
      if (lease === undefined) {
        throw new SnapshotError(`cannot read ${database.file}: a lease record is malformed`, {
          file: database.file,
        })
      }
      ttls.set(lease.id, lease.ttlSeconds)
    }
  }
  return ttls
}

/**
 * Opens the records of a snapshot file. Throws SnapshotError or CorruptionError if it is not an
 * etcd database.
 */
export async function openRecords(
  file: string,
  options: { files: Pick<Files, 'open'> },
): Promise<Records> {
  const database = await openSnapshot(file, options).catch(async (error) => {
    if (!(error instanceof CorruptionError)) throw error
    const handle = await options.files.open(file, 'read')
    const truncation = await diagnoseTruncation(file, handle).finally(() => handle.close())
    throw truncation === undefined ? error : new SnapshotError(truncation, { file, cause: error })
  })
  try {
    // Other programs also use bbolt, and their databases would look like an empty store.
    if (!database.bucketNames.some((name) => name === 'key' || name === 'meta')) {
      throw new SnapshotError(`${file} is a bbolt database, but not an etcd database`, { file })
    }
    const compactRevision = await readCompactRevision(database)
    const last = await database.lastLeaf('key')
    const isEmpty = last === undefined || last.count === 0
    const lastWrittenRevision = isEmpty
      ? firstRevision
      : revisionAt(database, last, last.count - 1).main
    return {
      file,
      sizeBytes: database.sizeBytes,
      compactRevision,
      lastRevision: Math.max(lastWrittenRevision, compactRevision, firstRevision),
      blocks: () => database.leaves('key'),
      read: (offset, size) => database.read(offset, size),
      leaseTtls: () => readLeaseTtls(database),
      close: () => database.close(),
      [Symbol.asyncDispose]: () => database.close(),
    }
  } catch (error) {
    await database.close()
    throw error
  }
}
