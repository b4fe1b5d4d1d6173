// `WatchSession` is a watch that survives reconnects. It is a series of subscriptions on shared
// streams, each of which starts at the `WatchPosition` that the previous one has reached, so every
// event is delivered exactly once. That position is the revision after the last delivered event or
// confirmed progress notification. Before either, it is the requested start revision, or else the
// revision after the one at which the server first created the watch.
//
//   phase         step         next phase
//   subscribing   `#start`     running, when the subscription exists and has passed its checks
//   running       `#receive`   subscribing, when the subscription has ended
//
// If a step fails, `decideResume()` ends the watch, or lets it subscribe again on a new stream.
//
// A subscription on a new stream delivers nothing until `WatchHistory` has checked that the cluster
// was not restored in the meantime. If it was, the watch ends with a `canceled` response.
//
// A server with the bug `hidesCompaction` omits the deletions of the compaction revision. A watch
// that catches up on such a server therefore starts one revision early and drops that revision's
// events. If the next revision has been compacted, the server then reports the compaction.

import { backoffMs, withJitter } from '../../platform/time/backoff.js'
import { pause, waitAtMost } from '../../platform/time/pause.js'
import { type ResponseHeader, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
import { RpcError } from '../../protocol/grpc/status.js'
import type { KvClient } from '../codecs.js'
import type { Watch, WatchCreate, WatchOptions } from '../connection.js'
import type { ReadRange, ServerBugs } from '../contracts/watch.js'
import { CompactedError, withFailedLogin } from '../errors.js'
import { statusOf } from '../failure-rules.js'
import { correctKineEvents } from '../kine/kine-events.js'
import { isKineHeader } from '../kine/known-server.js'
import { attemptTimeoutMs } from '../retry.js'
import { throwIfCompacted } from './compaction-check.js'
import { MergeGuard, revisionsPerBatch } from './merge-guard.js'
import { ProxyTokenCheck } from './proxy-token-check.js'
import { causeOfFailure, decideResume } from './resume-decision.js'
import type { SharedStream } from './shared-stream.js'
import { markCausedBySlowReader } from './slow-reader.js'
import type { StreamPool } from './stream-pool.js'
import type { Delivery, Subscription } from './subscription.js'
import { WatchHistory } from './watch-history.js'
import { revisionOf, WatchPosition } from './watch-position.js'

export { StreamPool } from './stream-pool.js'

/**
 * The backoff between streams that fail immediately doubles up to this limit, to avoid flooding a
 * dead server.
 */
const reconnectBackoff = { minMs: 10, maxMs: 1000 }

/** A timer can fire slightly before the clock has reached its time. */
const timerSlackMs = 10

interface WatchDeps {
  readonly pool: StreamPool
  readonly kv: KvClient
  /** The pool's disconnect count at the time when the consumer requested the watch. */
  readonly disconnectCount: number
}

export class WatchSession implements Watch {
  readonly #deps: WatchDeps
  readonly #createRequest: WatchCreate
  readonly #options: WatchOptions
  readonly #history: WatchHistory
  readonly #position: WatchPosition
  #mergeGuard = new MergeGuard()
  /** Exists only while the create requests of the watch get no response. */
  #proxyCheck: ProxyTokenCheck | undefined
  #stream: SharedStream | undefined
  #subscription: Subscription | undefined
  #phase: 'subscribing' | 'running' = 'subscribing'
  /** Whether the cluster behind the current stream is known to have the watch's history. */
  #isHistoryChecked = false
  /** Whether the watch has had to catch up on a stream whose server has `hidesCompaction`. */
  #distrustsCompaction = false
  /** Whether the consumer has received the `created` response, which is delivered only once. */
  #isCreatedDelivered = false
  #isInterrupted = false
  /** Whether the watch was suspended for its backlog, and has not caught up since. */
  #isReaderBehind = false
  /** Whether a progress request is waiting for the watch to be created. */
  #isProgressDeferred = false
  /** The number of streams that have ended since the server last responded to this watch. */
  #failureCount = 0
  /** The watches of a connection share a stream if they have the same group. */
  #group = ''

  constructor(deps: WatchDeps, create: WatchCreate, options: WatchOptions = {}) {
    this.#deps = deps
    this.#createRequest = create
    this.#options = options
    this.#history = new WatchHistory(create, options.baseline)
    const isContinuation = options.baseline !== undefined
    this.#position = new WatchPosition(BigInt(create.start_revision ?? '0'), { isContinuation })
  }

  async requestProgress(): Promise<void> {
    const subscription = this.#phase === 'running' ? this.#subscription : undefined
    this.#isProgressDeferred = subscription === undefined || subscription.hasEnded
    if (subscription === undefined || subscription.hasEnded) return
    subscription.pendingProgressCount++
    this.#stream?.requestProgress()
  }

  async fetchServerBugs(): Promise<ServerBugs | undefined> {
    return this.#phase === 'running' ? this.#stream?.fetchBugs() : undefined
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, undefined> {
    const { calls } = this.#deps.pool
    const controller = calls.createController(this.#options.signal)
    const { signal } = controller
    // The stream is released at once, because the consumer may never ask for another response.
    signal.addEventListener('abort', () => this.#releaseStream(), { once: true })
    try {
      while (!signal.aborted) {
        const response = await (this.#phase === 'running'
          ? this.#receive(signal)
          : this.#start(signal))
        if (response === undefined) continue
        yield response
        if (response.canceled) return
      }
    } finally {
      controller.abort()
    }
  }

  /** Like `#receive` and `#recover`, it returns the response for the consumer, if there is one. */
  async #start(signal: AbortSignal): Promise<WatchResponse | undefined> {
    const { clock } = this.#deps.pool.calls
    const silentAtMs = clock.now() + this.#timeoutMs - timerSlackMs
    try {
      const created = await this.#subscribe(signal)
      return signal.aborted ? undefined : created
    } catch (error) {
      return this.#recover(error, { signal, wasSilent: clock.now() >= silentAtMs })
    }
  }

  async #receive(signal: AbortSignal): Promise<WatchResponse | undefined> {
    try {
      const delivery = await this.#subscription?.next()
      if (delivery !== undefined) return this.#accept(delivery)
      this.#phase = 'subscribing'
      return undefined
    } catch (error) {
      return this.#recover(error, { signal, wasSilent: false })
    }
  }

  async #recover(
    error: unknown,
    { signal, wasSilent }: { signal: AbortSignal; wasSilent: boolean },
  ): Promise<WatchResponse | undefined> {
    if (signal.aborted) return undefined
    const { calls } = this.#deps.pool
    const cause = causeOfFailure(error)
    this.#releaseStream()
    const decision = decideResume(error, this.#options)
    if (decision === 'throw') throw calls.convertError(cause)
    if (decision === 'cancel' || (decision === 'resumeIfTransient' && !calls.recoverStream(cause)))
      return canceledResponse(calls.convertError(cause))
    // Each watch of the failed stream draws one of two new groups.
    if (decision === 'resumeApart') this.#group += calls.random.below(2)
    if (wasSilent) {
      this.#proxyCheck ??= new ProxyTokenCheck(calls, this.#deps.kv, this.#createRequest.key)
      this.#proxyCheck.recordSilence(signal)
    }
    this.#isInterrupted = true
    this.#options.onInterrupt?.(calls.convertError(cause))
    await this.#backOff(signal)
    return undefined
  }

  /**
   * Starts a subscription at the current position. Returns the response to deliver first, if there
   * is one: the first `created` response, or the one that ends the watch.
   */
  async #subscribe(signal: AbortSignal): Promise<WatchResponse | undefined> {
    const { pool } = this.#deps
    const position = this.#position
    while (!signal.aborted) {
      this.#stream ??= pool.acquire(this.#group)
      const stream = this.#stream
      const startsEarly = this.#distrustsCompaction && position.isContinuation
      const start = position.nextRevision - (startsEarly ? 1n : 0n)
      const created = (await this.#startSubscription(stream, start).next())?.response
      if (created === undefined) continue
      if (created.canceled) return created
      const revision = BigInt(created.header?.revision ?? '0')
      const catchesUp = start > 0n && start <= revision
      const bugs = catchesUp ? await this.#unlessAborted(stream.fetchBugs(), signal) : undefined
      const isAtRisk = bugs?.hidesCompaction === true
      this.#distrustsCompaction ||= isAtRisk
      if (isAtRisk && position.isContinuation && !startsEarly) continue
      const compaction = isAtRisk ? await this.#checkCompaction(created, start, signal) : undefined
      if (compaction !== undefined && this.#skipCompaction(compaction)) continue
      const header = isEchoedHeader(created.header, start) ? undefined : created.header
      await this.#checkHistory(header, signal)
      // As etcd does, report the creation first and the compaction after it.
      if (compaction !== undefined) this.#subscription?.replaceBacklog(compaction)
      this.#recordResponse({ ...created, header })
      return this.#acceptCreated(created, revision)
    }
    return undefined
  }

  #releaseStream(): void {
    this.#closeSubscription()
    if (this.#stream !== undefined) this.#deps.pool.release(this.#stream)
    this.#stream = undefined
    this.#isHistoryChecked = false
    this.#distrustsCompaction = false
    this.#mergeGuard = new MergeGuard()
  }

  #startSubscription(stream: SharedStream, start: bigint): Subscription {
    this.#closeSubscription()
    this.#subscription = stream.subscribe(
      { ...this.#createRequest, start_revision: String(start), progress_notify: true },
      { timeoutMs: this.#timeoutMs, maxProgressIntervalMs: this.#options.maxProgressIntervalMs },
    )
    return this.#subscription
  }

  #closeSubscription(): void {
    if ((this.#subscription?.pendingProgressCount ?? 0) > 0) this.#isProgressDeferred = true
    if (this.#subscription?.isSuspended) this.#isReaderBehind = true
    this.#subscription?.close()
    this.#subscription = undefined
    this.#phase = 'subscribing'
  }

  #unlessAborted<T>(pending: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    return waitAtMost(pending, { clock: this.#deps.pool.calls.clock, ms: undefined, signal })
  }

  get #timeoutMs(): number {
    return attemptTimeoutMs(this.#failureCount + 1)
  }

  /**
   * Throws an EtcdError if the cluster was restored. The check follows the creation of the watch,
   * so that no restore can happen between the two without breaking the stream.
   */
  async #checkHistory(header: ResponseHeader | undefined, signal: AbortSignal): Promise<void> {
    const { pool, kv, disconnectCount } = this.#deps
    if (this.#isHistoryChecked) return
    const isFirst = !this.#isCreatedDelivered && this.#failureCount === 0
    const isSuspect = header === undefined || this.#history.contradicts(header)
    const isUninterrupted = isFirst && pool.getDisconnectCount() === disconnectCount
    if (!isUninterrupted || isSuspect) {
      const options = { signal, deadlineMs: this.#timeoutMs }
      const read: ReadRange = (request) => kv.range(request, options)
      const check = pool.runCheck(
        async () =>
          (await this.#history.hasChanged(this.#position.nextRevision - 1n, header, read)) ||
          (await this.#options.confirmHistory?.(read)) === false,
      )
      if (await this.#unlessAborted(check, signal)) throw new EtcdError('historyChanged')
    }
    this.#isHistoryChecked = true
  }

  /**
   * Returns the response that reports a compaction past `revision`, if there was one. The server
   * may omit that response when many watches resume at once (etcd#17529).
   */
  async #checkCompaction(
    created: WatchResponse,
    revision: bigint,
    signal: AbortSignal,
  ): Promise<WatchResponse | undefined> {
    const { pool } = this.#deps
    const { key } = this.#createRequest
    const stream = this.#stream
    const options = { signal, deadlineMs: this.#timeoutMs }
    try {
      const check = pool.runCheck(() => {
        const query = { key, revision, knownCompactRevision: stream?.compactRevision }
        return throwIfCompacted(pool.calls, query, options)
      })
      await this.#unlessAborted(check, signal)
      return undefined
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error
      const compact_revision = String(error.compactRevision)
      const header = { ...created.header, revision: '0' }
      return WatchResponse.fromPartial({ header, canceled: true, compact_revision })
    }
  }

  /**
   * Returns whether the watch can continue in spite of the compaction that a response reports. An
   * old server cannot confirm progress, so an idle watch then resumes after the revision up to
   * which `ProgressTracker` presumes that there was no event.
   */
  #skipCompaction({ compact_revision }: WatchResponse): boolean {
    if (compact_revision === '0' || !this.#position.skipTo(BigInt(compact_revision))) return false
    // The check also finds most changes that the watch would miss if the presumption were wrong.
    this.#isHistoryChecked = false
    return true
  }

  #acceptCreated(created: WatchResponse, revision: bigint): WatchResponse | undefined {
    this.#position.recordCreation(revision)
    this.#phase = 'running'
    if (this.#isProgressDeferred) void this.requestProgress()
    const isFirst = !this.#isCreatedDelivered
    if (!isFirst && this.#isInterrupted) this.#options.onResume?.(this.#position.nextRevision - 1n)
    this.#isCreatedDelivered = true
    this.#isInterrupted = false
    return isFirst ? { ...created, watch_id: watchId } : undefined
  }

  /** Updates the position, and returns the response for the consumer, if there is one. */
  #accept({ response, progress, isRequested }: Delivery): WatchResponse | undefined {
    const position = this.#position
    if (progress !== undefined) {
      position.recordProgress(progress)
      this.#isReaderBehind = false
      this.#recordResponse(response)
      const isUsable = progress.confirmedRevision !== undefined || !this.#options.needsExactProgress
      return isRequested && isUsable ? response : undefined
    }
    response.watch_id = watchId
    if (response.canceled) return this.#acceptCancellation(response)
    if (response.events.length > 0) return this.#acceptEvents(response)
    const revision = BigInt(response.header?.revision ?? '0')
    const isOutdated = revision + 1n < position.nextRevision
    position.recordProgress({ confirmedRevision: revision })
    this.#recordResponse(response)
    return this.#createRequest.progress_notify && !isOutdated ? response : undefined
  }

  #acceptCancellation(response: WatchResponse): WatchResponse | undefined {
    if (this.#skipCompaction(response)) return undefined
    const wasSlow = this.#isReaderBehind || this.#subscription?.hasPausedStream
    if (wasSlow && response.compact_revision !== '0') markCausedBySlowReader(response)
    return response
  }

  #acceptEvents(response: WatchResponse): WatchResponse | undefined {
    // The next batch is as much at risk as the first, so it gets a subscription of its own.
    if (this.#distrustsCompaction && isFullBatch(response)) this.#subscription?.close()
    if (this.#mayLoseBacklog(response)) this.#subscription?.close()
    response.events = this.#position.acceptEvents(response.events)
    if (!this.#options.decodesLate)
      response.events = response.events.map((event) =>
        event instanceof LazyEvent ? event.decode() : event,
      )
    this.#recordResponse(response)
    if (isKineHeader(response.header))
      response.events = correctKineEvents(response.events, this.#createRequest)
    return response.events.length > 0 ? response : undefined
  }

  #mayLoseBacklog({ events, header }: WatchResponse): boolean {
    if (!this.#stream?.knownBugs?.isGrpcProxy) return false
    return this.#mergeGuard.needsRestart({
      from: Number(this.#position.nextRevision),
      last: Number(revisionOf(events.at(-1))),
      revision: Number(header?.revision),
    })
  }

  #recordResponse(response: WatchResponse): void {
    this.#failureCount = 0
    this.#proxyCheck = undefined
    this.#history.record(response)
    this.#options.onResponse?.()
  }

  async #backOff(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps.pool.calls
    const ms = backoffMs(reconnectBackoff, ++this.#failureCount)
    // Ignore an abort here, because the loop of the iterator checks the signal.
    await pause({ clock }, withJitter(ms, random), { signal }).catch(() => {})
  }
}

/** The ID that the consumer sees, whatever the IDs of the subscriptions. */
const watchId = '0'

/**
 * Returns whether a `created` header says nothing about the cluster. When etcd's gRPC proxy adds a
 * watch to one that it already has, it sends a header with only the requested start revision.
 */
const isEchoedHeader = (header: ResponseHeader | undefined, start: bigint): boolean =>
  header?.cluster_id === '0' && header.member_id === '0' && header.revision === String(start)

/** Returns whether the server may have cut a response short, and has more events to send. */
function isFullBatch({ events, header }: WatchResponse): boolean {
  if (events.length < revisionsPerBatch) return false
  const last = revisionOf(events.at(-1))
  const span = last - revisionOf(events[0]) + 1n
  return span >= revisionsPerBatch && last < BigInt(header?.revision ?? '0')
}

/** Converts a stream failure into the final, `canceled` response of the watch. */
function canceledResponse(error: unknown): WatchResponse {
  if (!(error instanceof RpcError || error instanceof EtcdError)) throw error
  const fields = { canceled: true, watch_id: '-1', cancel_reason: error.message }
  return withFailedLogin(WatchResponse.fromPartial(fields), statusOf(error))
}
