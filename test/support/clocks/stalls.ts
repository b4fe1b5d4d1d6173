// This module hides the stalls of a busy machine from code that runs in the test process. It is for
// tests in which a short timeout must expire in one step but not in another, and for commands with
// short built-in timeouts, such as `doctor` and `status`.
//
// Other processes keep the real time, so a lease on a real etcd still needs a long TTL. The wall
// time continues too, so a lease that runs out after a stall is blamed on a jump of the clock.
import { beforeAll } from 'vitest'
import { type Clock, repeatAfter, systemClock } from '../../../src/platform/time/clock.js'

/** An idle process reads the clock at this interval, so a longer gap means that it did not run. */
const sampleIntervalMs = 20

/** The most that the time advances between two readings. */
export const stepMsMax = 40

/**
 * Returns a clock that follows `base`, except that its monotonic time and its timers stand still
 * while the process does not run. The wall time stays that of `base`. After disposal, stalls count
 * again.
 */
export function createStallFreeClock(base: Clock): Clock & Disposable {
  let lastReadMs = base.now()
  let stalledMs = 0
  let isDisposed = false

  function now(): number {
    const readMs = base.now()
    if (!isDisposed) stalledMs += Math.max(0, readMs - lastReadMs - stepMsMax)
    lastReadMs = readMs
    return readMs - stalledMs
  }

  const after: Clock['after'] = (delayMs, callback) => {
    const dueMs = now() + delayMs
    const stalledAtStartMs = stalledMs
    let isHeld = false
    const fireIfDue = (): void => {
      const remainingMs = dueMs - now()
      if (stalledMs === stalledAtStartMs || remainingMs <= 0) {
        callback()
        return
      }
      timer = base.after(remainingMs, fireIfDue)
      if (isHeld) timer.hold?.()
    }
    let timer = base.after(delayMs, fireIfDue)
    return {
      cancel: () => timer.cancel(),
      hold() {
        isHeld = true
        timer.hold?.()
      },
    }
  }

  const sampler = base.every(sampleIntervalMs, now)
  return {
    now,
    wall: base.wall,
    after,
    every: (intervalMs, callback) => repeatAfter({ after }, intervalMs, callback),
    [Symbol.dispose]() {
      isDisposed = true
      sampler.cancel()
    },
  }
}

/**
 * Makes `systemClock` stand still during stalls, for the tests of the calling file. That affects
 * commands, clients and embedded servers alike. Call it before defining tests and hooks.
 */
export function ignoreStalls(): void {
  beforeAll(() => {
    const original = { ...systemClock }
    const clock = createStallFreeClock(original)
    Object.assign(systemClock, { now: clock.now, after: clock.after, every: clock.every })
    return () => {
      Object.assign(systemClock, original)
      clock[Symbol.dispose]()
    }
  })
}
