// `HpackDecoder` decodes header blocks (RFC 7541 §6). A block is a sequence of these
// representations:
//
//     first bits     followed by          meaning
//     1              index                an indexed field
//     01             index [name] value   a literal field that is added to the dynamic table
//     001            size                 a dynamic table size update, before the first field
//     0000 or 0001   index [name] value   a literal field that is not indexed
//
// The index or size is an integer that starts in the remaining bits of the first byte. Index 0
// means that a literal name follows.
//
// A client that repeatedly calls the same methods sends identical short blocks, so decoded blocks
// are cached until the dynamic table changes.
import { createField, type Field, withValue } from './field.js'
import { type FieldSection, FieldSectionBuilder } from './field-section.js'
import { DynamicTable } from './hpack-tables.js'
import { decodeHuffman, HpackError } from './huffman.js'
import { defaultTableBytes } from './literals.js'

export interface HpackDecoderOptions {
  /**
   * Our SETTINGS_HEADER_TABLE_SIZE. The dynamic table has this size until the peer sends a size
   * update.
   */
  readonly maxTableBytes?: number
  /**
   * The limit on the fields of one block, counted as for SETTINGS_MAX_HEADER_LIST_SIZE (RFC 9113
   * §6.5.2).
   */
  readonly maxHeaderListBytes: number
}

/** Longer blocks are not cached, because they contain literals and rarely repeat. */
const maxCachedBlockBytes = 64

/** The number of cache slots, which must be a power of two. Clients use only a few methods. */
const cacheSlots = 32

interface CachedBlock {
  readonly bytes: Buffer
  readonly section: FieldSection
}

/**
 * The limit on the bytes of an integer after its prefix. Four bytes hold 2^28, which exceeds any
 * valid size.
 */
const maxContinuationBytes = 4

export class HpackDecoder {
  readonly #table: DynamicTable
  readonly #maxTableBytes: number
  readonly #maxHeaderListBytes: number
  /**
   * The decoded blocks, indexed by a hash of their bytes. The cache is replaced whenever the
   * dynamic table changes.
   */
  #cache: (CachedBlock | undefined)[] = []
  /** The read position in the current block. */
  #offset = 0

  constructor({ maxTableBytes = defaultTableBytes, maxHeaderListBytes }: HpackDecoderOptions) {
    this.#table = new DynamicTable(maxTableBytes)
    this.#maxTableBytes = maxTableBytes
    this.#maxHeaderListBytes = maxHeaderListBytes
  }

  /** The current size of the dynamic table, as RFC 7541 §4.1 counts it. */
  get tableBytes(): number {
    return this.#table.sizeBytes
  }

  /**
   * Decodes a block, and keeps no reference to `block`. Every block of the connection must be
   * decoded, in order of arrival. Throws `HpackError`, after which the decoder is unusable.
   */
  decode(block: Buffer, start: number, end: number): FieldSection {
    if (end - start > maxCachedBlockBytes) return this.#readBlock(block, start, end)
    const slot = hashBytes(block, start, end) & (cacheSlots - 1)
    const cached = this.#cache[slot]
    if (cached !== undefined && bytesEqual(cached.bytes, block, start, end)) return cached.section
    const cacheBefore = this.#cache
    const section = this.#readBlock(block, start, end)
    // A block that changed the table must be decoded every time. A block with joined values (from
    // repeated names) is not cached either, because the client could make those strings very long.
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
      throw new HpackError(`dynamic table size ${size} exceeds the limit of ${this.#maxTableBytes}`)
    }
    this.#table.resize(size)
    this.#cache = []
  }

  #readField(block: Buffer, end: number): Field {
    const firstByte = block[this.#offset] as number
    if (firstByte >= 0x80) return this.#table.at(this.#readInteger(block, end, 7))
    if (isSizeUpdate(firstByte)) throw new HpackError('dynamic table size update after a field')
    const addsToTable = firstByte >= 0x40
    const index = this.#readInteger(block, end, addsToTable ? 6 : 4)
    const nameOrField = index === 0 ? this.#readString(block, end) : this.#table.at(index)
    const value = this.#readString(block, end)
    const field =
      typeof nameOrField === 'string'
        ? createField(nameOrField, value)
        : withValue(nameOrField, value)
    if (addsToTable) {
      this.#table.add(field)
      this.#cache = []
    }
    return field
  }

  /**
   * Reads an integer that starts in the low `prefixBits` bits of the current byte (RFC 7541 §5.1).
   */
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

  /** Reads a string literal (RFC 7541 §5.2). Its first bit indicates Huffman coding. */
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
  return hash ^ (hash >>> 5) // Mix in higher bits, or only the last bytes would select the slot.
}

function bytesEqual(bytes: Buffer, block: Buffer, start: number, end: number): boolean {
  if (bytes.length !== end - start) return false
  for (let offset = 0; offset < bytes.length; offset++)
    if (bytes[offset] !== block[start + offset]) return false
  return true
}
