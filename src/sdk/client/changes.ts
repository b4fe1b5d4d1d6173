// This module implements `Etcd.watch()`: an async iterator that delivers every change exactly once,
// even across reconnects. With `initial`, the existing keys come first, read at a single revision,
// and the watch starts at the next revision so that nothing is missed.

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

/** Options for `Etcd.watch()` and `Etcd.watchKey()`. */
export interface WatchSettings {
  /** Delivers every existing key first, each as a put. */
  initial?: boolean
  /** Starts at this revision, which may be in the past, instead of now. */
  fromRevision?: number
  /** Includes the previous state of the key in each change, as `previous`. */
  previous?: boolean
  /**
   * How long the watch may take to start. Once started, it survives any outage. Default: the
   * client's timeout.
   */
  timeout?: Duration
  /** Ends the iteration when aborted. */
  signal?: AbortSignal
}

/**
 * A change to one key, with the state of the key after the change. The value of a deleted key is
 * empty.
 */
export type Change = Entry & {
  readonly type: 'put' | 'delete'
  /** True if this is an existing key delivered because of the `initial` option. */
  readonly isInitial: boolean
  /**
   * The state of the key before the change, if the `previous` option is set and etcd still has that
   * state.
   */
  readonly previous: Entry | undefined
}

/** A stream of changes, to be consumed with `for await`. */
export interface Changes extends AsyncIterableIterator<Change, void, undefined> {
  /**
   * Starts the watch if iteration has not started it yet. Every write made after this resolves will
   * be delivered.
   */
  ready(): Promise<void>
  return(): Promise<IteratorResult<Change, void>>
}

/** The keys to watch, and the label for error messages. */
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
  /** The number of pending `next()` calls. They receive their changes in call order. */
  let waitingCount = 0
  let queueTail = Promise.resolve()
  /**
   * Starts the watch by reading the first batch, which is always empty and only signals that the
   * watch has started.
   */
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
    // Create changes one at a time, so that a garbage collection during a large batch does not find
    // thousands of live objects.
    return { done: false, value: toChange(batch[index++], target.prefixLength) }
  }
  const nextChangeQueued = async (): Promise<IteratorResult<Change, void>> => {
    const predecessor = queueTail
    let finishTurn = (): void => {}
    // Later calls wait on this separate promise, not on the one that `nextChangeQueued` returns. An
    // async stack trace includes the caller's line only if the caller is the only code that awaits
    // the returned promise.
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
  /**
   * Aborted when the consumer stops, the client is closed, or the watch takes too long to start.
   */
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
    // Throw on a closed client; otherwise a program that restarts a watch whenever it ends would
    // loop forever.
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

  /** Yields the existing keys and returns the revision at which the watch must start. */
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
    for await (const pairs of source.keyValues(range, { detail: 'values' })) {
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

/**
 * Converts an initial key-value or a watch event to a `Change`. It assigns the fields one by one,
 * because Object.assign() would take longer than all other work for a change.
 */
function toChange(stored: Batch[number] | undefined, prefixLength: number): Change {
  const isInitial = stored instanceof KeyValueView
  if (!(isInitial || stored instanceof LazyEvent))
    throw new Error('expected a lazily decoded watch event')
  const event: Omit<StoredChange, 'revision'> = isInitial
    ? { isDeletion: false, pair: stored }
    : stored.change
  const change: PartialChange = new Entry(event.pair, prefixLength)
  change.type = event.isDeletion ? 'delete' : 'put'
  change.isInitial = isInitial
  change.previous = event.previous && new Entry(event.previous, prefixLength)
  // The entry now has all fields of a Change.
  return change as Change
}

/**
 * Returns the error for a canceled watch. Compaction has its own code, because the consumer must
 * then start over.
 */
function cancellationError(response: WatchResponse): EtcdError {
  if (response.compact_revision !== '0') return new EtcdError('compacted')
  const message = cancelReason(response)
  const [, details = ''] = /^(?:rpc error: code = \w+ desc = )?(.*)$/s.exec(message) ?? []
  return new EtcdError(etcdErrorCode(details) ?? 'unknown', { message })
}
