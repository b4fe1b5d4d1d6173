// `ManualClock` is a clock that moves only when a test calls `advance()`, which runs the due
// callbacks in time order.
import { type Clock, repeatAfter, type Timer } from '../../../src/platform/time/clock.js'

export interface ManualClock extends Clock {
  advance(ms: number): void
  /** Resolves as soon as at least one timer is pending. */
  waitForTimer(): Promise<void>
  /** Returns the remaining delays of the pending timers. */
  pending(): number[]
  /** The number of pending timers, which must be 0 once everything is closed. */
  readonly pendingCount: number
}

interface PendingTimer {
  at: number
  callback: () => void
}

export function createManualClock(): ManualClock {
  let now = 0
  const calls = new Set<PendingTimer>()
  const waiters: (() => void)[] = []

  const add = (due: PendingTimer): Timer => {
    calls.add(due)
    for (const wake of waiters.splice(0)) wake()
    return { cancel: () => calls.delete(due) }
  }
  const after: Clock['after'] = (delayMs, callback) => add({ at: now + delayMs, callback })
  const next = (until: number): PendingTimer | undefined =>
    [...calls].filter(({ at }) => at <= until).sort((a, b) => a.at - b.at)[0]

  return {
    now: () => now,
    wall: () => now,
    after,
    every: (intervalMs, callback) => repeatAfter({ after }, intervalMs, callback),
    advance(ms) {
      const until = now + ms
      for (let due = next(until); due !== undefined; due = next(until)) {
        calls.delete(due)
        now = due.at
        due.callback()
      }
      now = until
    },
    async waitForTimer() {
      if (calls.size === 0) await new Promise<void>((resolve) => waiters.push(resolve))
    },
    pending: () => [...calls].map(({ at }) => at - now),
    get pendingCount() {
      return calls.size
    },
  }
}
