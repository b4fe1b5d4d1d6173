// This clock runs in real time, and a test can set its wall time or suspend its process.
import { type Clock, repeatAfter, systemClock } from '../../../src/platform/time/clock.js'

export interface MachineClock extends Clock {
  /** Sets the wall clock. A sleep of the machine looks like a step forward. */
  step(ms: number): void
  /** Continues as after SIGSTOP and SIGCONT: both clocks advance, and the overdue timers fire. */
  suspend(ms: number): void
}

export function createMachineClock(): MachineClock {
  let steppedMs = 0
  let suspendedMs = 0
  const reschedulers = new Set<() => void>()
  const now = (): number => systemClock.now() + suspendedMs
  const after: Clock['after'] = (delayMs, callback) => {
    const dueMs = now() + delayMs
    const fire = (): void => {
      reschedulers.delete(reschedule)
      callback()
    }
    let timer = systemClock.after(delayMs, fire)
    const reschedule = (): void => {
      timer.cancel()
      timer = systemClock.after(Math.max(0, dueMs - now()), fire)
    }
    reschedulers.add(reschedule)
    return {
      cancel() {
        reschedulers.delete(reschedule)
        timer.cancel()
      },
    }
  }
  return {
    now,
    wall: () => systemClock.wall() + steppedMs + suspendedMs,
    after,
    every: (intervalMs, callback) => repeatAfter({ after }, intervalMs, callback),
    step(ms) {
      steppedMs += ms
    },
    suspend(ms) {
      suspendedMs += ms
      for (const reschedule of reschedulers) reschedule()
    },
  }
}
