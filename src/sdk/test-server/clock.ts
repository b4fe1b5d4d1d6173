// `AdvancingClock` follows a base clock but can be moved forward, so that a test does not have to
// wait for a lease to expire.
import { type Clock, repeatAfter, type Timer } from '../../platform/time/clock.js'

interface PendingTimer {
  dueAtMs: number
  callback: () => void
  /** The timer on the base clock. */
  timer: Timer
  isHeld: boolean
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
    const pending: PendingTimer = {
      dueAtMs: this.now() + delayMs,
      callback: fire,
      timer: this.#base.after(delayMs, fire),
      isHeld: false,
    }
    this.#pending.add(pending)
    return {
      cancel: () => {
        pending.timer.cancel()
        this.#pending.delete(pending)
      },
      hold() {
        pending.isHeld = true
        pending.timer.hold?.()
      },
    }
  }

  every(intervalMs: number, callback: () => void): Timer {
    return repeatAfter(this, intervalMs, callback)
  }

  /**
   * Moves the clock forward. Timers that become due wait for `runDueTimers`, and the others fire
   * `ms` earlier on the base clock.
   */
  shift(ms: number): void {
    this.#offsetMs += ms
    const now = this.now()
    for (const pending of this.#pending) {
      if (pending.dueAtMs <= now) continue
      pending.timer.cancel()
      pending.timer = this.#base.after(pending.dueAtMs - now, pending.callback)
      if (pending.isHeld) pending.timer.hold?.()
    }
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
