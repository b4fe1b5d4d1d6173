// `HandlerLimiter` bounds the work that the canceled calls of one connection leave running.
//
// A stream stops counting toward SETTINGS_MAX_CONCURRENT_STREAMS as soon as it is reset, but its
// handler may continue, for example until a proposal is committed. Such a handler is abandoned. A
// client that opens and resets streams in a loop could start them without limit (the Rapid Reset
// attack). While too many are running, new calls therefore wait, and a call that is canceled while
// it waits never starts. The number of cancellations is not limited.
import type { Stream } from '../h2/stream.js'

/**
 * The number of abandoned handlers at which new calls wait. Most handlers end as soon as they are
 * canceled, so an ordinary client reaches it only while the server cannot make progress.
 */
export const maxAbandonedHandlers = 1_000

export class HandlerLimiter {
  readonly #maxAbandoned: number
  #abandonedCount = 0
  /** The streams that wait for capacity, in order of arrival. */
  readonly #waiting = new Map<Stream, () => void>()

  constructor(maxConcurrentStreams: number) {
    this.#maxAbandoned = Math.min(maxAbandonedHandlers, maxConcurrentStreams)
  }

  /** Whether a new call must await `waitForCapacity()` before its handler starts. */
  get isFull(): boolean {
    return this.#abandonedCount >= this.#maxAbandoned
  }

  /**
   * Resolves when the handler of `stream` may start. It never settles if the stream closes first,
   * which its owner must report with `onStreamClosed()`.
   */
  waitForCapacity(stream: Stream): Promise<void> {
    return new Promise((resolve) => {
      if (stream.isClosed) return
      if (this.isFull) this.#waiting.set(stream, resolve)
      else resolve()
    })
  }

  onStreamClosed(stream: Stream): void {
    if (this.#waiting.size > 0) this.#waiting.delete(stream)
  }

  /** Called when a call ends while its handler is still running. */
  onAbandoned(): void {
    this.#abandonedCount++
  }

  /** Called when an abandoned handler has returned or thrown. */
  onAbandonedEnd(): void {
    this.#abandonedCount--
    if (this.isFull || this.#waiting.size === 0) return
    for (const resolve of this.#waiting.values()) resolve()
    this.#waiting.clear()
  }
}
