// This module computes the exponential backoff between rounds of connection attempts. A round tries
// each of the server's addresses once. The delay starts short, because a server is often only
// restarting, and it is capped so that the program never appears to hang.
import type { Random } from '../../../platform/random.js'

const baseMs = 100
const factor = 1.6
const maxMs = 5000
const jitter = 0.2 // Varies the delay by ±20%, so that clients do not all reconnect at once.

/**
 * Returns the delay before the next round. `failures` is the number of consecutive failed rounds,
 * at least 1.
 */
export function backoffMs(failures: number, random: Random): number {
  const delayMs = Math.min(maxMs, baseMs * factor ** (failures - 1))
  return delayMs * (1 - jitter + (2 * jitter * random.below(1001)) / 1000)
}
