// This clock skips each delay instead of waiting for it, for code that calls only stubs. Timers
// fire in the order in which they are due, one in each turn of the event loop.
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'

export function skippingClock(): Clock {
  let nowMs = 0
  const timers = new Set<{ dueMs: number; callback: () => void }>()
  let isScheduled = false
  function scheduleNext(): void {
    if (isScheduled) return
    isScheduled = true
    systemClock.after(0, () => {
      isScheduled = false
      const [next] = [...timers].sort((a, b) => a.dueMs - b.dueMs)
      if (next === undefined) return
      timers.delete(next)
      nowMs = Math.max(nowMs, next.dueMs)
      scheduleNext()
      next.callback()
    })
  }
  return {
    ...systemClock,
    now: () => nowMs,
    after(delayMs, callback) {
      const timer = { dueMs: nowMs + delayMs, callback }
      timers.add(timer)
      scheduleNext()
      return { cancel: () => void timers.delete(timer) }
    },
  }
}
