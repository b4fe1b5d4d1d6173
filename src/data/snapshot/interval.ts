// interval.ts: the keys from one on and up to another, which is not included.
import type { KeySpan } from './record.js'

/** Without an end: up to the last key. */
export interface Interval {
  readonly from: Buffer
  readonly end: Buffer | undefined
}

export const isInInterval = (bytes: Buffer, key: KeySpan, { from, end }: Interval): boolean =>
  compareToBound(bytes, key, from) >= 0 &&
  (end === undefined || compareToBound(bytes, key, end) < 0)

/** Below 0: the key comes before the bound. A call into native code takes longer than most keys. */
function compareToBound(bytes: Buffer, { start, end }: KeySpan, bound: Buffer): number {
  const commonLength = Math.min(end - start, bound.length)
  for (let at = 0; at < commonLength; at++) {
    const difference = (bytes[start + at] ?? 0) - (bound[at] ?? 0)
    if (difference !== 0) return difference
  }
  return end - start - bound.length
}
