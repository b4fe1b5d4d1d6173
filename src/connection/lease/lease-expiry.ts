// `LeaseExpiry` tracks how long a lease is guaranteed to be alive. The server starts the TTL at
// some point between the request and the response, so the client must count the TTL from the
// request. If it counted from a delayed response, it could rely on a lock that another client
// already holds.
//
//     request sent   server grants 10 s    response arrives
//     |--------------|---------------------|-------------------------> time
//     |<----- 10 s that the client relies on ----->|
//                    |<------- 10 s that the server counts ------>|
//
// The monotonic clock stops while the machine sleeps, and the wall clock can be set. A forward jump
// of the wall clock may therefore be time that the server has counted, and only the server knows.
//
//   the TTL has passed              the lease is
//   by neither clock                held
//   only if forward jumps count     unconfirmed: held again after a renewal that was sent since the
//                                   jump, and over one second after the jump was detected
//   by the monotonic clock          over
//
// A lease that protects nothing yet need not be given up, because etcd keeps it through an outage.
// With `isProvisional`, it is unconfirmed in both of the last cases, for as long as that takes.
import type { Clock, Timer } from '../../platform/time/clock.js'
import { ClockJumps, type ClockReading, readClocks } from '../../platform/time/clock-jumps.js'

const defaultConfirmationTimeoutMs = 1000

/**
 * A jump makes a process renew all of its leases at once, and it cannot renew thousands within a
 * second. Each lease has two subscribers, so this lengthens the timeout only above 500 leases.
 */
const confirmationMsPerSubscriber = 1

interface LeaseExpiryOptions {
  /** When the request that started the TTL was sent. Default: now. */
  readonly sentAt?: ClockReading
  /** How long after a jump the lease may be unconfirmed. */
  readonly confirmationTimeoutMs?: number | undefined
  /** Whether time alone cannot end the lease until `confirm` has found it held. */
  readonly isProvisional?: boolean | undefined
}

export class LeaseExpiry {
  readonly #clock: Clock
  readonly #jumps: ClockJumps
  readonly #confirmationTimeoutMs: number
  readonly #expiredController = new AbortController()
  readonly #unsubscribe: () => void
  /** The callbacks of `confirm` that wait for the next renewal or the end. */
  readonly #waiters: (() => void)[] = []
  #ttlStart: ClockReading
  #ttlMs: number
  #timer: Timer | undefined
  #isProvisional: boolean

  constructor(clock: Clock, ttlMs: number, options: LeaseExpiryOptions = {}) {
    this.#clock = clock
    this.#jumps = ClockJumps.of(clock)
    this.#confirmationTimeoutMs = options.confirmationTimeoutMs ?? defaultConfirmationTimeoutMs
    this.#ttlStart = options.sentAt ?? readClocks(clock)
    this.#ttlMs = ttlMs
    this.#isProvisional = options.isProvisional ?? false
    this.#unsubscribe = this.#jumps.subscribe(() => this.#check())
    this.#scheduleTimer()
  }

  /**
   * Aborted when the lease is over. It depends on a timer, which can fire late, so `isOver` may
   * detect that earlier.
   */
  get signal(): AbortSignal {
    return this.#expiredController.signal
  }

  get isProvisional(): boolean {
    return this.#isProvisional
  }

  /** The `Clock.now()` at which the TTL passes by the monotonic clock. */
  get expiresAtMs(): number {
    return this.#ttlStart.now + this.#ttlMs
  }

  /**
   * Whether the lease has been given up for good. It reads the clock instead of relying on the
   * timer, because other callbacks can run before the timer after the process was suspended.
   */
  get isOver(): boolean {
    if (!this.#isProvisional && this.#remainingMs() <= 0) this.end()
    return this.signal.aborted
  }

  /** Whether the lease may have expired, and no renewal has ruled that out yet. */
  get isUnconfirmed(): boolean {
    return this.hasTtlElapsed && !this.isOver
  }

  /** Whether a full TTL may have passed without a renewal. A lease can be over before that. */
  get hasTtlElapsed(): boolean {
    const reading = this.#jumps.read()
    return reading.now >= this.#earliestExpiryMs(reading)
  }

  /** Whether `hasTtlElapsed` is true only because of forward jumps. */
  get hasTtlElapsedByJump(): boolean {
    return this.hasTtlElapsed && this.#clock.now() < this.expiresAtMs
  }

  /** Waits while the lease is unconfirmed, and resolves with whether it is held. */
  async confirm(): Promise<boolean> {
    while (this.isUnconfirmed) await new Promise<void>((wake) => this.#waiters.push(wake))
    if (this.#isProvisional && !this.isOver) {
      this.#isProvisional = false
      this.#scheduleTimer()
    }
    return !this.isOver
  }

  /**
   * Extends the lease after a successful renewal that was sent at `sentAt`. It has no effect once
   * the lease is over.
   */
  renew(ttlMs: number, sentAt: ClockReading): void {
    if (this.isOver) return
    this.#ttlStart = sentAt
    this.#ttlMs = ttlMs
    this.#scheduleTimer()
    this.#wakeWaiters()
  }

  /** Treats the lease as expired from now on, and aborts `signal`. */
  end(): void {
    this.#timer?.cancel()
    this.#unsubscribe()
    this.#expiredController.abort()
    this.#wakeWaiters()
  }

  /** Returns the `Clock.now()` at which the TTL passes if every forward jump was a sleep. */
  #earliestExpiryMs({ jumpedMs }: ClockReading): number {
    return this.expiresAtMs - (jumpedMs - this.#ttlStart.jumpedMs)
  }

  #remainingMs(): number {
    const reading = this.#jumps.read()
    const { atMs, subscriberCount } = this.#jumps.lastForward
    const backlogMs = subscriberCount * confirmationMsPerSubscriber
    const confirmByMs = atMs + Math.max(this.#confirmationTimeoutMs, backlogMs)
    const earliestMs = this.#earliestExpiryMs(reading)
    // Without a jump since the renewal, there is nothing to confirm.
    const endMs = earliestMs < this.expiresAtMs ? Math.max(earliestMs, confirmByMs) : earliestMs
    return Math.min(endMs, this.expiresAtMs) - reading.now
  }

  #check(): void {
    if (!this.isOver) this.#scheduleTimer()
  }

  #scheduleTimer(): void {
    if (this.#isProvisional) return
    this.#timer?.cancel()
    this.#timer = this.#clock.after(Math.max(0, this.#remainingMs()), () => this.#check())
  }

  #wakeWaiters(): void {
    for (const wake of this.#waiters.splice(0)) wake()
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
