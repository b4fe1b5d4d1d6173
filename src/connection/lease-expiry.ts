// lease-life.ts: until when a lease is sure to live. The server counts from a moment between
// request and answer, so only what is counted from the request is sure: an answer may have been on
// its way for long, and then somebody else holds the lock when we would still believe in it.
//
//     asked        granted for 10 s        answer
//     |------------|-----------------------|----------
//     |<------------- 10 s: sure ------------->|
//                  |<------------- 10 s: the server ------------->|
import type { Clock, Timer } from '../platform/clock.js'

/** Timers hold 31 bits of milliseconds. */
const maxTimerMs = 2 ** 31 - 1

/** A moment by both clocks: the one for durations stands still while a machine sleeps. */
export interface ClockReading {
  readonly now: number
  readonly wall: number
}

export const readClocks = (clock: Clock): ClockReading => ({ now: clock.now(), wall: clock.wall() })

export class LeaseExpiry {
  readonly #clock: Clock
  readonly #expiredController = new AbortController()
  #from: ClockReading
  #ttlMs: number
  #timer: Timer | undefined

  constructor(clock: Clock, ttlMs: number, from: ClockReading = readClocks(clock)) {
    this.#clock = clock
    this.#from = from
    this.#ttlMs = ttlMs
    this.#scheduleTimer()
  }

  /** Aborted when the lease may have ended; isOver may know it before. */
  get signal(): AbortSignal {
    return this.#expiredController.signal
  }

  /** By the clock, for timers may be late: after a pause of the whole process others come first. */
  get isOver(): boolean {
    if (this.#remainingMs() <= 0) this.end()
    return this.#expiredController.signal.aborted
  }

  /** It was renewed, says the answer to what was asked then. Too late is too late. */
  renew(ttlMs: number, from: ClockReading): void {
    if (this.isOver) return
    this.#from = from
    this.#ttlMs = ttlMs
    this.#scheduleTimer()
  }

  end(): void {
    this.#timer?.cancel()
    this.#expiredController.abort()
  }

  #remainingMs(): number {
    const { now, wall } = readClocks(this.#clock)
    return this.#ttlMs - Math.max(now - this.#from.now, wall - this.#from.wall)
  }

  #scheduleTimer(): void {
    this.#timer?.cancel()
    this.#timer = this.#clock.after(Math.min(Math.max(0, this.#remainingMs()), maxTimerMs), () => {
      if (!this.isOver) this.#scheduleTimer()
    })
  }
}

/** The signal of a controller that is brought up to date whenever somebody looks at it. */
export function withUpdateOnRead({ signal }: AbortController, update: () => void): AbortSignal {
  const updatingGetter = (name: 'aborted' | 'reason') => ({
    get() {
      update()
      return Reflect.get(AbortSignal.prototype, name, signal)
    },
  })
  const throwIfAborted = {
    value() {
      update()
      AbortSignal.prototype.throwIfAborted.call(signal)
    },
  }
  const descriptors = {
    aborted: updatingGetter('aborted'),
    reason: updatingGetter('reason'),
    throwIfAborted,
  }
  return Object.defineProperties(signal, descriptors)
}
