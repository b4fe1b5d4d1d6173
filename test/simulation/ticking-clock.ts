// This module provides virtual time for code that also uses `setImmediate`. Such a callback runs
// only after the next event or two, so a frequent tick keeps it from being delayed for long.
import { clockOf, Lifetime, VirtualTime } from './virtual-time.js'

export const tickMs = 10

export function createTickingClock() {
  const time = new VirtualTime()
  const clock = clockOf(new Lifetime(time, () => 0), time)
  clock.every(tickMs, () => {})
  const delay = (ms: number) => new Promise<void>((resolve) => time.after(ms, resolve))
  return { time, clock, delay }
}
