// This module decides when a request is repeated. A change of the data never aborts a request,
// because none would ever finish on a busy cluster. The module uses no Node APIs, because the web
// UI also runs it in the browser.
import type { LiveUpdate } from '../protocol.js'

/** The delay before a request that has failed for a transient reason is sent again. */
export const retryDelayMs = 3000

/**
 * Returns how long to wait after a request before it is repeated, which limits the load on a busy
 * cluster. The wait is capped, because the UI says that it is live while the result is stale.
 */
export const reloadDelayMs = (durationMs: number): number =>
  Math.max(500, Math.min(durationMs, 2000))

export type Outcome<Result> = { result: Result; error?: never } | { result?: never; error: Error }

interface RepeatedQueryDeps<Result> {
  readonly clock: { now(): number; after(ms: number, callback: () => void): { cancel(): void } }
  send(signal: AbortSignal): Promise<Result>
  onOutcome(outcome: Outcome<Result>): void
  isAffected(update: LiveUpdate, result: Result | undefined): boolean
  isRetryable(error: Error): boolean
}

/** Keeps the result of one request current. It is closed when the user asks for something else. */
export class RepeatedQuery<Result> {
  readonly #deps: RepeatedQueryDeps<Result>
  readonly #abortController = new AbortController()
  /** It exists while a request runs, whose response may or may not include these updates. */
  #running: { updates: LiveUpdate[]; isReloadWanted: boolean } | undefined
  #timer: { cancel(): void } | undefined
  #result: Result | undefined
  #earliestReloadAtMs = 0

  constructor(deps: RepeatedQueryDeps<Result>, firstDelayMs = 0) {
    this.#deps = deps
    if (firstDelayMs > 0) this.#schedule(firstDelayMs)
    else this.reload()
  }

  /** Schedules one more request if `update` makes the result stale. */
  observe(update: LiveUpdate): void {
    const { clock, isAffected } = this.#deps
    if (this.#running !== undefined) this.#running.updates.push(update)
    else if (isAffected(update, this.#result))
      this.#schedule(this.#earliestReloadAtMs - clock.now())
  }

  /** Sends the request now, or as soon as the running one has finished. */
  reload(): void {
    if (this.#running === undefined) void this.#send()
    else this.#running.isReloadWanted = true
  }

  /** Sends the request now, unless it is running. */
  poll(): void {
    if (this.#running === undefined) void this.#send()
  }

  close(): void {
    this.#abortController.abort()
    this.#timer?.cancel()
  }

  #schedule(delayMs: number): void {
    this.#timer ??= this.#deps.clock.after(Math.max(0, delayMs), () => this.reload())
  }

  async #send(): Promise<void> {
    const { clock, send, onOutcome, isRetryable } = this.#deps
    const { signal } = this.#abortController
    this.#timer?.cancel()
    this.#timer = undefined
    this.#running = { updates: [], isReloadWanted: false }
    const startMs = clock.now()
    const outcome: Outcome<Result> = await send(signal).then(
      (result) => ({ result }),
      (error: Error) => ({ error }),
    )
    if (signal.aborted) return
    const { updates, isReloadWanted } = this.#running
    this.#running = undefined
    this.#result = outcome.result
    this.#earliestReloadAtMs = clock.now() + reloadDelayMs(clock.now() - startMs)
    onOutcome(outcome)
    if (isReloadWanted) this.reload()
    else if (outcome.error && isRetryable(outcome.error)) this.#schedule(retryDelayMs)
    else for (const update of updates) this.observe(update)
  }
}
