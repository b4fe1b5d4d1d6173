// hpack-encoder.ts: writes header blocks (RFC 7541 §6). Either end of gRPC says the same few things
// over and over, so a field goes into the table the first time, and is one byte from then on.
//
// The table is filled once and then left: nothing that would push another field out goes in. So the
// encoder needs no copy of it, only in which order things went in: the newest has the number 62.
import { fieldOverheadBytes, isValidFieldName, isValidFieldValue } from './field.js'
import { firstDynamicIndex, staticTable } from './hpack-tables.js'
import {
  defaultTableBytes,
  type HeaderField,
  shouldIndex,
  writeInteger,
  writeString,
} from './literals.js'

/** A number takes at most so many bytes. */
const maxIntegerBytes = 5

/** Headers and trailers of calls that go well are two; they are looked through for each. */
const cacheSlots = 4

interface CachedBlock {
  readonly fields: readonly HeaderField[]
  readonly block: Buffer
}

export class HpackEncoder {
  /** Of the peer's table. We do not ask for more than every client has. */
  #maxTableBytes = defaultTableBytes
  #tableBytes = 0
  /** By name and value: how many went into the table before. */
  readonly #positions = new Map<string, Map<string, number>>()
  #entryCount = 0
  /** The peer has to be told that its table was emptied, and of its new size. */
  #needsSizeUpdate = false
  /** Blocks of numbers only, by the array that was asked for; emptied when numbers change. */
  #cache: CachedBlock[] = []
  /** Which of them goes next. */
  #nextCacheSlot = 0

  /**
   * Every block must be sent, in the order in which they were made: the peer's table follows
   * them. Who often needs the same block passes the same array, unchanged, and gets the same bytes,
   * which nobody may change. Names and values must be what HTTP allows, a character a byte: others
   * are thrown as a TypeError, and nothing is to be sent.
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
      this.#resetTable() // what fields before it put there will not be said
      throw error
    }
    const encoded = block.subarray(0, offset)
    // A byte a field: numbers, and nothing that is to be said once only.
    if (start === 0 && offset === fields.length) this.#cacheBlock(fields, encoded)
    return encoded
  }

  /** The peer's SETTINGS_HEADER_TABLE_SIZE. */
  setMaxTableSize(bytes: number): void {
    const size = Math.min(bytes, defaultTableBytes)
    if (size === this.#maxTableBytes) return
    this.#maxTableBytes = size
    this.#resetTable()
  }

  /** Begins the table anew. */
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
   * To nothing, and then to the new size: whatever sizes there were in between, the smallest was no
   * less (§4.2), and both tables are empty.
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
      throw new TypeError(`no header field: ${JSON.stringify([name, value])}`)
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

  /** Whether the field goes into the peer's table. */
  #tryAddEntry(name: string, value: string): boolean {
    const size = name.length + value.length + fieldOverheadBytes
    if (!shouldIndex(name, value)) return false
    if (this.#tableBytes + size > this.#maxTableBytes) return false
    this.#tableBytes += size
    const values = this.#positions.get(name) ?? new Map<string, number>()
    values.set(value, this.#entryCount++)
    this.#positions.set(name, values)
    this.#cache = [] // what was there has another number now
    this.#nextCacheSlot = 0
    return true
  }
}

/** Of a name's numbers the first; its others follow. */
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
