// key-reader.ts: the keys of a file in order, as they were at one revision, with or without their
// values. Keys are sorted in a window (key-window.ts), which answers until a key behind it is asked
// for; values are read from the file a few megabytes at a time. Of a backup, most keys are in order
// already (newest.ts), and the window has only the newest ones.
import { Pair } from '../../protocol/etcd/pair.js'
import { crc32c } from '../../storage/crc32c.js'
import { decodeRevision } from '../../storage/schema.js'
import { type RecordBlock, unreadable } from './history.js'
import type { Interval } from './interval.js'
import { encodeKeys, KeyBlock } from './key-block.js'
import { KeyWindow, type Placed, type WindowOptions } from './key-window.js'
import { BrokenListError, newestOf } from './newest.js'
import { userKey } from './record.js'
import { checkRecord, type Records, type SortedRecords } from './records.js'

/** A million keys of a usual length, and their records. */
const optionsDefault: WindowOptions = { bytesMax: 80 * 1024 * 1024, recordsMax: 1_250_000 }

/** Revision, key and record heads in the file. */
const recordBytesMin = 40

const batchMax = 1024
/** Of the values in a batch, unless one value is larger. */
const batchBytes = 2 * 1024 * 1024
/** Bytes between two records that are read along rather than asked around. */
const gapBytesMax = 16 * 1024

const everything: Interval = { from: Buffer.alloc(0), end: undefined }

/** What a key takes, in bytes. Of a key whose past is not known, its Pair says as much. */
export interface Usage {
  readonly key: Buffer
  /** Of key and value. */
  readonly sizeBytes: number
  /** Only its past is left. */
  readonly isDeleted?: boolean
  /** Of all older records and of its deletion. */
  readonly pastBytes?: number
}

interface PairOptions {
  withValues: boolean
  /** As in ReadOptions of a source. */
  isWanted?: ((pair: Pair) => boolean) | undefined
}

export class KeyReader {
  readonly #records: Records
  readonly #revision: number
  readonly #options: WindowOptions
  #window: KeyWindow | undefined
  #hasGot = false
  /** Asked for once; undefined: all keys are sorted here. */
  #sorted: Promise<SortedRecords | undefined> | undefined

  constructor(records: Records, revision: number, options: WindowOptions = optionsDefault) {
    this.#records = records
    this.#revision = revision
    this.#options = options
  }

  async *pairs(
    interval: Interval,
    { withValues, isWanted }: PairOptions,
  ): AsyncGenerator<readonly Pair[], void, undefined> {
    for await (const found of this.#found(interval)) {
      if (withValues) {
        const batch = found instanceof KeyBlock ? found.placed() : found
        for (const part of portions(batch)) yield wanted(await this.#whole(part), isWanted)
      } else if (found instanceof KeyBlock) yield found.pairs(isWanted)
      else
        yield wanted(
          found.map(({ pair }) => pair),
          isWanted,
        )
    }
  }

  /** The keys that there are, from the lists that are in order, or from windows. */
  async *#found({ from, end }: Interval): AsyncGenerator<KeyBlock | readonly Placed[]> {
    const sorted = await this.#sortedRecords()
    let next = from
    if (sorted !== undefined) {
      const own = (interval: Interval) => this.#blocks(interval)
      try {
        for await (const block of newestOf([...sorted.lists, own], { from, end })) {
          next = behind(block.lastKey)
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
  async *#batches(interval: Interval): AsyncGenerator<readonly Placed[], void, undefined> {
    for await (const { window, first, last } of this.#windows(interval)) {
      for (let at = first; at < last; at += batchMax) {
        const batch = window.slice(at, Math.min(at + batchMax, last))
        // Of a key that was often made anew, more records than that may be outdated.
        if (batch.length > 0) yield batch
      }
    }
  }

  async *#blocks(interval: Interval): AsyncGenerator<KeyBlock, void, undefined> {
    for await (const batch of this.#batches(interval)) yield new KeyBlock(encodeKeys(batch))
  }

  /** Of the newest revision only. */
  #sortedRecords(): Promise<SortedRecords | undefined> {
    const { sorted, lastRevision } = this.#records
    const isNewest = this.#revision >= lastRevision && this.#options.keepsDeleted !== true
    this.#sorted ??= isNewest && sorted ? sorted() : Promise.resolve(undefined)
    return this.#sorted
  }

  /** What stands in the file of each key, of deleted ones, too. */
  async *usage(interval: Interval): AsyncGenerator<readonly Usage[], void, undefined> {
    const options = { ...this.#options, keepsDeleted: true }
    const reader = new KeyReader(this.#records, this.#revision, options)
    for await (const { window, first, last } of reader.#windows(interval)) {
      for (let at = first; at < last; at += batchMax) {
        yield window.slice(at, Math.min(at + batchMax, last)).map(usageOf)
      }
    }
  }

  async count(interval: Interval): Promise<number> {
    let count = 0
    if ((await this.#sortedRecords()) !== undefined) {
      for await (const found of this.#found(interval)) {
        count += found instanceof KeyBlock ? found.count : found.length
      }
      return count
    }
    for await (const { window, first, last } of this.#windows(interval)) {
      count += window.count(first, last)
    }
    return count
  }

  /** With its value. */
  async get(key: Buffer): Promise<Pair | undefined> {
    // Whoever asks for a second key will ask for more, and one reading is enough for all.
    if (this.#hasGot) await this.#windowAt(key, undefined)
    this.#hasGot = true
    const interval = { from: key, end: behind(key) }
    for await (const [pair] of this.pairs(interval, { withValues: true })) return pair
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
    if (this.#window?.holds(from)) return this.#window
    // Its memory is free before the next one takes as much.
    this.#window = undefined
    const sorted = await this.#sortedRecords()
    // What is left is little, and the next question may be about another key.
    let window = await this.#filled(sorted === undefined ? { from, end } : everything, sorted)
    if (!window.holds(from)) window = await this.#filled({ from, end }, sorted)
    this.#window = window
    return window
  }

  async #filled(interval: Interval, sorted: SortedRecords | undefined): Promise<KeyWindow> {
    const records = this.#records
    // A deletion counts for what is in order already, too.
    const options = sorted === undefined ? this.#options : { ...this.#options, keepsDeleted: true }
    const window = new KeyWindow(interval, fitting(options, records))
    for await (const block of sorted?.rest() ?? records.blocks()) {
      if (!addBlock(window, block, { records, revision: this.#revision })) break
    }
    return window
  }

  /** The same pairs with their values, in the same order. */
  async #whole(placed: readonly Placed[]): Promise<Pair[]> {
    const sorted = await this.#sortedRecords()
    const pairs = new Map<Placed, Pair>()
    const byPlace = [...placed].sort((a, b) => a.place - b.place)
    for (let first = 0; first < byPlace.length; ) {
      let last = first
      while (isNear(byPlace[last], byPlace[last + 1])) last++
      const run = byPlace.slice(first, last + 1)
      const start = run[0]?.place ?? 0
      const end = endOf(run.at(-1))
      const bytes = await this.#records.read(start, end - start)
      for (const one of run) {
        const from = one.place - start
        checkRecord(bytes.subarray(from, from + one.size), one, sorted)
        pairs.set(one, new Pair(bytes, from, from + one.size))
      }
      first = last + 1
    }
    return placed.flatMap((one) => pairs.get(one) ?? [])
  }
}

interface AddOptions {
  records: Pick<Records, 'file'>
  /** The last one that is wanted. */
  revision: number
  withSums?: boolean
}

/** False: the block has later revisions than the one that is wanted. */
export function addBlock(
  window: KeyWindow,
  block: RecordBlock,
  { records, revision: last, withSums = false }: AddOptions,
): boolean {
  const { bytes } = block
  for (let at = 0; at < block.count; at++) {
    const keyStart = block.keyStart(at)
    const start = block.valueStart(at)
    const end = block.valueEnd(at)
    const revision = decodeRevision(bytes, keyStart, start)
    const key = userKey(bytes, start, end)
    if (revision === undefined || key === undefined) throw unreadable(records, block, at)
    if (revision.main > last) return false
    // The marker of a raised revision has no bytes and is no key.
    if (start === end) continue
    const place = block.offset(at) + start - keyStart
    const sum = withSums ? crc32c(bytes.subarray(start, end)) : 0
    try {
      window.add({ bytes, start, end, place, isDeletion: revision.tombstone, sum }, key)
    } catch (error) {
      if (error instanceof RangeError) throw unreadable(records, block, at)
      throw error
    }
  }
  return true
}

const wanted = (pairs: readonly Pair[], isWanted?: (pair: Pair) => boolean): readonly Pair[] =>
  isWanted === undefined ? pairs : pairs.filter(isWanted)

const behind = (key: Buffer): Buffer => Buffer.concat([key, Buffer.of(0)])

/** A small file has no more than it can hold. */
const fitting = (options: WindowOptions, { sizeBytes }: Records): WindowOptions => ({
  ...options,
  bytesMax: Math.min(options.bytesMax, sizeBytes),
  recordsMax: Math.min(options.recordsMax, Math.ceil(sizeBytes / recordBytesMin)),
})

const usageOf = ({ pair, size, isDeletion, pastBytes }: Placed): Usage => ({
  key: pair.key,
  sizeBytes: isDeletion ? 0 : pair.sizeBytes,
  isDeleted: isDeletion,
  pastBytes: isDeletion ? pastBytes + size : pastBytes,
})

const endOf = (one: Placed | undefined): number => (one === undefined ? 0 : one.place + one.size)

const isNear = (one: Placed | undefined, next: Placed | undefined): boolean =>
  next !== undefined && next.place - endOf(one) <= gapBytesMax

/** Parts whose values fit into memory together. */
function* portions(batch: readonly Placed[]): Generator<readonly Placed[], void, undefined> {
  let from = 0
  let size = 0
  for (const [at, one] of batch.entries()) {
    if (at > from && size + one.size > batchBytes) {
      yield batch.slice(from, at)
      from = at
      size = 0
    }
    size += one.size
  }
  yield batch.slice(from)
}
