// live.ts: what others change, as it happens: one watch, whose news go to every screen that is
// open. It also remembers when each revision came, as etcd itself does not know that.

import type { Connection } from '../../../connection/connect.js'
import type { KeyRange } from '../../../connection/key-range.js'
import type { Clock } from '../../../platform/clock.js'
import type { Change } from '../../../protocol/etcd/pair.js'
import { LateEvent } from '../../../protocol/etcd/watch-answer.js'
import { argument } from '../../framework/argument.js'
import type { News, Row } from './protocol.js'
import { addReading, type Reading, thinned } from './readings.js'
import { rowOf } from './rows.js'

/** Times that are remembered. */
const readingsMax = 100_000

/** News of one moment come together: more often than this nobody can see them. */
const pauseMs = 100

/** Of the rows in one piece of news. With more than that a list is read again. */
const rowsMax = 500

export class Live {
  readonly #clock: Clock
  readonly #listeners = new Set<(news: News) => void>()
  readonly #ended = new AbortController()
  /** The last one of each key since the last news. Undefined: too many. */
  #changes: Map<string, Change> | undefined = new Map()
  /** When revisions came, since this listens. */
  readings: Reading[] = []
  /** The newest that was heard of. */
  revision = 0
  /** Whoever changes something is heard. */
  isListening = false
  #isWaiting = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Follows a range until close(), from behind a revision. */
  async follow(connection: Connection, range: KeyRange, revision: number): Promise<void> {
    this.revision = revision
    addReading(this.readings, revision, this.#clock.wall())
    const create = { ...range, start_revision: String(revision + 1) }
    const options = { signal: this.#ended.signal, waitsForLeader: true, decodesLate: true }
    try {
      for await (const answer of connection.watch(create, options)) {
        this.isListening = true
        for (const event of answer.events) {
          if (event instanceof LateEvent) this.#take(event.change)
        }
      }
    } finally {
      this.isListening = false
    }
  }

  /** News until the signal; the first at once. */
  async *news(signal: AbortSignal): AsyncGenerator<News, void, undefined> {
    const waiting: News[] = [{ revision: this.revision, rows: [] }]
    let wake = (): void => undefined
    const listener = (news: News): void => {
      // Whoever does not read has to look at everything again anyway.
      if (waiting.length > 10) waiting.splice(0, waiting.length, { ...news, rows: undefined })
      else waiting.push(news)
      wake()
    }
    this.#listeners.add(listener)
    signal.addEventListener('abort', () => wake())
    try {
      while (!signal.aborted) {
        const next = waiting.shift()
        if (next !== undefined) yield next
        else await new Promise<void>((resolve) => (wake = resolve))
      }
    } finally {
      this.#listeners.delete(listener)
    }
  }

  close(): void {
    this.#ended.abort()
  }

  #take(change: Change): void {
    const { revision, pair } = change
    const time = this.#clock.wall()
    // Until now there was nothing new.
    addReading(this.readings, this.revision, time)
    addReading(this.readings, revision, time)
    if (this.readings.length > readingsMax) {
      this.readings = [...thinned(this.readings, readingsMax / 2)]
    }
    this.revision = revision
    this.#changes?.set(argument(pair.key), change)
    if ((this.#changes?.size ?? 0) > rowsMax) this.#changes = undefined
    if (this.#isWaiting) return
    this.#isWaiting = true
    this.#clock.after(pauseMs, () => this.#tell())
  }

  #tell(): void {
    const rows =
      this.#changes &&
      Array.from(this.#changes, ([key, { revision, isDeletion, pair }]): Row => {
        return isDeletion ? { key, size: 0, revision, value: undefined } : rowOf(pair)
      })
    const news = { revision: this.revision, rows }
    this.#changes = new Map()
    this.#isWaiting = false
    for (const listener of this.#listeners) listener(news)
  }
}
