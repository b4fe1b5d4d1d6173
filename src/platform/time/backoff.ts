// This module computes the growing delays between the attempts of something that keeps failing.

import type { Random } from '../random.js'

export interface BackoffPolicy {
  readonly minMs: number
  readonly maxMs: number
  /** Each delay is this many times as long as the previous one. The default is 2. */
  readonly factor?: number
}

/** Returns the delay after `failureCount` consecutive failures, which is at least 1. */
export const backoffMs = ({ minMs, maxMs, factor = 2 }: BackoffPolicy, failureCount: number) =>
  Math.min(maxMs, minMs * factor ** (failureCount - 1))

/** Changes `ms` by up to `fraction` in either direction, so that clients do not retry at once. */
export const withJitter = (ms: number, random: Random, fraction = 0.1): number =>
  ms * (1 - fraction + (2 * fraction * random.below(1001)) / 1000)
