// `JumpDetector` finds the jumps of the wall clock by comparing it with the monotonic clock. Steps
// that are too small to be a jump add up until they are one.
import type { Clock } from '../../../platform/time/clock.js'
import { maxClockStepMs } from '../chain/clock-jumps.js'

/**
 * The rate at which a difference between the clocks is forgiven. Where NTP adjusts only the wall
 * clock, as on macOS and Windows or by periodic steps, the monotonic clock is the one that drifts.
 * The rate is twice the largest error of frequency that NTP corrects.
 */
const maxDriftRate = 0.001

export class JumpDetector {
  readonly #clock: Pick<Clock, 'now' | 'wall'>
  /** The last observation. `sumMs` is the sum of the steps since the last jump, less the drift. */
  #last: { readonly at: number; readonly offsetMs: number; readonly sumMs: number }

  constructor(clock: Pick<Clock, 'now' | 'wall'>) {
    this.#clock = clock
    const at = clock.now()
    this.#last = { at, offsetMs: clock.wall() - at, sumMs: 0 }
  }

  /** The wall clock minus the monotonic clock at the last observation. */
  get offsetMs(): number {
    return this.#last.offsetMs
  }

  /** Returns the jump since the last call, or 0. It is negative if the clock was set back. */
  observe(): number {
    const at = this.#clock.now()
    const offsetMs = this.#clock.wall() - at
    const stepMs = offsetMs - this.#last.offsetMs
    const sumMs = this.#last.sumMs + stepMs
    const excessMs = Math.max(0, Math.abs(sumMs) - maxDriftRate * (at - this.#last.at))
    const isJump = Math.max(Math.abs(stepMs), excessMs) > maxClockStepMs
    this.#last = { at, offsetMs, sumMs: isJump ? 0 : Math.sign(sumMs) * excessMs }
    return isJump ? Math.round(sumMs) : 0
  }
}
