// `KeepAlive` detects a dead peer. If nothing has been received for a while, it sends a ping, and
// if nothing is received after that either, it reports the connection as dead. It observes traffic
// through the socket's byte count, which costs nothing per message, and it runs no timer while the
// connection is unused.
import type { Clock, Timer } from '../../platform/time/clock.js'
import { afterPendingInput } from '../../platform/time/pending-input.js'

export interface KeepAliveOptions {
  readonly clock: Clock
  /** How long the connection may receive nothing before a ping is sent. 0 disables keepalive. */
  readonly timeMs: number
  /** How long to wait for any data after a ping before calling `onDead()`. */
  readonly timeoutMs: number
  /** Returns the total number of bytes that the socket has received. */
  bytesRead(): number
  ping(): void
  /**
   * Returns whether the connection is in use. If it is not, monitoring pauses until the next
   * `wake()`.
   */
  isInUse(): boolean
  onDead(): void
}

export class KeepAlive {
  readonly #options: KeepAliveOptions
  #timer: Timer | undefined
  #lastBytesRead = 0
  #lastPingAt = Number.NEGATIVE_INFINITY

  constructor(options: KeepAliveOptions) {
    this.#options = options
  }

  /**
   * Starts monitoring because the connection is in use. This is cheap if monitoring is already
   * running.
   */
  wake(): void {
    if (this.#timer === undefined && this.#options.timeMs > 0) this.#startIdleTimer()
  }

  /**
   * Sends a ping immediately, because the caller suspects that the peer is dead. Does nothing if
   * keepalive is disabled or the last ping was less than `timeMs + timeoutMs` ago.
   */
  probeNow(): void {
    const { clock, timeMs, timeoutMs } = this.#options
    if (timeMs === 0 || clock.now() - this.#lastPingAt < timeMs + timeoutMs) return
    this.#timer?.cancel()
    this.#lastBytesRead = this.#options.bytesRead()
    this.#ping()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #startIdleTimer(): void {
    const { clock, timeMs } = this.#options
    this.#lastBytesRead = this.#options.bytesRead()
    this.#timer = clock.after(timeMs, () => this.#onIdleTimer())
  }

  #onIdleTimer(): void {
    this.#timer = undefined
    if (!this.#options.isInUse()) return
    if (this.#options.bytesRead() !== this.#lastBytesRead) {
      this.#startIdleTimer()
      return
    }
    this.#ping()
  }

  #ping(): void {
    const { clock, timeoutMs } = this.#options
    this.#lastPingAt = clock.now()
    this.#options.ping()
    // The acknowledgment may still be unread in the socket when this timer fires.
    this.#timer = clock.after(timeoutMs, () => afterPendingInput(() => this.#onPingTimeout()))
  }

  #onPingTimeout(): void {
    if (this.#timer === undefined) return // `stop()` was called.
    this.#timer = undefined
    // Any received data counts, including the ping's acknowledgment.
    if (this.#options.bytesRead() === this.#lastBytesRead) this.#options.onDead()
    else this.#startIdleTimer()
  }
}
