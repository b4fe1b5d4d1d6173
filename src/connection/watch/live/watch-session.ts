// `WatchSession` is a watch that survives reconnects. It is a series of `WatchAttempt`s, each of
// which continues at the `WatchPosition` of the previous one, so every event is delivered once.
//
//   the attempt                    step
//   has no running subscription    `#subscribe`, which delivers the first `created` response
//   has one                        `#accept` its next response
//   has failed                     `#recover`: `decideResume()` ends the watch or starts another

import { backoffMs, withJitter } from '../../../platform/time/backoff.js'
import { pause } from '../../../platform/time/pause.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { LazyEvent } from '../../../protocol/etcd/watch-response.js'
import { RpcError } from '../../../protocol/grpc/status.js'
import type { Watch, WatchCreate, WatchOptions } from '../../connection.js'
import type { ServerBugs } from '../../contracts/watch.js'
import { withFailedLogin } from '../../errors.js'
import { statusOf } from '../../failure-rules.js'
import { correctKineEvents } from '../../kine/kine-events.js'
import { isKineHeader } from '../../kine/known-server.js'
import { attemptTimeoutMs } from '../../retry.js'
import { isPasswordRejected } from '../../unnamed-errors.js'
import { revisionOf } from '../restore/baseline.js'
import { WatchHistory } from '../restore/watch-history.js'
import type { Delivery } from '../stream/subscription.js'
import { ProxyTokenCheck } from '../workarounds/proxy-token-check.js'
import { causeOfFailure, decideResume } from './resume-decision.js'
import { markCausedBySlowReader } from './slow-reader.js'
import { type AttemptDeps, WatchAttempt } from './watch-attempt.js'
import { WatchPosition } from './watch-position.js'

export { StreamPool } from '../stream/stream-pool.js'

/** The backoff between attempts that fail at once, which keeps a dead server from being flooded. */
const reconnectBackoff = { minMs: 10, maxMs: 1000 }

/** The ID that the consumer sees, whatever the IDs of the subscriptions. */
const watchId = '0'

interface WatchDeps extends Pick<AttemptDeps, 'pool' | 'connection'> {
  /** The pool's disconnect count at the time when the consumer's baseline was valid. */
  readonly disconnectCount: number
}

export class WatchSession implements Watch {
  readonly #deps: AttemptDeps
  readonly #options: WatchOptions
  #attempt: WatchAttempt | undefined
  /** The options of the next attempt. The watches of a connection share a stream by `group`. */
  #next: { group: string; trustedCount: number | undefined }
  /** Exists only while the create requests of the watch get no response. */
  #proxyCheck: ProxyTokenCheck | undefined
  /** What the consumer was last told, by the `created` response or by a callback. */
  #state: 'starting' | 'running' | 'interrupted' = 'starting'
  /** Whether the watch was suspended for its backlog, and has not caught up since. */
  #isReaderBehind = false
  /** Whether a progress request is waiting for the watch to be created. */
  #isProgressDeferred = false
  /** The number of attempts that have failed since the server last responded to this watch. */
  #failureCount = 0

  constructor(deps: WatchDeps, request: WatchCreate, options: WatchOptions = {}) {
    const isContinuation = options.baseline !== undefined
    this.#options = options
    this.#next = { group: '', trustedCount: deps.disconnectCount }
    this.#deps = {
      ...deps,
      request,
      history: new WatchHistory(request, options),
      position: new WatchPosition(BigInt(request.start_revision ?? '0'), { isContinuation }),
      maxProgressIntervalMs: options.maxProgressIntervalMs,
      onClose: ({ pendingProgressCount, isSuspended }) => {
        this.#isProgressDeferred ||= pendingProgressCount > 0
        this.#isReaderBehind ||= isSuspended
      },
    }
  }

  async requestProgress(): Promise<void> {
    const subscription = this.#attempt?.running
    this.#isProgressDeferred = subscription === undefined || subscription.hasEnded
    if (subscription === undefined || subscription.hasEnded) return
    subscription.pendingProgressCount++
    this.#attempt?.stream.requestProgress()
  }

  async fetchServerBugs(): Promise<ServerBugs | undefined> {
    return this.#attempt?.running && this.#attempt.stream.fetchBugs()
  }

  takeEvents(): WatchResponse | undefined {
    const attempt = this.#attempt
    const delivery = attempt?.running?.takeEvents()
    return attempt && delivery && this.#accept(attempt, delivery)
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, undefined> {
    const controller = this.#deps.pool.calls.createController(this.#options.signal)
    const { signal } = controller
    // The stream is released at once, because the consumer may never request another response.
    signal.addEventListener('abort', () => this.#endAttempt(), { once: true })
    try {
      while (!signal.aborted) {
        const response = await this.#step(signal)
        if (response === undefined) continue
        yield response
        if (response.canceled) return
      }
    } finally {
      controller.abort()
    }
  }

  /** Like the methods that it calls, it returns the response for the consumer, if there is one. */
  async #step(signal: AbortSignal): Promise<WatchResponse | undefined> {
    this.#attempt ??= new WatchAttempt(this.#deps, this.#next)
    const attempt = this.#attempt
    const subscription = attempt.running
    if (subscription === undefined) return this.#subscribe(attempt, signal)
    try {
      const delivery = await subscription.next()
      if (delivery !== undefined) return this.#accept(attempt, delivery)
      attempt.unsubscribe()
      return undefined
    } catch (error) {
      return this.#recover(error, { signal, wasSilent: false })
    }
  }

  async #subscribe(attempt: WatchAttempt, signal: AbortSignal): Promise<WatchResponse | undefined> {
    const { pool, position } = this.#deps
    const deadlineMs = attemptTimeoutMs(this.#failureCount + 1)
    const silentAtMs = pool.calls.clock.now() + deadlineMs
    try {
      const created = await attempt.subscribe({ signal, deadlineMs })
      if (signal.aborted) return undefined
      if (created === undefined || created.canceled) return created
      this.#recordResponse()
      if (this.#isProgressDeferred) void this.requestProgress()
      const previousState = this.#state
      this.#state = 'running'
      if (previousState === 'interrupted') this.#options.onResume?.(position.nextRevision - 1n)
      return previousState === 'starting' ? { ...created, watch_id: watchId } : undefined
    } catch (error) {
      return this.#recover(error, { signal, wasSilent: pool.calls.clock.now() >= silentAtMs })
    }
  }

  async #recover(
    error: unknown,
    { signal, wasSilent }: { signal: AbortSignal; wasSilent: boolean },
  ): Promise<WatchResponse | undefined> {
    if (signal.aborted) return undefined
    const { pool, connection, request } = this.#deps
    const { calls } = pool
    const cause = causeOfFailure(error)
    this.#endAttempt()
    const decision = decideResume(error, this.#options)
    if (decision === 'throw') throw calls.convertError(cause)
    if (decision === 'cancel' || (decision === 'resumeIfTransient' && !calls.recoverStream(cause)))
      return canceledResponse(calls.convertError(cause))
    // Each watch of the failed stream draws one of two new groups.
    const suffix = decision === 'resumeApart' ? calls.random.below(2) : ''
    this.#next = { group: this.#next.group + suffix, trustedCount: undefined }
    if (wasSilent) {
      this.#proxyCheck ??= new ProxyTokenCheck(calls, connection.kv, request.key)
      this.#proxyCheck.recordSilence(signal)
    }
    if (this.#state === 'running') this.#state = 'interrupted'
    this.#options.onInterrupt?.(calls.convertError(cause))
    const delayMs = withJitter(backoffMs(reconnectBackoff, ++this.#failureCount), calls.random)
    // An abort is ignored here, because the loop of the iterator checks the signal.
    await pause(calls, delayMs, { signal }).catch(() => {})
    return undefined
  }

  #endAttempt(): void {
    this.#attempt?.close()
    this.#attempt = undefined
  }

  #accept(attempt: WatchAttempt, delivery: Delivery): WatchResponse | undefined {
    const { response, progress, isRequested } = delivery
    const { position, request } = this.#deps
    if (progress !== undefined) {
      position.recordProgress(progress)
      this.#isReaderBehind = false
      this.#recordResponse(response)
      const isUsable = progress.confirmedRevision !== undefined || !this.#options.needsExactProgress
      return isRequested && isUsable ? response : undefined
    }
    response.watch_id = watchId
    if (response.canceled) {
      if (attempt.skipCompaction(response)) return undefined
      const wasSlow = this.#isReaderBehind || attempt.running?.hasPausedStream
      if (wasSlow && response.compact_revision !== '0') markCausedBySlowReader(response)
      return response
    }
    if (response.events.length > 0) {
      attempt.guardNextBatch(response)
      return this.#acceptEvents(response)
    }
    const revision = BigInt(response.header?.revision ?? '0')
    const isOutdated = revision + 1n < position.nextRevision
    position.recordProgress({ confirmedRevision: revision })
    this.#recordResponse(response)
    return request.progress_notify && !isOutdated ? response : undefined
  }

  #acceptEvents(response: WatchResponse): WatchResponse | undefined {
    const { position, history, request } = this.#deps
    if (history.needsSample) {
      const revision = position.nextRevision - 1n
      const sample = response.events.filter((event) => revisionOf(event) === revision)
      if (sample.length > 0) history.recordSample(sample, revision)
    }
    response.events = position.acceptEvents(response.events)
    if (!this.#options.decodesLate)
      response.events = response.events.map((it) => (it instanceof LazyEvent ? it.decode() : it))
    this.#recordResponse(response)
    if (isKineHeader(response.header)) response.events = correctKineEvents(response.events, request)
    return response.events.length > 0 ? response : undefined
  }

  #recordResponse(response?: WatchResponse): void {
    this.#failureCount = 0
    this.#proxyCheck = undefined
    if (response !== undefined) this.#deps.history.record(response)
    this.#options.onResponse?.()
  }
}

/** Converts a stream failure into the final, `canceled` response of the watch. */
function canceledResponse(error: unknown): WatchResponse {
  if (!(error instanceof RpcError || error instanceof EtcdError)) throw error
  const fields = { canceled: true, watch_id: '-1', cancel_reason: error.message }
  const response = WatchResponse.fromPartial(fields)
  return isPasswordRejected(error) ? withFailedLogin(response, statusOf(error)) : response
}
