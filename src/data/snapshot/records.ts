// records.ts: everything that a store wrote and still has, in order of revisions, wherever it is
// kept. Records are read in place, and a value can be read again later by the place of its record.
import type { Files } from '../../platform/files.js'
import type { Database } from '../../storage/bbolt/reader.js'
import type { Item } from '../../storage/bbolt/writer.js'
import { crc32c } from '../../storage/crc32c.js'
import { CorruptionError } from '../../storage/errors.js'
import { decodeLease } from '../../storage/schema.js'
import { diagnoseTruncation } from './diagnose-file.js'
import { SnapshotError } from './errors.js'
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
  /** No more than so much can be in the records. */
  readonly sizeBytes: number
  /** Of the last compaction; -1: there was none. */
  readonly compactRevision: number
  readonly lastRevision: number
  blocks(): AsyncIterable<RecordBlock>
  /** As far as somebody has put them in order; undefined: nobody has. */
  sorted?(): Promise<SortedRecords | undefined>
  /** Bytes at a place that a block told. */
  read(offset: number, size: number): Promise<Buffer>
  /** Seconds that each lease was granted for, of those that there are at the newest revision. */
  ttls(): Promise<ReadonlyMap<bigint, number>>
  close(): Promise<void>
}

/** The last record of each key, in parts from old to new. */
export interface SortedRecords {
  readonly lists: readonly KeyList[]
  /** All later records. */
  rest(): AsyncIterable<RecordBlock>
  /** For whoever reports damage. */
  locate(offset: number): { file: string; offset: number }
}

/** Throws CorruptionError if these are not the bytes that the list is of. */
export function checkRecord(
  record: Buffer,
  { offset, crc }: { offset: number; crc: number },
  sorted: SortedRecords | undefined,
): void {
  if (sorted === undefined || crc === 0 || crc32c(record) === crc) return
  const expected = 'a record with its checksum'
  throw new CorruptionError('backup', { ...sorted.locate(offset), expected, found: 'other bytes' })
}

/** Places from here on are in the log, not in the database. No file is as long. */
const tailOffset = 2 ** 52

/** The same records with others behind them, which are in memory. */
export function appendRecords(
  records: Records,
  items: readonly Item[],
  state: Pick<Records, 'compactRevision' | 'lastRevision' | 'ttls'>,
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

/** Items one after the other, each key in front of its value, as in a leaf. */
class MemoryBlock implements RecordBlock {
  readonly count: number
  readonly bytes: Buffer
  readonly #baseOffset: number
  /** Of each key, each value, and the end. */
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

export async function readLeaseTtls(database: Database): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  for await (const leaf of database.leaves('lease')) {
    for (const { value } of leaf) {
      const lease = decodeLease(value)
      if (lease === undefined) {
        throw new SnapshotError(`cannot read ${database.file}: a lease does not decode`)
      }
      ttls.set(lease.id, lease.ttlSeconds)
    }
  }
  return ttls
}

/** Throws SnapshotError or CorruptionError for what is no database of etcd. */
export async function openRecords(
  file: string,
  options: { files: Pick<Files, 'open'> },
): Promise<Records> {
  const database = await openSnapshot(file, options).catch(async (error) => {
    if (!(error instanceof CorruptionError)) throw error
    const handle = await options.files.open(file, 'read')
    const truncation = await diagnoseTruncation(file, handle).finally(() => handle.close())
    throw truncation === undefined ? error : new SnapshotError(truncation, { cause: error })
  })
  try {
    // Other programs have databases of this kind, too, which would seem to be empty.
    if (!database.bucketNames.some((name) => name === 'key' || name === 'meta')) {
      throw new SnapshotError(`${file} is a database of another program, not of etcd`)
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
      ttls: () => readLeaseTtls(database),
      close: () => database.close(),
      [Symbol.asyncDispose]: () => database.close(),
    }
  } catch (error) {
    await database.close()
    throw error
  }
}
