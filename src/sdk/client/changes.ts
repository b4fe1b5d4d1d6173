// This module implements `Etcd.watch()`: an async iterator that delivers every change exactly once,
// even across reconnects. With `initial`, the existing keys come first, read at a single revision,
// and the watch starts at the next revision so that nothing is missed.

import type { Connection } from '../../connection/connection.js'
import { pendingConfirmation } from '../../connection/contracts/lease-signal.js'
import { cancellationError } from '../../connection/errors.js'
import { followRange, type Loss } from '../../connection/watch/live/follow-range.js'
import { isCausedBySlowReader, slowReaderMessage } from '../../connection/watch/live/slow-reader.js'
import {
  type Checkpoint,
  parseCheckpoint,
  startOfListing,
} from '../../connection/watch/live/watch-checkpoint.js'
import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { systemClock, type Timer } from '../../platform/time/clock.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Change, type ChangeBatch, eventChanges, initialChanges } from './change.js'
import type { Duration } from './duration.js'
import { TimeoutError } from './errors.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import type { ClientLink } from './link.js'
import { checkWatchable } from './list.js'

/** Options for `Etcd.watch()` and `Etcd.watchKey()`. */
export interface WatchSettings {
  /** Delivers every existing key first, each as a put. */
  initial?: boolean
  /** Starts at this revision, which may be in the past, instead of now. */
  fromRevision?: number
  /**
   * Continues after the change that had this `position`, in a watch of the same keys. If it is set,
   * `initial` and `fromRevision` are ignored.
   */
  after?: string | undefined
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

/** A stream of changes, to be consumed with `for await`. */
export interface Changes extends AsyncIterator<Change, void, undefined> {
  // `AsyncIterableIterator` takes these three type arguments only since TypeScript 5.6.
  [Symbol.asyncIterator](): Changes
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
  refuseIgnoredCallOptions(settings)
  const reader = new WatchReader(link, target, settings)
  const batches = reader.batches()
  let startPromise: Promise<void> | undefined
  let batch = noChanges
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
  const nextInBatch = (): IteratorResult<Change, void> | undefined => {
    const result = reader.isStopped ? undefined : batch.next()
    return result?.done ? undefined : result
  }
  const nextChange = async (): Promise<IteratorResult<Change, void>> => {
    for (;;) {
      const result = nextInBatch()
      if (result !== undefined) return result
      await ready()
      const { done, value } = await batches.next()
      if (done) return { done, value: undefined }
      batch = value
    }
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
    next() {
      const result = waitingCount === 0 ? nextInBatch() : undefined
      return result === undefined ? nextChangeQueued() : Promise.resolve(result)
    },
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

const noChanges: ChangeBatch = { next: () => ({ done: true, value: undefined }) }

/** What each step of a running watch needs. */
interface WatchCall {
  connection: Connection
  timeoutMs: number
  /** Aborted when the consumer stops, the client is closed, or the start takes too long. */
  stop: AbortController
}

class WatchReader {
  readonly #link: ClientLink
  readonly #target: WatchTarget
  readonly #settings: WatchSettings
  readonly #checkpoint: Checkpoint | undefined
  /** Undefined until the watch starts, so that a watch that is never used retains nothing. */
  #stop: AbortController | undefined

  constructor(link: ClientLink, target: WatchTarget, settings: WatchSettings) {
    this.#link = link
    this.#target = target
    this.#settings = settings
    const { after } = settings
    this.#checkpoint = after === undefined ? undefined : parseCheckpoint(after)
    if (after !== undefined && this.#checkpoint === undefined) {
      throw new TypeError(
        `${target.label}: '${after}' is not valid for \`after\`; ` +
          'pass the `position` property of an earlier change',
      )
    }
  }

  get isStopped(): boolean {
    return this.#stop?.signal.aborted === true
  }

  stop(): void {
    this.#stop?.abort()
  }

  async *batches(): AsyncGenerator<ChangeBatch, void, undefined> {
    const { label } = this.#target
    const { signal, timeout } = this.#settings
    const timeoutMs = this.#link.resolveTimeoutMs(timeout)
    // Throw on a closed client; otherwise a program that restarts a watch whenever it ends would
    // loop forever.
    this.#link.checkOpen()
    checkWatchable(this.#target)
    const stop = new LinkedAbortController(this.#link.closeSignal, signal)
    this.#stop = stop
    try {
      await pendingConfirmation(signal)
      const call = { connection: await this.#link.connection(), timeoutMs, stop }
      let checkpoint = this.#checkpoint ?? (this.#settings.initial ? startOfListing() : undefined)
      if (checkpoint?.list !== undefined) {
        checkpoint = await this.#pinListing(call, checkpoint)
        yield noChanges
      }
      yield* this.#follow(call, checkpoint)
    } catch (error) {
      if (error instanceof TimeoutError) throw error
      if (stop.signal.aborted) return
      throw this.#link.convertError(error, { label, signal, timeoutMs })
    } finally {
      stop.abort()
    }
  }

  /** Chooses the revision of the listing, so that `ready()` need not wait for its keys. */
  async #pinListing({ connection, timeoutMs, stop }: WatchCall, checkpoint: Checkpoint) {
    const call = { signal: stop.signal, deadlineMs: timeoutMs }
    // The read is within the range, because the user may not be allowed to read any other key.
    const request = { key: this.#target.range.key, count_only: true }
    const current = toRevisionNumber((await connection.kv.range(request, call)).header?.revision)
    if (checkpoint.revision > current) throw new EtcdError('historyChanged')
    return { ...checkpoint, revision: checkpoint.revision || BigInt(current) }
  }

  /** Yields what follows the checkpoint, or without one the events from `fromRevision` or now. */
  async *#follow(
    { connection, timeoutMs, stop }: WatchCall,
    checkpoint: Checkpoint | undefined,
  ): AsyncGenerator<ChangeBatch, void, undefined> {
    const { range, prefixLength, label } = this.#target
    const { previous, fromRevision } = this.#settings
    const start = toRevisionNumber(checkpoint ? checkpoint.revision + 1n : (fromRevision ?? 0))
    const skip = { revision: start, count: checkpoint?.extraEvents ?? 0 }
    const call = { signal: stop.signal, deadlineMs: timeoutMs }
    const deps = { connection, clock: systemClock, call }
    let isTimedOut = false
    let startTimer: Timer | undefined
    const updates = followRange(connection, {
      ...call,
      request: { ...range, prev_kv: previous === true, start_revision: String(start) },
      checkpoint,
      openReader: (revision) => createClusterSource(deps, { name: 'the cluster', revision }),
      waitsForLeader: true,
      decodesLate: true,
      onWatch() {
        startTimer = systemClock.after(timeoutMs, () => {
          isTimedOut = true
          stop.abort()
        })
      },
    })
    try {
      for await (const update of updates) {
        startTimer?.cancel()
        if (update.kind === 'lost') throw toLossError(update)
        if (update.kind === 'keys')
          yield initialChanges(update.keys, { revision: start - 1, prefixLength })
        if (update.kind !== 'response') continue
        const { response } = update
        if (response.canceled) throw cancellationError(response)
        // No event is newer than the header, so this check covers the revisions of all of them.
        toRevisionNumber(response.header?.revision)
        yield eventChanges(response.events, { prefixLength, skip })
      }
    } finally {
      startTimer?.cancel()
    }
    if (isTimedOut) throw this.#link.createTimeoutError(label, timeoutMs, connection)
  }
}

function toLossError({ error, response }: Loss): Error {
  if (response === undefined || !isCausedBySlowReader(response)) return error
  return new EtcdError('compacted', { message: `${slowReaderMessage}: ${error.message}` })
}
