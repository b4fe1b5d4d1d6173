// `ReachedTimes` keeps the `reachedMs` of a position true when the agent's clock is set back, which
// would otherwise make the copy look newer than it is. The agent works with steady times: Unix
// times plus all steps back so far. A jump forward is not corrected, because it may be a sleep.

import type { Clock } from '../../../platform/time/clock.js'
import { readClocks } from '../../../platform/time/clock-jumps.js'
import type { Position } from '../position.js'

/** The stored value is always a recent one, although the outcome of some writes may be unknown. */
const maxRememberedValues = 16

export class ReachedTimes {
  readonly #clock: Clock
  /** The steady time of each value that was recently read or written, oldest first. */
  readonly #steadyByValue = new Map<number, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The difference between the steady time and the Unix time. */
  get setBackMs(): number {
    return readClocks(this.#clock).setBackMs
  }

  /** Returns the steady time of a stored value. A new one is taken to fit the current clock. */
  toSteady(reachedMs: number | undefined): number | undefined {
    if (reachedMs === undefined) return undefined
    const steadyMs = this.#steadyByValue.get(reachedMs) ?? reachedMs + this.setBackMs
    this.#remember(reachedMs, steadyMs)
    return steadyMs
  }

  /** Returns the value to store for a steady time. */
  toStored(steadyMs: number | undefined): number | undefined {
    if (steadyMs === undefined) return undefined
    const reachedMs = Math.max(0, steadyMs - this.setBackMs)
    this.#remember(reachedMs, steadyMs)
    return reachedMs
  }

  /** Returns the position's time by the clock as it is set now. */
  correct({ reachedMs }: Position): Pick<Position, 'reachedMs'> {
    return { reachedMs: this.toStored(this.toSteady(reachedMs)) }
  }

  #remember(reachedMs: number, steadyMs: number): void {
    const values = this.#steadyByValue
    values.delete(reachedMs)
    values.set(reachedMs, steadyMs)
    const [oldest = reachedMs] = values.keys()
    if (values.size > maxRememberedValues) values.delete(oldest)
  }
}
