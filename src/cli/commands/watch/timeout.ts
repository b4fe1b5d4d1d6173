// `WatchTimeout` is the --timeout of `watch` and `wait`. A watch is as silent during an outage as
// when nothing changes, so the end of its time is a result only if the cluster confirms it:
//
// 1. A linearizable read shows that the cluster is available, and returns its revision.
// 2. After a recent outage, the watch continues until it has handled all events up to there.
//    Otherwise, a watch that has just started at a compacted revision waits for its cancellation.
//
// Both steps together may take --command-timeout.

import { waitForLogin } from '../../../connection/auth/login.js'
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { CompactedError } from '../../../connection/errors.js'
import type { RangeUpdate } from '../../../connection/watch/live/follow-range.js'
import { latestOf, revisionOf } from '../../../connection/watch/restore/baseline.js'
import { unlessRejected } from '../../../connection/watch/restore/restore-check.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import type { Timer } from '../../../platform/time/clock.js'
import { pause, waitAtMost } from '../../../platform/time/pause.js'
import { WatchCreateRequest_FilterType } from '../../../protocol/etcd/gen/rpc_watch.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { type CommandContext, CommandError } from '../../command.js'

/** A response that takes longer shows an outage that has not broken the connection. */
const slowResponseMs = 1000

const retryDelayMs = 100

type TimeoutContext = Pick<CommandContext, 'clock' | 'globals' | 'signal'>

export class WatchTimeout implements Disposable {
  /** It is aborted when the watch must end, also by Ctrl-C. */
  readonly signal: AbortSignal
  /** It is called when the time has ended, before `signal` is aborted. */
  onExpire: (() => void) | undefined
  readonly #ctx: TimeoutContext
  readonly #connection: Connection
  readonly #request: WatchCreate
  readonly #controller: AbortController
  #startMs = 0
  #timer: Timer | undefined
  #state: 'running' | 'confirming' | 'confirmed' | 'unconfirmed' = 'running'
  #hasResponse = false
  #isInterrupted = false
  /** The time at which the last outage has ended. */
  #recoveredAtMs = Number.NEGATIVE_INFINITY
  /** The start revision and the time of the watch's creation, until another update arrives. */
  #creation: { revision: bigint; atMs: number } | undefined
  /** All events up to it were handled. It is undefined during a listing and an interruption. */
  #revision: bigint | undefined
  /** The cluster's revision when the time had ended. */
  #endRevision = 0n
  /** The member that has sent the watch's last response. */
  #memberId: string | undefined
  #onProgress: (() => void) | undefined

  constructor(ctx: TimeoutContext, connection: Connection, request: WatchCreate) {
    this.#ctx = ctx
    this.#connection = connection
    this.#request = request
    this.#controller = new LinkedAbortController(ctx.signal)
    this.signal = this.#controller.signal
  }

  /** Waits for the login, and starts the time. Without `timeoutMs`, there is no limit. */
  async start(timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { commandTimeoutMs, dialTimeoutMs } = this.#ctx.globals
    this.#startMs = this.#ctx.clock.now()
    const waitMs = timeoutMs + commandTimeoutMs
    const remainingMs = await waitForLogin(this.#connection, { waitMs, dialTimeoutMs })
    if (timeoutMs === Number.POSITIVE_INFINITY) return
    const delayMs = Math.max(0, remainingMs - commandTimeoutMs)
    this.#timer = this.#ctx.clock.after(delayMs, () => void this.#expire())
  }

  get hasExpired(): boolean {
    return this.#state === 'confirmed' || this.#state === 'unconfirmed'
  }

  /** Throws if the time has ended without the cluster's confirmation. */
  throwIfUnconfirmed(): void {
    if (this.#state !== 'unconfirmed') return
    const problem = this.#hasResponse
      ? 'timed out during an outage, so changes may have been missed'
      : 'timed out before any server responded'
    const cause = this.#connection.lastConnectError
    throw new CommandError(problem, { code: 'noConnection', cause })
  }

  /** Once the time has ended: returns whether a watched event lies between `revision` and then. */
  async hasEventAfter(revision: bigint): Promise<boolean> {
    const call = { deadlineMs: this.#ctx.globals.commandTimeoutMs, signal: this.#ctx.signal }
    return (await this.#findLastEvent(revision, { to: this.#endRevision, call })) > revision
  }

  readonly onInterrupt = (): void => {
    this.#isInterrupted = true
    this.#revision = undefined
  }

  readonly onResume = (revision: bigint): void => this.#advance(revision)

  /**
   * Call it before an update is handled, which may take long. `startRevision` is that of the watch,
   * or 0 for now.
   */
  recordArrival(update: RangeUpdate<unknown>, startRevision: bigint): void {
    const { kind } = update
    const { created, header } = kind === 'response' ? update.response : {}
    this.#memberId = header?.member_id ?? this.#memberId
    const isPast = created && startRevision > 0n && startRevision < BigInt(header?.revision ?? 0)
    this.#creation = isPast ? { revision: startRevision, atMs: this.#ctx.clock.now() } : undefined
    const isLate = this.#ctx.clock.now() - this.#startMs > slowResponseMs
    if (!this.#hasResponse) this.#isInterrupted ||= isLate || this.#state !== 'running'
    this.#isInterrupted ||= kind === 'lost'
    this.#hasResponse = true
    this.#advance(kind === 'response' ? this.#revision : undefined)
  }

  /** Call it after an update was handled. */
  recordHandled(update: RangeUpdate<unknown>, startRevision: bigint): void {
    if (update.kind === 'listed') this.#advance(update.checkpoint.revision)
    if (update.kind !== 'response') return
    const { created, canceled, events, header } = update.response
    if (canceled) return
    if (events.length > 0) this.#advance(revisionOf(events.at(-1)))
    else if (created && startRevision > 0n) this.#advance(startRevision - 1n)
    else this.#advance(BigInt(header?.revision ?? 0))
  }

  #advance(revision: bigint | undefined): void {
    if (this.#isInterrupted) this.#recoveredAtMs = this.#ctx.clock.now()
    this.#isInterrupted = false
    this.#revision = revision
    this.#onProgress?.()
  }

  async #expire(): Promise<void> {
    const { clock, globals } = this.#ctx
    this.#state = 'confirming'
    const limit = { clock, ms: globals.commandTimeoutMs, signal: this.signal }
    const isConfirmed = await waitAtMost(this.#confirm(), limit).catch(() => false)
    if (this.signal.aborted) return
    this.#state = isConfirmed ? 'confirmed' : 'unconfirmed'
    this.onExpire?.()
    this.#controller.abort()
  }

  async #confirm(): Promise<boolean> {
    const { clock, globals } = this.#ctx
    const startMs = clock.now()
    const { revision, memberId = this.#memberId } = await this.#readRevision()
    this.#endRevision = revision ?? 0n
    // A read leaves a frozen member long before a watch does.
    const hasMoved = this.#memberId !== undefined && memberId !== this.#memberId
    const hadOutage =
      hasMoved ||
      !this.#hasResponse ||
      this.#isInterrupted ||
      startMs - this.#recoveredAtMs < globals.commandTimeoutMs ||
      clock.now() - startMs > slowResponseMs
    if (!hadOutage) {
      if (await this.#hasJustStartedAtCompacted(startMs))
        await this.#waitForCancellation(this.signal)
      return true
    }
    // A user who may not read the keys gets the server's error from the watch.
    const span = { to: this.#endRevision, call: { signal: this.signal } }
    const last = await this.#findLastEvent(await this.#waitForRevision(0n), span)
    await this.#waitForRevision(last)
    return revision !== undefined
  }

  /** etcd creates a watch at a compacted revision, and cancels it only about 100 ms later. */
  async #hasJustStartedAtCompacted(expiredAtMs: number): Promise<boolean> {
    const creation = this.#creation
    if (!creation || expiredAtMs - creation.atMs > slowResponseMs) return false
    return (await this.#readRevision(creation.revision)).revision === undefined
  }

  /** The wait is limited, because a watch that caught up before the compaction is not canceled. */
  #waitForCancellation(signal: AbortSignal | undefined): Promise<void> {
    const ms = Math.min(slowResponseMs, this.#ctx.globals.commandTimeoutMs / 4)
    return pause(this.#ctx, ms, { signal })
  }

  /** Returns the cluster's revision and who has sent it, or neither if the read is rejected. */
  async #readRevision(at = 0n): Promise<{ revision?: bigint; memberId?: string | undefined }> {
    const request = { key: this.#request.key, count_only: true, revision: String(at) }
    const call = { signal: this.signal }
    for (;;) {
      try {
        const response = await unlessRejected(this.#connection.kv.range(request, call))
        if (response === undefined) return {}
        const { revision = 0, member_id: memberId } = response.header ?? {}
        return { revision: BigInt(revision), memberId }
      } catch {
        await pause(this.#ctx, retryDelayMs, call)
      }
    }
  }

  /** Returns the revision of the last watched event up to `to`, or `after` if none follows that. */
  async #findLastEvent(
    after: bigint,
    { to, call }: { to: bigint; call: CallOptions },
    from = after + 1n,
  ): Promise<bigint> {
    if (from > to) return after
    const { key, range_end = Buffer.alloc(0), filters } = this.#request
    const hasPuts = !filters?.includes(WatchCreateRequest_FilterType.NOPUT)
    const span = { from: toRevisionNumber(from), to: toRevisionNumber(to) }
    const range = { key, range_end }
    let last = after
    try {
      for await (const changes of this.#connection.pastEvents({ range, ...span }, call)) {
        const change = changes.findLast(({ isDeletion }) => isDeletion || hasPuts)
        if (change) last = BigInt(change.revision)
      }
      return last
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error
      // If the watch needs the compacted revisions, the server has canceled it, in another stream.
      await this.#waitForCancellation(call.signal)
      return this.#findLastEvent(
        last,
        { to, call },
        latestOf(from, BigInt(error.compactRevision)) + 1n,
      )
    }
  }

  /** Waits until the watch is running and has handled `revision`. Returns how far it has come. */
  async #waitForRevision(revision: bigint): Promise<bigint> {
    while (this.#revision === undefined || this.#revision < revision) {
      await new Promise<void>((resolve) => {
        this.#onProgress = resolve
      })
    }
    return this.#revision
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#controller.abort()
  }
}
