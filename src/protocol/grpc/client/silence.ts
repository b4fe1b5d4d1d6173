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
const lookMs = 300

/** A call without an answer so far. */
export interface Waiting {
  onSilence(): void
}

interface SilenceOptions {
  readonly clock: Clock
  bytesRead(): number
  onSilence(): void
}

export class Silence {
  readonly #options: SilenceOptions
  /** In the order in which they began to wait. */
  readonly #waiting = new Set<Waiting>()
  #timer: Timer | undefined
  /** At the last look. */
  #oldest: Waiting | undefined
  #seenBytes = 0
  #silentBytes: number | undefined

  constructor(options: SilenceOptions) {
    this.#options = options
  }

  /** Until the next byte comes. */
  get isSilent(): boolean {
    return this.#silentBytes !== undefined && this.#silentBytes === this.#options.bytesRead()
  }

  add(call: Waiting): void {
    this.#waiting.add(call)
    this.#timer ??= this.#options.clock.after(lookMs, this.#look)
  }

  delete(call: Waiting): void {
    this.#waiting.delete(call)
  }

  /** Somebody knows: an answer is overdue. */
  begin(): void {
    this.#silentBytes = this.#options.bytesRead()
    this.#options.onSilence()
    for (const call of [...this.#waiting]) call.onSilence()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#waiting.clear()
  }

  // A program that was busy for so long has timers called before it reads what has come.
  readonly #look = (): void => void setImmediate(this.#judge)

  readonly #judge = (): void => {
    this.#timer = undefined
    const [oldest] = this.#waiting
    const bytes = this.#options.bytesRead()
    const isSilent = oldest !== undefined && oldest === this.#oldest && bytes === this.#seenBytes
    this.#oldest = oldest
    this.#seenBytes = bytes
    if (oldest === undefined) return
    this.#timer = this.#options.clock.after(lookMs, this.#look)
    if (isSilent) this.begin()
  }
}
