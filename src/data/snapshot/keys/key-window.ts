// `KeyWindow` sorts the keys of a snapshot or backup using a bounded amount of memory.
//
// The file stores its MVCC records in revision order. One pass over the file collects an entry for
// the latest record of each key in an interval, without its value, and the entries are then sorted.
// A put replaces the previous put of its key, so memory depends on the number of keys, not on the
// number of changes. When the window is full, it drops the upper half of its keys and shortens its
// interval accordingly. The dropped keys need another pass:
//
//     requested      a ─────────────────────────── z
//     first pass     a ────────── k                     was full twice: cut to t, then to k
//     second pass                 k ────────────── z
//
// So a million keys take one pass and 100 MB, and a hundred million take many passes and 100 MB.
//
// A hash table finds the previous put of a key. Its first probe uses the key's create revision, so
// keys that were created consecutively have adjacent slots. A deletion has no create revision, so
// it gets an entry of its own, as does the put that recreates the key. After sorting, all entries
// of one key are adjacent, and the last one supersedes the others.

import { InvalidDataError } from '../../../platform/operating-error.js'
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { readVarint, varintSize, writeVarint } from '../../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField } from '../../../protocol/etcd/wire.js'
import { type Interval, isInInterval } from './interval.js'
import { LazySortedKeys } from './lazy-key-sort.js'
import type { KeySpan } from './record.js'

export interface WindowOptions {
  /** The maximum size of all records, without their values. */
  bytesMax: number
  recordsMax: number
  /** Whether deleted keys are kept, for example to report the space that their history uses. */
  keepsDeleted?: boolean
}

/** The encoded KeyValue of a record, and its offset in the file. */
interface RecordSpan {
  readonly bytes: Buffer
  readonly start: number
  readonly end: number
  readonly offset: number
  readonly isDeletion: boolean
  /** The CRC of these bytes if the caller needs it later, and otherwise 0. */
  readonly crc: number
}

/** A key-value without its value, and the location of its whole record. */
export interface KeyEntry {
  readonly kv: KeyValueView
  readonly recordOffset: number
  readonly recordSize: number
  readonly isDeletion: boolean
  /** The size of all earlier records of the key. */
  readonly pastBytes: number
  /**
   * The CRC of the whole record, or 0 if none was kept. The window keeps CRCs only with
   * `keepsDeleted`.
   */
  readonly crc: number
}

/** The maximum load factor of the hash table. Above it, probe sequences become long. */
const slotLoadMax = 0.75

export class KeyWindow implements Interval {
  readonly from: Buffer
  #end: Buffer | undefined
  /** Holds, for each entry, its key followed by the record's fields other than key and value. */
  readonly #slab: Buffer
  /** The offset of each entry in `#slab`, followed by the offset for the next entry. */
  readonly #starts: Uint32Array
  readonly #keyEnds: Uint32Array
  readonly #valueSizes: Uint32Array
  /**
   * The size of each whole record: negative for a deletion, and 0 if a later record supersedes it.
   */
  readonly #sizes: Int32Array
  readonly #offsets: Float64Array
  readonly #pastBytes: Float64Array
  readonly #crcs: Uint32Array
  readonly #keepsDeleted: boolean
  #count = 0
  /** A hash table of the 1-based index of the latest put of each key. 0 marks an empty slot. */
  readonly #slots: Uint32Array
  #sorted: LazySortedKeys | undefined

  constructor({ from, end }: Interval, options: WindowOptions) {
    const { bytesMax, recordsMax, keepsDeleted = false } = options
    this.from = from
    this.#end = end
    // The buffers are allocated at full size, because memory pages that are never written take no
    // physical memory.
    this.#slab = Buffer.allocUnsafeSlow(bytesMax)
    this.#starts = new Uint32Array(recordsMax + 1)
    this.#keyEnds = new Uint32Array(recordsMax)
    this.#valueSizes = new Uint32Array(recordsMax)
    this.#sizes = new Int32Array(recordsMax)
    this.#offsets = new Float64Array(recordsMax)
    this.#pastBytes = new Float64Array(keepsDeleted ? recordsMax : 0)
    this.#crcs = new Uint32Array(keepsDeleted ? recordsMax : 0)
    this.#keepsDeleted = keepsDeleted
    this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(recordsMax / slotLoadMax + 1)))
  }

  /** The first key after the window, or undefined if the window has no upper bound. */
  get end(): Buffer | undefined {
    return this.#end
  }

  /** Returns whether `key` lies in the window's interval. */
  contains(key: Buffer): boolean {
    const isPastEnd = this.#end !== undefined && Buffer.compare(key, this.#end) >= 0
    return Buffer.compare(key, this.from) >= 0 && !isPastEnd
  }

  /**
   * Adds a record if its key lies in the window. All records must be added before the first query.
   */
  add({ bytes, start, end, offset, isDeletion, crc }: RecordSpan, key: KeySpan): void {
    if (!isInInterval(bytes, key, this)) return
    parseRecord(bytes, key, end)
    const size = key.end - key.start + parsedRecord.restSize
    const previousEnd = this.#end
    while (this.#count === this.#sizes.length || this.#usedBytes + size > this.#slab.length) {
      if (this.#count < 2)
        throw new InvalidDataError(`a key of ${key.end - key.start} bytes is too long`)
      this.#shrink()
    }
    if (this.#end !== previousEnd && !isInInterval(bytes, key, this)) return
    const slot = isDeletion ? -1 : this.#findSlot(bytes)
    let at = slot < 0 ? -1 : (this.#slots[slot] as number) - 1
    if (at >= 0 && parsedRecord.restSize === this.#restSize(at)) {
      if (this.#keepsDeleted) this.#pastBytes[at] = this.#totalBytes(at)
    } else {
      at = this.#count++
      this.#keyEnds[at] = copyBytes(
        this.#slab,
        this.#starts[at] as number,
        bytes,
        key.start,
        key.end,
      )
      this.#starts[at + 1] = (this.#keyEnds[at] as number) + parsedRecord.restSize
      if (this.#keepsDeleted) this.#pastBytes[at] = 0
      if (slot >= 0) this.#slots[slot] = at + 1
    }
    const rest = copyBytes(
      this.#slab,
      this.#keyEnds[at] as number,
      bytes,
      key.end,
      parsedRecord.valueFrom,
    )
    copyBytes(this.#slab, rest, bytes, parsedRecord.valueTo, end)
    this.#valueSizes[at] = parsedRecord.valueSize
    this.#sizes[at] = isDeletion ? start - end : end - start
    this.#offsets[at] = offset
    if (this.#keepsDeleted) this.#crcs[at] = crc
  }

  /**
   * Returns the hash table slot of the key in `parsedRecord`, or the empty slot where that key
   * belongs.
   */
  #findSlot(bytes: Buffer): number {
    const slots = this.#slots
    const mask = slots.length - 1
    let slot = parsedRecord.createRevision & mask
    if (this.#isSlotUsable(slot, bytes)) return slot
    // The slot for this create revision belongs to another key, as happens when one transaction
    // creates many keys. Fall back to a hash of the key.
    slot = hashBytes(bytes, parsedRecord.keyFrom, parsedRecord.createRevisionTo) & mask
    while (!this.#isSlotUsable(slot, bytes)) slot = (slot + 1) & mask
    return slot
  }

  /**
   * Returns whether the slot is empty, or holds the key and create revision that are in
   * `parsedRecord`.
   */
  #isSlotUsable(slot: number, bytes: Buffer): boolean {
    const at = (this.#slots[slot] as number) - 1
    if (at < 0) return true
    const { keyFrom, keyTo, createRevisionTo } = parsedRecord
    const from = this.#starts[at] as number
    if ((this.#keyEnds[at] as number) - from !== keyTo - keyFrom) return false
    const slab = this.#slab
    const shift = from - keyFrom
    // Compare from the end, because different keys often share a prefix.
    for (let i = createRevisionTo - 1; i >= keyFrom; i--)
      if (slab[i + shift] !== bytes[i]) return false
    return true
  }

  /** The number of entries. A key may have several. */
  get size(): number {
    return this.#order.length
  }

  /** Returns the number of entries that sort before `key`. */
  indexOf(key: Buffer): number {
    let [low, high] = [0, this.size]
    while (low < high) {
      const middle = (low + high) >>> 1
      const [at = 0] = this.#order.slice(middle, middle + 1)
      const [start, end] = [this.#starts[at], this.#keyEnds[at]]
      if (this.#slab.compare(key, 0, key.length, start, end) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the number of keys in the sorted entries from `from` to `to`. */
  count(from: number, to: number): number {
    return this.#latestEntries(from, to).length
  }

  /**
   * Returns the keys in the sorted entries from `from` to `to`. They are copied, so keeping them
   * does not retain the window.
   */
  slice(from: number, to: number): KeyEntry[] {
    const indexes = [...this.#latestEntries(from, to)]
    const copy = Buffer.allocUnsafeSlow(indexes.reduce((sum, at) => sum + this.#encodedSize(at), 0))
    let end = 0
    return indexes.map((at) => {
      const start = end
      const [keyStart, keyEnd] = [this.#starts[at] ?? 0, this.#keyEnds[at] ?? 0]
      copy[end] = keyValueTag.key
      end = writeVarint(copy, end + 1, keyEnd - keyStart)
      end += this.#slab.copy(copy, end, keyStart, this.#starts[at + 1])
      const kv = new KeyValueView(copy, start, end, this.#valueSizes[at])
      const size = this.#sizes[at] ?? 0
      const past = { isDeletion: size < 0, pastBytes: this.#pastBytes[at] ?? 0 }
      const [offset = 0, sum = 0] = [this.#offsets[at], this.#crcs[at]]
      return { kv, recordOffset: offset, recordSize: Math.abs(size), crc: sum, ...past }
    })
  }

  /** Returns the index of the latest entry of each key, omitting deletions unless they are kept. */
  #latestEntries(from: number, to: number): Uint32Array {
    return this.#order.slice(from, to).filter((at) => {
      const size = this.#sizes[at] as number
      return size > 0 || (size < 0 && this.#keepsDeleted)
    })
  }

  get #order(): LazySortedKeys {
    const spans = { bytes: this.#slab, starts: this.#starts, ends: this.#keyEnds }
    this.#sorted ??= new LazySortedKeys(this.#count, spans, (earlier, later) => {
      if (this.#keepsDeleted) {
        this.#pastBytes[later] = (this.#pastBytes[later] as number) + this.#totalBytes(earlier)
      }
      this.#sizes[earlier] = 0
    })
    return this.#sorted
  }

  /** Returns the size of a record plus that of the earlier records of its key. */
  #totalBytes(at: number): number {
    return (this.#pastBytes[at] as number) + Math.abs(this.#sizes[at] as number)
  }

  #restSize(at: number): number {
    return (this.#starts[at + 1] as number) - (this.#keyEnds[at] as number)
  }

  /**
   * Returns the size of the encoded KeyValue without its value, including the key's tag and length.
   */
  #encodedSize(at: number): number {
    const keySize = (this.#keyEnds[at] as number) - (this.#starts[at] as number)
    return 1 + varintSize(keySize) + keySize + this.#restSize(at)
  }

  get #usedBytes(): number {
    return this.#starts[this.#count] as number
  }

  /**
   * Drops superseded and deleted entries and, if that frees too little, the upper half of the keys.
   */
  #shrink(): void {
    let survivors = this.#latestEntries(0, this.size)
    const size = survivors.reduce((sum, at) => sum + this.#encodedSize(at), 0)
    const isFull = survivors.length > this.#sizes.length / 2 || size > this.#slab.length / 2
    if (isFull && survivors.length > 1) {
      const half = survivors.length >>> 1
      const first = survivors[half] ?? 0
      this.#end = Buffer.from(this.#slab.subarray(this.#starts[first], this.#keyEnds[first]))
      survivors = survivors.subarray(0, half)
    }
    this.#sorted = undefined
    this.#count = 0
    // The hash table is not rebuilt: a key that is put again gets a new entry, and with it a slot.
    this.#slots.fill(0)
    // In ascending index order, each entry can move down without overwriting another.
    for (const at of survivors.sort()) this.#moveDown(at)
  }

  #moveDown(at: number): void {
    const to = this.#count++
    const start = this.#starts[to] ?? 0
    const [from = 0, end = 0] = this.#starts.subarray(at, at + 2)
    this.#slab.copyWithin(start, from, end)
    this.#starts[to + 1] = start + end - from
    this.#keyEnds[to] = (this.#keyEnds[at] ?? 0) - from + start
    const otherColumns = [this.#offsets, this.#pastBytes, this.#crcs]
    for (const column of [this.#valueSizes, this.#sizes, ...otherColumns]) {
      column[to] = column[at] ?? 0
    }
  }
}

/**
 * The result of the last `parseRecord` call. The `…From` and `…To` fields are offsets in the
 * record's buffer, and `restSize` is the size of the fields other than the key and the value. One
 * object is reused, because allocating one per record would take longer than all the other work.
 */
const parsedRecord = {
  keyFrom: 0,
  keyTo: 0,
  createRevision: 0,
  createRevisionTo: 0,
  valueFrom: 0,
  valueTo: 0,
  valueSize: 0,
  restSize: 0,
}

const field: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * Parses the fields after the key into `parsedRecord`. etcd writes them in this order: revisions,
 * version, value, lease.
 */
function parseRecord(bytes: Buffer, { start, end: keyEnd }: KeySpan, end: number): void {
  parsedRecord.keyFrom = start
  parsedRecord.keyTo = parsedRecord.createRevisionTo = keyEnd
  parsedRecord.valueFrom = parsedRecord.valueTo = end
  parsedRecord.createRevision = parsedRecord.valueSize = 0
  for (let at = keyEnd; at < end; at = field.to) {
    locateField(bytes, at, end, field)
    if (field.tag === keyValueTag.createRevision) {
      parsedRecord.createRevision = readVarint(bytes, field.from, field.to)
      parsedRecord.createRevisionTo = field.to
    } else if (field.tag === keyValueTag.value) {
      parsedRecord.valueFrom = at
      parsedRecord.valueTo = field.to
      parsedRecord.valueSize = field.to - field.from
    }
  }
  parsedRecord.restSize = end - keyEnd - parsedRecord.valueTo + parsedRecord.valueFrom
}

/**
 * Copies bytes and returns the offset after the copy. The fields are short, so a call into native
 * code would take longer.
 */
function copyBytes(target: Buffer, at: number, source: Buffer, start: number, end: number): number {
  for (let i = start; i < end; i++) target[at + i - start] = source[i] as number
  return at + end - start
}

function hashBytes(bytes: Buffer, start: number, end: number): number {
  let hash = 0
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash ^ (bytes[at] as number), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}
