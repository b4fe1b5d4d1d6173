// `LeaseExpiry` tracks how long a lease is guaranteed to be alive. The server starts the TTL at
// some point between the request and the response, so the client must count the TTL from the
// request. If it counted from a delayed response, it could rely on a lock that another client
// already holds.
//
//     request sent   server grants 10 s    response arrives
//     |--------------|---------------------|-------------------------> time
//     |<----- 10 s that the client relies on ----->|
//                    |<------- 10 s that the server counts ------>|
import type { Clock, Timer } from '../platform/clock.js'

/**
 * A reading of both the monotonic and the wall clock. Both are needed because the monotonic clock
 * stops while the machine sleeps.
 */
export interface ClockReading {
  readonly now: number
  readonly wall: number
}

export const readClocks = (clock: Clock): ClockReading => ({ now: clock.now(), wall: clock.wall() })

export class LeaseExpiry {
  readonly #clock: Clock
  readonly #expiredController = new AbortController()
  #ttlStart: ClockReading
  #ttlMs: number
  #timer: Timer | undefined

  constructor(clock: Clock, ttlMs: number, from: ClockReading = readClocks(clock)) {
    this.#clock = clock
    this.#ttlStart = from
    this.#ttlMs = ttlMs
    this.#scheduleTimer()
  }

  /**
   * Aborted when the lease may have expired. It depends on a timer, which can fire late, so
   * `isOver` may detect the expiry earlier.
   */
  get signal(): AbortSignal {
    return this.#expiredController.signal
  }

  /**
   * Whether the lease may have expired. It reads the clock instead of relying on the timer, because
   * other callbacks can run before the timer after the process was suspended.
   */
  get isOver(): boolean {
    if (this.hasTtlElapsed) this.end()
    return this.#expiredController.signal.aborted
  }

  /** Whether a full TTL has passed without a renewal. A lease can be over before that. */
  get hasTtlElapsed(): boolean {
    return this.#remainingMs() <= 0
  }

  /**
   * Extends the lease after a successful renewal that was sent at `sentAt`. It has no effect once
   * the lease has expired.
   */
  renew(ttlMs: number, sentAt: ClockReading): void {
    if (this.isOver) return
    this.#ttlStart = sentAt
    this.#ttlMs = ttlMs
    this.#scheduleTimer()
  }

  /** Treats the lease as expired from now on, and aborts `signal`. */
  end(): void {
    this.#timer?.cancel()
    this.#expiredController.abort()
  }

  #remainingMs(): number {
    const { now, wall } = readClocks(this.#clock)
    return this.#ttlMs - Math.max(now - this.#ttlStart.now, wall - this.#ttlStart.wall)
  }

  #scheduleTimer(): void {
    this.#timer?.cancel()
    this.#timer = this.#clock.after(Math.max(0, this.#remainingMs()), () => {
      if (!this.isOver) this.#scheduleTimer()
    })
  }
}

/** Returns the controller's signal, patched to call `update` whenever its state is read. */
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
