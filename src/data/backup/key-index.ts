// key-index.ts: the keys of a finished file in order, in a file beside it, so that a listing need
// not read all that was ever written. Each key stands there once, as its last record in the file
// says, without its value; a deletion, too.
//
//     keys   keys   keys │ keys   keys │ …   directory   end
//     a…f    f…p    p…z  │ b…k    k…y  │
//
// The keys of so many bytes of the file are a table, which fits into memory to be sorted. The
// directory has the first key of each frame, and the end says where the directory is. It is written
// when all else is there. Whoever finds no index, a part of one, or one of another size reads the
// file itself, which says the same.
import type { FileHandle } from '../../platform/files.js'
import type { RecordBlock } from '../snapshot/history.js'
import type { Interval } from '../snapshot/interval.js'
import { encodeKeys, KeyBlock } from '../snapshot/key-block.js'
import { addBlock } from '../snapshot/key-reader.js'
import { KeyWindow } from '../snapshot/key-window.js'
import { BrokenListError, type KeyList } from '../snapshot/newest.js'
import { openRecords } from '../snapshot/records.js'
import type { Finished } from './chain.js'
import { keysName, kindOf } from './file-names.js'
import { encodeFrame, frameHeadSize, frameKind, readFrame } from './frames.js'
import { changeBlocks } from './records.js'
import type { GrowingFile, Store } from './store.js'

/** For each table. Most files of changes fit into one, and it is sorted in 20 MB. */
const tableRecordsDefault = 400_000
/** Of the file, for each table: its keys have to fit into memory, too. */
const tableBytesMax = 96 * 1024 * 1024
const keysMax = 1024
const endSize = frameHeadSize + 8
/** Raised when older readers would get something wrong. They do without the index. */
const format = 1

/** Persisted format: the JSON in the directory frame of a `.keys` file. */
interface StoredIndexDirectory {
  readonly format: number
  /** Of the file that it is about. */
  readonly size: number
  readonly tableRecords: number
  /** Of each table: where its frames begin, and their first keys as latin1. */
  readonly tables: readonly (readonly (readonly [from: number, first: string])[])[]
}

/** A frame of keys. */
interface Part {
  readonly from: number
  readonly to: number
  readonly first: Buffer
}

interface Tables {
  readonly tables: readonly (readonly Part[])[]
  readonly tableRecords: number
}

export class KeyIndex {
  readonly #handle: FileHandle
  readonly #file: string
  readonly #tables: readonly (readonly Part[])[]
  readonly #tableRecords: number

  constructor(file: string, handle: FileHandle, { tables, tableRecords }: Tables) {
    this.#file = file
    this.#handle = handle
    this.#tables = tables
    this.#tableRecords = tableRecords
  }

  /** `place` is what the first byte of the file counts as. */
  lists(place: number): KeyList[] {
    return this.#tables.map((parts) => {
      let known: { part: Part; block: KeyBlock } | undefined
      const blockOf = async (part: Part): Promise<KeyBlock> => {
        // Single keys are often asked for in their order.
        if (known?.part === part) return known.block.again()
        const block = new KeyBlock(await this.#content(part), place)
        known = { part, block }
        return block.again()
      }
      return async function* ({ from, end }: Interval) {
        for (let at = partWith(parts, from); at < parts.length; at++) {
          const part = parts[at] as Part
          if (end !== undefined && Buffer.compare(part.first, end) >= 0) return
          yield await blockOf(part)
        }
      }
    })
  }

  /** With a character for each byte, and those of each table in order. Throws BrokenListError. */
  async *keys(interval: Interval): AsyncGenerator<string, void, undefined> {
    for (const list of this.lists(0)) {
      for await (const block of list(interval)) {
        for (let isThere = block.enter(interval); isThere; isThere = block.next()) {
          yield block.bytes.toString('latin1', block.keyStart, block.keyEnd)
        }
      }
    }
  }

  /** Reads all of it, and the file that it is of. Throws CorruptionError. */
  async fits(store: Store, finished: Finished): Promise<boolean> {
    const parts = this.#tables.flat()
    for await (const { content } of keysOf(store, finished, this.#tableRecords)) {
      const part = parts.shift()
      if (part === undefined || !content.equals(await this.#read(part))) return false
    }
    return parts.length === 0
  }

  close(): Promise<void> {
    return this.#handle.close()
  }

  #content(part: Part): Promise<Buffer> {
    return this.#read(part).catch((error) => {
      throw new BrokenListError(error.message, { cause: error })
    })
  }

  #read({ from, to }: Part): Promise<Buffer> {
    return readFrame(this.#handle, { file: this.#file, from, to, kind: frameKind.keys })
  }
}

/** Where the key stands, if it is there. */
function partWith(parts: readonly Part[], key: Buffer): number {
  let [low, high] = [0, parts.length - 1]
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (Buffer.compare((parts[middle] as Part).first, key) > 0) high = middle - 1
    else low = middle
  }
  return low
}

/** Undefined: there is none that fits. */
export async function openIndex(
  store: Store,
  { name, size }: Finished,
): Promise<KeyIndex | undefined> {
  const file = `${store.name}/${keysName(name)}`
  const handle = await store.open(keysName(name)).catch(() => undefined)
  if (handle === undefined) return undefined
  const tables = await tablesIn(handle, { file, size }).catch(() => undefined)
  if (tables !== undefined) return new KeyIndex(file, handle, tables)
  await handle.close()
  return undefined
}

async function tablesIn(
  handle: FileHandle,
  { file, size }: { file: string; size: number },
): Promise<Tables | undefined> {
  const to = (await handle.size()) - endSize
  const end = await readFrame(handle, { file, from: to, to: to + endSize, kind: frameKind.end })
  const from = Number(end.readBigInt64LE())
  const content = await readFrame(handle, { file, from, to, kind: frameKind.directory })
  const directory: StoredIndexDirectory = JSON.parse(content.toString())
  if (directory.format !== format || directory.size !== size) return undefined
  const starts = [...directory.tables.flat().map(([start]) => start), from]
  let next = 1
  const tables = directory.tables.map((table) =>
    table.map(([start, first]) => {
      return { from: start, to: starts[next++] ?? 0, first: Buffer.from(first, 'latin1') }
    }),
  )
  return { tables, tableRecords: directory.tableRecords }
}

interface Writing {
  /** Where the file is read. */
  from: Store
  signal: AbortSignal
  tableRecords?: number
}

/** Unless there is one. */
export async function writeIndex(
  store: Store,
  finished: Finished,
  writing: Writing,
): Promise<void> {
  const { from } = writing
  const known = await openIndex(from, finished)
  if (known !== undefined) return known.close()
  const name = keysName(finished.name)
  const file = await store.create(name).catch(async (error) => {
    if (error.code !== 'EEXIST') throw error
    // A follower was killed while it wrote this one.
    await store.remove(name)
    return store.create(name)
  })
  try {
    await fill(file, finished, writing)
    await file.close()
  } catch (error) {
    await file.close().catch(() => {})
    await store.remove(name)
    throw error
  }
}

async function fill(
  file: GrowingFile,
  finished: Finished,
  { from, signal, tableRecords = tableRecordsDefault }: Writing,
): Promise<void> {
  const tables: [number, string][][] = []
  for await (const { content, first, isNewTable } of keysOf(from, finished, tableRecords)) {
    signal.throwIfAborted()
    if (isNewTable) tables.push([])
    tables.at(-1)?.push([file.size, first.toString('latin1')])
    await file.append(encodeFrame(frameKind.keys, 0, [content]))
  }
  const directory: StoredIndexDirectory = { format, size: finished.size, tableRecords, tables }
  const end = Buffer.alloc(8)
  end.writeBigInt64LE(BigInt(file.size))
  await file.append([
    ...encodeFrame(frameKind.directory, 0, [Buffer.from(JSON.stringify(directory))]),
    ...encodeFrame(frameKind.end, 0, [end]),
  ])
  await file.sync()
}

interface Keys {
  readonly content: Buffer
  readonly first: Buffer
  readonly isNewTable: boolean
}

/** What the index of a file has to say. */
async function* keysOf(
  store: Store,
  finished: Finished,
  tableRecords: number,
): AsyncGenerator<Keys, void, undefined> {
  const records = { file: `${store.name}/${finished.name}` }
  let window: KeyWindow | undefined
  let [bytesLeft, recordsLeft] = [0, 0]
  for await (const block of blocksOf(store, finished)) {
    const { count, bytes } = block
    if (window === undefined || bytes.length > bytesLeft || count > recordsLeft) {
      if (window !== undefined) yield* keysIn(window)
      bytesLeft = Math.max(Math.min(tableBytesMax, finished.size), bytes.length)
      recordsLeft = Math.max(tableRecords, count)
      const room = { bytesMax: bytesLeft, recordsMax: recordsLeft, keepsDeleted: true }
      window = new KeyWindow({ from: Buffer.alloc(0), end: undefined }, room)
    }
    bytesLeft -= bytes.length
    recordsLeft -= count
    addBlock(window, block, { records, revision: Number.POSITIVE_INFINITY, withSums: true })
  }
  if (window !== undefined) yield* keysIn(window)
}

function* keysIn(window: KeyWindow): Generator<Keys, void, undefined> {
  let isNewTable = true
  for (let at = 0; at < window.size; at += keysMax) {
    const placed = window.slice(at, Math.min(at + keysMax, window.size))
    const [first] = placed
    // All of them may be outdated.
    if (first === undefined) continue
    yield { content: encodeKeys(placed), first: first.pair.key, isNewTable }
    isNewTable = false
  }
}

async function* blocksOf(
  store: Store,
  { name, size }: Finished,
): AsyncGenerator<RecordBlock, void, undefined> {
  if (kindOf(name) !== 'db') {
    yield* changeBlocks(store, { name, end: size }, { after: 0, place: 0 })
    return
  }
  const files = { open: () => store.open(name) }
  await using records = await openRecords(`${store.name}/${name}`, { files })
  yield* records.blocks()
}
