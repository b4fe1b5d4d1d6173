// `HeadersDeadline` closes an HTTP/1.1 connection on which the headers of a request do not arrive
// in time. It replaces Node's `headersTimeout`, which Bun ignores for a socket that was accepted
// elsewhere.
import type { Duplex } from 'node:stream'
import type { Clock, Timer } from '../../../platform/time/clock.js'

export interface HeadersLimits {
  readonly clock: Clock
  readonly headersTimeoutMs: number
  /** How long a connection may be idle after a response, before the next headers begin. */
  readonly idleTimeoutMs: number
}

export class HeadersDeadline {
  readonly #socket: Duplex
  readonly #limits: HeadersLimits
  /** The number of requests in progress. A client may send several without waiting. */
  #requestCount = 0
  #isCanceled = false
  #timer: Timer

  constructor(socket: Duplex, limits: HeadersLimits) {
    this.#socket = socket
    this.#limits = limits
    this.#timer = this.#closeAfter(limits.headersTimeoutMs)
    socket.once('close', this.cancel)
  }

  /** Ends the deadline for good, because the connection has closed or changed its protocol. */
  readonly cancel = (): void => {
    this.#isCanceled = true
    this.#timer.cancel()
    this.#socket.off('close', this.cancel)
  }

  beginRequest(): void {
    this.#requestCount++
    this.#timer.cancel()
  }

  endRequest(): void {
    if (--this.#requestCount > 0 || this.#isCanceled) return
    this.#timer = this.#closeAfter(this.#limits.idleTimeoutMs + this.#limits.headersTimeoutMs)
  }

  #closeAfter(delayMs: number): Timer {
    return this.#limits.clock.after(delayMs, () => this.#socket.destroy())
  }
}
