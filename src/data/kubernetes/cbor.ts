// cbor.ts: reads CBOR (RFC 8949) as Kubernetes stores custom resources in it: maps by name, texts
// as byte strings, and bytes under a tag that says how JSON would have them. Lengths are always
// given.
import type { Json } from './json.js'

/** Kubernetes puts this tag in front, so that it can be told from JSON. */
const mark = Buffer.of(0xd9, 0xd9, 0xf7)

export const isCbor = (value: Uint8Array): boolean => mark.equals(value.subarray(0, mark.length))

/** Deeper nesting is refused, so that a crafted value cannot exhaust the stack. */
const depthMax = 100

/** @throws RangeError when the bytes are damaged */
export function cborValue(value: Uint8Array): Json {
  const reader = new Reader(value)
  const read = reader.item(0)
  if (reader.at !== value.length) throw new RangeError('there are bytes behind the object')
  return read
}

const utf8 = new TextDecoder()
const base64Tag = 22n

class Reader {
  at = 0
  readonly #view: DataView
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  item(depth: number): Json {
    if (depth > depthMax) throw new RangeError(`an object nested deeper than ${depthMax} levels`)
    const first = this.#view.getUint8(this.at++)
    const [type, size] = [first >> 5, first & 0x1f]
    if (type === 7) return this.#simple(size)
    const argument = this.#argument(size)
    if (type === 0) return small(argument)
    if (type === 1) return small(-1n - argument)
    if (type === 2 || type === 3) return utf8.decode(this.#take(argument))
    if (type === 6) return this.#tagged(argument, depth)
    const count = Number(argument)
    // Each item has a byte: a length that cannot be is not believed.
    if (count > this.#bytes.length) throw new RangeError('a list is longer than the object')
    if (type === 4) return Array.from({ length: count }, () => this.item(depth + 1))
    const entries = Array.from({ length: count }, () => {
      const name = this.item(depth + 1)
      if (typeof name !== 'string') throw new RangeError('a name is no text')
      return [name, this.item(depth + 1)] as const
    })
    return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  #tagged(tag: bigint, depth: number): Json {
    const type = this.#view.getUint8(this.at) >> 5
    if (tag !== base64Tag || type !== 2) return this.item(depth + 1)
    const size = this.#argument(this.#view.getUint8(this.at++) & 0x1f)
    return Buffer.from(this.#take(size)).toString('base64')
  }

  #simple(size: number): Json {
    if (size === 20 || size === 21) return size === 21
    if (size === 22 || size === 23) return null
    const at = this.at
    this.at += size === 25 ? 2 : size === 26 ? 4 : 8
    if (size === 25) return half(this.#view.getUint16(at))
    if (size === 26) return this.#view.getFloat32(at)
    if (size === 27) return this.#view.getFloat64(at)
    throw new RangeError(`CBOR has no simple value ${size}`)
  }

  #argument(size: number): bigint {
    if (size < 24) return BigInt(size)
    const at = this.at
    this.at += 2 ** (size - 24)
    if (size === 24) return BigInt(this.#view.getUint8(at))
    if (size === 25) return BigInt(this.#view.getUint16(at))
    if (size === 26) return BigInt(this.#view.getUint32(at))
    if (size === 27) return this.#view.getBigUint64(at)
    throw new RangeError('a length is missing')
  }

  #take(size: bigint): Uint8Array {
    const from = this.at
    this.at += Number(size)
    if (this.at > this.#bytes.length) throw new RangeError('the object was cut')
    return this.#bytes.subarray(from, this.at)
  }
}

function small(value: bigint): Json {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : value
}

/** Five bits of exponent, ten of fraction. */
function half(bits: number): number {
  const [sign, exponent, fraction] = [bits >> 15 ? -1 : 1, (bits >> 10) & 0x1f, bits & 0x3ff]
  if (exponent === 0) return sign * fraction * 2 ** -24
  return sign * (1 + fraction / 1024) * 2 ** (exponent - 15)
}
