// `ManualClock` is a fake clock that advances only when a test calls `advance`.
import type { Clock, Timer } from '../../../src/platform/time/clock.js'

export class ManualClock implements Clock {
  #now = 0
  readonly #timers = new Set<{ at: number; callback: () => void }>()

  now(): number {
    return this.#now
  }

  wall(): number {
    return 1_700_000_000_000 + this.#now
  }

  after(delayMs: number, callback: () => void): Timer {
    const entry = { at: this.#now + delayMs, callback }
    this.#timers.add(entry)
    return { cancel: () => this.#timers.delete(entry) }
  }

  every(intervalMs: number, callback: () => void): Timer {
    let timer: Timer
    const tick = () => {
      timer = this.after(intervalMs, tick)
      callback()
    }
    timer = this.after(intervalMs, tick)
    return { cancel: () => timer.cancel() }
  }

  /** Advances the time by `ms` and runs the timers that become due, in order. */
  advance(ms: number): void {
    const until = this.#now + ms
    for (;;) {
      const next = [...this.#timers].sort((a, b) => a.at - b.at)[0]
      if (next === undefined || next.at > until) break
      this.#timers.delete(next)
      this.#now = next.at
      next.callback()
    }
    this.#now = until
  }

  /** The number of pending timers, which must be 0 once everything is closed. */
  get pendingCount(): number {
    return this.#timers.size
  }
}
