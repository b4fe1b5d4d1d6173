// `ClockJumps` detects jumps of the wall clock against the monotonic clock. A jump forward means
// that the clock was set, or that the machine slept or was paused while its monotonic clock stood
// still. A process cannot tell these apart.
import type { Clock, Timer } from './clock.js'

export interface ClockReading {
  /** The monotonic time. */
  readonly now: number
  readonly wall: number
  /**
   * The sum of the forward jumps so far, which is the longest that the machine may have slept.
   * Backward jumps are not subtracted, because they would hide a sleep.
   */
  readonly jumpedMs: number
  /** The sum of the backward jumps so far, in whole milliseconds. */
  readonly setBackMs: number
  /** The number of jumps so far, in either direction. */
  readonly jumpCount: number
}

/** The time between two comparisons of the clocks, while there is a subscriber. */
const jumpCheckIntervalMs = 250

/** Smaller differences come from the resolution of the clocks, and count once they add up. */
const minJumpMs = 50

const instances = new WeakMap<Clock, ClockJumps>()

export class ClockJumps {
  readonly #clock: Clock
  readonly #listeners = new Set<() => void>()
  #offsetMs: number
  #jumpedMs = 0
  #setBackMs = 0
  #jumpCount = 0
  #lastForward = { atMs: Number.NEGATIVE_INFINITY, subscriberCount: 0 }
  #timer: Timer | undefined

  /** Returns the one instance for a clock, so that any number of leases share one timer. */
  static of(clock: Clock): ClockJumps {
    const jumps = instances.get(clock) ?? new ClockJumps(clock)
    instances.set(clock, jumps)
    return jumps
  }

  private constructor(clock: Clock) {
    this.#clock = clock
    this.#offsetMs = sampleClocks(clock).offsetMs
  }

  /** The monotonic time at which the last forward jump was detected, and the subscribers then. */
  get lastForward(): { readonly atMs: number; readonly subscriberCount: number } {
    return this.#lastForward
  }

  /** Compares the clocks, so the result includes a jump that no timer has detected yet. */
  read(): ClockReading {
    const { now, offsetMs } = sampleClocks(this.#clock)
    const jumpMs = offsetMs - this.#offsetMs
    if (Math.abs(jumpMs) >= minJumpMs) {
      this.#offsetMs = offsetMs
      this.#jumpCount++
      if (jumpMs > 0) {
        this.#jumpedMs += jumpMs
        this.#lastForward = { atMs: now, subscriberCount: this.#listeners.size }
      } else this.#setBackMs += Math.ceil(-jumpMs)
      // The call is deferred, because a listener may change the state that the caller is reading.
      this.#clock.after(0, () => {
        for (const listener of [...this.#listeners]) listener()
      })
    }
    return {
      now,
      wall: now + offsetMs,
      jumpedMs: this.#jumpedMs,
      setBackMs: this.#setBackMs,
      jumpCount: this.#jumpCount,
    }
  }

  /** Calls `listener` soon after each jump, until the returned function is called. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    this.#timer ??= this.#clock.every(jumpCheckIntervalMs, () => this.read())
    return () => {
      this.#listeners.delete(listener)
      if (this.#listeners.size > 0) return
      this.#timer?.cancel()
      this.#timer = undefined
    }
  }
}

export const readClocks = (clock: Clock): ClockReading => ClockJumps.of(clock).read()

function sampleClocks(clock: Clock): { now: number; offsetMs: number } {
  const before = clock.now()
  const wall = clock.wall()
  const now = clock.now()
  // If the process was suspended between the readings, their difference would look like a jump.
  const wasSuspended = now - before >= minJumpMs / 2
  return { now, offsetMs: (wasSuspended ? clock.wall() : wall) - now }
}
