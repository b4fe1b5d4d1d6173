// leaf.ts: the items of one leaf, in place: nothing is copied. Every record is checked when the
// leaf is made, so that the accessors cannot leave the page.
import type { CorruptionError } from '../errors.js'
import { bucketFlag, pageHeaderSize, recordSize } from './page.js'

/** Makes the error for the byte `offset` of the file. */
export type CorruptionErrorFactory = (
  offset: number,
  expected: string,
  found: string,
) => CorruptionError

interface LeafLocation {
  /** Page header first; exactly as long as the block or the inline bucket. */
  readonly data: Buffer
  readonly count: number
  /** Of `data`, in the file. */
  readonly offset: number
  /** The root bucket holds nothing but buckets; the others hold none. */
  readonly holdsBuckets: boolean
}

export class Leaf implements Iterable<{ key: Buffer; value: Buffer }> {
  readonly count: number
  /** The whole page. Memory that is never reused. */
  readonly bytes: Buffer
  readonly #offset: number
  /** Where the last value ends; 0 when the items do not follow one another without gaps. */
  readonly #packedEnd: number

  constructor(location: LeafLocation, corruptionError: CorruptionErrorFactory) {
    this.count = location.count
    this.bytes = location.data
    this.#offset = location.offset
    this.#packedEnd = this.#validate(location.holdsBuckets, corruptionError)
  }

  key(index: number): Buffer {
    return this.bytes.subarray(this.keyStart(index), this.valueStart(index))
  }

  value(index: number): Buffer {
    return this.bytes.subarray(this.valueStart(index), this.valueEnd(index))
  }

  /** Offset of the key in the file; the value follows it. */
  offset(index: number): number {
    return this.#offset + this.keyStart(index)
  }

  // Where the item stands in `bytes`, for those who can do without a view.

  keyStart(index: number): number {
    const recordOffset = pageHeaderSize + recordSize * index
    return recordOffset + this.bytes.readUInt32LE(recordOffset + 4)
  }

  keySize(index: number): number {
    return this.bytes.readUInt32LE(pageHeaderSize + recordSize * index + 8)
  }

  valueSize(index: number): number {
    return this.bytes.readUInt32LE(pageHeaderSize + recordSize * index + 12)
  }

  valueStart(index: number): number {
    return this.keyStart(index) + this.keySize(index)
  }

  valueEnd(index: number): number {
    return this.valueStart(index) + this.valueSize(index)
  }

  /**
   * All keys and values, one after the other in order, when they stand in the page exactly so, as
   * every known writer puts them. Sparing a view per item, this is the fast way to hash them.
   */
  packedBytes(): Buffer | undefined {
    const start = pageHeaderSize + recordSize * this.count
    return this.#packedEnd < start ? undefined : this.bytes.subarray(start, this.#packedEnd)
  }

  *[Symbol.iterator](): Iterator<{ key: Buffer; value: Buffer }> {
    for (let index = 0; index < this.count; index++) {
      yield { key: this.key(index), value: this.value(index) }
    }
  }

  #validate(holdsBuckets: boolean, corruptionError: CorruptionErrorFactory): number {
    const data = this.bytes
    const recordsEnd = pageHeaderSize + recordSize * this.count
    if (recordsEnd > data.length) {
      const expected = `elements within ${data.length} bytes`
      throw corruptionError(this.#offset + 10, expected, `${this.count} elements`)
    }
    const flags = holdsBuckets ? bucketFlag : 0
    let packedEnd = recordsEnd
    let previousStart = 0
    let previousSize = 0
    for (let recordOffset = pageHeaderSize; recordOffset < recordsEnd; recordOffset += recordSize) {
      const foundFlags = data.readUInt32LE(recordOffset)
      const keySize = data.readUInt32LE(recordOffset + 8)
      const start = recordOffset + data.readUInt32LE(recordOffset + 4)
      const end = start + keySize + data.readUInt32LE(recordOffset + 12)
      if (foundFlags !== flags) {
        throw corruptionError(
          this.#offset + recordOffset,
          `leaf flags ${flags}`,
          `leaf flags ${foundFlags}`,
        )
      }
      if (start < recordsEnd || end > data.length || keySize === 0) {
        const expected = `a key and a value between ${recordsEnd} and ${data.length} in the page`
        throw corruptionError(
          this.#offset + recordOffset,
          expected,
          `key of ${keySize} from ${start} to ${end}`,
        )
      }
      if (previousSize > 0 && !isAscending(data, previousStart, previousSize, start, keySize)) {
        throw corruptionError(
          this.#offset + start,
          'a key above the one before',
          'a lower or equal key',
        )
      }
      packedEnd = start === packedEnd ? end : 0
      previousStart = start
      previousSize = keySize
    }
    return packedEnd
  }
}

/** Compares two keys in place: a view for each would cost more than all the rest. */
function isAscending(
  data: Buffer,
  previousStart: number,
  previousSize: number,
  nextStart: number,
  nextSize: number,
) {
  const commonLength = Math.min(previousSize, nextSize)
  for (let index = 0; index < commonLength; index++) {
    const difference = (data[nextStart + index] ?? 0) - (data[previousStart + index] ?? 0)
    if (difference !== 0) return difference > 0
  }
  return nextSize > previousSize
}
