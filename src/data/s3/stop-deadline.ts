// `StopDeadline` ends the requests of a command that was asked to stop, if the bucket is down. Each
// request would otherwise use up its own attempts and timeouts, one after the other, and Kubernetes
// would kill the command before it has reported anything.
//
// A slow upload is silent too, because socket buffers hide its progress. Silence therefore starts a
// cheap probe, and every success moves the deadline: a bucket that works may take any time.

import type { Clock, Timer } from '../../platform/time/clock.js'
import { BucketError, noResponseStatus } from './errors.js'

interface StopDeadlineDeps {
  /** The bucket's name in messages. */
  readonly name: string
  readonly clock: Clock
  readonly stopSignal: AbortSignal | undefined
  /** Sends one small request, and resolves with whether the server handled it. */
  probe(): Promise<boolean>
}

/** As long as one request may stall, and a third less than a Pod's default grace period. */
const stopTimeoutMs = 20_000
const probeIntervalMs = 5000

export class StopDeadline {
  readonly #deps: StopDeadlineDeps
  /** The functions that reject the running requests. */
  readonly #running = new Set<(error: BucketError) => void>()
  readonly #expiry = new AbortController()
  #timer: Timer | undefined
  /** The last transient error since the last success, which is the best known cause. */
  #lastError: BucketError | undefined

  constructor(deps: StopDeadlineDeps) {
    this.#deps = deps
    deps.stopSignal?.addEventListener('abort', () => this.#restart(), { once: true })
  }

  /**
   * Runs `request`, unless the deadline has passed. When it passes, the result is rejected and the
   * signal of `request` is aborted.
   */
  async run<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { signal } = this.#expiry
    signal.throwIfAborted()
    if (this.#timer === undefined) this.#restart()
    let reject: (error: BucketError) => void = () => {}
    try {
      const result = await new Promise<T>((resolve, rejectResult) => {
        reject = rejectResult
        this.#running.add(reject)
        request(signal).then(resolve, reject)
      })
      this.#noteSuccess()
      return result
    } finally {
      this.#running.delete(reject)
    }
  }

  noteFailure(error: BucketError): void {
    if (error.isTransient) this.#lastError = error
  }

  #noteSuccess(): void {
    this.#lastError = undefined
    this.#restart()
  }

  #restart(): void {
    this.#timer?.cancel()
    if (this.#deps.stopSignal?.aborted) this.#schedule(probeIntervalMs)
  }

  /** Schedules the next check, at which nothing will have succeeded for `silentMs`. */
  #schedule(silentMs: number): void {
    const { clock, probe } = this.#deps
    this.#timer = clock.after(probeIntervalMs, () => {
      this.#timer = undefined
      if (this.#running.size === 0) return
      if (silentMs >= stopTimeoutMs) return this.#expire()
      this.#schedule(silentMs + probeIntervalMs)
      void probe().then((isAvailable) => isAvailable && this.#noteSuccess())
    })
  }

  #expire(): void {
    const silence = `${this.#deps.name} has not responded for ${stopTimeoutMs / 1000} seconds`
    const options = { code: 'EAGAIN', status: noResponseStatus, isTransient: true }
    const error = this.#lastError ?? new BucketError(silence, options)
    this.#expiry.abort(error)
    for (const reject of this.#running) reject(error)
  }
}
