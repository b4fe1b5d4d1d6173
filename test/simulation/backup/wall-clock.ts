// `WallClock` is the clock of the simulated machine. It can be set, and remembers what it showed.
import type { VirtualTime } from '../virtual-time.js'

const dayMs = 24 * 60 * 60 * 1000
const startMs = Date.parse('2026-12-23T14:00:00Z')
/** The errors of a clock that is far off. */
const largeErrorsMs = [30 * dayMs, -365 * dayMs, 3 * dayMs, -3 * dayMs]

export class WallClock {
  /**
   * The sum of all steps by seconds. While no agent runs, such a step looks like elapsed time, so
   * the retention period may be shorter by this much.
   */
  smallStepsMs = 0
  readonly #time: VirtualTime
  /** Each error of the clock with the time from which it applied. */
  readonly #errors = [{ since: Number.NEGATIVE_INFINITY, largeMs: 0, smallMs: 0 }]

  constructor(time: VirtualTime) {
    this.#time = time
  }

  /** Returns what the clock showed at a simulated time. */
  at(time: number): number {
    const { largeMs = 0, smallMs = 0 } = this.#errors.findLast(({ since }) => since <= time) ?? {}
    return startMs + time + largeMs + smallMs
  }

  /** Sets the clock right if it is far off, and otherwise wrong by days or by seconds. */
  set(random: (limit: number) => number): string {
    let { largeMs = 0, smallMs = 0 } = this.#errors.at(-1) ?? {}
    if (largeMs !== 0) largeMs = 0
    else if (random(3) > 0) largeMs = largeErrorsMs[random(largeErrorsMs.length)] ?? 0
    else {
      const stepMs = 3000 + random(5000)
      smallMs += random(2) === 0 ? stepMs : -stepMs
      this.smallStepsMs += stepMs
    }
    this.#errors.push({ since: this.#time.now, largeMs, smallMs })
    return `the clock is off by ${(largeMs + smallMs) / 1000} s`
  }

  /** Returns the times at which the clock showed `wall`, or would have within `toleranceMs`. */
  whenShown(wall: number, toleranceMs: number): number[] {
    return this.#errors.flatMap(({ since, largeMs, smallMs }, index) => {
      const time = wall - startMs - largeMs - smallMs
      const until = this.#errors[index + 1]?.since ?? Number.POSITIVE_INFINITY
      return since - toleranceMs <= time && time <= until + toleranceMs ? [time] : []
    })
  }
}
