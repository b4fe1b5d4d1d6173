// varint.ts: numbers as protobuf writes them: seven bits in each byte, the lowest first, and the
// top bit set in every byte but the last. A negative number is written as what it is unsigned, in
// 64 bits.
//
//     300 = 10 0101100    is    ac 02

/** Ten bytes hold 64 bits. */
export const varintBytesMax = 10

/** So many hold what a number holds exactly. */
const exactBytesMax = 7

/** Bytes that an unsigned number takes; numbers are safe integers >= 0. */
export function varintSize(value: number): number {
  let size = 1
  for (let remaining = value; remaining >= 128; remaining = Math.floor(remaining / 128)) size++
  return size
}

/** Returns the offset behind what it wrote. */
export function writeVarint(target: Uint8Array, offset: number, value: number): number {
  let next = offset
  let remaining = value
  // Bit operations are quicker, and for 32 bits only.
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

/** Returns the offset behind what it wrote. */
export function writeVarint64(target: Uint8Array, offset: number, value: bigint): number {
  // In halves: seven bits of a bigint cost as much as all of two numbers.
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

export function encodeVarint64(value: bigint): Buffer {
  const bytes = Buffer.alloc(varintSize64(value))
  writeVarint64(bytes, 0, value)
  return bytes
}

/** First byte behind the varint that begins at `at`; -1 if it does not end before `end`. */
export function varintEnd(bytes: Uint8Array, offset: number, end: number): number {
  const last = Math.min(end, offset + varintBytesMax)
  for (let next = offset; next < last; next++) if ((bytes[next] ?? 0) < 0x80) return next + 1
  return -1
}

/** The unsigned number in these bytes: exact up to 2^53, and too large to be a length above. */
export function readVarint(bytes: Uint8Array, from: number, to: number): number {
  let value = 0
  for (let offset = to - 1; offset >= from; offset--)
    value = value * 128 + ((bytes[offset] ?? 0) & 0x7f)
  return value
}

/** The number of 64 bits with a sign in these bytes. */
export function readVarint64(bytes: Uint8Array, from: number, to: number): bigint {
  // In two parts: a bigint for every seven bits takes three times as long.
  const middle = Math.min(to, from + exactBytesMax)
  const low = BigInt(readVarint(bytes, from, middle))
  if (middle === to) return low
  return BigInt.asIntN(64, low | (BigInt(readVarint(bytes, middle, to)) << 49n))
}
