// `LiveFeed` runs one watch on a cluster and broadcasts the changes in batches to every open UI. It
// also records when each revision was observed, because etcd stores no timestamps.

import { isAccessRefused, isPermissionDenied } from '../../../../connection/auth/login.js'
import type { Connection } from '../../../../connection/connect.js'
import { cancellationError } from '../../../../connection/errors.js'
import { followRange } from '../../../../connection/watch/live/follow-range.js'
import type { Clock } from '../../../../platform/time/clock.js'
import { pause } from '../../../../platform/time/pause.js'
import type { KeyRange } from '../../../../protocol/etcd/key-range.js'
import type { Change } from '../../../../protocol/etcd/key-value-view.js'
import { LazyEvent } from '../../../../protocol/etcd/watch-response.js'
import { bytesToArg } from '../../../framework/arguments/argument.js'
import { ObservationLog, type RevisionObservation } from '../history/revision-times.js'
import { toRow } from '../keys/rows.js'
import type { LiveUpdate, Row } from '../protocol.js'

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

/** The delay after a rejected login. Each attempt costs the server a password check. */
const loginRetryMs = 10_000

interface WatchOptions {
  readonly range: KeyRange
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
  #isWatching = false
  #isFlushScheduled = false

  constructor(clock: Clock) {
    this.#clock = clock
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
    return this.#isWatching
  }

  /**
   * Watches `range` for changes after `revision` until `close()` is called or the server rejects
   * the watch. If changes were compacted or the cluster was restored, it calls `reopen` for the
   * current revision, makes the UIs reload, and continues from there. If the login is rejected, it
   * makes the UIs reload too, so that they show the cause instead of outdated keys.
   */
  async watch(connection: Connection, { range, revision, reopen }: WatchOptions): Promise<void> {
    this.#revision = revision
    for (;;) {
      this.#log.add(this.#revision, this.#clock.wall())
      const end = await this.#receiveChanges(connection, range)
      if (end === 'closed') return
      if (end === 'loggedOut') {
        this.#pendingChanges = undefined
        this.#flush()
        await pause({ clock: this.#clock }, loginRetryMs, { signal: this.#abortController.signal })
        continue
      }
      this.#revision = await reopen()
      if (end === 'restore') {
        this.#restoreCount++
        this.#log = new ObservationLog(maxObservations)
      }
      this.#pendingChanges = undefined
      this.#flush()
    }
  }

  /** Runs one watch, and returns why it has ended. */
  async #receiveChanges(
    connection: Connection,
    range: KeyRange,
  ): Promise<'closed' | 'compaction' | 'loggedOut' | 'restore'> {
    const updates = followRange(connection, {
      request: range,
      checkpoint: { revision: BigInt(this.#revision), extraEvents: 0 },
      // The UIs read keys only as they show them, so there is no listing for a baseline.
      samplesStart: true,
      signal: this.#abortController.signal,
      waitsForLeader: true,
      decodesLate: true,
    })
    try {
      for await (const update of updates) {
        if (update.kind === 'lost') return update.cause
        if (update.kind !== 'response') continue
        const { response } = update
        const error = response.canceled ? cancellationError(response) : undefined
        if (isAccessRefused(error) && !isPermissionDenied(error)) return 'loggedOut'
        this.#isWatching = true
        for (const event of response.events) {
          if (event instanceof LazyEvent) this.#recordChange(event.change)
        }
      }
      return 'closed'
    } finally {
      this.#isWatching = false
    }
  }

  /**
   * Yields updates until `signal` is aborted. The first one is yielded immediately and has only the
   * current revision.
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
      while (!signal.aborted) {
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
  }

  #recordChange(change: Change): void {
    const { revision, pair: kv } = change
    const time = this.#clock.wall()
    // The previous revision was current until now.
    this.#log.add(this.#revision, time)
    this.#log.add(revision, time)
    this.#revision = revision
    this.#pendingChanges?.set(bytesToArg(kv.key), change)
    if ((this.#pendingChanges?.size ?? 0) > maxRowsPerUpdate) this.#pendingChanges = undefined
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#clock.after(batchIntervalMs, () => this.#flush())
  }

  #createUpdate(rows: LiveUpdate['rows']): LiveUpdate {
    const restoreCount = this.#restoreCount
    return { revision: this.#revision, rows, ...(restoreCount > 0 && { restoreCount }) }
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
