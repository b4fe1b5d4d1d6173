// watch-stream.ts: one watch that outlives its connections. Each time the stream breaks another
// one is opened that starts behind the last event seen, so that none is lost and none comes twice.
//
// Where to start again is the whole art. The header of an answer tells the store's revision when
// the answer was built; while a watch catches up with history that is ahead of events still to
// come, so it is never used for answers with events:
//
//     store at 5000, watch from 1
//     answer: header 5000, events 1 … 1000      start again at 1001, not at 5001
//
// Events of one revision come in one answer (its fragments are joined here), so the last event's
// revision + 1 is safe. Without events two answers are safe: the first one of a watch from "now",
// and a progress notification that names this watcher, which the server sends only when nothing
// is on its way. It does so every ten minutes, and history may be compacted every five: a watch
// asks by itself, so that it need not begin anew after a break. The answer names no watcher (-1),
// and servers before 3.4.25 send it while events are still to come. So what it says counts once the
// next one is here: by then those have come, too.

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

/** Pauses between streams that break at once double up to this: a dead server is not hammered. */
const maxBackoffMs = 1000
const minBackoffMs = 10

/** How often a watch asks how far it is: a thirtieth of its age, within these limits. */
const minProgressIntervalMs = 1000
const maxProgressIntervalMs = 60_000

/** watch_id of an answer that is about no one watcher: a refused create, a requested progress. */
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
  readonly #create: WatchCreate
  /** Of the caller and of the connection: with neither is there anything to resume for. */
  readonly #signal: AbortSignal
  readonly #waitsForLeader: boolean
  readonly #onResume: ((revision: bigint) => void) | undefined
  readonly #decode: (message: Buffer) => WatchResponse
  #stream: ClientStream | undefined
  /** The watcher's id on the current stream; undefined until the server has created it. */
  #watchId: string | undefined
  /** First revision that the consumer has not seen; 0: from now, and "now" is not settled yet. */
  #nextRevision: bigint
  /** The consumer has had its created answer; it gets no second one. */
  #isCreatedDelivered = false
  /** A progress request that came while there was no watcher to ask for. */
  #isProgressDeferred = false
  /** Progress requests of the consumer that the stream has not answered. */
  #pendingProgressCount = 0
  /** What the last answer without a watcher said, and when. */
  #lastProgress: { revision: bigint; receivedAt: number } | undefined
  #backoffMs = minBackoffMs
  readonly #startedMs: number

  constructor(
    calls: Calls,
    create: WatchCreate,
    { signal, waitsForLeader, decodesLate, onResume }: WatchOptions,
  ) {
    this.#calls = calls
    this.#startedMs = calls.clock.now()
    this.#create = create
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
      // The stream broke: the one that takes its place asks.
      this.#isProgressDeferred = true
    }
  }

  async *responses(): AsyncGenerator<WatchResponse, void, undefined> {
    while (!this.#signal.aborted) {
      try {
        // A watch that ended properly had its last answer; a stream that only ended is broken.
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

  /** Yields the answers of one stream; returns true after the watch's last answer. */
  async *#readStream(): AsyncGenerator<WatchResponse, boolean, undefined> {
    const stream = this.#calls.stream(watchPath, { signal: this.#signal, needsLeader: true })
    this.#stream = stream
    this.#watchId = undefined
    this.#pendingProgressCount = 0
    this.#lastProgress = undefined
    const fragments: WatchResponse[] = []
    const progressTimer = this.#scheduleProgressRequests(stream)
    try {
      const create = { ...this.#create, start_revision: this.#nextRevision.toString() }
      // Not awaited: it resolves when there is room, and a failure shows in the iteration.
      stream.write(encodeCreateRequest({ ...create, progress_notify: true })).catch(() => {})
      for await (const bytes of stream) {
        const fragment = this.#decode(bytes)
        fragments.push(fragment)
        if (fragment.fragment) continue
        const response = joinFragments(fragments.splice(0))
        if (response.created && response.canceled && (await this.#renewTokenIfRejected(response)))
          return false
        if (!this.#isForThisWatch(response)) continue
        this.#advance(response)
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

  /** Notes the watcher's id; whether the consumer is to hear of it. */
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
      const intervalMs = (clock.now() - this.#startedMs) / 30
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

  /** Whether the consumer asked for this progress answer. */
  #isRequestedProgress({ watch_id }: WatchResponse): boolean {
    if (watch_id !== noWatchId) return this.#create.progress_notify === true
    if (this.#pendingProgressCount === 0) return false
    this.#pendingProgressCount--
    return true
  }

  #advance(response: WatchResponse): void {
    if (response.canceled) return
    // The server was reached and serves: the next break is a new story.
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

  /** Nothing up to this revision is missing. */
  #advanceTo(revision: bigint): void {
    if (revision >= this.#nextRevision) this.#nextRevision = revision + 1n
  }

  /** A create that was refused for its token, which is a new one now. */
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
    // Aborted meanwhile: the loop sees it.
    await pause({ clock }, ms, { signal: this.#signal }).catch(() => {})
  }
}

/** How a stream ends when its connection or its server goes away. */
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

/** The one answer that the server cut into pieces. */
function joinFragments(fragments: readonly WatchResponse[]): WatchResponse {
  const [first] = fragments
  if (first === undefined) throw new Error('an answer has at least one piece')
  if (fragments.length === 1) return first
  return { ...first, fragment: false, events: fragments.flatMap(({ events }) => events) }
}

/** A failure of the stream as the last answer of the watch. */
function canceledResponse(error: unknown): WatchResponse {
  if (!(error instanceof RpcError || error instanceof EtcdError)) throw error
  return WatchResponse.fromPartial({ canceled: true, watch_id: '-1', cancel_reason: error.message })
}
