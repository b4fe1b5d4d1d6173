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
import { Pair } from '../../protocol/etcd/pair.js'
import { readVarint, varintSize, writeVarint } from '../../protocol/etcd/varint.js'
import { type FieldSpan, fieldAt, pairTag } from '../../protocol/etcd/wire.js'
import { type Interval, isInside } from './interval.js'
import type { KeySpan } from './record.js'
import { SortedKeys } from './sort-by-bytes.js'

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
  readonly place: number
  readonly isDeletion: boolean
  /** CRC of these bytes, if somebody wants to have it later; else 0. */
  readonly sum: number
}

/** A pair without its value, and where its whole record stands. */
export interface Placed {
  readonly pair: Pair
  readonly place: number
  readonly size: number
  readonly isDeletion: boolean
  /** Of all records of the key before this one. */
  readonly pastBytes: number
  /** CRC of the whole record; 0: unknown, for it was checked already. */
  readonly sum: number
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
  readonly #places: Float64Array
  readonly #pastBytes: Float64Array
  readonly #sums: Uint32Array
  readonly #keepsDeleted: boolean
  #count = 0
  /** Where the last put of each key is, counted from 1; 0: an empty slot. */
  readonly #slots: Uint32Array
  #sorted: SortedKeys | undefined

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
    this.#places = new Float64Array(recordsMax)
    this.#pastBytes = new Float64Array(keepsDeleted ? recordsMax : 0)
    this.#sums = new Uint32Array(keepsDeleted ? recordsMax : 0)
    this.#keepsDeleted = keepsDeleted
    this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(recordsMax / slotLoadMax + 1)))
  }

  /** Whether this window, once it has all records, tells which keys come from this one on. */
  holds(key: Buffer): boolean {
    const isBehind = this.end !== undefined && Buffer.compare(key, this.end) >= 0
    return Buffer.compare(key, this.from) >= 0 && !isBehind
  }

  /** Takes a record, if its key lies in the window. All come before anything is asked. */
  add({ bytes, start, end, place, isDeletion, sum }: RecordSpan, key: KeySpan): void {
    if (!isInside(bytes, key, this)) return
    look(bytes, key, end)
    const size = key.end - key.start + seen.restSize
    const endBefore = this.end
    while (this.#count === this.#sizes.length || this.#used + size > this.#slab.length) {
      if (this.#count < 2) throw new RangeError(`a key of ${key.end - key.start} bytes is too long`)
      this.#shrink()
    }
    if (this.end !== endBefore && !isInside(bytes, key, this)) return
    const slot = isDeletion ? -1 : this.#slotOf(bytes)
    let at = slot < 0 ? -1 : (this.#slots[slot] as number) - 1
    if (at >= 0 && seen.restSize === this.#restSize(at)) {
      if (this.#keepsDeleted) this.#pastBytes[at] = this.#allBytes(at)
    } else {
      at = this.#count++
      this.#keyEnds[at] = copied(this.#slab, this.#starts[at] as number, bytes, key.start, key.end)
      this.#starts[at + 1] = (this.#keyEnds[at] as number) + seen.restSize
      if (this.#keepsDeleted) this.#pastBytes[at] = 0
      if (slot >= 0) this.#slots[slot] = at + 1
    }
    const rest = copied(this.#slab, this.#keyEnds[at] as number, bytes, key.end, seen.valueFrom)
    copied(this.#slab, rest, bytes, seen.valueTo, end)
    this.#valueSizes[at] = seen.valueSize
    this.#sizes[at] = isDeletion ? start - end : end - start
    this.#places[at] = place
    if (this.#keepsDeleted) this.#sums[at] = sum
  }

  /** Where the key that was looked at is, or the empty slot where it belongs. */
  #slotOf(bytes: Buffer): number {
    const slots = this.#slots
    const mask = slots.length - 1
    let slot = seen.created & mask
    if (this.#isFor(slot, bytes)) return slot
    // A transaction may create thousands of keys, and there is one slot for each revision.
    slot = hashOf(bytes, seen.keyFrom, seen.createdTo) & mask
    while (!this.#isFor(slot, bytes)) slot = (slot + 1) & mask
    return slot
  }

  /** Whether the slot is empty or has the same key, created by the same revision. */
  #isFor(slot: number, bytes: Buffer): boolean {
    const at = (this.#slots[slot] as number) - 1
    if (at < 0) return true
    const { keyFrom, keyTo, createdTo } = seen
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
    return this.#lastOf(from, to).length
  }

  /** The keys that these records are of. What is kept of them keeps no more than them. */
  slice(from: number, to: number): Placed[] {
    const chosen = [...this.#lastOf(from, to)]
    const copy = Buffer.allocUnsafeSlow(chosen.reduce((sum, at) => sum + this.#pairSize(at), 0))
    let end = 0
    return chosen.map((at) => {
      const start = end
      const [keyStart, keyEnd] = [this.#starts[at] ?? 0, this.#keyEnds[at] ?? 0]
      copy[end] = pairTag.key
      end = writeVarint(copy, end + 1, keyEnd - keyStart)
      end += this.#slab.copy(copy, end, keyStart, this.#starts[at + 1])
      const pair = new Pair(copy, start, end, this.#valueSizes[at])
      const size = this.#sizes[at] ?? 0
      const past = { isDeletion: size < 0, pastBytes: this.#pastBytes[at] ?? 0 }
      const [place = 0, sum = 0] = [this.#places[at], this.#sums[at]]
      return { pair, place, size: Math.abs(size), sum, ...past }
    })
  }

  /** Of each key the last record, if it is wanted. */
  #lastOf(from: number, to: number): Uint32Array {
    return this.#order.slice(from, to).filter((at) => {
      const size = this.#sizes[at] as number
      return size > 0 || (size < 0 && this.#keepsDeleted)
    })
  }

  get #order(): SortedKeys {
    const spans = { bytes: this.#slab, starts: this.#starts, ends: this.#keyEnds }
    this.#sorted ??= new SortedKeys(this.#count, spans, (earlier, later) => {
      if (this.#keepsDeleted) {
        this.#pastBytes[later] = (this.#pastBytes[later] as number) + this.#allBytes(earlier)
      }
      this.#sizes[earlier] = 0
    })
    return this.#sorted
  }

  /** Of a record and those before it. */
  #allBytes(at: number): number {
    return (this.#pastBytes[at] as number) + Math.abs(this.#sizes[at] as number)
  }

  #restSize(at: number): number {
    return (this.#starts[at + 1] as number) - (this.#keyEnds[at] as number)
  }

  /** Without the value, but with tag and length of the key. */
  #pairSize(at: number): number {
    const keySize = (this.#keyEnds[at] as number) - (this.#starts[at] as number)
    return 1 + varintSize(keySize) + keySize + this.#restSize(at)
  }

  get #used(): number {
    return this.#starts[this.#count] as number
  }

  /** Forgets what was replaced or deleted, and the upper half of the keys if that is too little. */
  #shrink(): void {
    let kept = this.#lastOf(0, this.size)
    const size = kept.reduce((sum, at) => sum + this.#pairSize(at), 0)
    const isFull = kept.length > this.#sizes.length / 2 || size > this.#slab.length / 2
    if (isFull && kept.length > 1) {
      const half = kept.length >>> 1
      const first = kept[half] ?? 0
      this.end = Buffer.from(this.#slab.subarray(this.#starts[first], this.#keyEnds[first]))
      kept = kept.subarray(0, half)
    }
    this.#sorted = undefined
    this.#count = 0
    // Whoever is put again gets another place, and then a slot.
    this.#slots.fill(0)
    // Back in the order of places each can move down without overwriting another.
    for (const at of kept.sort()) this.#moveDown(at)
  }

  #moveDown(at: number): void {
    const to = this.#count++
    const start = this.#starts[to] ?? 0
    const [from = 0, end = 0] = this.#starts.subarray(at, at + 2)
    this.#slab.copyWithin(start, from, end)
    this.#starts[to + 1] = start + end - from
    this.#keyEnds[to] = (this.#keyEnds[at] ?? 0) - from + start
    const others = [this.#places, this.#pastBytes, this.#sums]
    for (const numbers of [this.#valueSizes, this.#sizes, ...others]) {
      numbers[to] = numbers[at] ?? 0
    }
  }
}

/** What look() found last. An object for each record would take longer than all the rest. */
const seen = {
  ...{ keyFrom: 0, keyTo: 0, created: 0, createdTo: 0 },
  ...{ valueFrom: 0, valueTo: 0, valueSize: 0, restSize: 0 },
}

const field: FieldSpan = { tag: 0, from: 0, to: 0 }

/** Behind the key, etcd writes its revisions, its version, the value and the lease. */
function look(bytes: Buffer, { start, end: keyEnd }: KeySpan, end: number): void {
  seen.keyFrom = start
  seen.keyTo = seen.createdTo = keyEnd
  seen.valueFrom = seen.valueTo = end
  seen.created = seen.valueSize = 0
  for (let at = keyEnd; at < end; at = field.to) {
    fieldAt(bytes, at, end, field)
    if (field.tag === pairTag.createRevision) {
      seen.created = readVarint(bytes, field.from, field.to)
      seen.createdTo = field.to
    } else if (field.tag === pairTag.value) {
      seen.valueFrom = at
      seen.valueTo = field.to
      seen.valueSize = field.to - field.from
    }
  }
  seen.restSize = end - keyEnd - seen.valueTo + seen.valueFrom
}

/** Returns the offset behind the copy. Fields are short: a call into native code takes longer. */
function copied(target: Buffer, at: number, source: Buffer, start: number, end: number): number {
  for (let i = start; i < end; i++) target[at + i - start] = source[i] as number
  return at + end - start
}

function hashOf(bytes: Buffer, start: number, end: number): number {
  let hash = 0
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash ^ (bytes[at] as number), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}
