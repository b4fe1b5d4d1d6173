// `SharedStream` carries any number of watches on one gRPC stream, because servers and proxies
// limit the streams of a connection. It hands each response to its `Subscription`, and waits for a
// slow reader only while no other watch would be delayed. It never reconnects: when it fails, all
// of its subscriptions end with the error.

import { OperatingError } from '../../../platform/operating-error.js'
import type { Timer } from '../../../platform/time/clock.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { decodeLazyWatchResponse } from '../../../protocol/etcd/watch-response.js'
import { RpcError, Status } from '../../../protocol/grpc/status.js'
import type { WatchCreate } from '../../connection.js'
import type { CallStream, Calls } from '../../contracts/calls.js'
import type { ServerBugs } from '../../contracts/watch.js'
import { cancellationStatus } from '../../errors.js'
import { revisionOf } from '../restore/baseline.js'
import { detectGrpcProxy } from '../workarounds/server-bugs.js'
import { type CreationMark, ProgressTracker } from './progress-tracker.js'
import { type BacklogTotal, Subscription } from './subscription.js'
import { type CreateRequest, WatchRequests } from './watch-requests.js'

/**
 * The `watch_id` of responses that belong to no watch: a rejected create, or requested progress.
 */
const noWatchId = '-1'

/**
 * The interval between progress requests is a thirtieth of the time since a watch was last added,
 * but at least `minProgressIntervalMs` and at most the lowest `maxProgressIntervalMs` of a watch.
 */
const minProgressIntervalMs = 1000
const defaultMaxProgressIntervalMs = 60_000

/** A stream that has never responded may be on a slow network, so it gets at least this long. */
const firstResponseTimeoutMs = 30_000

/** The error with which the subscriptions of a stream end. */
export class StreamFailure extends OperatingError {
  readonly code = 'watchStreamFailed'
  /** Whether a new stream may succeed. */
  readonly isRecoverable: boolean
  /** Whether the stream carried several watches, any of which may have caused the failure. */
  readonly wasShared: boolean

  constructor(cause: unknown, facts: { isRecoverable: boolean; wasShared: boolean }) {
    super('the watch stream has failed', { cause })
    this.isRecoverable = facts.isRecoverable
    this.wasShared = facts.wasShared
  }
}

export interface SharedStreamDeps {
  readonly calls: Calls
  readonly backlogTotal: BacklogTotal
  fetchBugs(memberId: string | undefined): Promise<ServerBugs>
}

export interface SubscribeOptions {
  /** How long the stream may be silent while the watch waits for its `created` response. */
  readonly timeoutMs: number
  readonly maxProgressIntervalMs?: number | undefined
}

interface Creation extends SubscribeOptions {
  readonly subscription: Subscription
  /** Whether it replaces the subscription's running watch; see `#replaceFutureWatches`. */
  readonly isReplacement?: boolean
  /** The number of progress requests before the create request, once that has been sent. */
  requestCount?: number
}

interface RunningWatch extends CreationMark {
  readonly subscription: Subscription
  readonly maxProgressIntervalMs: number
  /** The start revision, until the watch has been considered for a replacement. */
  startRevision: bigint
}

export class SharedStream {
  readonly #deps: SharedStreamDeps
  readonly #controller: AbortController
  readonly #progress = new ProgressTracker()
  readonly #watches = new Map<string, RunningWatch>()
  readonly #requests = new WatchRequests<Creation>((creation) => this.#startCreation(creation))
  #stream: CallStream | undefined
  #failure: StreamFailure | undefined
  #isRetired = false
  #memberId: string | undefined
  /** The revision in the last response header that was not part of a catch-up. */
  #revision = 0n
  #compactRevision = 0n
  #bugs: ServerBugs | undefined
  #messageCount = 0
  #createTimer: Timer | undefined
  #progressTimer: { timer: Timer; dueAtMs: number } | undefined
  #lastAddedAtMs = 0
  /** Set while the stream is paused. Calling it makes the stream check whether to read on. */
  #wake: (() => void) | undefined

  constructor(deps: SharedStreamDeps) {
    this.#deps = deps
    this.#controller = deps.calls.createController()
    void this.#run()
  }

  /** Whether new watches may use the stream. Otherwise only the running ones continue. */
  get acceptsWatches(): boolean {
    return !this.#isRetired && this.#failure === undefined
  }

  /** The last compaction revision that the member has reported to any watch, or 0. */
  get compactRevision(): bigint {
    return this.#compactRevision
  }

  /** The result of `fetchBugs`, which is known after a catch-up or the first progress request. */
  get knownBugs(): ServerBugs | undefined {
    return this.#bugs
  }

  /** Returns the bugs of the stream's member. Call it only after a `created` response. */
  async fetchBugs(): Promise<ServerBugs> {
    this.#bugs ??= await this.#deps.fetchBugs(this.#memberId)
    return this.#bugs
  }

  subscribe(request: WatchCreate, options: SubscribeOptions): Subscription {
    const subscription: Subscription = new Subscription(request, this.#deps.backlogTotal, {
      onEnd: () => {
        this.#requests.withdraw(creation)
        this.#unsubscribe(subscription)
        this.#wake?.()
      },
      onRead: () => this.#wake?.(),
    })
    const creation: Creation = { ...options, subscription }
    if (this.acceptsWatches) {
      this.#requests.create(creation)
      this.#wake?.()
    } else subscription.end(this.#failure ?? retiredFailure())
    return subscription
  }

  /** Requests progress for all watches. The server may never respond. */
  requestProgress(): void {
    // The version determines what later responses show.
    this.#prefetchBugs()
    this.#replaceFutureWatches()
    this.#progress.recordRequest(this.#deps.calls.clock.now())
    this.#requests.requestProgress()
  }

  /** Makes new watches use another stream, including those that are waiting to be created. */
  retire(): void {
    this.#isRetired = true
    this.#endCreations(retiredFailure())
    this.#repeatProgressRequest()
  }

  /** Ends the stream. Any watches that remain resume on another one. */
  close(): void {
    this.#fail(retiredFailure())
  }

  async #run(): Promise<void> {
    const { calls } = this.#deps
    const { signal } = this.#controller
    try {
      this.#stream = await calls.stream('/etcdserverpb.Watch/Watch', { signal, needsLeader: true })
      if (this.#failure === undefined) this.#requests.setStream(this.#stream)
      for await (const first of this.#stream) {
        // A reader wakes only after all messages of one read of the socket are in its backlog.
        let message: Buffer | undefined = first
        for (; message !== undefined; message = this.#stream.takeMessage?.()) {
          this.#receive(message)
          for (let slow = this.#findSlowReader(); slow; slow = this.#findSlowReader())
            await this.#pauseFor(slow)
        }
      }
      // A watch ends properly only with a `canceled` response.
      throw new RpcError(Status.unavailable, 'the server has ended the stream')
    } catch (error) {
      if (this.#failure !== undefined) return
      const isRecoverable =
        this.#stream?.reportFailure(error) === true || calls.recoverStream(error)
      this.#fail(new StreamFailure(error, { isRecoverable, wasShared: this.#watchCount > 1 }))
    }
  }

  /** Starts the lookup of the version. If it fails, the next call repeats it. */
  #prefetchBugs(): void {
    if (this.#bugs === undefined) this.fetchBugs().catch(() => {})
  }

  /**
   * Returns the subscription for which the stream should stop reading. It must be the only one, so
   * a new watch ends the pause, and no create request can time out during it.
   */
  #findSlowReader(): Subscription | undefined {
    if (this.#watchCount !== 1) return undefined
    const watch = this.#watches.values().next().value
    if (!watch?.subscription.isSlow) return undefined
    this.#prefetchBugs()
    // An old server can lose the events of a congested stream without an error. This also excludes
    // the servers whose progress is presumed from the silence of the stream.
    return this.#bugs?.hidesCompaction === false ? watch.subscription : undefined
  }

  async #pauseFor(subscription: Subscription): Promise<void> {
    subscription.hasPausedStream = true
    await new Promise<void>((resolve) => {
      this.#wake = resolve
    })
    this.#wake = undefined
  }

  get #watchCount(): number {
    return this.#watches.size + this.#requests.pendingCount
  }

  #fail(failure: StreamFailure): void {
    if (this.#failure !== undefined) return
    this.#failure = failure
    this.#requests.setStream(undefined)
    this.#progressTimer?.timer.cancel()
    this.#endCreations(failure)
    for (const { subscription } of this.#watches.values()) subscription.end(failure)
    this.#controller.abort()
    this.#stream?.cancel()
  }

  /** Ends the subscriptions that wait for a `created` response, including that of a replacement. */
  #endCreations(failure: StreamFailure): void {
    this.#createTimer?.cancel()
    for (const { subscription } of this.#requests.abandonCreations()) subscription.end(failure)
  }

  #unsubscribe({ id }: Subscription): void {
    // etcd also keeps a watch that it has canceled after a compaction, and then sends no progress.
    if (id !== undefined && this.#watches.delete(id)) this.#requests.cancel(id)
  }

  #startCreation(creation: Creation): CreateRequest | undefined {
    const { subscription, isReplacement, timeoutMs } = creation
    if (subscription.hasEnded) return undefined
    creation.requestCount = this.#progress.requestCount
    this.#stream?.expectResponse()
    this.#startCreateTimer(timeoutMs)
    return { ...subscription.request, ...(isReplacement && { start_revision: '0' }) }
  }

  /**
   * Moves new watches to another stream if this one has stopped responding. A race cannot show that
   * behind a proxy, which may send the probe to another member than the stream.
   */
  #startCreateTimer(timeoutMs: number): void {
    if (this.#createTimer !== undefined) return
    const messageCount = this.#messageCount
    const delayMs = messageCount === 0 ? Math.max(timeoutMs, firstResponseTimeoutMs) : timeoutMs
    this.#createTimer = this.#deps.calls.clock.after(delayMs, () => {
      this.#createTimer = undefined
      if (this.#messageCount > messageCount) this.#startCreateTimer(timeoutMs)
      else if (messageCount > 0) this.retire()
      else void this.#retireSilentProxyStream(timeoutMs)
    })
  }

  /**
   * A new stream that is silent may only be slow, and the transport notices a dead member. But
   * etcd's gRPC proxy never responds if the member has rejected the token that the proxy uses.
   */
  async #retireSilentProxyStream(deadlineMs: number): Promise<void> {
    const { calls } = this.#deps
    if (calls.getToken() === undefined) return
    const options = { signal: this.#controller.signal, deadlineMs }
    const isProxy = await detectGrpcProxy(calls, options).catch(() => undefined)
    if (this.#messageCount > 0 || !this.acceptsWatches) return
    if (isProxy === undefined) this.#startCreateTimer(deadlineMs)
    else if (isProxy) this.retire()
  }

  #receive(message: Buffer): void {
    this.#messageCount++
    const response = decodeLazyWatchResponse(message)
    const { watch_id: id, events } = response
    if (response.compact_revision !== '0') this.#compactRevision = BigInt(response.compact_revision)
    if (response.created)
      this.#requests.receiveCreated(response, (creation) =>
        this.#receiveCreated(response, creation),
      )
    else if (id !== noWatchId) {
      if (events.length > 0 && this.#progress.needsEvents) {
        this.#progress.recordEvents(revisionOf(events[0]), this.#deps.calls.clock.now())
      }
      this.#watches.get(id)?.subscription.push(response, message.length)
    } else if (!response.canceled) this.#receiveProgress(response)
    else for (const { subscription } of this.#watches.values()) subscription.push(response, 0)
  }

  #receiveCreated(response: WatchResponse, creation: Creation | undefined): void {
    this.#memberId ??= response.header?.member_id
    this.#revision = BigInt(response.header?.revision ?? '0')
    if (this.#requests.sentCount === 0) {
      this.#createTimer?.cancel()
      this.#createTimer = undefined
    }
    if (response.canceled) this.#receiveRejection(response, creation)
    else if (creation === undefined) this.#requests.cancel(response.watch_id)
    else this.#addWatch(response, creation)
  }

  #receiveRejection(response: WatchResponse, creation: Creation | undefined): void {
    const status = cancellationStatus(response)
    // The server checks each watch with the token of the stream, which cannot be replaced.
    if (this.#stream?.reportFailure(status)) {
      const failure = new StreamFailure(status, { isRecoverable: true, wasShared: false })
      creation?.subscription.end(failure)
      this.retire()
    } else if (creation?.isReplacement) {
      // The watch starts over, which tells an outdated token from a revoked permission.
      creation.subscription.end(retiredFailure())
      this.#repeatProgressRequest()
    } else creation?.subscription.push(response, 0)
  }

  /** Repeats a reader's progress request, which a watch that has just ended may have blocked. */
  #repeatProgressRequest(): void {
    if (this.#requests.sentCount > 0) return
    const watches = [...this.#watches.values()]
    if (watches.some(({ subscription }) => subscription.pendingProgressCount > 0))
      this.requestProgress()
  }

  #addWatch(created: WatchResponse, creation: Creation): void {
    const { subscription, isReplacement, requestCount = 0 } = creation
    const { maxProgressIntervalMs = defaultMaxProgressIntervalMs } = creation
    const revision = this.#revision
    const requestedStart = BigInt(subscription.request.start_revision ?? '0')
    if (subscription.hasEnded || (isReplacement && revision >= requestedStart)) {
      this.#requests.cancel(created.watch_id)
      return
    }
    this.#unsubscribe(subscription)
    subscription.id = created.watch_id
    const startRevision = isReplacement ? 0n : requestedStart
    const watch = { subscription, requestCount, revision, startRevision, maxProgressIntervalMs }
    this.#watches.set(created.watch_id, watch)
    if (isReplacement) {
      if (this.#requests.sentCount === 0) this.requestProgress()
      return
    }
    this.#lastAddedAtMs = this.#deps.calls.clock.now()
    this.#progress.recordCreation(startRevision, this.#lastAddedAtMs)
    this.#scheduleProgress(minProgressIntervalMs)
    subscription.push(created, 0)
  }

  /**
   * etcd responds to no progress request of a stream while one of its watches starts in the future,
   * as a watch after a read does until the next write. Such a watch is therefore replaced by one
   * that starts now. Its reader drops the events before the start revision. If this stream cannot
   * create the replacement, the watch resumes on another one.
   */
  #replaceFutureWatches(): void {
    if (!this.#requests.acceptsChosenIds || this.#watches.size < 2) return
    for (const watch of this.#watches.values()) {
      if (watch.startRevision <= this.#revision) continue
      watch.startRevision = 0n
      const replacement = { ...watch, timeoutMs: replacementTimeoutMs, isReplacement: true }
      if (this.acceptsWatches) this.#requests.create(replacement)
      else watch.subscription.end(retiredFailure())
    }
  }

  #receiveProgress(response: WatchResponse): void {
    const revision = BigInt(response.header?.revision ?? '0')
    this.#revision = revision
    const isOrdered = this.#bugs?.sendsEarlyProgress === false
    const nowMs = this.#deps.calls.clock.now()
    const watches = this.#watches
    const progress = this.#progress.recordResponse({ revision, isOrdered, nowMs }, watches.values())
    let isStillNeeded = false
    for (const watch of watches.values()) {
      if (this.#progress.covers(watch)) watch.subscription.pushProgress(response, progress)
      else isStillNeeded ||= watch.subscription.pendingProgressCount > 0
    }
    if (isStillNeeded) this.requestProgress()
  }

  /** Sends a progress request within `delayMs`, so that idle watches stay resumable. */
  #scheduleProgress(delayMs: number): void {
    const { clock } = this.#deps.calls
    const dueAtMs = clock.now() + delayMs
    if (this.#progressTimer !== undefined && this.#progressTimer.dueAtMs <= dueAtMs) return
    this.#progressTimer?.timer.cancel()
    const timer = clock.after(delayMs, () => {
      this.#progressTimer = undefined
      let intervalMs = Math.max(minProgressIntervalMs, (clock.now() - this.#lastAddedAtMs) / 30)
      for (const watch of this.#watches.values())
        intervalMs = Math.min(intervalMs, watch.maxProgressIntervalMs)
      // During a pause, the responses would displace events from the server's queue.
      if (this.#wake === undefined) this.requestProgress()
      this.#scheduleProgress(intervalMs)
    })
    this.#progressTimer = { timer, dueAtMs }
  }
}

const replacementTimeoutMs = 10_000

function retiredFailure(): StreamFailure {
  const cause = new RpcError(Status.unavailable, 'the watch stream is being replaced')
  return new StreamFailure(cause, { isRecoverable: true, wasShared: false })
}
