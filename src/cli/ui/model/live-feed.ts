// live.ts: what others change, as it happens: one watch, whose news go to every screen that is
// open. It also remembers when each revision came, as etcd itself does not know that.

import type { Connection } from '../../../connection/connect.js'
import type { KeyRange } from '../../../connection/key-range.js'
import type { Clock } from '../../../platform/clock.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { LazyEvent } from '../../../protocol/etcd/watch-response.js'
import { bytesToArg } from '../../framework/argument.js'
import type { LiveUpdate, Row } from './protocol.js'
import { addObservation, downsample, type RevisionObservation } from './revision-times.js'
import { toRow } from './rows.js'

/** Times that are remembered. */
const maxObservations = 100_000

/** News of one moment come together: more often than this nobody can see them. */
const batchIntervalMs = 100

/** Of the rows in one piece of news. With more than that a list is read again. */
const maxRowsPerUpdate = 500

export class LiveFeed {
  readonly #clock: Clock
  readonly #listeners = new Set<(liveUpdate: LiveUpdate) => void>()
  readonly #abortController = new AbortController()
  /** The last one of each key since the last news. Undefined: too many. */
  #pendingChanges: Map<string, Change> | undefined = new Map()
  /** When revisions came, since this listens. */
  observations: RevisionObservation[] = []
  /** The newest that was heard of. */
  revision = 0
  /** Whoever changes something is heard. */
  isWatching = false
  #isFlushScheduled = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Follows a range until close(), from behind a revision. */
  async watch(connection: Connection, range: KeyRange, revision: number): Promise<void> {
    this.revision = revision
    addObservation(this.observations, revision, this.#clock.wall())
    const createRequest = { ...range, start_revision: String(revision + 1) }
    const options = {
      signal: this.#abortController.signal,
      waitsForLeader: true,
      decodesLate: true,
    }
    try {
      for await (const response of connection.watch(createRequest, options)) {
        this.isWatching = true
        for (const event of response.events) {
          if (event instanceof LazyEvent) this.#recordChange(event.change)
        }
      }
    } finally {
      this.isWatching = false
    }
  }

  /** News until the signal; the first at once. */
  async *subscribe(signal: AbortSignal): AsyncGenerator<LiveUpdate, void, undefined> {
    const queue: LiveUpdate[] = [{ revision: this.revision, rows: [] }]
    let wake = (): void => undefined
    const listener = (liveUpdate: LiveUpdate): void => {
      // Whoever does not read has to look at everything again anyway.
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
    // Until now there was nothing new.
    addObservation(this.observations, this.revision, time)
    addObservation(this.observations, revision, time)
    if (this.observations.length > maxObservations) {
      this.observations = [...downsample(this.observations, maxObservations / 2)]
    }
    this.revision = revision
    this.#pendingChanges?.set(bytesToArg(kv.key), change)
    if ((this.#pendingChanges?.size ?? 0) > maxRowsPerUpdate) this.#pendingChanges = undefined
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#clock.after(batchIntervalMs, () => this.#flush())
  }

  #flush(): void {
    const rows =
      this.#pendingChanges &&
      Array.from(this.#pendingChanges, ([key, { revision, isDeletion, pair: kv }]): Row => {
        return isDeletion ? { key, size: 0, revision, value: undefined } : toRow(kv)
      })
    const liveUpdate = { revision: this.revision, rows }
    this.#pendingChanges = new Map()
    this.#isFlushScheduled = false
    for (const listener of this.#listeners) listener(liveUpdate)
  }
}
