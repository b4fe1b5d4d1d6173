// `HeadersDeadline` closes an HTTP/1.1 connection on which the headers of a request do not arrive
// in time. Between requests, that time begins with the first byte. It replaces Node's
// `headersTimeout`, which Bun ignores for a socket that was accepted elsewhere.
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Clock, Timer } from '../../../platform/time/clock.js'

export interface HeadersLimits {
  readonly clock: Clock
  readonly headersTimeoutMs: number
  /** How long a connection may be idle after a response. With 0, it stays open. */
  readonly idleTimeoutMs: number
}

export class HeadersDeadline {
  readonly #socket: Duplex
  readonly #limits: HeadersLimits
  /** The number of requests in progress. A client may send several without waiting. */
  #requestCount = 0
  /** The last request, while the connection is idle after its response. */
  #idleAfter: IncomingMessage | undefined
  #isCanceled = false
  #timer: Timer | undefined

  /** The HTTP server must have the socket already, or it would take its data without an event. */
  constructor(socket: Duplex, limits: HeadersLimits) {
    this.#socket = socket
    this.#limits = limits
    this.#closeAfter(limits.headersTimeoutMs)
    socket.prependListener('data', this.#onData)
    socket.once('close', this.cancel)
  }

  /** Ends the deadline for good, because the connection has closed or changed its protocol. */
  readonly cancel = (): void => {
    this.#isCanceled = true
    this.#timer?.cancel()
    this.#socket.off('data', this.#onData)
    this.#socket.off('close', this.cancel)
  }

  beginRequest(): void {
    this.#requestCount++
    this.#idleAfter = undefined
    this.#timer?.cancel()
  }

  endRequest(request: IncomingMessage): void {
    if (--this.#requestCount > 0 || this.#isCanceled) return
    this.#idleAfter = request
    if (this.#limits.idleTimeoutMs > 0) this.#closeAfter(this.#limits.idleTimeoutMs)
  }

  /** This runs before the parser, so the rest of a body that follows its response is ignored. */
  readonly #onData = (): void => {
    if (!this.#idleAfter?.complete) return
    this.#idleAfter = undefined
    this.#closeAfter(this.#limits.headersTimeoutMs)
  }

  #closeAfter(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#limits.clock.after(delayMs, () => this.#socket.destroy())
  }
}
