// `Page` stores a few dozen entries of a `PackedMap` in one buffer. Each entry has a head (its key,
// without the page's common prefix) and a body (its revision and value). All heads come first,
// because lookups scan them, and the bodies follow in the same order:
//
//   buffer   head 1 | head 2 | … | body 1 | body 2 | … | free space
//   head     key size (varint) | body size (varint) | key without the prefix
//   body     revision (varint) | value as UTF-8 text
//
// Values that are not text are kept in a separate array, and their bodies hold only the revision.
// Keys are handled as byte strings, with one character per UTF-8 byte, which sort in etcd's order
// and are fast to compare.
import { readVarint, varintEnd, varintSize, writeVarint } from '../../protocol/etcd/varint.js'

const noBytes = Buffer.alloc(0)

/**
 * A value to store: UTF-8 text, or any other value. All values of one map must be of the same kind.
 */
export type PackedValue<T> = { readonly text: Uint8Array } | { readonly value: T }

/** The free space that a page allocates when it grows, in addition to an eighth of its size. */
const spareBytes = 128

/** A sequence of consecutive entries, sorted by key. */
export class Page<T> {
  /** The prefix that all keys of the page share. */
  readonly prefix: string
  #bytes: Buffer
  /** The total size of the heads, which is also the offset of the first body. */
  headBytes: number
  #usedBytes: number
  entryCount: number
  /** The values in entry order if they are not text. Otherwise it is empty. */
  readonly values: T[]

  /**
   * Creates a page from encoded heads and bodies. It allocates no free space, because most pages
   * never grow.
   */
  constructor(prefix = '', heads: Buffer[] = [], bodies: Buffer[] = [], values: T[] = []) {
    const size = (parts: Buffer[]) => parts.reduce((sum, { length }) => sum + length, 0)
    this.prefix = prefix
    this.headBytes = size(heads)
    this.#usedBytes = this.headBytes + size(bodies)
    this.#bytes = Buffer.allocUnsafeSlow(this.#usedBytes)
    this.entryCount = heads.length
    this.values = values
    let offset = 0
    for (const part of [...heads, ...bodies]) offset += part.copy(this.#bytes, offset)
  }

  get bytes(): Buffer {
    return this.#bytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  find(byteKey: string): PageCursor<T> | undefined {
    if (!byteKey.startsWith(this.prefix)) return undefined
    for (const cursor = new PageCursor(this); !cursor.isEnd; cursor.next()) {
      if (cursor.isAt(byteKey)) return cursor
    }
    return undefined
  }

  /** Returns a cursor at the first key that is not less than `byteKey`, or at the end. */
  seek(byteKey: string): PageCursor<T> {
    if (!byteKey.startsWith(this.prefix))
      return byteKey < this.prefix ? new PageCursor(this) : this.end()
    const cursor = new PageCursor(this)
    while (!cursor.isEnd && cursor.isBefore(byteKey)) cursor.next()
    return cursor
  }

  at(index: number): PageCursor<T> {
    const cursor = new PageCursor(this)
    while (cursor.index < index) cursor.next()
    return cursor
  }

  end(): PageCursor<T> {
    return new PageCursor(this, this.entryCount, this.headBytes, this.#usedBytes)
  }

  /** Copies the entries with indexes in [`from`, `to`) into a new page. */
  slice(from: number, to: number, prefix = this.#prefixOf(from, to)): Page<T> {
    const cursor = this.at(from)
    const { bodyFrom } = cursor
    const heads: Buffer[] = []
    for (; cursor.index < to; cursor.next()) {
      heads.push(encodeHead(cursor.byteKey.slice(prefix.length), cursor.bodyBytes))
    }
    const bodies = this.#bytes.subarray(bodyFrom, cursor.bodyFrom)
    return new Page(prefix, heads, [bodies], this.values.slice(from, to))
  }

  #prefixOf(from: number, to: number): string {
    return from === to ? '' : commonPrefix(this.at(from).byteKey, this.at(to - 1).byteKey)
  }

  /** Resizes the byte range [`from`, `to`) to `size` bytes, moving the bytes after it. */
  resizeRange(from: number, to: number, size: number): void {
    const oldBytes = this.#bytes
    const end = this.#usedBytes
    this.#usedBytes += size - (to - from)
    const capacity = this.#usedBytes + (this.#usedBytes >>> 3) + spareBytes
    if (this.#usedBytes > oldBytes.length || capacity < oldBytes.length / 2) {
      this.#bytes = Buffer.allocUnsafeSlow(capacity)
      oldBytes.copy(this.#bytes, 0, 0, from)
    } else if (size === to - from) return
    oldBytes.copy(this.#bytes, from + size, to, end)
  }
}

/** Points to one entry of a page, or to the end of the page. */
export class PageCursor<T> {
  readonly #page: Page<T>
  index: number
  #headFrom: number
  /** The offset of the entry's body in the page's buffer. */
  bodyFrom: number
  #keyFrom = 0
  #headTo = 0
  #bodyTo = 0

  constructor(page: Page<T>, index = 0, headFrom = 0, bodyFrom = page.headBytes) {
    this.#page = page
    this.index = index
    this.#headFrom = headFrom
    this.bodyFrom = bodyFrom
    this.#readHead()
  }

  get isEnd(): boolean {
    return this.#headFrom === this.#page.headBytes
  }

  get byteKey(): string {
    const { prefix, bytes } = this.#page
    return prefix + bytes.toString('latin1', this.#keyFrom, this.#headTo)
  }

  get key(): string {
    const { byteKey } = this
    return isAscii(byteKey) ? byteKey : Buffer.from(byteKey, 'latin1').toString()
  }

  get bodyBytes(): number {
    return this.#bodyTo - this.bodyFrom
  }

  get revision(): number {
    return readVarint(this.#page.bytes, this.bodyFrom, this.#textFrom)
  }

  get value(): T {
    const { bytes, values } = this.#page
    // A page whose `values` array is empty stores text, so T is string.
    if (values.length === 0) return bytes.toString('utf8', this.#textFrom, this.#bodyTo) as T
    return values[this.index] as T
  }

  get packedValue(): PackedValue<T> {
    const { bytes, values } = this.#page
    if (values.length > 0) return { value: this.value }
    return { text: bytes.subarray(this.#textFrom, this.#bodyTo) }
  }

  next(): void {
    this.index++
    this.#headFrom = this.#headTo
    this.bodyFrom = this.#bodyTo
    this.#readHead()
  }

  /** Returns whether the cursor is at `byteKey`, which must start with the page's prefix. */
  isAt(byteKey: string): boolean {
    const { bytes, prefix } = this.#page
    const from = this.#keyFrom - prefix.length
    if (this.#headTo - from !== byteKey.length) return false
    // Compare from the end, where neighboring keys differ.
    for (let offset = byteKey.length - 1; offset >= prefix.length; offset--) {
      if (bytes[from + offset] !== byteKey.charCodeAt(offset)) return false
    }
    return true
  }

  isBefore(byteKey: string): boolean {
    const { bytes, prefix } = this.#page
    const from = this.#keyFrom - prefix.length
    for (let offset = prefix.length; offset < byteKey.length; offset++) {
      if (from + offset === this.#headTo) return true
      const difference = (bytes[from + offset] ?? 0) - byteKey.charCodeAt(offset)
      if (difference !== 0) return difference < 0
    }
    return false
  }

  /**
   * Overwrites the entry at the cursor if its key is `byteKey`. Otherwise inserts a new entry
   * before the cursor.
   */
  write(byteKey: string, revision: number, value: PackedValue<T>): void {
    const page = this.#page
    const text = 'text' in value ? value.text : noBytes
    const bodyBytes = varintSize(revision) + text.length
    const head = encodeHead(byteKey.slice(page.prefix.length), bodyBytes)
    const isNew = this.isEnd || !this.isAt(byteKey)
    if (isNew) {
      this.#headTo = this.#headFrom
      this.#bodyTo = this.bodyFrom
      page.entryCount++
    }
    this.#resize(head.length, bodyBytes)
    page.bytes.set(head, this.#headFrom)
    page.bytes.set(text, writeVarint(page.bytes, this.bodyFrom, revision))
    if ('value' in value) page.values.splice(this.index, isNew ? 0 : 1, value.value)
  }

  remove(): void {
    this.#resize(0, 0)
    this.#page.values.splice(this.index, 1)
    this.#page.entryCount--
  }

  #resize(headBytes: number, bodyBytes: number): void {
    const page = this.#page
    // Resize the body first, because resizing the head moves the body.
    page.resizeRange(this.bodyFrom, this.#bodyTo, bodyBytes)
    page.resizeRange(this.#headFrom, this.#headTo, headBytes)
    const growthBytes = headBytes - (this.#headTo - this.#headFrom)
    page.headBytes += growthBytes
    this.bodyFrom += growthBytes
  }

  get #textFrom(): number {
    return varintEnd(this.#page.bytes, this.bodyFrom, this.#bodyTo)
  }

  #readHead(): void {
    if (this.isEnd) return
    this.#keyFrom = this.#headFrom
    const keyBytes = this.#readSize()
    const bodyBytes = this.#readSize()
    this.#headTo = this.#keyFrom + keyBytes
    this.#bodyTo = this.bodyFrom + bodyBytes
  }

  /** Reads the next varint of the head, which is nearly always one byte. */
  #readSize(): number {
    const { bytes, usedBytes } = this.#page
    const from = this.#keyFrom++
    const byte = bytes[from] ?? 0
    if (byte < 0x80) return byte
    this.#keyFrom = varintEnd(bytes, from, usedBytes)
    return readVarint(bytes, from, this.#keyFrom)
  }
}

/** Encodes a head: the size of the key, the size of the body, and the key. */
function encodeHead(keySuffix: string, bodyBytes: number): Buffer {
  const head = Buffer.allocUnsafe(
    varintSize(keySuffix.length) + varintSize(bodyBytes) + keySuffix.length,
  )
  const keyOffset = writeVarint(head, writeVarint(head, 0, keySuffix.length), bodyBytes)
  head.write(keySuffix, keyOffset, 'latin1')
  return head
}

/** Returns the longest common prefix of two strings. */
export function commonPrefix(a: string, b: string): string {
  let length = 0
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++
  return a.slice(0, length)
}

const isAscii = (text: string): boolean => !/[\u0080-\uffff]/.test(text)

/** Converts a key to a string with one character per UTF-8 byte. */
export const toByteKey = (key: string): string =>
  isAscii(key) ? key : Buffer.from(key).toString('latin1')
