// An `Interval` is a half-open range of keys: it includes `from` and excludes `end`.

import { isOpenEnd, keyAfter } from '../../../protocol/etcd/key-order.js'
import type { KeySpan } from './record.js'

/** If `end` is undefined, the interval has no upper bound. */
export interface Interval {
  readonly from: Buffer
  readonly end: Buffer | undefined
}

/**
 * Converts the range of a request to an interval. An empty `range_end` means the single key, and a
 * NUL byte means no upper bound.
 */
export function toInterval({ key, range_end }: { key: Buffer; range_end: Buffer }): Interval {
  if (range_end.length === 0) return { from: key, end: keyAfter(key) }
  return { from: key, end: isOpenEnd(range_end) ? undefined : range_end }
}

/** Returns whether the key at the span `key` of `bytes` lies in the interval. */
export const isInInterval = (bytes: Buffer, key: KeySpan, { from, end }: Interval): boolean =>
  compareToBound(bytes, key, from) >= 0 &&
  (end === undefined || compareToBound(bytes, key, end) < 0)

/**
 * Returns a negative number if the key sorts before `bound`. It compares in JavaScript, because for
 * most keys a call into native code takes longer.
 */
function compareToBound(bytes: Buffer, { start, end }: KeySpan, bound: Buffer): number {
  const commonLength = Math.min(end - start, bound.length)
  for (let at = 0; at < commonLength; at++) {
    const difference = (bytes[start + at] ?? 0) - (bound[at] ?? 0)
    if (difference !== 0) return difference
  }
  return end - start - bound.length
}
