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

import type { Timer } from '../platform/clock.js'
import { WatchRequest, WatchResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { decodeLazyWatchResponse } from '../protocol/etcd/watch-response.js'
import type { ClientStream } from '../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { Calls } from './calls.js'
import type { Watch, WatchCreate, WatchOptions } from './connection.js'
import { pause, withJitter } from './retry.js'

const watchPath = '/etcdserverpb.Watch/Watch'

/**
 * The backoff between streams that fail immediately doubles up to this limit, to avoid flooding a
 * dead server.
 */
const maxBackoffMs = 1000
const minBackoffMs = 10

/**
 * The interval between progress requests is a thirtieth of the time since the watch started, but at
 * least `minProgressIntervalMs` and at most `maxProgressIntervalMs`.
 */
const minProgressIntervalMs = 1000
const maxProgressIntervalMs = 60_000

/**
 * The `watch_id` of responses that belong to no single watch: a rejected create, or requested
 * progress.
 */
const noWatchId = '-1'

export function createWatch(calls: Calls, create: WatchCreate, options: WatchOptions = {}): Watch {
  const session = new WatchSession(calls, create, options)
  return {
    [Symbol.asyncIterator]: () => session.responses(),
    requestProgress: () => session.requestProgress(),
  }
}

class WatchSession {
  readonly #calls: Calls
  readonly #createRequest: WatchCreate
  /**
   * Aborted when the caller cancels or the connection closes. The watch is not resumed after that.
   */
  readonly #signal: AbortSignal
  readonly #waitsForLeader: boolean
  readonly #onResume: ((revision: bigint) => void) | undefined
  readonly #decode: (message: Buffer) => WatchResponse
  #stream: ClientStream | undefined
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
  #backoffMs = minBackoffMs
  readonly #startedAtMs: number

  constructor(
    calls: Calls,
    create: WatchCreate,
    { signal, waitsForLeader, decodesLate, onResume }: WatchOptions,
  ) {
    this.#calls = calls
    this.#startedAtMs = calls.clock.now()
    this.#createRequest = create
    this.#signal = calls.signal(signal)
    this.#waitsForLeader = waitsForLeader === true
    this.#onResume = onResume
    this.#decode = decodesLate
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
    while (!this.#signal.aborted) {
      try {
        // A watch ends properly only with a `canceled` response. A stream that just ends is treated
        // as broken.
        if (yield* this.#readStream()) return
      } catch (error) {
        if (this.#signal.aborted) return
        if (!(await this.#mayResume(error))) {
          yield canceledResponse(this.#calls.convertError(error, { signal: this.#signal }))
          return
        }
      }
      await this.#backOff()
    }
  }

  /** Yields the responses of one stream. Returns true after the watch's final response. */
  async *#readStream(): AsyncGenerator<WatchResponse, boolean, undefined> {
    const stream = this.#calls.stream(watchPath, { signal: this.#signal, needsLeader: true })
    this.#stream = stream
    this.#watchId = undefined
    this.#pendingProgressCount = 0
    this.#lastProgress = undefined
    const fragments: WatchResponse[] = []
    const progressTimer = this.#scheduleProgressRequests(stream)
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
        if (response.created && response.canceled && (await this.#renewTokenIfRejected(response)))
          return false
        if (!this.#isForThisWatch(response)) continue
        this.#updateNextRevision(response)
        if (isProgress(response) && !this.#isRequestedProgress(response)) continue
        if (!response.created || response.canceled) yield response
        else if (this.#handleCreated(response)) yield response
        if (response.canceled) return true
      }
      return false
    } finally {
      progressTimer.cancel()
      this.#stream = undefined
      stream.cancel()
    }
  }

  /** Records the watch ID, and returns whether the response should be delivered to the consumer. */
  #handleCreated(created: WatchResponse): boolean {
    this.#watchId = created.watch_id
    if (this.#isProgressDeferred) {
      this.#isProgressDeferred = false
      void this.requestProgress()
    }
    const isFirst = !this.#isCreatedDelivered
    if (!isFirst) this.#onResume?.(this.#nextRevision - 1n)
    this.#isCreatedDelivered = true
    return isFirst
  }

  #isForThisWatch(response: WatchResponse): boolean {
    return (
      response.created || response.watch_id === this.#watchId || response.watch_id === noWatchId
    )
  }

  #scheduleProgressRequests(stream: ClientStream): Pick<Timer, 'cancel'> {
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
    if (response.canceled) return
    // The server is responding, so reset the backoff.
    this.#backoffMs = minBackoffMs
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

  /**
   * Returns true if the create was rejected because of the token and the token has now been
   * renewed.
   */
  async #renewTokenIfRejected(response: WatchResponse): Promise<boolean> {
    const [, details] = /^rpc error: code = \w+ desc = (.*)$/s.exec(response.cancel_reason) ?? []
    if (details === undefined) return false
    return this.#calls.renewToken(new RpcError(Status.unauthenticated, details))
  }

  async #mayResume(error: unknown): Promise<boolean> {
    if (!(error instanceof RpcError)) return false
    const code = etcdErrorCode(error.details)
    if (code === 'noLeader' && !this.#waitsForLeader) return false
    if (code !== undefined) this.#calls.switchAddress()
    if (resumableCodes.has(error.code)) return true
    return this.#calls.renewToken(error)
  }

  async #backOff(): Promise<void> {
    const { clock, random } = this.#calls
    const ms = withJitter(this.#backoffMs, random)
    this.#backoffMs = Math.min(this.#backoffMs * 2, maxBackoffMs)
    // Ignore an abort here, because the loop in `responses` checks the signal.
    await pause({ clock }, ms, { signal: this.#signal }).catch(() => {})
  }
}

/** The status codes with which a stream ends when its connection or server is lost. */
const resumableCodes: ReadonlySet<number> = new Set([
  Status.unavailable,
  Status.internal,
  Status.canceled,
  Status.aborted,
])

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
