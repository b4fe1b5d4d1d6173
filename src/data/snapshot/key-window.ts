// key-window.ts: the keys of a file in order, in memory that does not grow with them.
//
// A file has its records in order of revisions. One pass over it collects the keys of an interval,
// each as its last record says and without its value; sorted, they are the answer. A put takes the
// place of the one before it, so only keys are counted, not changes. When there are too many, the
// upper half is given up and the window ends there; the rest takes another pass:
//
//     asked for      a ─────────────────────────── z
//     first pass     a ────────── k                     full twice: ended at t, then at k
//     second pass                 k ────────────── z
//
// So a million keys take one pass and 100 MB, and a hundred million take many passes and 100 MB.
//
// Each put names the revision that created its key, and is looked for by that: keys that were made
// one after the other are neighbours in memory, too. A deletion names none, so it gets a place of
// its own, as does the put that makes the key again. Sorted, they are side by side, and the last
// one counts.
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { readVarint, varintSize, writeVarint } from '../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField } from '../../protocol/etcd/wire.js'
import { type Interval, isInInterval } from './interval.js'
import { LazySortedKeys } from './lazy-key-sort.js'
import type { KeySpan } from './record.js'

export interface WindowOptions {
  /** Of all records without their values. */
  bytesMax: number
  recordsMax: number
  /** Deleted keys stay in the list, for what their history takes. */
  keepsDeleted?: boolean
}

/** The encoded KeyValue of a record, and where the file has it. */
interface RecordSpan {
  readonly bytes: Buffer
  readonly start: number
  readonly end: number
  readonly offset: number
  readonly isDeletion: boolean
  /** CRC of these bytes, if somebody wants to have it later; else 0. */
  readonly crc: number
}

/** A pair without its value, and where its whole record stands. */
export interface KeyEntry {
  readonly pair: KeyValueView
  readonly offset: number
  readonly size: number
  readonly isDeletion: boolean
  /** Of all records of the key before this one. */
  readonly pastBytes: number
  /** CRC of the whole record; 0: unknown, for it was checked already. */
  readonly crc: number
}

/** Of the slots in use; above it, empty ones are far from each other. */
const slotLoadMax = 0.75

export class KeyWindow implements Interval {
  readonly from: Buffer
  /** The first key behind the window; undefined: it goes on to the last key. */
  end: Buffer | undefined
  /** Of each record its key, then its fields that are neither key nor value. */
  readonly #slab: Buffer
  /** Where each key begins; behind the last one, where the next will. */
  readonly #starts: Uint32Array
  readonly #keyEnds: Uint32Array
  readonly #valueSizes: Uint32Array
  /** Of the whole record; below 0 for a deletion, 0 where a later one has the key. */
  readonly #sizes: Int32Array
  readonly #offsets: Float64Array
  readonly #pastBytes: Float64Array
  readonly #crcs: Uint32Array
  readonly #keepsDeleted: boolean
  #count = 0
  /** Where the last put of each key is, counted from 1; 0: an empty slot. */
  readonly #slots: Uint32Array
  #sorted: LazySortedKeys | undefined

  constructor({ from, end }: Interval, options: WindowOptions) {
    const { bytesMax, recordsMax, keepsDeleted = false } = options
    this.from = from
    this.end = end
    // What is never written takes no memory.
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

  /** Whether this window, once it has all records, tells which keys come from this one on. */
  contains(key: Buffer): boolean {
    const isPastEnd = this.end !== undefined && Buffer.compare(key, this.end) >= 0
    return Buffer.compare(key, this.from) >= 0 && !isPastEnd
  }

  /** Takes a record, if its key lies in the window. All come before anything is asked. */
  add({ bytes, start, end, offset, isDeletion, crc }: RecordSpan, key: KeySpan): void {
    if (!isInInterval(bytes, key, this)) return
    parseRecord(bytes, key, end)
    const size = key.end - key.start + parsed.restSize
    const previousEnd = this.end
    while (this.#count === this.#sizes.length || this.#usedBytes + size > this.#slab.length) {
      if (this.#count < 2) throw new RangeError(`a key of ${key.end - key.start} bytes is too long`)
      this.#shrink()
    }
    if (this.end !== previousEnd && !isInInterval(bytes, key, this)) return
    const slot = isDeletion ? -1 : this.#findSlot(bytes)
    let at = slot < 0 ? -1 : (this.#slots[slot] as number) - 1
    if (at >= 0 && parsed.restSize === this.#restSize(at)) {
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
      this.#starts[at + 1] = (this.#keyEnds[at] as number) + parsed.restSize
      if (this.#keepsDeleted) this.#pastBytes[at] = 0
      if (slot >= 0) this.#slots[slot] = at + 1
    }
    const rest = copyBytes(
      this.#slab,
      this.#keyEnds[at] as number,
      bytes,
      key.end,
      parsed.valueFrom,
    )
    copyBytes(this.#slab, rest, bytes, parsed.valueTo, end)
    this.#valueSizes[at] = parsed.valueSize
    this.#sizes[at] = isDeletion ? start - end : end - start
    this.#offsets[at] = offset
    if (this.#keepsDeleted) this.#crcs[at] = crc
  }

  /** Where the key that was looked at is, or the empty slot where it belongs. */
  #findSlot(bytes: Buffer): number {
    const slots = this.#slots
    const mask = slots.length - 1
    let slot = parsed.created & mask
    if (this.#isSlotUsable(slot, bytes)) return slot
    // A transaction may create thousands of keys, and there is one slot for each revision.
    slot = hashBytes(bytes, parsed.keyFrom, parsed.createdTo) & mask
    while (!this.#isSlotUsable(slot, bytes)) slot = (slot + 1) & mask
    return slot
  }

  /** Whether the slot is empty or has the same key, created by the same revision. */
  #isSlotUsable(slot: number, bytes: Buffer): boolean {
    const at = (this.#slots[slot] as number) - 1
    if (at < 0) return true
    const { keyFrom, keyTo, createdTo } = parsed
    const from = this.#starts[at] as number
    if ((this.#keyEnds[at] as number) - from !== keyTo - keyFrom) return false
    const slab = this.#slab
    const shift = from - keyFrom
    // Others often begin alike.
    for (let i = createdTo - 1; i >= keyFrom; i--) if (slab[i + shift] !== bytes[i]) return false
    return true
  }

  /** How many records there are: some keys may have several. */
  get size(): number {
    return this.#order.length
  }

  /** How many of the records come before this key. */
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

  /** How many keys these records are of. */
  count(from: number, to: number): number {
    return this.#latestEntries(from, to).length
  }

  /** The keys that these records are of. What is kept of them keeps no more than them. */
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
      return { pair: kv, offset, size: Math.abs(size), crc: sum, ...past }
    })
  }

  /** Of each key the last record, if it is wanted. */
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

  /** Of a record and those before it. */
  #totalBytes(at: number): number {
    return (this.#pastBytes[at] as number) + Math.abs(this.#sizes[at] as number)
  }

  #restSize(at: number): number {
    return (this.#starts[at + 1] as number) - (this.#keyEnds[at] as number)
  }

  /** Without the value, but with tag and length of the key. */
  #encodedSize(at: number): number {
    const keySize = (this.#keyEnds[at] as number) - (this.#starts[at] as number)
    return 1 + varintSize(keySize) + keySize + this.#restSize(at)
  }

  get #usedBytes(): number {
    return this.#starts[this.#count] as number
  }

  /** Forgets what was replaced or deleted, and the upper half of the keys if that is too little. */
  #shrink(): void {
    let survivors = this.#latestEntries(0, this.size)
    const size = survivors.reduce((sum, at) => sum + this.#encodedSize(at), 0)
    const isFull = survivors.length > this.#sizes.length / 2 || size > this.#slab.length / 2
    if (isFull && survivors.length > 1) {
      const half = survivors.length >>> 1
      const first = survivors[half] ?? 0
      this.end = Buffer.from(this.#slab.subarray(this.#starts[first], this.#keyEnds[first]))
      survivors = survivors.subarray(0, half)
    }
    this.#sorted = undefined
    this.#count = 0
    // Whoever is put again gets another place, and then a slot.
    this.#slots.fill(0)
    // Back in the order of places each can move down without overwriting another.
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

/** What look() found last. An object for each record would take longer than all the rest. */
const parsed = {
  keyFrom: 0,
  keyTo: 0,
  created: 0,
  createdTo: 0,
  valueFrom: 0,
  valueTo: 0,
  valueSize: 0,
  restSize: 0,
}

const field: FieldSpan = { tag: 0, from: 0, to: 0 }

/** Behind the key, etcd writes its revisions, its version, the value and the lease. */
function parseRecord(bytes: Buffer, { start, end: keyEnd }: KeySpan, end: number): void {
  parsed.keyFrom = start
  parsed.keyTo = parsed.createdTo = keyEnd
  parsed.valueFrom = parsed.valueTo = end
  parsed.created = parsed.valueSize = 0
  for (let at = keyEnd; at < end; at = field.to) {
    locateField(bytes, at, end, field)
    if (field.tag === keyValueTag.createRevision) {
      parsed.created = readVarint(bytes, field.from, field.to)
      parsed.createdTo = field.to
    } else if (field.tag === keyValueTag.value) {
      parsed.valueFrom = at
      parsed.valueTo = field.to
      parsed.valueSize = field.to - field.from
    }
  }
  parsed.restSize = end - keyEnd - parsed.valueTo + parsed.valueFrom
}

/** Returns the offset behind the copy. Fields are short: a call into native code takes longer. */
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
