// `Leaf` gives access to the items of one bbolt leaf page without copying them. The constructor
// validates every element record, so the accessors cannot read outside the page.
import type { CorruptionError } from '../errors.js'
import { bucketFlag, pageHeaderSize, recordSize } from './page.js'

/** Creates the `CorruptionError` for damage at the file offset `offset`. */
export type CorruptionErrorFactory = (
  offset: number,
  expected: string,
  found: string,
) => CorruptionError

interface LeafLocation {
  /**
   * The bytes of the leaf, starting with the page header: either a page with its overflow pages, or
   * the page that is embedded in the value of an inline bucket.
   */
  readonly data: Buffer
  readonly count: number
  /** The file offset of `data`. */
  readonly offset: number
  /**
   * True for the root bucket, which contains only buckets. Other buckets contain no nested buckets.
   */
  readonly holdsBuckets: boolean
}

export class Leaf implements Iterable<{ key: Buffer; value: Buffer }> {
  readonly count: number
  /**
   * The bytes of the whole page. They stay valid unless the leaf comes from a `PageFile` that
   * reuses memory.
   */
  readonly bytes: Buffer
  readonly #offset: number
  /** The end offset of the last value, or 0 if the items are not contiguous. */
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

  /** Returns the file offset of the item's key. The value follows the key. */
  offset(index: number): number {
    return this.#offset + this.keyStart(index)
  }

  // The following methods return offsets and sizes within `bytes`, for callers that avoid
  // allocating views.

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
   * Returns all keys and values as one buffer if they are contiguous and in order, as every known
   * writer stores them, and undefined otherwise. This is the fast way to hash them, because it
   * allocates no view per item.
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
        const bounds = `bytes ${recordsEnd} to ${data.length}`
        const expected = `a non-empty key and its value within ${bounds}`
        throw corruptionError(
          this.#offset + recordOffset,
          expected,
          `a ${keySize}-byte key and its value at bytes ${start} to ${end} of the page`,
        )
      }
      if (previousSize > 0 && !isAscending(data, previousStart, previousSize, start, keySize)) {
        throw corruptionError(
          this.#offset + start,
          'a key greater than the previous one',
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

/**
 * Returns whether the second key is greater than the first. It compares them in place, because
 * creating a view for each key would cost more than the rest of the validation.
 */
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
