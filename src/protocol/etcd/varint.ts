// This module encodes and decodes protobuf varints. A varint has seven bits per byte, least
// significant group first, and the top bit is set in every byte except the last. A negative number
// is encoded as its 64-bit two's complement. For example:
//
//     decimal   groups of seven bits   encoded bytes (hex)
//     300       0000010 0101100        ac 02

/** The maximum length of a varint: ten bytes hold 64 bits. */
export const varintBytesMax = 10

/** A varint of up to this many bytes (49 bits) always fits exactly in a JavaScript number. */
const exactBytesMax = 7

/** Returns the encoded size of `value`, which must be a non-negative safe integer. */
export function varintSize(value: number): number {
  let size = 1
  for (let remaining = value; remaining >= 128; remaining = Math.floor(remaining / 128)) size++
  return size
}

/** Writes `value` at `offset` and returns the offset just past it. */
export function writeVarint(target: Uint8Array, offset: number, value: number): number {
  let next = offset
  let remaining = value
  // Bitwise operators are faster than division, but they only work on 32 bits.
  for (; remaining > 0x7fff_ffff; remaining = Math.floor(remaining / 128))
    target[next++] = (remaining % 128) | 0x80
  for (; remaining > 0x7f; remaining >>>= 7) target[next++] = (remaining & 0x7f) | 0x80
  target[next++] = remaining
  return next
}

export function varintSize64(value: bigint): number {
  let size = 1
  for (let remaining = BigInt.asUintN(64, value); remaining >= 128n; remaining >>= 7n) size++
  return size
}

/** Writes a 64-bit `value` at `offset` and returns the offset just past it. */
export function writeVarint64(target: Uint8Array, offset: number, value: bigint): number {
  // Work on two 32-bit halves, because extracting seven bits from a bigint costs as much as
  // encoding both halves as numbers.
  const unsigned = BigInt.asUintN(64, value)
  let low = Number(unsigned & 0xffff_ffffn)
  let high = Number(unsigned >> 32n)
  let next = offset
  while (high !== 0 || low > 0x7f) {
    target[next++] = (low & 0x7f) | 0x80
    low = ((low >>> 7) | (high << 25)) >>> 0
    high >>>= 7
  }
  target[next++] = low
  return next
}

/**
 * Returns the offset just past the varint that starts at `offset`, or -1 if it does not terminate
 * before `end` or within ten bytes.
 */
export function varintEnd(bytes: Uint8Array, offset: number, end: number): number {
  const last = Math.min(end, offset + varintBytesMax)
  for (let next = offset; next < last; next++) if ((bytes[next] ?? 0) < 0x80) return next + 1
  return -1
}

/**
 * Decodes the unsigned varint between `from` and `to`. The result is exact up to 2^53. A larger
 * value is rounded, which is harmless for a length because it fails the bounds check either way.
 */
export function readVarint(bytes: Uint8Array, from: number, to: number): number {
  let value = 0
  for (let offset = to - 1; offset >= from; offset--)
    value = value * 128 + ((bytes[offset] ?? 0) & 0x7f)
  return value
}

/** Decodes the varint between `from` and `to` as a signed 64-bit integer. */
export function readVarint64(bytes: Uint8Array, from: number, to: number): bigint {
  // Decode two parts as numbers, because creating a bigint for every seven bits takes three times
  // as long.
  const middle = Math.min(to, from + exactBytesMax)
  const low = BigInt(readVarint(bytes, from, middle))
  if (middle === to) return low
  return BigInt.asIntN(64, low | (BigInt(readVarint(bytes, middle, to)) << 49n))
}

/**
 * The last two large numbers that were formatted. Every response of a stream repeats the IDs of its
 * cluster and its member, and converting them through bigints is most of the cost of its header.
 */
let newerId = { low: 0, high: 0, text: '0' }
let olderId = newerId

/** Decodes the varint between `from` and `to` as an unsigned 64-bit integer in decimal. */
export function formatUint64(bytes: Uint8Array, from: number, to: number): string {
  const middle = Math.min(to, from + exactBytesMax)
  const low = readVarint(bytes, from, middle)
  if (middle === to) return String(low)
  const high = readVarint(bytes, middle, to)
  if (low === olderId.low && high === olderId.high) return olderId.text
  if (low === newerId.low && high === newerId.high) return newerId.text
  olderId = newerId
  newerId = { low, high, text: String(BigInt.asUintN(64, readVarint64(bytes, from, to))) }
  return newerId.text
}
