// This module computes the ends of key ranges. Keys are compared byte by byte, and a key precedes
// all longer keys that begin with it.

/** The `range_end` of a range without an upper bound. */
export const openEnd: Buffer = Buffer.of(0)

export const isOpenEnd = (rangeEnd: Uint8Array): boolean =>
  rangeEnd.length === 1 && rangeEnd[0] === 0

/** Returns the first key that is greater than `key`. */
export const keyAfter = (key: Buffer): Buffer => Buffer.concat([key, Buffer.of(0)])

/** Returns the first key after all keys that start with `prefix`, or `openEnd` if there is none. */
export function prefixEnd(prefix: Buffer): Buffer {
  let length = prefix.length
  while (length > 0 && prefix[length - 1] === 0xff) length--
  if (length === 0) return openEnd
  const end = Buffer.from(prefix.subarray(0, length))
  end[length - 1] = (end[length - 1] ?? 0) + 1
  return end
}
