// `AdvancingClock` follows a base clock but can be moved forward, so that a test does not have to
// wait for a lease to expire.
import type { Clock, Timer } from '../../platform/clock.js'

interface PendingTimer {
  dueAtMs: number
  callback: () => void
  timer: Timer
}

export class AdvancingClock implements Clock {
  readonly #base: Clock
  readonly #pending = new Set<PendingTimer>()
  #offsetMs = 0

  constructor(base: Clock) {
    this.#base = base
  }

  now(): number {
    return this.#base.now() + this.#offsetMs
  }

  wall(): number {
    return this.#base.wall() + this.#offsetMs
  }

  after(delayMs: number, callback: () => void): Timer {
    const fire = () => {
      this.#pending.delete(pending)
      callback()
    }
    const timer = this.#base.after(delayMs, fire)
    const pending: PendingTimer = { dueAtMs: this.now() + delayMs, callback: fire, timer }
    this.#pending.add(pending)
    const cancel = () => {
      timer.cancel()
      this.#pending.delete(pending)
    }
    return { cancel, ...(timer.hold && { hold: () => timer.hold?.() }) }
  }

  every(intervalMs: number, callback: () => void): Timer {
    let timer: Timer
    const scheduleNext = (): Timer =>
      this.after(intervalMs, () => {
        timer = scheduleNext()
        callback()
      })
    timer = scheduleNext()
    return { cancel: () => timer.cancel() }
  }

  /** Moves the clock forward without firing any timers. Call `runDueTimers` to fire them. */
  shift(ms: number): void {
    this.#offsetMs += ms
  }

  /**
   * Fires all timers that are due, in order. A repeating timer fires only once, however many
   * intervals have passed.
   */
  runDueTimers(): void {
    const now = this.now()
    const dueTimers = [...this.#pending].filter(({ dueAtMs }) => dueAtMs <= now)
    for (const pending of dueTimers.sort((a, b) => a.dueAtMs - b.dueAtMs)) {
      if (!this.#pending.has(pending)) continue
      pending.timer.cancel()
      pending.callback()
    }
  }
}
