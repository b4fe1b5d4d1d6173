// hpack-decoder.ts: reads header blocks (RFC 7541 §6). A block is a row of:
//
//     1 index                         a field of the tables
//     01 index [name] value           a field with this name, and into the table with it
//     001 size                        the table's new size; only before all fields
//     0000 or 0001 index [name] value a field with this name, not for the table
//
// Numbers begin in the bits that are left of the first byte; index 0 means that the name follows.
//
// A client that calls the same methods again and again sends the same few bytes again and again,
// as long as it puts nothing new into the table: what they mean is remembered.
import { type Field, newField, withValue } from './field.js'
import { type FieldSection, FieldSectionBuilder } from './field-section.js'
import { DynamicTable } from './hpack-tables.js'
import { decodeHuffman, HpackError } from './huffman.js'
import { defaultTableBytes } from './literals.js'

export interface HpackDecoderOptions {
  /** What our SETTINGS allow; the client's table has this size until it says otherwise. */
  readonly maxTableBytes?: number
  /** Of the fields of one block, as RFC 9113 §6.5.2 counts for SETTINGS_MAX_HEADER_LIST_SIZE. */
  readonly maxHeaderListBytes: number
}

/** Longer blocks hold strings, and hardly come twice. */
const maxCachedBlockBytes = 64

/** Places for blocks that are remembered; a power of two. Clients use a handful of methods. */
const cacheSlots = 32

interface CachedBlock {
  readonly bytes: Buffer
  readonly section: FieldSection
}

/** Bytes of a number after its first. Four give 2^28, more than any size that can be meant. */
const maxContinuationBytes = 4

export class HpackDecoder {
  readonly #table: DynamicTable
  readonly #maxTableBytes: number
  readonly #maxHeaderListBytes: number
  /** By a hash of their bytes. True for the table as it is; emptied when it changes. */
  #cache: (CachedBlock | undefined)[] = []
  /** Where the block is read. */
  #offset = 0

  constructor({ maxTableBytes = defaultTableBytes, maxHeaderListBytes }: HpackDecoderOptions) {
    this.#table = new DynamicTable(maxTableBytes)
    this.#maxTableBytes = maxTableBytes
    this.#maxHeaderListBytes = maxHeaderListBytes
  }

  /** Of the table now, as fields count. */
  get tableBytes(): number {
    return this.#table.sizeBytes
  }

  /**
   * Every block of the connection must go through here, in the order in which they came. Throws
   * HpackError, after which the decoder is of no use. Keeps nothing of `block`.
   */
  decode(block: Buffer, start: number, end: number): FieldSection {
    if (end - start > maxCachedBlockBytes) return this.#readBlock(block, start, end)
    const slot = hashBytes(block, start, end) & (cacheSlots - 1)
    const cached = this.#cache[slot]
    if (cached !== undefined && bytesEqual(cached.bytes, block, start, end)) return cached.section
    const cacheBefore = this.#cache
    const section = this.#readBlock(block, start, end)
    // Joined values are kept by nobody else, and are as long as the client likes.
    if (this.#cache === cacheBefore && !section.hasJoinedValues) {
      this.#cache[slot] = { bytes: Buffer.from(block.subarray(start, end)), section }
    }
    return section
  }

  #readBlock(block: Buffer, start: number, end: number): FieldSectionBuilder {
    const section = new FieldSectionBuilder(this.#maxHeaderListBytes)
    this.#offset = start
    while (this.#offset < end && isSizeUpdate(block[this.#offset] as number))
      this.#readSizeUpdate(block, end)
    while (this.#offset < end) section.add(this.#readField(block, end))
    return section
  }

  #readSizeUpdate(block: Buffer, end: number): void {
    const size = this.#readInteger(block, end, 5)
    if (size > this.#maxTableBytes) {
      throw new HpackError(`a table of ${size} bytes, not ${this.#maxTableBytes}`)
    }
    this.#table.resize(size)
    this.#cache = []
  }

  #readField(block: Buffer, end: number): Field {
    const firstByte = block[this.#offset] as number
    if (firstByte >= 0x80) return this.#table.at(this.#readInteger(block, end, 7))
    if (isSizeUpdate(firstByte)) throw new HpackError('a change of the table after a field')
    const addsToTable = firstByte >= 0x40
    const index = this.#readInteger(block, end, addsToTable ? 6 : 4)
    const nameOrField = index === 0 ? this.#readString(block, end) : this.#table.at(index)
    const value = this.#readString(block, end)
    const field =
      typeof nameOrField === 'string' ? newField(nameOrField, value) : withValue(nameOrField, value)
    if (addsToTable) {
      this.#table.add(field)
      this.#cache = []
    }
    return field
  }

  /** A number in the lower `bits` of the byte here, and those after it (§5.1). */
  #readInteger(block: Buffer, end: number, prefixBits: number): number {
    const prefixMax = (1 << prefixBits) - 1
    let value = (block[this.#offset++] as number) & prefixMax
    if (value < prefixMax) return value
    for (let count = 0; count < maxContinuationBytes; count++) {
      if (this.#offset >= end) throw new HpackError('truncated integer')
      const byte = block[this.#offset++] as number
      value += (byte & 0x7f) << (7 * count)
      if (byte < 0x80) return value
    }
    throw new HpackError('integer too large')
  }

  /** A string (§5.2): its first bit says whether it is coded. */
  #readString(block: Buffer, end: number): string {
    if (this.#offset >= end) throw new HpackError('truncated field')
    const isHuffmanCoded = (block[this.#offset] as number) >= 0x80
    const size = this.#readInteger(block, end, 7)
    const start = this.#offset
    const stringEnd = start + size
    if (stringEnd > end) throw new HpackError('truncated string')
    this.#offset = stringEnd
    return isHuffmanCoded
      ? decodeHuffman(block, start, stringEnd)
      : block.toString('latin1', start, stringEnd)
  }
}

const isSizeUpdate = (firstByte: number): boolean => (firstByte & 0xe0) === 0x20

function hashBytes(block: Buffer, start: number, end: number): number {
  let hash = 0
  for (let offset = start; offset < end; offset++)
    hash = (Math.imul(hash, 31) + (block[offset] as number)) | 0
  return hash ^ (hash >>> 5) // the last bytes alone would decide
}

function bytesEqual(bytes: Buffer, block: Buffer, start: number, end: number): boolean {
  if (bytes.length !== end - start) return false
  for (let offset = 0; offset < bytes.length; offset++)
    if (bytes[offset] !== block[start + offset]) return false
  return true
}
