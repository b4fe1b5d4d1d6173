// reminder.ts: when to log a problem that every try meets again: as it begins, now and then while
// it lasts, and when it is over.
import type { Clock } from '../platform/clock.js'

const intervalMs = 10 * 60 * 1000

export class LogThrottle {
  readonly #clock: Pick<Clock, 'now'>
  /** Undefined: there is no problem. */
  #nextLogAtMs: number | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /** To be asked after each failure. */
  shouldLogFailure(): boolean {
    const nowMs = this.#clock.now()
    if (this.#nextLogAtMs !== undefined && nowMs < this.#nextLogAtMs) return false
    this.#nextLogAtMs = nowMs + intervalMs
    return true
  }

  /** To be asked after each success: whether there were failures before it. */
  shouldLogRecovery(): boolean {
    const wasFailing = this.#nextLogAtMs !== undefined
    this.#nextLogAtMs = undefined
    return wasFailing
  }
}
