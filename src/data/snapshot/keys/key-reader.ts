// `KeyReader` reads the keys of a snapshot, data directory or backup in key order as of one
// revision, with or without their values. The MVCC records are stored in revision order, so the
// reader sorts their keys in a `KeyWindow`, a key range that fits in memory. A window serves all
// reads until a key outside it is requested. Values are read from the file a few megabytes at a
// time.
//
// A backup also stores presorted key lists, which cover most keys. The window then holds only the
// keys that are newer than those lists, and `mergeKeyLists` merges the window with the lists.

import { isInvalidData } from '../../../platform/operating-error.js'
import { keyAfter } from '../../../protocol/etcd/key-order.js'
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { crc32c } from '../../../storage/crc32c.js'
import { decodeRevision } from '../../../storage/schema.js'
import type { Interval } from './interval.js'
import { encodeKeyBlock, KeyBlock } from './key-block.js'
import { type RecordBlock, undecodableRecordError } from './key-bucket.js'
import { type KeyEntry, KeyWindow, type WindowOptions } from './key-window.js'
import { BrokenListError, mergeKeyLists } from './merge-key-lists.js'
import { findUserKey } from './record.js'
import { checkRecord, type Records, type SortedRecords } from './records.js'

/** These limits allow for a million keys of typical length and their records. */
const defaultWindowOptions: WindowOptions = { bytesMax: 80 * 1024 * 1024, recordsMax: 1_250_000 }

/** The minimum size of a record in the file: its revision, key and headers. */
const recordBytesMin = 40

const batchKeysMax = 1024
/** The maximum size of the values in a batch. A single value may be larger. */
const batchBytesMax = 2 * 1024 * 1024
/** Two records that are at most this far apart are fetched with one read. */
const gapBytesMax = 16 * 1024

const allKeys: Interval = { from: Buffer.alloc(0), end: undefined }

/**
 * The space that a key uses, in bytes. If its history is unknown, the key-value itself can serve as
 * its `KeyUsage`.
 */
export interface KeyUsage {
  readonly key: Buffer
  /** The size of the key and its value. */
  readonly sizeBytes: number
  /** Whether the key was deleted, so that only its history remains. */
  readonly isDeleted?: boolean
  /** The size of all older records of the key, plus its tombstone if it is deleted. */
  readonly pastBytes?: number
}

interface KeyReadOptions {
  withValues: boolean
  /**
   * Selects the key-values to return. If this function returns false, the key-value is skipped and
   * its object may be reused, so the function must not keep it.
   */
  isWanted?: ((kv: KeyValueView) => boolean) | undefined
}

export class KeyReader {
  readonly #records: Records
  readonly #revision: number
  readonly #options: WindowOptions
  #window: KeyWindow | undefined
  #hasLookedUp = false
  /**
   * The presorted lists, loaded once. If the promise resolves to undefined, there are no usable
   * lists, and all keys are sorted in windows.
   */
  #sorted: Promise<SortedRecords | undefined> | undefined

  constructor(records: Records, revision: number, options: WindowOptions = defaultWindowOptions) {
    this.#records = records
    this.#revision = revision
    this.#options = options
  }

  async *keyValues(
    interval: Interval,
    { withValues, isWanted }: KeyReadOptions,
  ): AsyncGenerator<readonly KeyValueView[], void, undefined> {
    for await (const keys of this.#liveKeys(interval)) {
      if (withValues) {
        const batch = keys instanceof KeyBlock ? keys.entries() : keys
        for (const part of splitBySize(batch))
          yield applyFilter(await this.#readValues(part), isWanted)
      } else if (keys instanceof KeyBlock) yield keys.keyValues(isWanted)
      else
        yield applyFilter(
          keys.map(({ kv }) => kv),
          isWanted,
        )
    }
  }

  /**
   * Yields the live keys of the interval, from the presorted lists if there are any, and otherwise
   * from windows.
   */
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
        // A presorted list is damaged. Continue with windows over all records, which hold the same
        // information.
        this.#sorted = Promise.resolve(undefined)
        this.#window = undefined
      }
    }
    yield* this.#batches({ from: next, end })
  }

  /** Yields the entries of the interval from windows, in non-empty batches. */
  async *#batches(interval: Interval): AsyncGenerator<readonly KeyEntry[], void, undefined> {
    for await (const { window, first, last } of this.#windows(interval)) {
      for (let at = first; at < last; at += batchKeysMax) {
        const batch = window.slice(at, Math.min(at + batchKeysMax, last))
        // A batch can be empty: a key that was often recreated may have more than `batchKeysMax`
        // superseded records.
        if (batch.length > 0) yield batch
      }
    }
  }

  async *#blocks(interval: Interval): AsyncGenerator<KeyBlock, void, undefined> {
    for await (const batch of this.#batches(interval)) yield new KeyBlock(encodeKeyBlock(batch))
  }

  /**
   * Returns the presorted lists, or undefined if there are none or they cannot be used. They cannot
   * serve a read of an older revision, because they describe only the newest one. They cannot serve
   * a read with `keepsDeleted` either, because merging them omits deleted keys.
   */
  #sortedRecords(): Promise<SortedRecords | undefined> {
    const { sorted, lastRevision } = this.#records
    const isNewest = this.#revision >= lastRevision && this.#options.keepsDeleted !== true
    this.#sorted ??= isNewest && sorted ? sorted() : Promise.resolve(undefined)
    return this.#sorted
  }

  /** Yields the space that each key uses in the file, including deleted keys. */
  async *usage(interval: Interval): AsyncGenerator<readonly KeyUsage[], void, undefined> {
    const options = { ...this.#options, keepsDeleted: true }
    const reader = new KeyReader(this.#records, this.#revision, options)
    for await (const batch of reader.#batches(interval)) yield batch.map(toUsage)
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

  /** Returns the key-value of `key` with its value, or undefined if the key does not exist. */
  async get(key: Buffer): Promise<KeyValueView | undefined> {
    // A second lookup suggests that more will follow, so load an open-ended window: one pass then
    // serves them all.
    if (this.#hasLookedUp) await this.#windowAt(key, undefined)
    this.#hasLookedUp = true
    const interval = { from: key, end: keyAfter(key) }
    for await (const [kv] of this.keyValues(interval, { withValues: true })) return kv
    return undefined
  }

  /**
   * Yields the windows that cover the interval, each with the index range of its keys that lie in
   * it.
   */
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
    // Release the old window before allocating the next one.
    this.#window = undefined
    const sorted = await this.#sortedRecords()
    // With presorted lists, only the few newer records need a window. Try to load all of them,
    // because the next request may be for another key.
    let window = await this.#loadWindow(sorted === undefined ? { from, end } : allKeys, sorted)
    if (!window.contains(from)) window = await this.#loadWindow({ from, end }, sorted)
    this.#window = window
    return window
  }

  async #loadWindow(interval: Interval, sorted: SortedRecords | undefined): Promise<KeyWindow> {
    const records = this.#records
    // Keep deletions, because they also hide keys in the presorted lists.
    const options = sorted === undefined ? this.#options : { ...this.#options, keepsDeleted: true }
    const window = new KeyWindow(interval, limitToFileSize(options, records))
    for await (const block of sorted?.newerBlocks() ?? records.blocks()) {
      if (!addBlockToWindow(window, block, { records, revision: this.#revision })) break
    }
    return window
  }

  /** Reads the values of `entries` from the file, and returns the key-values in the same order. */
  async #readValues(entries: readonly KeyEntry[]): Promise<KeyValueView[]> {
    const sorted = await this.#sortedRecords()
    const kvs = new Map<KeyEntry, KeyValueView>()
    const byOffset = [...entries].sort((a, b) => a.recordOffset - b.recordOffset)
    for (let first = 0; first < byOffset.length; ) {
      let last = first
      while (isNear(byOffset[last], byOffset[last + 1])) last++
      const run = byOffset.slice(first, last + 1)
      const start = run[0]?.recordOffset ?? 0
      const end = recordEnd(run.at(-1))
      const bytes = await this.#records.read(start, end - start)
      for (const entry of run) {
        const from = entry.recordOffset - start
        checkRecord(bytes.subarray(from, from + entry.recordSize), entry, sorted)
        kvs.set(entry, new KeyValueView(bytes, from, from + entry.recordSize))
      }
      first = last + 1
    }
    return entries.flatMap((entry) => kvs.get(entry) ?? [])
  }
}

interface AddBlockOptions {
  records: Pick<Records, 'file'>
  /** The last revision to include. */
  revision: number
  /** Whether to compute the CRC of each record. */
  withChecksums?: boolean
}

/** Adds the records of `block` to `window`. Returns false on reaching a record after `revision`. */
export function addBlockToWindow(
  window: KeyWindow,
  block: RecordBlock,
  { records, revision: last, withChecksums = false }: AddBlockOptions,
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
    // Skip the empty record that `snapshot restore --bump-revision` writes, which belongs to no
    // key.
    if (start === end) continue
    const offset = block.offset(at) + start - keyStart
    const crc = withChecksums ? crc32c(bytes.subarray(start, end)) : 0
    try {
      window.add({ bytes, start, end, offset, isDeletion: revision.tombstone, crc }, key)
    } catch (error) {
      if (isInvalidData(error)) throw undecodableRecordError(records, block, at)
      throw error
    }
  }
  return true
}

const applyFilter = (
  kvs: readonly KeyValueView[],
  isWanted?: (kv: KeyValueView) => boolean,
): readonly KeyValueView[] => (isWanted === undefined ? kvs : kvs.filter(isWanted))

/** Reduces the window limits to what a file of this size can contain. */
const limitToFileSize = (options: WindowOptions, { sizeBytes }: Records): WindowOptions => ({
  ...options,
  bytesMax: Math.min(options.bytesMax, sizeBytes),
  recordsMax: Math.min(options.recordsMax, Math.ceil(sizeBytes / recordBytesMin)),
})

const toUsage = ({ kv, recordSize, isDeletion, pastBytes }: KeyEntry): KeyUsage => ({
  key: kv.key,
  sizeBytes: isDeletion ? 0 : kv.sizeBytes,
  isDeleted: isDeletion,
  pastBytes: isDeletion ? pastBytes + recordSize : pastBytes,
})

const recordEnd = (entry: KeyEntry | undefined): number =>
  entry === undefined ? 0 : entry.recordOffset + entry.recordSize

const isNear = (entry: KeyEntry | undefined, next: KeyEntry | undefined): boolean =>
  next !== undefined && next.recordOffset - recordEnd(entry) <= gapBytesMax

/** Splits `batch` into parts whose values fit in memory together. */
function* splitBySize(batch: readonly KeyEntry[]): Generator<readonly KeyEntry[], void, undefined> {
  let from = 0
  let size = 0
  for (const [at, entry] of batch.entries()) {
    if (at > from && size + entry.recordSize > batchBytesMax) {
      yield batch.slice(from, at)
      from = at
      size = 0
    }
    size += entry.recordSize
  }
  yield batch.slice(from)
}
