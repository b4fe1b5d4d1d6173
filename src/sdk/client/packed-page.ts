// packed-page.ts: some dozen keys of a packed map. First come the keys, which a search reads,
// without what they all begin with; then what belongs to them, in the same order.
//
//     db/   4 5 host  4 5 port  …   ·7 main  ·9 5432  …   room to grow
//           | |                     |  the text
//           | |                     revision
//           | bytes of revision and text
//           bytes of the key
//
// Values that are no texts are kept as they are, in an array of the page. Here a key is a name: a
// string with one character for each byte of its UTF-8. These sort as in etcd, and engines compare
// them quickly.
import { readVarint, varintEnd, varintSize, writeVarint } from '../../protocol/etcd/varint.js'

const noBytes = Buffer.alloc(0)

/** A text by its bytes, or anything else. A map has values of one kind. */
export type Packed<T> = { readonly text: Uint8Array } | { readonly value: T }

/** Beside an eighth of its size, what a page has as room to grow. */
const spareBytes = 128

/** Some keys that follow each other. */
export class Page<T> {
  /** All its names begin with this. */
  readonly start: string
  bytes: Buffer
  /** Bytes of the keys with their two numbers. */
  headBytes: number
  usedBytes: number
  count: number
  readonly values: T[]

  /** Has no room to grow: most pages never need it. */
  constructor(start = '', heads: Buffer[] = [], rests: Buffer[] = [], values: T[] = []) {
    const size = (parts: Buffer[]) => parts.reduce((sum, { length }) => sum + length, 0)
    this.start = start
    this.headBytes = size(heads)
    this.usedBytes = this.headBytes + size(rests)
    this.bytes = Buffer.allocUnsafeSlow(this.usedBytes)
    this.count = heads.length
    this.values = values
    let at = 0
    for (const part of [...heads, ...rests]) at += part.copy(this.bytes, at)
  }

  find(name: string): Place<T> | undefined {
    if (!name.startsWith(this.start)) return undefined
    for (const place = new Place(this); !place.isEnd; place.next()) {
      if (place.isAt(name)) return place
    }
    return undefined
  }

  /** The first key that is not below a name, or the end. */
  seek(name: string): Place<T> {
    if (!name.startsWith(this.start)) return name < this.start ? new Place(this) : this.end()
    const place = new Place(this)
    while (!place.isEnd && place.isBelow(name)) place.next()
    return place
  }

  at(index: number): Place<T> {
    const place = new Place(this)
    while (place.index < index) place.next()
    return place
  }

  end(): Place<T> {
    return new Place(this, this.count, this.headBytes, this.usedBytes)
  }

  /** The keys from one index up to another as a page of their own. */
  part(from: number, to: number, start = this.#startOf(from, to)): Page<T> {
    const place = this.at(from)
    const { restFrom } = place
    const heads: Buffer[] = []
    for (; place.index < to; place.next()) {
      heads.push(headOf(place.name.slice(start.length), place.restBytes))
    }
    const rests = this.bytes.subarray(restFrom, place.restFrom)
    return new Page(start, heads, [rests], this.values.slice(from, to))
  }

  #startOf(from: number, to: number): string {
    return from === to ? '' : commonStart(this.at(from).name, this.at(to - 1).name)
  }

  /** Makes room for `size` bytes instead of those from `from` to `to`. */
  replace(from: number, to: number, size: number): void {
    const old = this.bytes
    const end = this.usedBytes
    this.usedBytes += size - (to - from)
    const room = this.usedBytes + (this.usedBytes >>> 3) + spareBytes
    if (this.usedBytes > old.length || room < old.length / 2) {
      this.bytes = Buffer.allocUnsafeSlow(room)
      old.copy(this.bytes, 0, 0, from)
    } else if (size === to - from) return
    old.copy(this.bytes, from + size, to, end)
  }
}

/** A key of a page with what belongs to it; or the end of the page. */
export class Place<T> {
  readonly #page: Page<T>
  index: number
  #headFrom: number
  restFrom: number
  #keyFrom = 0
  #headTo = 0
  #restTo = 0

  constructor(page: Page<T>, index = 0, headFrom = 0, restFrom = page.headBytes) {
    this.#page = page
    this.index = index
    this.#headFrom = headFrom
    this.restFrom = restFrom
    this.#read()
  }

  get isEnd(): boolean {
    return this.#headFrom === this.#page.headBytes
  }

  get name(): string {
    const { start, bytes } = this.#page
    return start + bytes.toString('latin1', this.#keyFrom, this.#headTo)
  }

  get key(): string {
    const { name } = this
    return isAscii(name) ? name : Buffer.from(name, 'latin1').toString()
  }

  get restBytes(): number {
    return this.#restTo - this.restFrom
  }

  get revision(): number {
    return readVarint(this.#page.bytes, this.restFrom, this.#textFrom)
  }

  get value(): T {
    const { bytes, values } = this.#page
    // A map of texts has no others, and T says so.
    if (values.length === 0) return bytes.toString('utf8', this.#textFrom, this.#restTo) as T
    return values[this.index] as T
  }

  get packed(): Packed<T> {
    const { bytes, values } = this.#page
    if (values.length > 0) return { value: this.value }
    return { text: bytes.subarray(this.#textFrom, this.#restTo) }
  }

  next(): void {
    this.index++
    this.#headFrom = this.#headTo
    this.restFrom = this.#restTo
    this.#read()
  }

  /** Names begin as all of the page do. */
  isAt(name: string): boolean {
    const { bytes, start } = this.#page
    const from = this.#keyFrom - start.length
    if (this.#headTo - from !== name.length) return false
    // From the end: that is where neighbours differ.
    for (let at = name.length - 1; at >= start.length; at--) {
      if (bytes[from + at] !== name.charCodeAt(at)) return false
    }
    return true
  }

  isBelow(name: string): boolean {
    const { bytes, start } = this.#page
    const from = this.#keyFrom - start.length
    for (let at = start.length; at < name.length; at++) {
      if (from + at === this.#headTo) return true
      const difference = (bytes[from + at] ?? 0) - name.charCodeAt(at)
      if (difference !== 0) return difference < 0
    }
    return false
  }

  /** Changes this key, or puts another one before it. */
  write(name: string, revision: number, value: Packed<T>): void {
    const page = this.#page
    const text = 'text' in value ? value.text : noBytes
    const restBytes = varintSize(revision) + text.length
    const head = headOf(name.slice(page.start.length), restBytes)
    const isNew = this.isEnd || !this.isAt(name)
    if (isNew) {
      this.#headTo = this.#headFrom
      this.#restTo = this.restFrom
      page.count++
    }
    this.#resize(head.length, restBytes)
    page.bytes.set(head, this.#headFrom)
    page.bytes.set(text, writeVarint(page.bytes, this.restFrom, revision))
    if ('value' in value) page.values.splice(this.index, isNew ? 0 : 1, value.value)
  }

  remove(): void {
    this.#resize(0, 0)
    this.#page.values.splice(this.index, 1)
    this.#page.count--
  }

  #resize(headBytes: number, restBytes: number): void {
    const page = this.#page
    // First what lies behind.
    page.replace(this.restFrom, this.#restTo, restBytes)
    page.replace(this.#headFrom, this.#headTo, headBytes)
    const moreBytes = headBytes - (this.#headTo - this.#headFrom)
    page.headBytes += moreBytes
    this.restFrom += moreBytes
  }

  get #textFrom(): number {
    return varintEnd(this.#page.bytes, this.restFrom, this.#restTo)
  }

  #read(): void {
    if (this.isEnd) return
    this.#keyFrom = this.#headFrom
    const keyBytes = this.#size()
    const restBytes = this.#size()
    this.#headTo = this.#keyFrom + keyBytes
    this.#restTo = this.restFrom + restBytes
  }

  /** The next number: nearly always one byte. */
  #size(): number {
    const { bytes, usedBytes } = this.#page
    const from = this.#keyFrom++
    const byte = bytes[from] ?? 0
    if (byte < 0x80) return byte
    this.#keyFrom = varintEnd(bytes, from, usedBytes)
    return readVarint(bytes, from, this.#keyFrom)
  }
}

/** A key as a page has it, with its two numbers. */
function headOf(name: string, restBytes: number): Buffer {
  const head = Buffer.allocUnsafe(varintSize(name.length) + varintSize(restBytes) + name.length)
  const nameFrom = writeVarint(head, writeVarint(head, 0, name.length), restBytes)
  head.write(name, nameFrom, 'latin1')
  return head
}

/** What both begin with. */
export function commonStart(a: string, b: string): string {
  let length = 0
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++
  return a.slice(0, length)
}

const isAscii = (text: string): boolean => !/[\u0080-\uffff]/.test(text)

/** One character for each byte of the UTF-8. */
export const nameOf = (key: string): string =>
  isAscii(key) ? key : Buffer.from(key).toString('latin1')
