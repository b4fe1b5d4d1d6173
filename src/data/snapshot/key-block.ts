// key-block.ts: some keys in order, each as its last record says and without its value, in one
// buffer that can be kept in a file:
//
//     size:i32  valueSize:u32  place:u48  sum:u32  restSize:u32  rest          again and again
//
// The rest is the KeyValue without its value. The size is that of the whole record, below 0 for a
// deletion; the place is where the record stands, and the sum is its CRC. Bit 31 of the size of
// the value is set if the key has older records. Numbers are little-endian.
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { readVarint, varintEnd } from '../../protocol/etcd/varint.js'
import type { Interval } from './interval.js'
import type { KeyEntry } from './key-window.js'

const headerSize = 22
const hasHistoryBit = 0x8000_0000

export function encodeKeyBlock(entries: readonly KeyEntry[]): Buffer {
  const bytes = Buffer.allocUnsafeSlow(
    entries.reduce((sum, { pair: { from, to } }) => sum + headerSize + to - from, 0),
  )
  let at = 0
  for (const { pair: kv, offset, size, isDeletion, pastBytes, crc } of entries) {
    bytes.writeInt32LE(isDeletion ? -size : size, at)
    bytes.writeUInt32LE(kv.valueSize + (pastBytes > 0 ? hasHistoryBit : 0), at + 4)
    bytes.writeUIntLE(offset, at + 8, 6)
    bytes.writeUInt32LE(crc, at + 14)
    bytes.writeUInt32LE(kv.to - kv.from, at + 18)
    at += headerSize + kv.bytes.copy(bytes, at + headerSize, kv.from, kv.to)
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
  readonly #baseOffset: number
  #index = 0
  #endIndex = 0

  constructor(bytes: Buffer, baseOffset = 0, starts: readonly number[] = findEntryStarts(bytes)) {
    this.bytes = bytes
    this.#baseOffset = baseOffset
    this.#starts = starts
  }

  /** The same keys for somebody else, who may stand at another one. */
  clone(): KeyBlock {
    return new KeyBlock(this.bytes, this.#baseOffset, this.#starts)
  }

  /** Goes to the first key of the interval. False: there is none. */
  seek({ from, end }: Interval): boolean {
    this.#endIndex = end === undefined ? this.#starts.length : this.#indexOf(end)
    this.#index = this.#indexOf(from) - 1
    return this.next()
  }

  /** Goes to the next key of the interval. False: there is none. */
  next(): boolean {
    if (++this.#index >= this.#endIndex) return false
    this.#loadKey(this.#index)
    return true
  }

  get offset(): number {
    return this.#baseOffset + recordOffsetAt(this.bytes, this.#start)
  }

  get isDeletion(): boolean {
    return this.bytes.readInt32LE(this.#start) < 0
  }

  get hasHistory(): boolean {
    return this.bytes.readUInt32LE(this.#start + 4) >= hasHistoryBit
  }

  /** Of the record. */
  get size(): number {
    return Math.abs(this.bytes.readInt32LE(this.#start))
  }

  get crc(): number {
    return crcAt(this.bytes, this.#start)
  }

  /** Of what copyTo() writes. */
  get entrySize(): number {
    return headerSize + this.bytes.readUInt32LE(this.#start + 18)
  }

  /** Writes the key and what belongs to it, as an entry of another block. Returns its end. */
  copyTo(target: Buffer, to: number): number {
    const { bytes, entrySize } = this
    const start = this.#start
    for (let at = 0; at < entrySize; at++) target[to + at] = bytes[start + at] as number
    if (this.#baseOffset > 0) target.writeUIntLE(this.offset, to + 8, 6)
    return to + entrySize
  }

  get count(): number {
    return this.#starts.length
  }

  get lastKey(): Buffer {
    this.#loadKey(this.count - 1)
    return this.bytes.subarray(this.keyStart, this.keyEnd)
  }

  entries(): KeyEntry[] {
    const { bytes } = this
    return this.#starts.map((start) => {
      const size = bytes.readInt32LE(start)
      const [from, to] = [start + headerSize, entryEndAt(bytes, start)]
      const kv = new KeyValueView(bytes, from, to, valueSizeAt(bytes, start))
      const offset = this.#baseOffset + recordOffsetAt(bytes, start)
      const crc = crcAt(bytes, start)
      return { pair: kv, offset, size: Math.abs(size), isDeletion: size < 0, pastBytes: 0, crc }
    })
  }

  /** Those that are wanted. The others share one object, which becomes the next pair. */
  pairs(isWanted: (kv: KeyValueView) => boolean = () => true): KeyValueView[] {
    const { bytes } = this
    const kvs: KeyValueView[] = []
    let kv: KeyValueView | undefined
    for (const start of this.#starts) {
      const [from, to] = [start + headerSize, entryEndAt(bytes, start)]
      if (kv === undefined) kv = new KeyValueView(bytes, from, to)
      else kv.move(from, to)
      kv.valueSize = valueSizeAt(bytes, start)
      if (!isWanted(kv)) continue
      kvs.push(kv)
      kv = undefined
    }
    return kvs
  }

  get #start(): number {
    return this.#starts[this.#index] as number
  }

  #loadKey(at: number): void {
    const { bytes } = this
    const sizeFrom = (this.#starts[at] as number) + headerSize + 1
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
      this.#loadKey(middle)
      if (this.bytes.compare(key, 0, key.length, this.keyStart, this.keyEnd) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

const recordOffsetAt = (bytes: Buffer, start: number): number => bytes.readUIntLE(start + 8, 6)

const crcAt = (bytes: Buffer, start: number): number => bytes.readUInt32LE(start + 14)

const valueSizeAt = (bytes: Buffer, start: number): number =>
  bytes.readUInt32LE(start + 4) & ~hasHistoryBit

const entryEndAt = (bytes: Buffer, start: number): number =>
  start + headerSize + bytes.readUInt32LE(start + 18)

function findEntryStarts(bytes: Buffer): number[] {
  const starts: number[] = []
  for (let at = 0; at < bytes.length; at = entryEndAt(bytes, at)) starts.push(at)
  return starts
}
