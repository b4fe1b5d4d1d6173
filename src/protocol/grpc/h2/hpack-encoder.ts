// `HpackEncoder` encodes header blocks (RFC 7541 §6). gRPC sends the same few fields repeatedly, so
// a field is added to the dynamic table on first use and takes one byte after that.
//
// Entries are never evicted: a field that does not fit is not indexed. The encoder therefore needs
// only the insertion order of the entries, of which the newest has index 62.
import { fieldOverheadBytes, isValidFieldName, isValidFieldValue } from './field.js'
import { firstDynamicIndex, staticTable } from './hpack-tables.js'
import {
  defaultTableBytes,
  type HeaderField,
  shouldIndex,
  writeInteger,
  writeString,
} from './literals.js'

/** The maximum size of an encoded integer. */
const maxIntegerBytes = 5

/**
 * The number of slots in the block cache, which is searched linearly. Successful calls need only
 * two blocks: headers and trailers.
 */
const cacheSlots = 4

interface CachedBlock {
  readonly fields: readonly HeaderField[]
  readonly block: Buffer
}

export class HpackEncoder {
  /**
   * The size limit of the peer's dynamic table. It never exceeds the default, which every peer
   * supports.
   */
  #maxTableBytes = defaultTableBytes
  #tableBytes = 0
  /** The insertion position of each table entry, by name and then by value. */
  readonly #positions = new Map<string, Map<string, number>>()
  #entryCount = 0
  /**
   * Whether the next block must start with size updates that empty the peer's table and set its new
   * size.
   */
  #needsSizeUpdate = false
  /**
   * Blocks that consist only of indexed fields, keyed by the identity of their array. The cache is
   * cleared when indexes change.
   */
  #cache: CachedBlock[] = []
  /** The cache slot to overwrite next. */
  #nextCacheSlot = 0

  /**
   * Encodes a header block. Blocks must be sent in the order in which they were encoded, because
   * they update the peer's table. Passing the same, unmodified array again may return a cached
   * buffer, which must not be modified.
   *
   * Throws a TypeError if a name or value is not valid in HTTP or has a character that does not fit
   * in one byte. The caller must then send nothing for this block.
   */
  encode(fields: readonly HeaderField[]): Buffer {
    for (const cached of this.#cache) if (cached.fields === fields) return cached.block
    let maxSize = 2 * maxIntegerBytes
    for (const [name, value] of fields) maxSize += 3 * maxIntegerBytes + name.length + value.length
    const block = Buffer.allocUnsafe(maxSize)
    let offset = this.#needsSizeUpdate ? this.#writeSizeUpdates(block) : 0
    const start = offset
    try {
      for (const field of fields) offset = this.#writeField(block, offset, field)
    } catch (error) {
      this.#resetTable() // The peer will never receive the entries that earlier fields added.
      throw error
    }
    const encoded = block.subarray(0, offset)
    // One byte per field means that all fields are indexed and the block changes no state, so it
    // can be reused.
    if (start === 0 && offset === fields.length) this.#cacheBlock(fields, encoded)
    return encoded
  }

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. */
  setMaxTableSize(bytes: number): void {
    const size = Math.min(bytes, defaultTableBytes)
    if (size === this.#maxTableBytes) return
    this.#maxTableBytes = size
    this.#resetTable()
  }

  /** Empties the dynamic table. */
  #resetTable(): void {
    this.#needsSizeUpdate = true
    this.#tableBytes = 0
    this.#entryCount = 0
    this.#positions.clear()
    this.#cache = []
    this.#nextCacheSlot = 0
  }

  #cacheBlock(fields: readonly HeaderField[], block: Buffer): void {
    this.#cache[this.#nextCacheSlot] = { fields, block }
    this.#nextCacheSlot = (this.#nextCacheSlot + 1) % cacheSlots
  }

  /**
   * Writes a size update to 0 and another to the new size. This empties the peer's table, and
   * satisfies the rule that the smallest intermediate size must be signaled (RFC 7541 §4.2).
   */
  #writeSizeUpdates(block: Buffer): number {
    this.#needsSizeUpdate = false
    block[0] = 0x20
    return this.#maxTableBytes === 0 ? 1 : writeInteger(block, 1, 0x20, 5, this.#maxTableBytes)
  }

  #writeField(block: Buffer, offset: number, [name, value]: HeaderField): number {
    const fieldIndex = staticIndex(name, value) ?? this.#dynamicIndex(name, value)
    if (fieldIndex !== undefined) return writeInteger(block, offset, 0x80, 7, fieldIndex)
    if (
      !isValidFieldName(name.startsWith(':') ? name.slice(1) : name) ||
      !isValidFieldValue(value)
    ) {
      throw new TypeError(`invalid header field ${JSON.stringify(name)}`)
    }
    const nameIndex = staticNameIndexes.get(name) ?? 0
    const addsToTable = this.#tryAddEntry(name, value)
    const end = writeInteger(block, offset, addsToTable ? 0x40 : 0, addsToTable ? 6 : 4, nameIndex)
    return writeString(block, nameIndex === 0 ? writeString(block, end, name) : end, value)
  }

  #dynamicIndex(name: string, value: string): number | undefined {
    const position = this.#positions.get(name)?.get(value)
    return position === undefined ? undefined : firstDynamicIndex + this.#entryCount - 1 - position
  }

  /**
   * Adds the field to the dynamic table if it is worth indexing and fits. Returns whether it was
   * added.
   */
  #tryAddEntry(name: string, value: string): boolean {
    const size = name.length + value.length + fieldOverheadBytes
    if (!shouldIndex(name, value)) return false
    if (this.#tableBytes + size > this.#maxTableBytes) return false
    this.#tableBytes += size
    const values = this.#positions.get(name) ?? new Map<string, number>()
    values.set(value, this.#entryCount++)
    this.#positions.set(name, values)
    this.#cache = [] // The indexes of all existing entries have shifted.
    this.#nextCacheSlot = 0
    return true
  }
}

/**
 * The first static table index of each name. Other entries with the same name follow it directly.
 */
const staticNameIndexes = new Map<string, number>()
for (let index = firstDynamicIndex - 1; index > 0; index--) {
  staticNameIndexes.set(staticTable[index]?.[0] ?? '', index)
}

function staticIndex(name: string, value: string): number | undefined {
  let index = staticNameIndexes.get(name) ?? 0
  while (staticTable[index]?.[0] === name) {
    if (staticTable[index]?.[1] === value) return index
    index++
  }
  return undefined
}
