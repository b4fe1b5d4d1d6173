// This module computes the exponential backoff between rounds of connection attempts. A round tries
// each of the server's addresses once. The delay starts short, because a server is often only
// restarting, and it is capped so that the program never appears to hang.

import type { Random } from '../../../platform/random.js'
import { backoffMs, withJitter } from '../../../platform/time/backoff.js'

/**
 * Returns the delay before the next round. `failures` is the number of consecutive failed rounds,
 * at least 1.
 */
export const dialBackoffMs = (failures: number, random: Random): number =>
  withJitter(backoffMs({ minMs: 100, maxMs: 5000, factor: 1.6 }, failures), random, 0.2)
