// `StallDetector` detects a stalled connection: calls are waiting, but not a single byte arrives,
// as when the host hangs. A channel with other addresses can then fail over long before a keepalive
// ping would time out.
//
// One timer serves all calls of a connection, and it runs only while a call is waiting. The
// connection is stalled if two consecutive checks find the same oldest waiting call and no bytes
// were received between them.
import type { Clock, Timer } from '../../../platform/clock.js'

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
const { setImmediate } = globalThis

/**
 * The interval between checks. Data for any call counts as progress, so only an unhealthy server
 * appears stalled.
 */
const checkIntervalMs = 300

/** A call that has not yet received its response headers. */
export interface PendingCall {
  onStall(): void
}

interface StallDetectorOptions {
  readonly clock: Clock
  bytesRead(): number
  onStall(): void
}

export class StallDetector {
  readonly #options: StallDetectorOptions
  /** The waiting calls, oldest first. */
  readonly #waitingCalls = new Set<PendingCall>()
  #timer: Timer | undefined
  /** The oldest waiting call at the last check. */
  #lastOldestCall: PendingCall | undefined
  #lastBytesRead = 0
  #bytesReadAtStall: number | undefined

  constructor(options: StallDetectorOptions) {
    this.#options = options
  }

  /** Whether a stall was detected and no byte has arrived since. */
  get isStalled(): boolean {
    return (
      this.#bytesReadAtStall !== undefined && this.#bytesReadAtStall === this.#options.bytesRead()
    )
  }

  add(call: PendingCall): void {
    this.#waitingCalls.add(call)
    this.#timer ??= this.#options.clock.after(checkIntervalMs, this.#onTimer)
  }

  delete(call: PendingCall): void {
    this.#waitingCalls.delete(call)
  }

  /** Marks the connection as stalled, and notifies its owner and all waiting calls. */
  markStalled(): void {
    this.#bytesReadAtStall = this.#options.bytesRead()
    this.#options.onStall()
    for (const call of [...this.#waitingCalls]) call.onStall()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#waitingCalls.clear()
  }

  // If the event loop was blocked, the timer fires before pending input is read. `setImmediate`
  // lets the socket read that input before the check runs.
  readonly #onTimer = (): void => void setImmediate(this.#check)

  readonly #check = (): void => {
    this.#timer = undefined
    const [oldest] = this.#waitingCalls
    const bytesRead = this.#options.bytesRead()
    const isStalled =
      oldest !== undefined && oldest === this.#lastOldestCall && bytesRead === this.#lastBytesRead
    this.#lastOldestCall = oldest
    this.#lastBytesRead = bytesRead
    if (oldest === undefined) return
    this.#timer = this.#options.clock.after(checkIntervalMs, this.#onTimer)
    if (isStalled) this.markStalled()
  }
}
