// This module selects the offsets at which a test damages a file, or interrupts a series of steps.
import { isScheduledTier } from '../runner/repetitions.js'

interface Sweep {
  from?: number
  end: number
  /** It should be odd, so that it visits every position within a word. */
  stride: number
  /** Selects the offsets that are tested regardless of the stride. */
  isBoundary?: (offset: number) => boolean
}

/**
 * Returns every offset in [from, end) in the scheduled tier. Otherwise it returns the first and the
 * last offset, the boundaries, and one offset in each stride.
 */
export function sweepOffsets({ from = 0, end, stride, isBoundary }: Sweep): number[] {
  const all = Array.from({ length: end - from }, (_, index) => from + index)
  if (isScheduledTier) return all
  return all.filter((at) => (at - from) % stride === 0 || at === end - 1 || isBoundary?.(at))
}
