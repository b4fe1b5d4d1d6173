// changes.ts: changes of keys as a program follows them: none lost, none twice, whatever happens to
// connections. With `initial` the keys that are there come first, as they were at one revision; the
// changes go on from the next one, so that nothing falls between.

import type { Connection, WatchCreate } from '../../connection/connection.js'
import { cancelReason } from '../../connection/errors.js'
import type { KeyRange } from '../../connection/key-range.js'
import { clusterSource } from '../../data/keyspace/cluster.js'
import { systemClock } from '../../platform/clock.js'
import type { Event } from '../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { Pair, type Change as StoredChange } from '../../protocol/etcd/pair.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { LateEvent } from '../../protocol/etcd/watch-answer.js'
import type { Duration } from './duration.js'
import { Entry } from './entry.js'
import { TimeoutError } from './errors.js'
import type { ClientLink } from './link.js'

/** How to follow changes. */
export interface WatchSettings {
  /** First every key that is there, each as a put. */
  initial?: boolean
  /** Start at this revision, which may be past, instead of now. */
  fromRevision?: number
  /** Have `previous` filled in. */
  previous?: boolean
  /** How long the watch may take to begin; later it survives any outage. Default: the client's. */
  timeout?: Duration
  /** Ends the iteration. */
  signal?: AbortSignal
}

/** One change of one key, with the key as it then was. Of a deleted key the value is empty. */
export type Change = Entry & {
  readonly type: 'put' | 'delete'
  /** The key was there when the watch began. */
  readonly isInitial: boolean
  /** The key as it was before, where that was asked for and is still known. */
  readonly previous: Entry | undefined
}

/** The changes, for `for await`. */
export interface Changes extends AsyncIterableIterator<Change, void, undefined> {
  /** Begins the watch, if nobody has iterated yet: what is written from now on will come. */
  ready(): Promise<void>
  return(): Promise<IteratorResult<Change, void>>
}

/** Which keys, and how errors call the watch. */
export interface Watched {
  what: string
  range: KeyRange
  prefixLength: number
}

export function changes(link: ClientLink, watched: Watched, settings: WatchSettings): Changes {
  const following = new Following(link, watched, settings)
  const batches = following.batches()
  let begun: Promise<void> | undefined
  let batch: Batch = []
  let at = 0
  /** Calls of next() that wait: each takes its change when those before have theirs. */
  let waitingCount = 0
  let last = Promise.resolve()
  /** The first batch is empty and says that the watch has begun. */
  const ready = (): Promise<void> => {
    begun ??= batches.next().then(() => {})
    return begun
  }
  const taken = async (): Promise<IteratorResult<Change, void>> => {
    while (at === batch.length || following.ended.aborted) {
      await ready()
      const { done, value } = await batches.next()
      if (done) return { done, value: undefined }
      batch = value
      at = 0
    }
    // Made one by one: a garbage collection amid a large batch would find thousands of them.
    return { done: false, value: changeOf(batch[at++], watched.prefixLength) }
  }
  const takenInTurn = async (): Promise<IteratorResult<Change, void>> => {
    const before = last
    let leave = (): void => {}
    // Not the promise that the program awaits: the trace of an error leads to its line only as long
    // as nobody else waits for the same one.
    last = new Promise((resolve) => {
      leave = resolve
    })
    waitingCount++
    await before
    try {
      return await taken()
    } finally {
      waitingCount--
      leave()
    }
  }
  return {
    ready,
    next: () => (waitingCount === 0 && at < batch.length ? taken() : takenInTurn()),
    async return() {
      following.end()
      await batches.return()
      return { done: true, value: undefined }
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

class Following {
  readonly #link: ClientLink
  readonly #watched: Watched
  readonly #settings: WatchSettings
  readonly #ending = new AbortController()
  /** Aborted when the program wants no more, or when the watch takes too long to begin. */
  readonly ended: AbortSignal

  constructor(link: ClientLink, watched: Watched, settings: WatchSettings) {
    this.#link = link
    this.#watched = watched
    this.#settings = settings
    const all = [this.#ending.signal, link.ended, settings.signal]
    this.ended = AbortSignal.any(all.filter((one) => one !== undefined))
  }

  end(): void {
    this.#ending.abort()
  }

  async *batches(): AsyncGenerator<Batch, void, undefined> {
    const { what } = this.#watched
    const { initial, fromRevision, signal, timeout } = this.#settings
    const timeoutMs = this.#link.limitOf(timeout)
    // A program that begins anew whenever a watch ends would do so for ever.
    this.#link.checkOpen()
    try {
      const connection = await this.#link.connection({ timeout, signal })
      const start = initial ? yield* this.#initial(connection, timeoutMs) : fromRevision
      yield* this.#later(connection, { start, timeoutMs })
    } catch (error) {
      if (error instanceof TimeoutError) throw error
      if (this.ended.aborted) return
      throw this.#link.explained(error, { what, signal, timeoutMs })
    }
  }

  /** What is there. Returns the revision after it. */
  async *#initial(
    connection: Connection,
    timeoutMs: number,
  ): AsyncGenerator<Batch, number, undefined> {
    const { range } = this.#watched
    const call = { signal: this.ended, deadlineMs: timeoutMs }
    const parts = { connection, clock: systemClock, call }
    const source = clusterSource(parts, { name: 'the cluster' })
    const start = (await source.revision()) + 1
    yield []
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      yield pairs
    }
    return start
  }

  async *#later(
    connection: Connection,
    { start, timeoutMs }: { start: number | undefined; timeoutMs: number },
  ): AsyncGenerator<Batch, void, undefined> {
    const { initial, previous } = this.#settings
    const create: WatchCreate = { ...this.#watched.range, prev_kv: previous === true }
    if (start !== undefined) create.start_revision = String(start)
    let isLate = false
    const limit = systemClock.after(timeoutMs, () => {
      isLate = true
      this.end()
    })
    const options = { signal: this.ended, waitsForLeader: true, decodesLate: true }
    try {
      for await (const answer of connection.watch(create, options)) {
        limit.cancel()
        if (answer.canceled) throw endOf(answer)
        if (answer.created && !initial) yield []
        if (answer.events.length > 0) yield answer.events
      }
    } finally {
      limit.cancel()
    }
    if (isLate) throw this.#link.timedOut(this.#watched.what, timeoutMs, connection)
  }
}

type Batch = readonly (Pair | Event)[]
type Unfinished = { -readonly [K in keyof Change]?: Change[K] }

/** One after the other: Object.assign() takes longer than all the rest of a change. */
function changeOf(stored: Batch[number] | undefined, prefixLength: number): Change {
  const isInitial = stored instanceof Pair
  if (!(isInitial || stored instanceof LateEvent)) throw new Error('the watch was to decode late')
  const event: Omit<StoredChange, 'revision'> = isInitial
    ? { isDeletion: false, pair: stored }
    : stored.change
  const change: Unfinished = new Entry(event.pair, prefixLength)
  change.type = event.isDeletion ? 'delete' : 'put'
  change.isInitial = isInitial
  change.previous = event.previous && new Entry(event.previous, prefixLength)
  // Now it has all that makes an entry a change.
  return change as Change
}

/** History that is gone has a code of its own: whoever follows has to begin anew. */
function endOf(answer: WatchResponse): EtcdError {
  if (answer.compact_revision !== '0') return new EtcdError('compacted')
  const message = cancelReason(answer)
  const [, details = ''] = /^(?:rpc error: code = \w+ desc = )?(.*)$/s.exec(message) ?? []
  return new EtcdError(etcdErrorCode(details) ?? 'unknown', { message })
}
