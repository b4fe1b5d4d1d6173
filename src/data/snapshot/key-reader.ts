// key-reader.ts: the keys of a file in order, as they were at one revision, with or without their
// values. Keys are sorted in a window (key-window.ts), which answers until a key behind it is asked
// for; values are read from the file a few megabytes at a time. Of a backup, most keys are in order
// already (newest.ts), and the window has only the newest ones.
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { crc32c } from '../../storage/crc32c.js'
import { decodeRevision } from '../../storage/schema.js'
import type { Interval } from './interval.js'
import { encodeKeyBlock, KeyBlock } from './key-block.js'
import { type RecordBlock, undecodableRecordError } from './key-bucket.js'
import { type KeyEntry, KeyWindow, type WindowOptions } from './key-window.js'
import { BrokenListError, mergeKeyLists } from './merge-key-lists.js'
import { findUserKey } from './record.js'
import { checkRecord, type Records, type SortedRecords } from './records.js'

/** A million keys of a usual length, and their records. */
const defaultWindowOptions: WindowOptions = { bytesMax: 80 * 1024 * 1024, recordsMax: 1_250_000 }

/** Revision, key and record heads in the file. */
const recordBytesMin = 40

const batchMax = 1024
/** Of the values in a batch, unless one value is larger. */
const batchBytes = 2 * 1024 * 1024
/** Bytes between two records that are read along rather than asked around. */
const gapBytesMax = 16 * 1024

const allKeys: Interval = { from: Buffer.alloc(0), end: undefined }

/** What a key takes, in bytes. Of a key whose past is not known, its Pair says as much. */
export interface KeyUsage {
  readonly key: Buffer
  /** Of key and value. */
  readonly sizeBytes: number
  /** Only its past is left. */
  readonly isDeleted?: boolean
  /** Of all older records and of its deletion. */
  readonly pastBytes?: number
}

interface KeyReadOptions {
  withValues: boolean
  /** As in ReadOptions of a source. */
  isWanted?: ((kv: KeyValueView) => boolean) | undefined
}

export class KeyReader {
  readonly #records: Records
  readonly #revision: number
  readonly #options: WindowOptions
  #window: KeyWindow | undefined
  #hasLookedUp = false
  /** Asked for once; undefined: all keys are sorted here. */
  #sorted: Promise<SortedRecords | undefined> | undefined

  constructor(records: Records, revision: number, options: WindowOptions = defaultWindowOptions) {
    this.#records = records
    this.#revision = revision
    this.#options = options
  }

  async *pairs(
    interval: Interval,
    { withValues, isWanted }: KeyReadOptions,
  ): AsyncGenerator<readonly KeyValueView[], void, undefined> {
    for await (const keys of this.#liveKeys(interval)) {
      if (withValues) {
        const batch = keys instanceof KeyBlock ? keys.entries() : keys
        for (const part of splitBySize(batch))
          yield applyFilter(await this.#readValues(part), isWanted)
      } else if (keys instanceof KeyBlock) yield keys.pairs(isWanted)
      else
        yield applyFilter(
          keys.map(({ pair: kv }) => kv),
          isWanted,
        )
    }
  }

  /** The keys that there are, from the lists that are in order, or from windows. */
  async *#liveKeys({ from, end }: Interval): AsyncGenerator<KeyBlock | readonly KeyEntry[]> {
    const sorted = await this.#sortedRecords()
    let next = from
    if (sorted !== undefined) {
      const windowList = (interval: Interval) => this.#blocks(interval)
      try {
        for await (const block of mergeKeyLists([...sorted.lists, windowList], { from, end })) {
          next = keyAfter(block.lastKey)
          yield block
        }
        return
      } catch (error) {
        if (!(error instanceof BrokenListError)) throw error
        // The records themselves say the same.
        this.#sorted = Promise.resolve(undefined)
        this.#window = undefined
      }
    }
    yield* this.#batches({ from: next, end })
  }

  /** Of the windows; never an empty one. */
  async *#batches(interval: Interval): AsyncGenerator<readonly KeyEntry[], void, undefined> {
    for await (const { window, first, last } of this.#windows(interval)) {
      for (let at = first; at < last; at += batchMax) {
        const batch = window.slice(at, Math.min(at + batchMax, last))
        // Of a key that was often made anew, more records than that may be outdated.
        if (batch.length > 0) yield batch
      }
    }
  }

  async *#blocks(interval: Interval): AsyncGenerator<KeyBlock, void, undefined> {
    for await (const batch of this.#batches(interval)) yield new KeyBlock(encodeKeyBlock(batch))
  }

  /** Of the newest revision only. */
  #sortedRecords(): Promise<SortedRecords | undefined> {
    const { sorted, lastRevision } = this.#records
    const isNewest = this.#revision >= lastRevision && this.#options.keepsDeleted !== true
    this.#sorted ??= isNewest && sorted ? sorted() : Promise.resolve(undefined)
    return this.#sorted
  }

  /** What stands in the file of each key, of deleted ones, too. */
  async *usage(interval: Interval): AsyncGenerator<readonly KeyUsage[], void, undefined> {
    const options = { ...this.#options, keepsDeleted: true }
    const reader = new KeyReader(this.#records, this.#revision, options)
    for await (const { window, first, last } of reader.#windows(interval)) {
      for (let at = first; at < last; at += batchMax) {
        yield window.slice(at, Math.min(at + batchMax, last)).map(toUsage)
      }
    }
  }

  async count(interval: Interval): Promise<number> {
    let count = 0
    if ((await this.#sortedRecords()) !== undefined) {
      for await (const keys of this.#liveKeys(interval)) {
        count += keys instanceof KeyBlock ? keys.count : keys.length
      }
      return count
    }
    for await (const { window, first, last } of this.#windows(interval)) {
      count += window.count(first, last)
    }
    return count
  }

  /** With its value. */
  async get(key: Buffer): Promise<KeyValueView | undefined> {
    // Whoever asks for a second key will ask for more, and one reading is enough for all.
    if (this.#hasLookedUp) await this.#windowAt(key, undefined)
    this.#hasLookedUp = true
    const interval = { from: key, end: keyAfter(key) }
    for await (const [kv] of this.pairs(interval, { withValues: true })) return kv
    return undefined
  }

  /** The windows that hold the interval, and which of their keys lie in it. */
  async *#windows({ from, end }: Interval) {
    if (end !== undefined && Buffer.compare(from, end) >= 0) return
    for (let next: Buffer | undefined = from; next !== undefined; ) {
      const window: KeyWindow = await this.#windowAt(next, end)
      const last = end === undefined ? window.size : window.indexOf(end)
      yield { window, first: window.indexOf(next), last }
      const isDone = window.end === undefined || (end && Buffer.compare(end, window.end) <= 0)
      next = isDone ? undefined : window.end
    }
  }

  async #windowAt(from: Buffer, end: Buffer | undefined): Promise<KeyWindow> {
    if (this.#window?.contains(from)) return this.#window
    // Its memory is free before the next one takes as much.
    this.#window = undefined
    const sorted = await this.#sortedRecords()
    // What is left is little, and the next question may be about another key.
    let window = await this.#loadWindow(sorted === undefined ? { from, end } : allKeys, sorted)
    if (!window.contains(from)) window = await this.#loadWindow({ from, end }, sorted)
    this.#window = window
    return window
  }

  async #loadWindow(interval: Interval, sorted: SortedRecords | undefined): Promise<KeyWindow> {
    const records = this.#records
    // A deletion counts for what is in order already, too.
    const options = sorted === undefined ? this.#options : { ...this.#options, keepsDeleted: true }
    const window = new KeyWindow(interval, limitToFileSize(options, records))
    for await (const block of sorted?.rest() ?? records.blocks()) {
      if (!addBlockToWindow(window, block, { records, revision: this.#revision })) break
    }
    return window
  }

  /** The same pairs with their values, in the same order. */
  async #readValues(entries: readonly KeyEntry[]): Promise<KeyValueView[]> {
    const sorted = await this.#sortedRecords()
    const kvs = new Map<KeyEntry, KeyValueView>()
    const byOffset = [...entries].sort((a, b) => a.offset - b.offset)
    for (let first = 0; first < byOffset.length; ) {
      let last = first
      while (isNear(byOffset[last], byOffset[last + 1])) last++
      const run = byOffset.slice(first, last + 1)
      const start = run[0]?.offset ?? 0
      const end = recordEnd(run.at(-1))
      const bytes = await this.#records.read(start, end - start)
      for (const entry of run) {
        const from = entry.offset - start
        checkRecord(bytes.subarray(from, from + entry.size), entry, sorted)
        kvs.set(entry, new KeyValueView(bytes, from, from + entry.size))
      }
      first = last + 1
    }
    return entries.flatMap((entry) => kvs.get(entry) ?? [])
  }
}

interface AddBlockOptions {
  records: Pick<Records, 'file'>
  /** The last one that is wanted. */
  revision: number
  withSums?: boolean
}

/** False: the block has later revisions than the one that is wanted. */
export function addBlockToWindow(
  window: KeyWindow,
  block: RecordBlock,
  { records, revision: last, withSums = false }: AddBlockOptions,
): boolean {
  const { bytes } = block
  for (let at = 0; at < block.count; at++) {
    const keyStart = block.keyStart(at)
    const start = block.valueStart(at)
    const end = block.valueEnd(at)
    const revision = decodeRevision(bytes, keyStart, start)
    const key = findUserKey(bytes, start, end)
    if (revision === undefined || key === undefined)
      throw undecodableRecordError(records, block, at)
    if (revision.main > last) return false
    // The marker of a raised revision has no bytes and is no key.
    if (start === end) continue
    const offset = block.offset(at) + start - keyStart
    const crc = withSums ? crc32c(bytes.subarray(start, end)) : 0
    try {
      window.add({ bytes, start, end, offset, isDeletion: revision.tombstone, crc }, key)
    } catch (error) {
      if (error instanceof RangeError) throw undecodableRecordError(records, block, at)
      throw error
    }
  }
  return true
}

const applyFilter = (
  kvs: readonly KeyValueView[],
  isWanted?: (kv: KeyValueView) => boolean,
): readonly KeyValueView[] => (isWanted === undefined ? kvs : kvs.filter(isWanted))

const keyAfter = (key: Buffer): Buffer => Buffer.concat([key, Buffer.of(0)])

/** A small file has no more than it can hold. */
const limitToFileSize = (options: WindowOptions, { sizeBytes }: Records): WindowOptions => ({
  ...options,
  bytesMax: Math.min(options.bytesMax, sizeBytes),
  recordsMax: Math.min(options.recordsMax, Math.ceil(sizeBytes / recordBytesMin)),
})

const toUsage = ({ pair: kv, size, isDeletion, pastBytes }: KeyEntry): KeyUsage => ({
  key: kv.key,
  sizeBytes: isDeletion ? 0 : kv.sizeBytes,
  isDeleted: isDeletion,
  pastBytes: isDeletion ? pastBytes + size : pastBytes,
})

const recordEnd = (entry: KeyEntry | undefined): number =>
  entry === undefined ? 0 : entry.offset + entry.size

const isNear = (entry: KeyEntry | undefined, next: KeyEntry | undefined): boolean =>
  next !== undefined && next.offset - recordEnd(entry) <= gapBytesMax

/** Parts whose values fit into memory together. */
function* splitBySize(batch: readonly KeyEntry[]): Generator<readonly KeyEntry[], void, undefined> {
  let from = 0
  let size = 0
  for (const [at, entry] of batch.entries()) {
    if (at > from && size + entry.size > batchBytes) {
      yield batch.slice(from, at)
      from = at
      size = 0
    }
    size += entry.size
  }
  yield batch.slice(from)
}
