// silence.ts: notices that a peer has gone silent: calls wait for it and not one byte comes, as
// from a host that hangs. Where there are other addresses this is known long before a ping goes
// unanswered. One timer for all calls of a connection, and none while nobody waits:
//
//     call sent       look: the call waits        look: the same call waits, no byte since: silent
//     |---------------|---------------------------|
import type { Clock, Timer } from '../../../platform/clock.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

/** Between looks. Any answer of any call counts, so that only a member in trouble is silent. */
const checkIntervalMs = 300

/** A call without an answer so far. */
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
  /** In the order in which they began to wait. */
  readonly #waitingCalls = new Set<PendingCall>()
  #timer: Timer | undefined
  /** At the last look. */
  #lastOldestCall: PendingCall | undefined
  #lastBytesRead = 0
  #bytesReadAtStall: number | undefined

  constructor(options: StallDetectorOptions) {
    this.#options = options
  }

  /** Until the next byte comes. */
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

  /** Somebody knows: an answer is overdue. */
  markStalled(): void {
    this.#bytesReadAtStall = this.#options.bytesRead()
    this.#options.onStall()
    for (const call of [...this.#waitingCalls]) call.onStall()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#waitingCalls.clear()
  }

  // A program that was busy for so long has timers called before it reads what has come.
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
