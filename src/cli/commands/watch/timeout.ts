// `WatchTimeout` is the --timeout of `watch` and `wait`. A watch is as silent during an outage as
// when nothing changes, so the end of its time is a result only if the cluster confirms it:
//
// 1. A linearizable read shows that the cluster is available, and returns its revision.
// 2. After a recent outage, the watch continues until it has handled all events up to there.
//
// Both steps together may take --command-timeout. In addition, a watch that is behind gets a short
// grace period, because etcd sends past events, or reports their compaction, only every 100 ms.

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

/** etcd has sent the first past events of a new watch by this time, if there are any. */
const firstEventsMs = 300

/** A watch that has caught up before a compaction is not canceled, so the wait needs a limit. */
const cancellationMs = 1000

/** What the watch must still do when its time has ended. */
interface CatchUp {
  /** The watch fails unless it is running and handles this revision within --command-timeout. */
  readonly requiredRevision?: bigint
  /** The watch continues for `ms`, or until it has handled `revision`. */
  readonly grace?: { readonly revision: bigint; readonly ms: number }
}

type TimeoutContext = Pick<CommandContext, 'clock' | 'globals' | 'signal'>

export class WatchTimeout implements Disposable {
  /** It is aborted when the watch must end, also by Ctrl-C. */
  readonly signal: AbortSignal
  /** It is called when the time has ended, before `signal` is aborted, except by `endIfLate`. */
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
  /** The cluster's revision when the time had ended, or 0 until that is known. */
  #endRevision = 0n
  /** The member that has sent the watch's last response. */
  #memberId: string | undefined
  readonly #progressCallbacks: (() => void)[] = []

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
    const { last } = await this.#findLastEvent(revision, call)
    return last > revision
  }

  readonly onInterrupt = (): void => {
    this.#isInterrupted = true
    this.#revision = undefined
  }

  readonly onResume = (revision: bigint): void => this.#advance(revision)

  /**
   * Ends the grace period of a new watch if its first events were written after the time had ended.
   * The caller must then drop `update`.
   */
  endIfLate(update: RangeUpdate<unknown>): boolean {
    if (this.#creation === undefined || this.#endRevision === 0n) return false
    const first = update.kind === 'response' ? update.response.events[0] : undefined
    if (first === undefined || revisionOf(first) <= this.#endRevision) return false
    this.#state = 'confirmed'
    this.#controller.abort()
    return true
  }

  /**
   * Call it before an update is handled, which may take long. `startRevision` is that of the watch,
   * or 0 for now.
   */
  recordArrival(update: RangeUpdate<unknown>, startRevision: bigint): void {
    const { kind } = update
    const { created, header } = kind === 'response' ? update.response : {}
    this.#memberId = header?.member_id ?? this.#memberId
    const isPast = created && startRevision > 0n && startRevision <= BigInt(header?.revision ?? 0)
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
    for (const callback of this.#progressCallbacks.splice(0)) callback()
  }

  async #expire(): Promise<void> {
    this.#state = 'confirming'
    const isConfirmed = await this.#confirm().catch(() => false)
    if (this.signal.aborted) return
    this.#state = isConfirmed ? 'confirmed' : 'unconfirmed'
    this.onExpire?.()
    this.#controller.abort()
  }

  async #confirm(): Promise<boolean> {
    const { clock, globals } = this.#ctx
    const limit = (ms: number) => ({ clock, ms, signal: this.signal })
    const deadline = clock.now() + globals.commandTimeoutMs
    const catchUp = await waitAtMost(this.#planCatchUp(), limit(globals.commandTimeoutMs))
    if (catchUp === undefined) return false
    const remainingMs = deadline - clock.now()
    const { requiredRevision, grace } = catchUp
    if (grace) await waitAtMost(this.#waitForRevision(grace.revision), limit(grace.ms))
    // An outage that has begun in the grace period may have held back the past events.
    if (requiredRevision === undefined) return grace && this.#isInterrupted ? this.#confirm() : true
    const reached = await waitAtMost(this.#waitForRevision(requiredRevision), limit(remainingMs))
    return reached !== undefined
  }

  /** Returns undefined if the cluster does not confirm the end of the time. */
  async #planCatchUp(): Promise<CatchUp | undefined> {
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
    if (!hadOutage) return this.#planFirstEvents(startMs)
    // A user who may not read the keys gets the server's error from the watch.
    const handledRevision = await this.#waitForRevision(0n)
    if (revision === undefined) return undefined
    const { last, compacted } = await this.#findLastEvent(handledRevision, { signal: this.signal })
    // If the watch needs the compacted revisions, the server has canceled it, in another stream.
    const grace = compacted === undefined ? undefined : { revision: compacted, ms: cancellationMs }
    return { requiredRevision: last, ...(grace && { grace }) }
  }

  /** Gives a watch that has just started in the past the time for its first update. */
  async #planFirstEvents(expiredAtMs: number): Promise<CatchUp> {
    if (this.#creation === undefined) return {}
    const { revision, atMs } = this.#creation
    if (expiredAtMs - atMs > cancellationMs) return {}
    const isCompacted = (await this.#readRevision(revision)).revision === undefined
    const ms = isCompacted ? cancellationMs : atMs + firstEventsMs - this.#ctx.clock.now()
    return { grace: { revision, ms } }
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

  /**
   * Returns the revision of the last watched event before the time ended, or `after` if none
   * follows that. `compacted` is set if the events up to that revision could not be read.
   */
  async #findLastEvent(
    after: bigint,
    call: CallOptions,
    from = after + 1n,
  ): Promise<{ last: bigint; compacted?: bigint }> {
    if (from > this.#endRevision) return { last: after }
    const { key, range_end = Buffer.alloc(0), filters } = this.#request
    const hasPuts = !filters?.includes(WatchCreateRequest_FilterType.NOPUT)
    const span = { from: toRevisionNumber(from), to: toRevisionNumber(this.#endRevision) }
    const range = { key, range_end }
    let last = after
    try {
      for await (const changes of this.#connection.pastEvents({ range, ...span }, call)) {
        const change = changes.findLast(({ isDeletion }) => isDeletion || hasPuts)
        if (change) last = BigInt(change.revision)
      }
      return { last }
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error
      const compacted = latestOf(from, BigInt(error.compactRevision))
      return { compacted, ...(await this.#findLastEvent(last, call, compacted + 1n)) }
    }
  }

  /** Waits until the watch is running and has handled `revision`. Returns how far it has come. */
  async #waitForRevision(revision: bigint): Promise<bigint> {
    while (this.#revision === undefined || this.#revision < revision) {
      await new Promise<void>((resolve) => {
        this.#progressCallbacks.push(resolve)
      })
    }
    return this.#revision
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#controller.abort()
  }
}
