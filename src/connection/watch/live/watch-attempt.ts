// A `WatchAttempt` is the part of a `WatchSession` that runs on one stream, with the workarounds
// for that stream's server. A reconnect replaces it. It is a series of subscriptions, each of which
// starts at the position that the previous one has reached.
//
// It delivers nothing until `WatchHistory` has checked that the cluster was not restored. The check
// follows the creation of the watch, so no restore can come between the two and keep the stream.
//
// A server with the bug `hidesCompaction` omits the deletions of the compaction revision. A watch
// that catches up on such a server therefore starts one revision early and drops that revision's
// events. If the next revision has been compacted, the server then reports the compaction.

import { waitAtMost } from '../../../platform/time/pause.js'
import { type ResponseHeader, WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { WatchCreate } from '../../connection.js'
import type { CallOptions } from '../../contracts/calls.js'
import { CompactedError } from '../../errors.js'
import { revisionOf } from '../restore/baseline.js'
import type { RestoreCheckDeps } from '../restore/restore-check.js'
import type { WatchHistory } from '../restore/watch-history.js'
import type { SharedStream } from '../stream/shared-stream.js'
import type { StreamPool } from '../stream/stream-pool.js'
import type { Subscription } from '../stream/subscription.js'
import { throwIfCompacted } from '../workarounds/compaction-check.js'
import { MergeGuard, revisionsPerBatch } from '../workarounds/merge-guard.js'
import type { WatchPosition } from './watch-position.js'

/** The parts of a session that outlast its attempts. */
export interface AttemptDeps extends Pick<RestoreCheckDeps, 'connection'> {
  readonly pool: StreamPool
  readonly request: WatchCreate
  readonly position: WatchPosition
  readonly history: WatchHistory
  readonly maxProgressIntervalMs: number | undefined
  /** Called before a subscription is closed. */
  onClose(subscription: Subscription): void
}

type CheckOptions = CallOptions & { signal: AbortSignal; deadlineMs: number }

export class WatchAttempt {
  readonly stream: SharedStream
  readonly #deps: AttemptDeps
  readonly #mergeGuard = new MergeGuard()
  /** The pool's disconnect count when the history was last known to be the same, if it was. */
  #trustedCount: number | undefined
  #isHistoryChecked = false
  /** Whether the watch has had to catch up, on a server that has `hidesCompaction`. */
  #distrustsCompaction = false
  #subscription: Subscription | undefined
  #isRunning = false

  constructor(deps: AttemptDeps, options: { group: string; trustedCount: number | undefined }) {
    this.#deps = deps
    this.#trustedCount = options.trustedCount
    this.stream = deps.pool.acquire(options.group)
  }

  /** The subscription that has passed its checks, or undefined if `subscribe()` is needed. */
  get running(): Subscription | undefined {
    return this.#isRunning ? this.#subscription : undefined
  }

  /** Returns the `created` response, or undefined if the watch must subscribe again. */
  async subscribe(options: CheckOptions): Promise<WatchResponse | undefined> {
    const { position, history, request, maxProgressIntervalMs } = this.#deps
    const next = position.nextRevision
    const startsEarly =
      position.isContinuation && (this.#distrustsCompaction || history.needsSample)
    const start = startsEarly ? next - 1n : next
    this.unsubscribe()
    const subscription = this.stream.subscribe(
      { ...request, start_revision: String(start), progress_notify: true },
      { timeoutMs: options.deadlineMs, maxProgressIntervalMs },
    )
    this.#subscription = subscription
    const created = (await subscription.next())?.response
    if (created === undefined || created.canceled) return created
    const revision = BigInt(created.header?.revision ?? '0')
    const catchesUp = next > 0n && next <= revision
    const bugs = catchesUp ? await this.#unlessAborted(this.stream.fetchBugs(), options) : undefined
    const isAtRisk = bugs?.hidesCompaction === true
    this.#distrustsCompaction ||= isAtRisk
    if (isAtRisk && position.isContinuation && !startsEarly) return undefined
    const compaction = isAtRisk ? await this.#checkCompaction(created, start, options) : undefined
    if (compaction !== undefined && this.skipCompaction(compaction)) return undefined
    const header = isEchoedHeader(created.header, start) ? undefined : created.header
    await this.#checkHistory(header, options)
    // As etcd does, report the creation first and the compaction after it.
    if (compaction !== undefined) subscription.replaceBacklog(compaction)
    history.record({ ...created, header })
    position.recordCreation(revision)
    this.#isRunning = true
    return created
  }

  /** Ends the subscription after a response with events if the next one might lack some. */
  guardNextBatch(response: WatchResponse): void {
    // The next batch is as much at risk as the first, so it gets a subscription of its own.
    if (this.#distrustsCompaction && isFullBatch(response)) this.#subscription?.close()
    if (!this.stream.knownBugs?.isGrpcProxy) return
    const batch = {
      from: Number(this.#deps.position.nextRevision),
      last: Number(revisionOf(response.events.at(-1))),
      revision: Number(response.header?.revision),
    }
    if (this.#mergeGuard.needsRestart(batch)) this.#subscription?.close()
  }

  /**
   * Returns whether the watch can continue in spite of the compaction that a response reports. An
   * old server cannot confirm progress, so an idle watch then resumes after the revision up to
   * which `ProgressTracker` presumes that there was no event.
   */
  skipCompaction({ compact_revision: revision }: WatchResponse): boolean {
    if (revision === '0' || !this.#deps.position.skipTo(BigInt(revision))) return false
    // The check also finds most changes that the watch would miss if the presumption were wrong.
    this.#isHistoryChecked = false
    this.#trustedCount = undefined
    return true
  }

  unsubscribe(): void {
    if (this.#subscription !== undefined) this.#deps.onClose(this.#subscription)
    this.#subscription?.close()
    this.#subscription = undefined
    this.#isRunning = false
  }

  close(): void {
    this.unsubscribe()
    this.#deps.pool.release(this.stream)
  }

  /** Throws an EtcdError if the cluster was restored. */
  async #checkHistory(header: ResponseHeader | undefined, call: CheckOptions): Promise<void> {
    const { pool, connection, history, position } = this.#deps
    if (this.#isHistoryChecked) return
    const isSuspect = header === undefined || history.contradicts(header)
    if (isSuspect || pool.getDisconnectCount() !== this.#trustedCount) {
      const revision = position.nextRevision - 1n
      const check = pool.runCheck(() => history.hasChanged(revision, header, { connection, call }))
      if (await this.#unlessAborted(check, call)) throw new EtcdError('historyChanged')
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
    call: CheckOptions,
  ): Promise<WatchResponse | undefined> {
    const { pool, request } = this.#deps
    const check = pool.runCheck(() => {
      const query = {
        key: request.key,
        revision,
        knownCompactRevision: this.stream.compactRevision,
      }
      return throwIfCompacted(pool.calls, query, call)
    })
    try {
      await this.#unlessAborted(check, call)
      return undefined
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error
      const compact_revision = String(error.compactRevision)
      const header = { ...created.header, revision: '0' }
      return WatchResponse.fromPartial({ header, canceled: true, compact_revision })
    }
  }

  #unlessAborted<T>(pending: Promise<T>, { signal }: CheckOptions): Promise<T | undefined> {
    return waitAtMost(pending, { clock: this.#deps.pool.calls.clock, ms: undefined, signal })
  }
}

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
