// `LiveFeed` watches a cluster and broadcasts the changes in batches to every open UI, together
// with the reason if changes may currently go unnoticed. It also records when each revision was
// observed, because etcd stores no timestamps.

import { isAccessRefused, isPermissionDenied } from '../../../../connection/auth/login.js'
import { causeChain } from '../../../../platform/operating-error.js'
import type { Clock } from '../../../../platform/time/clock.js'
import { pause } from '../../../../platform/time/pause.js'
import type { KeyRange } from '../../../../protocol/etcd/key-range.js'
import type { Change } from '../../../../protocol/etcd/key-value-view.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import type { HealthPoll } from '../cluster/health-monitor.js'
import { ObservationLog, type RevisionObservation } from '../history/revision-times.js'
import { toRow } from '../keys/rows.js'
import type { LiveUpdate, Outage, Row } from '../protocol.js'
import { ReadableWatch, type WatchEnd, type WatchedCluster } from './readable-watch.js'

/** The maximum number of observations (records of when a revision was current) to keep. */
const maxObservations = 100_000

/**
 * Changes within this interval are sent as one update, because a user cannot follow faster updates.
 */
const batchIntervalMs = 100

/**
 * The maximum number of rows in one update. Beyond that the update has no rows, and the UI reloads
 * its list.
 */
const maxRowsPerUpdate = 500

/** The delay after a failed watch. Each attempt may cost the server a password check. */
const watchRetryMs = 10_000

interface WatchOptions extends WatchedCluster {
  readonly revision: number
  /** Discards what was read from the cluster so far, and returns its current revision. */
  reopen(): Promise<number>
}

export class LiveFeed {
  readonly #clock: Clock
  readonly #listeners = new Set<(liveUpdate: LiveUpdate) => void>()
  readonly #abortController = new AbortController()
  /** The latest change of each key since the last update, or undefined if there were too many. */
  #pendingChanges: Map<string, Change> | undefined = new Map()
  #log = new ObservationLog(maxObservations)
  #revision = 0
  #restoreCount = 0
  #isFlushScheduled = false
  #watchProblem: Outage['cause'] | undefined = 'connecting'
  #healthProblem: Outage['cause'] | undefined
  /** The last time at which the feed was known to have every change. */
  #confirmedAtMs: number
  readonly #watch = new ReadableWatch({
    onChange: (change) => this.#recordChange(change),
    onState: (problem) => this.#setWatchProblem(problem),
  })

  constructor(clock: Clock) {
    this.#clock = clock
    this.#confirmedAtMs = clock.wall()
  }

  /** The times at which revisions were observed since the watch started. */
  get observations(): readonly RevisionObservation[] {
    return this.#log.observations
  }

  /** The newest revision that was observed. */
  get revision(): number {
    return this.#revision
  }

  /** Whether the watch is established, so that every change is observed. */
  get isWatching(): boolean {
    return this.#watchProblem === undefined
  }

  /**
   * Watches for changes after `revision` until `close()` is called. If changes were compacted, the
   * cluster was restored or other keys must be watched, it calls `reopen` for the current revision,
   * makes the UIs reload, and continues from there.
   */
  async watch({ revision, reopen, ...cluster }: WatchOptions): Promise<void> {
    const { signal } = this.#abortController
    this.#revision = revision
    // If `reopen` fails, `end` stays set, so that the next attempt still handles it.
    let end: WatchEnd | undefined
    while (!signal.aborted) {
      try {
        if (end === undefined) this.#log.add(this.#revision, this.#clock.wall())
        end ??= await this.#watch.run(cluster, this.#revision)
        if (end === 'closed') return
        this.#setWatchProblem('connecting')
        this.#revision = await reopen()
        if (end === 'restore') {
          this.#restoreCount++
          this.#log = new ObservationLog(maxObservations)
        }
        end = undefined
        this.#requestReload()
      } catch (error) {
        this.#setWatchProblem(problemOfFailure(error))
        if (isAccessRefused(error)) {
          // The UIs reload to show the refusal instead of outdated keys, and again when it is over.
          this.#requestReload()
          end ??= 'rangesChanged'
        }
        // An abort is ignored here, because the loop checks the signal.
        await pause({ clock: this.#clock }, watchRetryMs, { signal }).catch(() => undefined)
      }
    }
  }

  /** Makes sure that `range`, which a UI has read, is watched. */
  include(range: KeyRange): void {
    this.#watch.include(range)
  }

  /** Takes a failed request into account, whose cause may be a revoked permission. */
  recordFailure(error: unknown): void {
    if (causeChain(error).some(isAccessRefused)) void this.#watch.checkPermissions()
  }

  /** Takes a poll into account, because a watch does not notice that its member has gone silent. */
  recordHealth({ state, problem }: Pick<HealthPoll, 'state' | 'problem'>): void {
    if (problem !== this.#healthProblem) this.#scheduleFlush()
    this.#healthProblem = problem
    if (state === 'good') this.#confirmIfLive()
  }

  /**
   * Yields updates until `signal` is aborted or the feed is closed. The first one is yielded
   * immediately and has no changes.
   */
  async *subscribe(signal: AbortSignal): AsyncGenerator<LiveUpdate, void, undefined> {
    const queue: LiveUpdate[] = [this.#createUpdate([])]
    let wake = (): void => undefined
    const listener = (liveUpdate: LiveUpdate): void => {
      // Bound the queue of a slow subscriber by replacing it with one update that requests a full
      // reload.
      if (queue.length > 10) queue.splice(0, queue.length, { ...liveUpdate, rows: undefined })
      else queue.push(liveUpdate)
      wake()
    }
    this.#listeners.add(listener)
    signal.addEventListener('abort', () => wake())
    try {
      while (!signal.aborted && !this.#abortController.signal.aborted) {
        const next = queue.shift()
        if (next !== undefined) yield next
        else await new Promise<void>((resolve) => (wake = resolve))
      }
    } finally {
      this.#listeners.delete(listener)
    }
  }

  close(): void {
    this.#abortController.abort()
    this.#watch.close()
    // This wakes the subscribers, which then end.
    this.#flush()
  }

  #setWatchProblem(problem: Outage['cause'] | undefined): void {
    if (problem !== this.#watchProblem) this.#scheduleFlush()
    this.#watchProblem = problem
    this.#confirmIfLive()
  }

  #confirmIfLive(): void {
    if (this.#outage === undefined) this.#confirmedAtMs = this.#clock.wall()
  }

  get #outage(): Outage | undefined {
    // A rejected login also fails the polls, whereas a lost quorum also interrupts the watch.
    const isRejected = this.#watchProblem === 'loginRejected'
    const cause = isRejected ? this.#watchProblem : (this.#healthProblem ?? this.#watchProblem)
    return cause && { cause, sinceMs: this.#confirmedAtMs }
  }

  #requestReload(): void {
    this.#pendingChanges = undefined
    this.#flush()
  }

  #recordChange(change: Change): void {
    const { revision, pair: kv } = change
    const time = this.#clock.wall()
    // The previous revision was current until now.
    this.#log.add(this.#revision, time)
    // The watches of different ranges do not deliver their changes in a common order.
    this.#revision = Math.max(this.#revision, revision)
    this.#log.add(this.#revision, time)
    this.#pendingChanges?.set(bytesToArg(kv.key), change)
    if ((this.#pendingChanges?.size ?? 0) > maxRowsPerUpdate) this.#pendingChanges = undefined
    this.#scheduleFlush()
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#clock.after(batchIntervalMs, () => this.#flush())
  }

  #createUpdate(rows: LiveUpdate['rows']): LiveUpdate {
    const restoreCount = this.#restoreCount
    const outage = this.#outage
    return {
      revision: this.#revision,
      rows,
      ...(restoreCount > 0 && { restoreCount }),
      ...(outage && { outage }),
    }
  }

  #flush(): void {
    const rows =
      this.#pendingChanges &&
      Array.from(this.#pendingChanges, ([key, { revision, isDeletion, pair: kv }]): Row => {
        return isDeletion ? { key, size: 0, revision, value: undefined } : toRow(kv)
      })
    const liveUpdate = this.#createUpdate(rows)
    this.#pendingChanges = new Map()
    this.#isFlushScheduled = false
    for (const listener of this.#listeners) listener(liveUpdate)
  }
}

function problemOfFailure(error: unknown): Outage['cause'] {
  if (isPermissionDenied(error)) return 'watchDenied'
  return isAccessRefused(error) ? 'loginRejected' : 'interrupted'
}
