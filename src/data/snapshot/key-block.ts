// key-block.ts: some keys in order, each as its last record says and without its value, in one
// buffer that can be kept in a file:
//
//     size:i32  valueSize:u32  place:u48  sum:u32  restSize:u32  rest          again and again
//
// The rest is the KeyValue without its value. The size is that of the whole record, below 0 for a
// deletion; the place is where the record stands, and the sum is its CRC. Bit 31 of the size of
// the value is set if the key has older records. Numbers are little-endian.
import { Pair } from '../../protocol/etcd/pair.js'
import { readVarint, varintEnd } from '../../protocol/etcd/varint.js'
import type { Interval } from './interval.js'
import type { Placed } from './key-window.js'

const headSize = 22
const pastBit = 0x8000_0000

export function encodeKeys(placed: readonly Placed[]): Buffer {
  const bytes = Buffer.allocUnsafeSlow(
    placed.reduce((sum, { pair: { from, to } }) => sum + headSize + to - from, 0),
  )
  let at = 0
  for (const { pair, place, size, isDeletion, pastBytes, sum } of placed) {
    bytes.writeInt32LE(isDeletion ? -size : size, at)
    bytes.writeUInt32LE(pair.valueSize + (pastBytes > 0 ? pastBit : 0), at + 4)
    bytes.writeUIntLE(place, at + 8, 6)
    bytes.writeUInt32LE(sum, at + 14)
    bytes.writeUInt32LE(pair.to - pair.from, at + 18)
    at += headSize + pair.bytes.copy(bytes, at + headSize, pair.from, pair.to)
  }
  return bytes
}

/** Stands at one of the keys of a block. */
export class KeyBlock {
  readonly bytes: Buffer
  /** Of the key that it stands at. */
  keyStart = 0
  keyEnd = 0
  readonly #starts: readonly number[]
  /** Added to each place. */
  readonly #base: number
  #at = 0
  #end = 0

  constructor(bytes: Buffer, base = 0, starts: readonly number[] = startsIn(bytes)) {
    this.bytes = bytes
    this.#base = base
    this.#starts = starts
  }

  /** The same keys for somebody else, who may stand at another one. */
  again(): KeyBlock {
    return new KeyBlock(this.bytes, this.#base, this.#starts)
  }

  /** Goes to the first key of the interval. False: there is none. */
  enter({ from, end }: Interval): boolean {
    this.#end = end === undefined ? this.#starts.length : this.#indexOf(end)
    this.#at = this.#indexOf(from) - 1
    return this.next()
  }

  /** Goes to the next key of the interval. False: there is none. */
  next(): boolean {
    if (++this.#at >= this.#end) return false
    this.#look(this.#at)
    return true
  }

  get place(): number {
    return this.#base + placeAt(this.bytes, this.#start)
  }

  get isDeletion(): boolean {
    return this.bytes.readInt32LE(this.#start) < 0
  }

  get hasPast(): boolean {
    return this.bytes.readUInt32LE(this.#start + 4) >= pastBit
  }

  /** Of the record. */
  get size(): number {
    return Math.abs(this.bytes.readInt32LE(this.#start))
  }

  get sum(): number {
    return sumAt(this.bytes, this.#start)
  }

  /** Of what copyTo() writes. */
  get entrySize(): number {
    return headSize + this.bytes.readUInt32LE(this.#start + 18)
  }

  /** Writes the key and what belongs to it, as an entry of another block. Returns its end. */
  copyTo(target: Buffer, to: number): number {
    const { bytes, entrySize } = this
    const start = this.#start
    for (let at = 0; at < entrySize; at++) target[to + at] = bytes[start + at] as number
    if (this.#base > 0) target.writeUIntLE(this.place, to + 8, 6)
    return to + entrySize
  }

  get count(): number {
    return this.#starts.length
  }

  get lastKey(): Buffer {
    this.#look(this.count - 1)
    return this.bytes.subarray(this.keyStart, this.keyEnd)
  }

  placed(): Placed[] {
    const { bytes } = this
    return this.#starts.map((start) => {
      const size = bytes.readInt32LE(start)
      const [from, to] = [start + headSize, endAt(bytes, start)]
      const pair = new Pair(bytes, from, to, valueSizeAt(bytes, start))
      const place = this.#base + placeAt(bytes, start)
      const sum = sumAt(bytes, start)
      return { pair, place, size: Math.abs(size), isDeletion: size < 0, pastBytes: 0, sum }
    })
  }

  /** Those that are wanted. The others share one object, which becomes the next pair. */
  pairs(isWanted: (pair: Pair) => boolean = () => true): Pair[] {
    const { bytes } = this
    const pairs: Pair[] = []
    let pair: Pair | undefined
    for (const start of this.#starts) {
      const [from, to] = [start + headSize, endAt(bytes, start)]
      if (pair === undefined) pair = new Pair(bytes, from, to)
      else pair.move(from, to)
      pair.valueSize = valueSizeAt(bytes, start)
      if (!isWanted(pair)) continue
      pairs.push(pair)
      pair = undefined
    }
    return pairs
  }

  get #start(): number {
    return this.#starts[this.#at] as number
  }

  #look(at: number): void {
    const { bytes } = this
    const sizeFrom = (this.#starts[at] as number) + headSize + 1
    const size = bytes[sizeFrom] as number
    const isShort = size < 0x80
    this.keyStart = isShort ? sizeFrom + 1 : varintEnd(bytes, sizeFrom, bytes.length)
    this.keyEnd = this.keyStart + (isShort ? size : readVarint(bytes, sizeFrom, this.keyStart))
  }

  /** How many keys come before this one. */
  #indexOf(key: Buffer): number {
    let [low, high] = [0, this.count]
    while (low < high) {
      const middle = (low + high) >>> 1
      this.#look(middle)
      if (this.bytes.compare(key, 0, key.length, this.keyStart, this.keyEnd) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

const placeAt = (bytes: Buffer, start: number): number => bytes.readUIntLE(start + 8, 6)

const sumAt = (bytes: Buffer, start: number): number => bytes.readUInt32LE(start + 14)

const valueSizeAt = (bytes: Buffer, start: number): number =>
  bytes.readUInt32LE(start + 4) & ~pastBit

const endAt = (bytes: Buffer, start: number): number =>
  start + headSize + bytes.readUInt32LE(start + 18)

function startsIn(bytes: Buffer): number[] {
  const starts: number[] = []
  for (let at = 0; at < bytes.length; at = endAt(bytes, at)) starts.push(at)
  return starts
}
