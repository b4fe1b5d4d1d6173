// This module decodes the subset of CBOR (RFC 8949) in which Kubernetes stores custom resources. In
// that subset, maps have string keys, strings are encoded as byte strings, binary data has a tag
// that marks it for base64 in JSON, and indefinite lengths are not used.

import { InvalidDataError } from '../../platform/operating-error.js'
import type { Json } from './json.js'

/** The self-described CBOR tag, which Kubernetes writes first to distinguish CBOR from JSON. */
const cborMagic = Buffer.of(0xd9, 0xd9, 0xf7)

export const isCbor = (value: Uint8Array): boolean =>
  value[0] === cborMagic[0] && cborMagic.equals(value.subarray(0, cborMagic.length))

/** Deeper nesting is rejected, so that a crafted value cannot overflow the stack. */
const depthMax = 100

/** Decodes a CBOR value. Throws InvalidDataError if it is malformed. */
export function decodeCbor(value: Uint8Array): Json {
  const reader = new CborReader(value)
  const decoded = reader.readItem(0)
  if (reader.offset !== value.length)
    throw new InvalidDataError('there are extra bytes after the object')
  return decoded
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const base64Tag = 22n

class CborReader {
  #offset = 0
  readonly #view: DataView
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  get offset(): number {
    return this.#offset
  }

  /**
   * Reads one data item. The top three bits of its first byte are the major type, and the low five
   * bits are `additionalInfo`.
   *
   * The major types are: 0 unsigned integer, 1 negative integer, 2 byte string, 3 text string, 4
   * array, 5 map, 6 tag, 7 simple value or float.
   *
   * For major types 0 to 6, an `additionalInfo` below 24 is the item's value or length, and 24 to
   * 27 mean that this number follows in 1, 2, 4 or 8 bytes. For major type 7, it means: 20 false,
   * 21 true, 22 null, 23 undefined, and 25 to 27 a float of 2, 4 or 8 bytes.
   */
  readItem(depth: number): Json {
    if (depth > depthMax)
      throw new InvalidDataError(`the object is nested deeper than ${depthMax} levels`)
    const initialByte = this.#view.getUint8(this.#offset++)
    const [majorType, additionalInfo] = [initialByte >> 5, initialByte & 0x1f]
    if (majorType === 7) return this.#readSimple(additionalInfo)
    const argument = this.#readArgument(additionalInfo)
    if (majorType === 0) return toNumberIfSafe(argument)
    if (majorType === 1) return toNumberIfSafe(-1n - argument)
    if (majorType === 2 || majorType === 3) return utf8.decode(this.#readBytes(argument))
    if (majorType === 6) return this.#readTagged(argument, depth)
    const count = Number(argument)
    // Each item takes at least one byte, so a larger count is invalid.
    if (count > this.#bytes.length)
      throw new InvalidDataError('the object is truncated inside a list')
    if (majorType === 4) return Array.from({ length: count }, () => this.readItem(depth + 1))
    const entries = Array.from({ length: count }, () => {
      const name = this.readItem(depth + 1)
      if (typeof name !== 'string') throw new InvalidDataError('a map key is not a string')
      return [name, this.readItem(depth + 1)] as const
    })
    return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  #readTagged(tag: bigint, depth: number): Json {
    const majorType = this.#view.getUint8(this.#offset) >> 5
    if (tag !== base64Tag || majorType !== 2) return this.readItem(depth + 1)
    const size = this.#readArgument(this.#view.getUint8(this.#offset++) & 0x1f)
    return Buffer.from(this.#readBytes(size)).toString('base64')
  }

  #readSimple(additionalInfo: number): Json {
    if (additionalInfo === 20 || additionalInfo === 21) return additionalInfo === 21
    if (additionalInfo === 22 || additionalInfo === 23) return null
    const offset = this.#offset
    this.#offset += additionalInfo === 25 ? 2 : additionalInfo === 26 ? 4 : 8
    if (additionalInfo === 25) return requireFinite(decodeFloat16(this.#view.getUint16(offset)))
    if (additionalInfo === 26) return requireFinite(this.#view.getFloat32(offset))
    if (additionalInfo === 27) return requireFinite(this.#view.getFloat64(offset))
    throw new InvalidDataError(`unknown CBOR simple value ${additionalInfo}`)
  }

  #readArgument(additionalInfo: number): bigint {
    if (additionalInfo < 24) return BigInt(additionalInfo)
    const offset = this.#offset
    this.#offset += 2 ** (additionalInfo - 24)
    if (additionalInfo === 24) return BigInt(this.#view.getUint8(offset))
    if (additionalInfo === 25) return BigInt(this.#view.getUint16(offset))
    if (additionalInfo === 26) return BigInt(this.#view.getUint32(offset))
    if (additionalInfo === 27) return this.#view.getBigUint64(offset)
    throw new InvalidDataError('items of indefinite length are not supported')
  }

  #readBytes(size: bigint): Uint8Array {
    const from = this.#offset
    this.#offset += Number(size)
    if (this.#offset > this.#bytes.length) throw new InvalidDataError('the object is truncated')
    return this.#bytes.subarray(from, this.#offset)
  }
}

function toNumberIfSafe(value: bigint): Json {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : value
}

/** Kubernetes rejects infinities and NaN, because JSON cannot represent them. */
function requireFinite(number: number): number {
  if (Number.isFinite(number)) return number
  throw new InvalidDataError(`${number} is not a JSON number`)
}

/** Decodes a half-precision float: a sign bit, five exponent bits and ten fraction bits. */
function decodeFloat16(bits: number): number {
  const [sign, exponent, fraction] = [bits >> 15 ? -1 : 1, (bits >> 10) & 0x1f, bits & 0x3ff]
  if (exponent === 0) return sign * fraction * 2 ** -24
  if (exponent === 0x1f) return fraction === 0 ? sign * Number.POSITIVE_INFINITY : Number.NaN
  return sign * (1 + fraction / 1024) * 2 ** (exponent - 15)
}
