// changes.ts: changes of keys as a program follows them: none lost, none twice, whatever happens to
// connections. With `initial` the keys that are there come first, as they were at one revision; the
// changes go on from the next one, so that nothing falls between.

import type { Connection, WatchCreate } from '../../connection/connection.js'
import { cancelReason } from '../../connection/errors.js'
import type { KeyRange } from '../../connection/key-range.js'
import { createClusterSource } from '../../data/keyspace/cluster-source.js'
import { systemClock } from '../../platform/clock.js'
import type { Event } from '../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { KeyValueView, type Change as StoredChange } from '../../protocol/etcd/key-value-view.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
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
export interface WatchTarget {
  label: string
  range: KeyRange
  prefixLength: number
}

export function watchChanges(
  link: ClientLink,
  target: WatchTarget,
  settings: WatchSettings,
): Changes {
  const reader = new WatchReader(link, target, settings)
  const batches = reader.batches()
  let startPromise: Promise<void> | undefined
  let batch: Batch = []
  let index = 0
  /** Calls of next() that wait: each takes its change when those before have theirs. */
  let waitingCount = 0
  let queueTail = Promise.resolve()
  /** The first batch is empty and says that the watch has begun. */
  const ready = (): Promise<void> => {
    startPromise ??= batches.next().then(() => {})
    return startPromise
  }
  const nextChange = async (): Promise<IteratorResult<Change, void>> => {
    while (index === batch.length || reader.stopSignal.aborted) {
      await ready()
      const { done, value } = await batches.next()
      if (done) return { done, value: undefined }
      batch = value
      index = 0
    }
    // Made one by one: a garbage collection amid a large batch would find thousands of them.
    return { done: false, value: toChange(batch[index++], target.prefixLength) }
  }
  const nextChangeQueued = async (): Promise<IteratorResult<Change, void>> => {
    const predecessor = queueTail
    let finishTurn = (): void => {}
    // Not the promise that the program awaits: the trace of an error leads to its line only as long
    // as nobody else waits for the same one.
    queueTail = new Promise((resolve) => {
      finishTurn = resolve
    })
    waitingCount++
    await predecessor
    try {
      return await nextChange()
    } finally {
      waitingCount--
      finishTurn()
    }
  }
  return {
    ready,
    next: () => (waitingCount === 0 && index < batch.length ? nextChange() : nextChangeQueued()),
    async return() {
      reader.stop()
      await batches.return()
      return { done: true, value: undefined }
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

class WatchReader {
  readonly #link: ClientLink
  readonly #target: WatchTarget
  readonly #settings: WatchSettings
  readonly #abortController = new AbortController()
  /** Aborted when the program wants no more, or when the watch takes too long to begin. */
  readonly stopSignal: AbortSignal

  constructor(link: ClientLink, target: WatchTarget, settings: WatchSettings) {
    this.#link = link
    this.#target = target
    this.#settings = settings
    const signals = [this.#abortController.signal, link.closeSignal, settings.signal]
    this.stopSignal = AbortSignal.any(signals.filter((signal) => signal !== undefined))
  }

  stop(): void {
    this.#abortController.abort()
  }

  async *batches(): AsyncGenerator<Batch, void, undefined> {
    const { label } = this.#target
    const { initial, fromRevision, signal, timeout } = this.#settings
    const timeoutMs = this.#link.resolveTimeoutMs(timeout)
    // A program that begins anew whenever a watch ends would do so for ever.
    this.#link.checkOpen()
    try {
      const connection = await this.#link.connection({ timeout, signal })
      const start = initial ? yield* this.#readInitial(connection, timeoutMs) : fromRevision
      yield* this.#watchEvents(connection, { start, timeoutMs })
    } catch (error) {
      if (error instanceof TimeoutError) throw error
      if (this.stopSignal.aborted) return
      throw this.#link.convertError(error, { label, signal, timeoutMs })
    }
  }

  /** What is there. Returns the revision after it. */
  async *#readInitial(
    connection: Connection,
    timeoutMs: number,
  ): AsyncGenerator<Batch, number, undefined> {
    const { range } = this.#target
    const call = { signal: this.stopSignal, deadlineMs: timeoutMs }
    const deps = { connection, clock: systemClock, call }
    const source = createClusterSource(deps, { name: 'the cluster' })
    const start = (await source.revision()) + 1
    yield []
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      yield pairs
    }
    return start
  }

  async *#watchEvents(
    connection: Connection,
    { start, timeoutMs }: { start: number | undefined; timeoutMs: number },
  ): AsyncGenerator<Batch, void, undefined> {
    const { initial, previous } = this.#settings
    const create: WatchCreate = { ...this.#target.range, prev_kv: previous === true }
    if (start !== undefined) create.start_revision = String(start)
    let isTimedOut = false
    const startTimer = systemClock.after(timeoutMs, () => {
      isTimedOut = true
      this.stop()
    })
    const options = { signal: this.stopSignal, waitsForLeader: true, decodesLate: true }
    try {
      for await (const response of connection.watch(create, options)) {
        startTimer.cancel()
        if (response.canceled) throw cancellationError(response)
        if (response.created && !initial) yield []
        if (response.events.length > 0) yield response.events
      }
    } finally {
      startTimer.cancel()
    }
    if (isTimedOut) throw this.#link.createTimeoutError(this.#target.label, timeoutMs, connection)
  }
}

type Batch = readonly (KeyValueView | Event)[]
type PartialChange = { -readonly [K in keyof Change]?: Change[K] }

/** One after the other: Object.assign() takes longer than all the rest of a change. */
function toChange(stored: Batch[number] | undefined, prefixLength: number): Change {
  const isInitial = stored instanceof KeyValueView
  if (!(isInitial || stored instanceof LazyEvent)) throw new Error('the watch was to decode late')
  const event: Omit<StoredChange, 'revision'> = isInitial
    ? { isDeletion: false, pair: stored }
    : stored.change
  const change: PartialChange = new Entry(event.pair, prefixLength)
  change.type = event.isDeletion ? 'delete' : 'put'
  change.isInitial = isInitial
  change.previous = event.previous && new Entry(event.previous, prefixLength)
  // Now it has all that makes an entry a change.
  return change as Change
}

/** History that is gone has a code of its own: whoever follows has to begin anew. */
function cancellationError(response: WatchResponse): EtcdError {
  if (response.compact_revision !== '0') return new EtcdError('compacted')
  const message = cancelReason(response)
  const [, details = ''] = /^(?:rpc error: code = \w+ desc = )?(.*)$/s.exec(message) ?? []
  return new EtcdError(etcdErrorCode(details) ?? 'unknown', { message })
}
