// `LogThrottle` decides when to log a problem that recurs on every attempt: when it first occurs,
// periodically while it lasts, and when it ends.
import type { Clock } from '../platform/time/clock.js'

/** How often a lasting problem is logged again. */
const intervalMs = 10 * 60 * 1000

export class LogThrottle {
  readonly #clock: Pick<Clock, 'now'>
  /**
   * The earliest time at which the problem is logged again, or undefined if there is no problem.
   */
  #nextLogAtMs: number | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /** Records a failure, and returns whether it should be logged. */
  shouldLogFailure(): boolean {
    const nowMs = this.#clock.now()
    if (this.#nextLogAtMs !== undefined && nowMs < this.#nextLogAtMs) return false
    this.#nextLogAtMs = nowMs + intervalMs
    return true
  }

  /** Records a success, and returns whether it ends a series of failures. */
  shouldLogRecovery(): boolean {
    const wasFailing = this.#nextLogAtMs !== undefined
    this.#nextLogAtMs = undefined
    return wasFailing
  }
}
