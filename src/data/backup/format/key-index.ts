// This module writes and reads key indexes. An index is a `.keys` file beside a finished snapshot
// or segment (file of changes) of a backup. It lists that file's keys in sorted order, so that a
// key listing need not read every record. Each entry describes the key's last record, without the
// value; deletions are included.
//
// The indexed file is split into tables that are small enough to sort in memory, and each table is
// written as several frames (checksummed blocks):
//
//                   table 1              table 2
//     frame kind    keys   keys   keys │ keys   keys │ …   directory   end
//     keys in it    a…f    f…p    p…z  │ b…k    k…y  │
//
// The directory frame holds the first key of each frame, and the end frame, which is written last,
// holds the offset of the directory. If the index is missing, incomplete or made for a different
// file, readers fall back to the file itself and get the same result.
//
// This is the persisted layout, in which `place` is a byte offset:
//
//     index = frame*
//     entry = size:i32 value:u32 place:u48 crc:u32 length:u32 KeyValue
//
//     K   Entries. Their KeyValue has `length` bytes, and no value. `size`, `place` and `crc`
//         describe the whole KeyValue in the indexed file, and `size` is negative for a deletion.
//         `value` is the size of the value; its bit 31 is set if the file has older records of the
//         key.
//     D   JSON with `format` (1), `size` (the valid bytes of the file), `file` (its name,
//         optional), `tableRecords` and `tables` (lists of `[place, first key]`, one for each K).
//     E   place:i64, the offset of the D frame.
//
// A table has the keys of at most about `tableRecords` records. If several tables or files have a
// key, the later entry takes precedence.
//
// Indexes make a backup a tenth to a fifth larger.

import { countWhile } from '../../../platform/count-while.js'
import type { FileHandle } from '../../../platform/files/files.js'
import { revisionKeySize } from '../../../storage/schema.js'
import type { Interval } from '../../snapshot/keys/interval.js'
import { encodeKeyBlock, KeyBlock } from '../../snapshot/keys/key-block.js'
import type { RecordBlock } from '../../snapshot/keys/key-bucket.js'
import { addBlockToWindow } from '../../snapshot/keys/key-reader.js'
import { KeyWindow } from '../../snapshot/keys/key-window.js'
import { BrokenListError, type KeyList } from '../../snapshot/keys/merge-key-lists.js'
import type { FinishedFile } from '../chain/chain.js'
import { indexFileName } from '../store/file-names.js'
import type { AppendOnlyFile, Store } from '../store/store.js'
import { encodeFrame, frameHeaderSize, frameKind, readFrame } from './frames.js'
import { readChangeBlocks } from './records.js'
import { checkSnapshot, openSnapshotRecords } from './snapshot-checks.js'

/**
 * The number of records per table. Most segments fit into one table, and sorting a full table takes
 * 20 MB of memory.
 */
const defaultTableRecords = 400_000
/**
 * The maximum number of bytes of the indexed file that one table covers. Besides the record limit,
 * this is needed so that a table with very long keys still fits into memory.
 */
const maxTableBytes = 96 * 1024 * 1024
const keysPerFrame = 1024
const endFrameSize = frameHeaderSize + 8
/**
 * The format version. Increase it for any change that older readers would misinterpret; they then
 * ignore the index.
 */
const format = 1

/** Persisted format: the JSON in the directory frame of a `.keys` file. */
interface StoredIndexDirectory {
  readonly format: number
  /** The size of the indexed file. */
  readonly size: number
  /** The name of the indexed file. Early tsctl releases did not record it. */
  readonly file?: string
  readonly tableRecords: number
  /** For each table, the offset and the first key (as latin1) of each of its frames. */
  readonly tables: readonly (readonly (readonly [from: number, first: string])[])[]
}

/** The location and first key of one frame of keys. */
interface KeyFrame {
  readonly from: number
  readonly to: number
  readonly firstKey: Buffer
}

interface IndexDirectory {
  readonly tables: readonly (readonly KeyFrame[])[]
  readonly tableRecords: number
}

export class KeyIndex {
  readonly #handle: FileHandle
  readonly #file: string
  readonly #tables: readonly (readonly KeyFrame[])[]
  readonly #tableRecords: number

  constructor(file: string, handle: FileHandle, { tables, tableRecords }: IndexDirectory) {
    this.#file = file
    this.#handle = handle
    this.#tables = tables
    this.#tableRecords = tableRecords
  }

  /** Returns one sorted key list per table. `baseOffset` is added to the offset of every record. */
  keyLists(baseOffset: number): KeyList[] {
    return this.#tables.map((frames) => {
      let cached: { part: KeyFrame; block: KeyBlock } | undefined
      const loadBlock = async (frame: KeyFrame): Promise<KeyBlock> => {
        // Reuse the last block, because single keys are often looked up in sorted order.
        if (cached?.part === frame) return cached.block.clone()
        const block = new KeyBlock(await this.#readKeys(frame), baseOffset)
        cached = { part: frame, block }
        return block.clone()
      }
      return async function* ({ from, end }: Interval) {
        for (let index = findFrame(frames, from); index < frames.length; index++) {
          const frame = frames[index] as KeyFrame
          if (end !== undefined && Buffer.compare(frame.firstKey, end) >= 0) return
          yield await loadBlock(frame)
        }
      }
    })
  }

  /**
   * Yields the keys in `interval` as latin1 strings, sorted within each table. Throws
   * BrokenListError.
   */
  async *keys(interval: Interval): AsyncGenerator<string, void, undefined> {
    for (const list of this.keyLists(0)) {
      for await (const block of list(interval)) {
        for (let hasKey = block.seek(interval); hasKey; hasKey = block.next()) {
          yield block.bytes.toString('latin1', block.keyStart, block.keyEnd)
        }
      }
    }
  }

  /**
   * Returns whether the index matches the indexed file, reading both completely. Throws
   * CorruptionError.
   */
  async matches(store: Store, finished: FinishedFile): Promise<boolean> {
    const frames = this.#tables.flat()
    for await (const { content } of buildKeyFrames(store, finished, this.#tableRecords)) {
      const frame = frames.shift()
      if (frame === undefined || !content.equals(await this.#readFrame(frame))) return false
    }
    return frames.length === 0
  }

  close(): Promise<void> {
    return this.#handle.close()
  }

  #readKeys(frame: KeyFrame): Promise<Buffer> {
    return this.#readFrame(frame).catch((error) => {
      throw new BrokenListError(error.message, { cause: error })
    })
  }

  #readFrame({ from, to }: KeyFrame): Promise<Buffer> {
    return readFrame(this.#handle, { file: this.#file, from, to, kind: frameKind.keys })
  }
}

/** Returns the position in `frames` of the frame that would contain `key`. */
const findFrame = (frames: readonly KeyFrame[], key: Buffer): number =>
  Math.max(0, countWhile(frames, ({ firstKey }) => Buffer.compare(firstKey, key) <= 0) - 1)

/** Opens the index of a file, or returns undefined if there is no valid index for it. */
export async function openIndex(
  store: Store,
  { name, size }: FinishedFile,
): Promise<KeyIndex | undefined> {
  const file = `${store.name}/${indexFileName(name)}`
  const handle = await store.open(indexFileName(name)).catch(() => undefined)
  if (handle === undefined) return undefined
  const directory = await readDirectory(handle, { file, name, size }).catch(() => undefined)
  if (directory !== undefined) return new KeyIndex(file, handle, directory)
  await handle.close()
  return undefined
}

async function readDirectory(
  handle: FileHandle,
  { file, name, size }: FinishedFile & { file: string },
): Promise<IndexDirectory | undefined> {
  const to = (await handle.size()) - endFrameSize
  const end = await readFrame(handle, {
    file,
    from: to,
    to: to + endFrameSize,
    kind: frameKind.end,
  })
  const from = Number(end.readBigInt64LE())
  const content = await readFrame(handle, { file, from, to, kind: frameKind.directory })
  const directory: StoredIndexDirectory = JSON.parse(content.toString())
  // Successive snapshots usually have the same size, so the size alone does not identify one.
  const isForThisFile = directory.size === size && (directory.file ?? name) === name
  if (directory.format !== format || !isForThisFile) return undefined
  const starts = [...directory.tables.flat().map(([start]) => start), from]
  let next = 1
  const tables = directory.tables.map((table) =>
    table.map(([start, first]) => {
      return { from: start, to: starts[next++] ?? 0, firstKey: Buffer.from(first, 'latin1') }
    }),
  )
  return { tables, tableRecords: directory.tableRecords }
}

interface WriteIndexOptions {
  /** The store from which the indexed file is read. */
  readStore: Store
  signal: AbortSignal
  tableRecords?: number
}

/** Writes the index of a finished file, unless a valid one exists. */
export async function writeIndex(
  store: Store,
  finished: FinishedFile,
  options: WriteIndexOptions,
): Promise<void> {
  const { readStore } = options
  const existing = await openIndex(readStore, finished)
  if (existing !== undefined) return existing.close()
  const name = indexFileName(finished.name)
  const file = await store.create(name).catch(async (error) => {
    if (error.code !== 'EEXIST') throw error
    // The existing file is not a valid index, as when a backup agent was killed while writing it,
    // so replace it.
    await store.remove(name)
    return store.create(name)
  })
  try {
    await writeIndexFrames(file, finished, options)
    await file.close()
  } catch (error) {
    await file.close().catch(() => {})
    await store.remove(name)
    throw error
  }
}

async function writeIndexFrames(
  file: AppendOnlyFile,
  finished: FinishedFile,
  { readStore, signal, tableRecords = defaultTableRecords }: WriteIndexOptions,
): Promise<void> {
  const tables: [number, string][][] = []
  for await (const { content, firstKey, isNewTable } of buildKeyFrames(
    readStore,
    finished,
    tableRecords,
  )) {
    signal.throwIfAborted()
    if (isNewTable) tables.push([])
    tables.at(-1)?.push([file.size, firstKey.toString('latin1')])
    await file.append(encodeFrame(frameKind.keys, 0, [content]))
  }
  const { name, size } = finished
  const directory: StoredIndexDirectory = { format, size, file: name, tableRecords, tables }
  const end = Buffer.alloc(8)
  end.writeBigInt64LE(BigInt(file.size))
  await file.append([
    ...encodeFrame(frameKind.directory, 0, [Buffer.from(JSON.stringify(directory))]),
    ...encodeFrame(frameKind.end, 0, [end]),
  ])
  await file.sync()
}

interface EncodedKeyFrame {
  readonly content: Buffer
  readonly firstKey: Buffer
  readonly isNewTable: boolean
}

/** Yields the key frames that the index of a file must contain. */
async function* buildKeyFrames(
  store: Store,
  finished: FinishedFile,
  tableRecords: number,
): AsyncGenerator<EncodedKeyFrame, void, undefined> {
  const records = { file: `${store.name}/${finished.name}` }
  let window: KeyWindow | undefined
  let [bytesLeft, recordsLeft] = [0, 0]
  for await (const block of readRecordBlocks(store, finished)) {
    const { count, bytes } = block
    if (window === undefined || bytes.length > bytesLeft || count > recordsLeft) {
      if (window !== undefined) yield* encodeTable(window)
      bytesLeft = Math.max(Math.min(maxTableBytes, finished.size), bytes.length)
      // The window is allocated up front, so do not exceed what a file of this size can hold.
      const fileRecordsMax = Math.ceil(finished.size / revisionKeySize)
      recordsLeft = Math.max(Math.min(tableRecords, fileRecordsMax), count)
      const limits = { bytesMax: bytesLeft, recordsMax: recordsLeft, keepsDeleted: true }
      window = new KeyWindow({ from: Buffer.alloc(0), end: undefined }, limits)
    }
    bytesLeft -= bytes.length
    recordsLeft -= count
    addBlockToWindow(window, block, {
      records,
      revision: Number.POSITIVE_INFINITY,
      withChecksums: true,
    })
  }
  if (window !== undefined) yield* encodeTable(window)
}

function* encodeTable(window: KeyWindow): Generator<EncodedKeyFrame, void, undefined> {
  let isNewTable = true
  for (let index = 0; index < window.size; index += keysPerFrame) {
    const entries = window.slice(index, Math.min(index + keysPerFrame, window.size))
    const [first] = entries
    // A slice is empty if later records of the same keys have replaced all of its records.
    if (first === undefined) continue
    yield { content: encodeKeyBlock(entries), firstKey: first.kv.key, isNewTable }
    isNewTable = false
  }
}

async function* readRecordBlocks(
  store: Store,
  { name, size, snapshot }: FinishedFile,
): AsyncGenerator<RecordBlock, void, undefined> {
  if (snapshot === undefined) {
    const range = { after: 0, baseOffset: 0, reusesBuffer: true }
    yield* readChangeBlocks(store, { name, validSize: size }, range)
    return
  }
  // Readers trust the CRCs in the index, so they must not be computed from damaged records.
  await checkSnapshot(store, snapshot)
  await using records = await openSnapshotRecords(store, name)
  yield* records.blocks()
}
