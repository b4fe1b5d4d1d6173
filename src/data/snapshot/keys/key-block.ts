// A key block is a sorted list of keys in one buffer, which can be stored in a file. Each entry
// describes the latest MVCC record of a key, without its value. Numbers are little-endian:
//
//     byte   field           meaning
//     0      size i32        the size of the whole record, negated for a deletion
//     4      valueSize u32   the size of the value; bit 31 is set if the key has older records
//     8      offset u48      the position of the record, as passed to `Records.read`
//     14     crc u32         the checksum of the record
//     18     restSize u32    the size of `rest`
//     22     rest            the encoded KeyValue without its value
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { readVarint, varintEnd } from '../../../protocol/etcd/varint.js'
import type { Interval } from './interval.js'
import type { KeyEntry } from './key-window.js'

const headerSize = 22
const hasHistoryBit = 0x8000_0000

/** Encodes sorted entries as a key block. */
export function encodeKeyBlock(entries: readonly KeyEntry[]): Buffer {
  const bytes = Buffer.allocUnsafeSlow(
    entries.reduce((sum, { kv: { from, to } }) => sum + headerSize + to - from, 0),
  )
  let at = 0
  for (const { kv, recordOffset, recordSize, isDeletion, pastBytes, crc } of entries) {
    bytes.writeInt32LE(isDeletion ? -recordSize : recordSize, at)
    bytes.writeUInt32LE(kv.valueSize + (pastBytes > 0 ? hasHistoryBit : 0), at + 4)
    bytes.writeUIntLE(recordOffset, at + 8, 6)
    bytes.writeUInt32LE(crc, at + 14)
    bytes.writeUInt32LE(kv.to - kv.from, at + 18)
    at += headerSize + kv.bytes.copy(bytes, at + headerSize, kv.from, kv.to)
  }
  return bytes
}

/** A cursor over the entries of a key block. */
export class KeyBlock {
  readonly bytes: Buffer
  /** The position of the current key in `bytes`. */
  keyStart = 0
  keyEnd = 0
  readonly #starts: readonly number[]
  /** The amount that is added to each record offset. */
  readonly #baseOffset: number
  #index = 0
  #endIndex = 0

  constructor(bytes: Buffer, baseOffset = 0, starts: readonly number[] = findEntryStarts(bytes)) {
    this.bytes = bytes
    this.#baseOffset = baseOffset
    this.#starts = starts
  }

  /** Returns an independent cursor over the same entries. */
  clone(): KeyBlock {
    return new KeyBlock(this.bytes, this.#baseOffset, this.#starts)
  }

  /** Moves to the first key of the interval. Returns false if there is none. */
  seek({ from, end }: Interval): boolean {
    this.#endIndex = end === undefined ? this.#starts.length : this.#indexOf(end)
    this.#index = this.#indexOf(from) - 1
    return this.next()
  }

  /** Moves to the next key of the interval. Returns false if there is none. */
  next(): boolean {
    if (++this.#index >= this.#endIndex) return false
    this.#loadKey(this.#index)
    return true
  }

  get recordOffset(): number {
    return this.#baseOffset + recordOffsetAt(this.bytes, this.#start)
  }

  get isDeletion(): boolean {
    return this.bytes.readInt32LE(this.#start) < 0
  }

  get hasHistory(): boolean {
    return this.bytes.readUInt32LE(this.#start + 4) >= hasHistoryBit
  }

  /** The size of the whole record. */
  get recordSize(): number {
    return Math.abs(this.bytes.readInt32LE(this.#start))
  }

  get crc(): number {
    return crcAt(this.bytes, this.#start)
  }

  /** The number of bytes that `copyTo` writes. */
  get entrySize(): number {
    return headerSize + this.bytes.readUInt32LE(this.#start + 18)
  }

  /**
   * Copies the current entry into `target`, the buffer of another block, at the offset `to`.
   * Returns the offset just past the copy.
   */
  copyTo(target: Buffer, to: number): number {
    const { bytes, entrySize } = this
    const start = this.#start
    for (let at = 0; at < entrySize; at++) target[to + at] = bytes[start + at] as number
    if (this.#baseOffset > 0) target.writeUIntLE(this.recordOffset, to + 8, 6)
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
      return {
        kv,
        recordOffset: offset,
        recordSize: Math.abs(size),
        isDeletion: size < 0,
        pastBytes: 0,
        crc,
      }
    })
  }

  /**
   * Returns the key-values for which `isWanted` returns true. To save allocations, a rejected
   * `KeyValueView` is reused for the next entry, so `isWanted` must not keep one that it rejects.
   */
  keyValues(isWanted: (kv: KeyValueView) => boolean = () => true): KeyValueView[] {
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

  /** Returns the number of keys that sort before `key`. */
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
