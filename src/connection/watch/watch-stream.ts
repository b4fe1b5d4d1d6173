// This module implements a watch that survives reconnects. When the stream breaks, a new one starts
// after the last event received, so every event is delivered exactly once.
//
// The difficulty is choosing that start revision. A response header has the store's revision at the
// time when the response was built. While a watch catches up, that is ahead of events that are
// still to come, so the header of a response with events is never used:
//
//     the store is at revision 5000, and the watch starts at 1
//     response: header 5000, events 1 … 1000      resume at 1001, not at 5001
//
// All events of a revision are in one response (fragments are joined here), so the last event's
// revision + 1 is safe. The header is safe in two responses without events: the `created` response
// of a watch without a start revision, and a progress notification with this watch's ID, which the
// server sends only when no events are pending.
//
// The server sends such a notification every ten minutes, but history may be compacted every five,
// so the watch also requests progress itself in order to stay resumable. The reply has watch ID -1,
// and servers before 3.4.25 send it while events are still pending. Its revision is therefore
// trusted only when another reply arrives at least a second later, by which time those events have
// arrived too.
//
// A new stream delivers nothing until `WatchHistory` has checked that the cluster was not restored
// in the meantime. If it was, the watch ends with a `canceled` response.

import type { Timer } from '../../platform/clock.js'
import { WatchRequest, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { decodeLazyWatchResponse } from '../../protocol/etcd/watch-response.js'
import { RpcError } from '../../protocol/grpc/status.js'
import type { CallStream, Calls } from '../calls.js'
import type { KvClient } from '../codecs.js'
import type { Watch, WatchCreate, WatchOptions } from '../connection.js'
import { cancellationStatus } from '../errors.js'
import { classifyFailure } from '../failure-rules.js'
import { attemptTimeoutMs, pause, withJitter } from '../retry.js'
import { WatchHistory } from './watch-history.js'

const watchPath = '/etcdserverpb.Watch/Watch'

/**
 * The backoff between streams that fail immediately doubles up to this limit, to avoid flooding a
 * dead server.
 */
const maxBackoffMs = 1000
const minBackoffMs = 10

/**
 * The interval between progress requests is a thirtieth of the time since the watch started, but at
 * least `minProgressIntervalMs` and at most `WatchOptions.maxProgressIntervalMs`.
 */
const minProgressIntervalMs = 1000
const defaultMaxProgressIntervalMs = 60_000

/**
 * The `watch_id` of responses that belong to no single watch: a rejected create, or requested
 * progress.
 */
const noWatchId = '-1'

interface WatchDeps {
  calls: Calls
  kv: KvClient
  /** Returns whether a network connection was lost since the consumer requested the watch. */
  hasDisconnected(): boolean
}

export function createWatch(
  deps: WatchDeps,
  create: WatchCreate,
  options: WatchOptions = {},
): Watch {
  const session = new WatchSession(deps, create, options)
  return {
    [Symbol.asyncIterator]: () => session.responses(),
    requestProgress: () => session.requestProgress(),
  }
}

class WatchSession {
  readonly #calls: Calls
  readonly #createRequest: WatchCreate
  readonly #kv: KvClient
  readonly #hasDisconnected: () => boolean
  readonly #options: WatchOptions
  readonly #history: WatchHistory
  readonly #decode: (message: Buffer) => WatchResponse
  #stream: CallStream | undefined
  /** The watch ID on the current stream, or undefined until the server has created the watch. */
  #watchId: string | undefined
  /**
   * The first revision that the consumer has not seen. 0 means from now, until the server reports
   * its revision.
   */
  #nextRevision: bigint
  /** Whether the consumer has received the `created` response, which is delivered only once. */
  #isCreatedDelivered = false
  /** Whether a progress request is waiting for the watch to be created. */
  #isProgressDeferred = false
  /** The number of the consumer's progress requests that have no response yet. */
  #pendingProgressCount = 0
  /** The revision and arrival time of the last requested progress notification. */
  #lastProgress: { revision: bigint; receivedAt: number } | undefined
  /** The number of streams that have ended since the server last responded to this watch. */
  #failureCount = 0
  readonly #startedAtMs: number

  constructor(
    { calls, kv, hasDisconnected }: WatchDeps,
    create: WatchCreate,
    options: WatchOptions,
  ) {
    this.#calls = calls
    this.#kv = kv
    this.#hasDisconnected = hasDisconnected
    this.#startedAtMs = calls.clock.now()
    this.#createRequest = create
    this.#options = options
    this.#history = new WatchHistory(create, options.baseline)
    this.#decode = options.decodesLate
      ? decodeLazyWatchResponse
      : (message) => WatchResponse.decode(message)
    this.#nextRevision = BigInt(create.start_revision ?? '0')
  }

  async requestProgress(): Promise<void> {
    const stream = this.#watchId === undefined ? undefined : this.#stream
    try {
      if (stream === undefined) this.#isProgressDeferred = true
      else {
        this.#pendingProgressCount++
        await stream.write(progressRequest)
      }
    } catch {
      // The stream broke, so the next stream sends the request.
      this.#isProgressDeferred = true
    }
  }

  async *responses(): AsyncGenerator<WatchResponse, void, undefined> {
    const controller = this.#calls.createController(this.#options.signal)
    const { signal } = controller
    try {
      while (!signal.aborted) {
        let stream: CallStream | undefined
        try {
          stream = await this.#calls.stream(watchPath, { signal, needsLeader: true })
          // A watch ends properly only with a `canceled` response. A stream that just ends is
          // treated as broken.
          if (yield* this.#readStream(stream, signal)) return
        } catch (error) {
          if (signal.aborted) return
          if (!stream?.reportFailure(error) && !this.#mayResume(error)) {
            yield canceledResponse(this.#calls.convertError(error))
            return
          }
        }
        this.#options.onInterrupt?.()
        await this.#backOff(signal)
      }
    } finally {
      controller.abort()
    }
  }

  /** Yields the responses of one stream. Returns true after the watch's final response. */
  async *#readStream(
    stream: CallStream,
    signal: AbortSignal,
  ): AsyncGenerator<WatchResponse, boolean, undefined> {
    this.#stream = stream
    this.#watchId = undefined
    this.#pendingProgressCount = 0
    this.#lastProgress = undefined
    const fragments: WatchResponse[] = []
    const progressTimer = this.#scheduleProgressRequests(stream)
    const timeoutMs = attemptTimeoutMs(this.#failureCount + 1)
    // A restored cluster may never respond to a token from before the restore.
    const createTimer = stream.hasToken
      ? this.#calls.clock.after(timeoutMs, () => stream.abandon())
      : undefined
    try {
      const create = { ...this.#createRequest, start_revision: this.#nextRevision.toString() }
      // The write is not awaited: it only waits for buffer space, and a failure surfaces in the
      // iteration.
      stream.write(encodeCreateRequest({ ...create, progress_notify: true })).catch(() => {})
      for await (const bytes of stream) {
        const fragment = this.#decode(bytes)
        fragments.push(fragment)
        if (fragment.fragment) continue
        const response = joinFragments(fragments.splice(0))
        if (response.created) {
          createTimer?.cancel()
          if (!response.canceled) await this.#checkHistory(response, { signal, timeoutMs })
          else if (stream.reportFailure(cancellationStatus(response))) return false
        }
        if (!this.#isForThisWatch(response)) continue
        if (!response.canceled) this.#recordResponse(response)
        if (isProgress(response) && !this.#isRequestedProgress(response)) continue
        if (!response.created || response.canceled) yield response
        else if (this.#handleCreated(response)) yield response
        if (response.canceled) return true
      }
      return false
    } finally {
      createTimer?.cancel()
      progressTimer.cancel()
      this.#stream = undefined
      stream.cancel()
    }
  }

  /**
   * Throws an EtcdError if the cluster was restored. The check follows the creation of the watch,
   * so that no restore can happen between the two without breaking the stream.
   */
  async #checkHistory(
    { header }: WatchResponse,
    { signal, timeoutMs }: { signal: AbortSignal; timeoutMs: number },
  ): Promise<void> {
    const isUninterrupted = this.#failureCount === 0 && !this.#hasDisconnected()
    if (isUninterrupted && !this.#history.contradicts(header)) return
    const hasChanged = await this.#history.hasChanged(this.#nextRevision - 1n, (request) =>
      this.#kv.range(request, { signal, deadlineMs: timeoutMs }),
    )
    if (hasChanged) throw new EtcdError('historyChanged')
  }

  #recordResponse(response: WatchResponse): void {
    this.#failureCount = 0
    this.#history.record(response)
    this.#updateNextRevision(response)
    this.#options.onResponse?.()
  }

  /** Records the watch ID, and returns whether the response should be delivered to the consumer. */
  #handleCreated(created: WatchResponse): boolean {
    this.#watchId = created.watch_id
    if (this.#isProgressDeferred) {
      this.#isProgressDeferred = false
      void this.requestProgress()
    }
    const isFirst = !this.#isCreatedDelivered
    if (!isFirst) this.#options.onResume?.(this.#nextRevision - 1n)
    this.#isCreatedDelivered = true
    return isFirst
  }

  #isForThisWatch(response: WatchResponse): boolean {
    return (
      response.created || response.watch_id === this.#watchId || response.watch_id === noWatchId
    )
  }

  #scheduleProgressRequests(stream: CallStream): Pick<Timer, 'cancel'> {
    const { maxProgressIntervalMs = defaultMaxProgressIntervalMs } = this.#options
    const { clock } = this.#calls
    let timer: Timer | undefined
    const schedule = (): void => {
      const intervalMs = (clock.now() - this.#startedAtMs) / 30
      timer = clock.after(
        Math.min(maxProgressIntervalMs, Math.max(minProgressIntervalMs, intervalMs)),
        () => {
          stream.write(progressRequest).catch(() => {})
          schedule()
        },
      )
    }
    schedule()
    return { cancel: () => timer?.cancel() }
  }

  /**
   * Returns whether the consumer requested this progress notification, with `progress_notify` or
   * `requestProgress()`. For a response to `requestProgress()`, it also decrements
   * `#pendingProgressCount`.
   */
  #isRequestedProgress({ watch_id }: WatchResponse): boolean {
    if (watch_id !== noWatchId) return this.#createRequest.progress_notify === true
    if (this.#pendingProgressCount === 0) return false
    this.#pendingProgressCount--
    return true
  }

  /** Moves `#nextRevision` forward as far as the response proves to be safe. */
  #updateNextRevision(response: WatchResponse): void {
    const last = response.events.at(-1)?.kv
    const revision = BigInt(response.header?.revision ?? '0')
    if (last !== undefined) this.#nextRevision = BigInt(last.mod_revision) + 1n
    else if (response.created)
      this.#nextRevision = this.#nextRevision === 0n ? revision + 1n : this.#nextRevision
    else if (response.watch_id !== noWatchId) this.#advanceTo(revision)
    else {
      const receivedAt = this.#calls.clock.now()
      const previous = this.#lastProgress
      if (previous !== undefined && receivedAt - previous.receivedAt < minProgressIntervalMs) return
      if (previous !== undefined) this.#advanceTo(previous.revision)
      this.#lastProgress = { revision, receivedAt }
    }
  }

  /** Records that all events up to `revision` have been received. */
  #advanceTo(revision: bigint): void {
    if (revision >= this.#nextRevision) this.#nextRevision = revision + 1n
  }

  #mayResume(error: unknown): boolean {
    if (classifyFailure(error) === 'noLeader' && !this.#options.waitsForLeader) return false
    return this.#calls.recoverStream(error)
  }

  async #backOff(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#calls
    const ms = Math.min(minBackoffMs * 2 ** this.#failureCount++, maxBackoffMs)
    // Ignore an abort here, because the loop in `responses` checks the signal.
    await pause({ clock }, withJitter(ms, random), { signal }).catch(() => {})
  }
}

const progressRequest = WatchRequest.encode({ progress_request: {} }).finish()

const isProgress = ({ created, canceled, events }: WatchResponse): boolean =>
  !created && !canceled && events.length === 0

const encodeCreateRequest = (create: WatchCreate): Uint8Array =>
  WatchRequest.encode(WatchRequest.fromPartial({ create_request: create })).finish()

/** Joins the fragments of one response. */
function joinFragments(fragments: readonly WatchResponse[]): WatchResponse {
  const [first] = fragments
  if (first === undefined) throw new Error('a response must have at least one fragment')
  if (fragments.length === 1) return first
  return { ...first, fragment: false, events: fragments.flatMap(({ events }) => events) }
}

/** Converts a stream failure into the final, `canceled` response of the watch. */
function canceledResponse(error: unknown): WatchResponse {
  if (!(error instanceof RpcError || error instanceof EtcdError)) throw error
  return WatchResponse.fromPartial({ canceled: true, watch_id: '-1', cancel_reason: error.message })
}
