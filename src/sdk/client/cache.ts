// `Cache` is a live in-memory copy of all keys with a prefix, which is read without any RPC. It
// loads all keys at one revision and then watches from the next. If the revisions that the watch
// needs have been compacted, the cluster was restored from a backup, or the watch was rejected, it
// loads all keys again and serves the old copy meanwhile.

import { isDeepStrictEqual } from 'node:util'
import type { Connection } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { ConnectionError, cancellationError } from '../../connection/errors.js'
import { followRange, type RangeUpdate } from '../../connection/watch/live/follow-range.js'
import { startOfListing } from '../../connection/watch/live/watch-checkpoint.js'
import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import { toCallSignal } from '../../platform/abort/call-signal.js'
import { backoffMs } from '../../platform/time/backoff.js'
import { systemClock } from '../../platform/time/clock.js'
import { ClockJumps } from '../../platform/time/clock-jumps.js'
import { pause } from '../../platform/time/pause.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../protocol/etcd/gen/rpc_kv.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
import {
  applyPut,
  type CacheContents,
  type CacheUpdate,
  cacheKeyOf,
  isBinaryKey,
  matchesSummary,
} from './cache-contents.js'
import { CacheProgress, heartbeatIntervalMs } from './cache-progress.js'
import { type CacheChange, CacheSubscribers } from './cache-subscribers.js'
import { emitWarning, warnOnError } from './callbacks.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import { parseAndValidateJson, type StandardSchema } from './json-values.js'
import type { CallSettings, ClientLink } from './link.js'
import { checkWatchable } from './list.js'
import { PackedMap } from './packed-map.js'
import type { PackedValue } from './packed-page.js'

/** Options for `Etcd.cache()`. */
export interface CacheSettings<T = string> extends CallSettings {
  /**
   * Parses each value as JSON and validates it with this Standard Schema, such as a zod or valibot
   * schema.
   */
  schema?: StandardSchema<T>
  /** Converts the text of each value. It is ignored if `schema` is set. */
  parse?: (value: string, key: string) => T
  /**
   * Called when a value cannot be parsed, in which case the cache keeps the previous value, when a
   * key is left out because it is not UTF-8, or when updating the cache fails. Default: emits a
   * process warning.
   */
  onError?: (error: unknown) => void
}

/**
 * The delay after a failure doubles up to the limit, because each attempt loads all keys and may
 * cost the server a password check.
 */
const retryBackoff = { minMs: 250, maxMs: 4000 }

/** The interval between progress requests while a caller waits in `reaches()`. */
const progressIntervalMs = 50

/** The number of most recently modified keys that are compared with the server's. */
const comparedKeyCount = 100

type Updates = AsyncGenerator<RangeUpdate<KeyValueView>, void, undefined>

interface CacheDeps<T> {
  readonly link: ClientLink
  readonly connection: Connection
  readonly range: KeyRange
  readonly prefixLength: number
  /** Names the cache in error messages, such as `cache "app/"`. */
  readonly label: string
  /** The timeout of each call. */
  readonly timeoutMs: number
  /** Undefined if the values are kept as text. */
  readonly parse: ((value: string, key: string) => T | Promise<T>) | undefined
  onError(error: unknown): void
}

/** The keys to cache, and the label for error messages. */
export type CacheTarget = Pick<CacheDeps<unknown>, 'label' | 'range' | 'prefixLength'>

export async function openCache<T>(
  link: ClientLink,
  target: CacheTarget,
  { schema, parse, onError = emitWarning, timeout, signal, ...others }: CacheSettings<T>,
): Promise<Cache<T>> {
  refuseIgnoredCallOptions({ timeout, ...others })
  checkWatchable(target)
  const parseWithSchema =
    schema && ((value: string, key: string) => parseAndValidateJson(key, value, schema))
  const timeoutMs = link.resolveTimeoutMs(timeout)
  return link.call(target.label, { timeout, signal }, async (connection, call) => {
    const deps = { link, connection, ...target, timeoutMs, onError: warnOnError(onError) }
    const cache = new Cache<T>({ ...deps, parse: parseWithSchema ?? parse })
    await cache.begin({ signal: call.signal })
    return cache
  })
}

/**
 * A live in-memory copy of all keys with a prefix, with the read methods of a Map. Create one with
 * `Etcd.cache()`.
 */
export class Cache<T = string> {
  readonly #deps: CacheDeps<T>
  readonly #abortController = new AbortController()
  readonly #subscribers = new CacheSubscribers<T>()
  readonly #progress: CacheProgress
  /** The options of the calls that the cache makes in the background. */
  readonly #call: CallOptions
  #entries = new PackedMap<T>()
  #invalidKeys = new Map<string, number>()
  #updateLoop: Promise<void> = Promise.resolve()

  /** Internal: use `Etcd.cache()` to create a cache. */
  constructor(deps: CacheDeps<T>) {
    this.#deps = deps
    this.#call = { signal: this.#abortController.signal, deadlineMs: deps.timeoutMs }
    this.#progress = new CacheProgress({
      connection: deps.connection,
      clock: systemClock,
      key: deps.range.key,
      call: this.#call,
      fetchMatchingRevision: () => this.#fetchMatchingRevision(0n),
    })
  }

  /** Returns the cached value, or undefined if the key does not exist. */
  get(key: string): T | undefined {
    return this.#entries.get(key)
  }

  has(key: string): boolean {
    return this.revisionOf(key) > 0
  }

  get size(): number {
    return this.#entries.size
  }

  /** Iterates over the keys in etcd's order (bytewise), as all iterators of the cache do. */
  *keys(): IterableIterator<string> {
    for (const [key] of this.#entries) yield key
  }

  *values(): IterableIterator<T> {
    for (const [, { value }] of this.#entries) yield value
  }

  *entries(): IterableIterator<[string, T]> {
    for (const [key, { value }] of this.#entries) yield [key, value]
  }

  [Symbol.iterator](): IterableIterator<[string, T]> {
    return this.entries()
  }

  forEach(callback: (value: T, key: string, cache: Cache<T>) => void): void {
    for (const [key, value] of this) callback(value, key, this)
  }

  /** The revision up to which the cache contains every change. */
  get revision(): number {
    return this.#progress.revision
  }

  /** False from when the cache notices an outage or an error until it is updated again. */
  get isConnected(): boolean {
    return this.#progress.isConnected
  }

  /**
   * The time since etcd last confirmed that the cache follows it. It stays within a few seconds
   * even if no key changes, and grows during an outage, including one that is not noticed yet.
   * It includes the time for which the machine may have slept.
   */
  get ageMs(): number {
    return this.#progress.ageMs
  }

  /**
   * Returns the revision at which the key was last modified, or 0 if it is not in the cache. It can
   * be passed as `ifRevision` to `put()`.
   */
  revisionOf(key: string): number {
    return this.#entries.revisionOf(key)
  }

  /**
   * Resolves when the cache contains every change up to `revision`. The default is the newest
   * revision that this client has seen, including its own writes. It waits while the cache is not
   * connected, because the cluster may have been restored.
   */
  async reaches(revision?: number, settings: CallSettings = {}): Promise<void> {
    const { link, label } = this.#deps
    const signal = toCallSignal(settings.signal)
    const seenAtCall = link.seenRevision.value
    // A restore during the wait lowers the revision that the client has seen.
    const isReached = (): boolean =>
      this.revision >= (revision ?? Math.min(seenAtCall, link.seenRevision.value))
    const timeoutMs = link.resolveTimeoutMs(settings.timeout)
    const deadline = systemClock.now() + timeoutMs
    const { signal: closeSignal } = this.#abortController
    while (!isReached() || !(this.#progress.isWatching || closeSignal.aborted)) {
      signal?.throwIfAborted()
      link.checkOpen()
      if (closeSignal.aborted) {
        throw new ConnectionError(`${label}: this cache is closed`, { code: 'closed' })
      }
      const remainingMs = deadline - systemClock.now()
      if (remainingMs <= 0) throw link.createTimeoutError(label, timeoutMs, this.#deps.connection)
      await this.#progress.poll(Math.min(progressIntervalMs, remainingMs), signal)
    }
  }

  /**
   * Iterates over the changes from now on. A slow consumer receives only the newest change of each
   * key, with the last value that it saw as `previous`.
   */
  changes({ signal }: { signal?: AbortSignal } = {}): AsyncIterableIterator<CacheChange<T>> {
    return this.#subscribers.subscribe(toCallSignal(signal))
  }

  /** Stops updating the cache. Its contents remain readable. */
  async close(): Promise<void> {
    this.#deps.link.releases.delete(this.#release)
    this.#abortController.abort()
    this.#subscribers.close()
    await this.#updateLoop
  }

  /** Calls `close()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  readonly #release = (): Promise<void> => this.close()

  /** Internal: loads all keys and starts watching. `Etcd.cache()` calls it. */
  async begin({ signal }: CallSettings): Promise<void> {
    const updates = await this.#load(signal)
    this.#deps.link.releases.add(this.#release)
    this.#updateLoop = this.#runUpdateLoop(updates)
  }

  async #runUpdateLoop(firstUpdates: Updates): Promise<void> {
    const { link, label, onError } = this.#deps
    const { signal } = this.#abortController
    const checkSilence = (): void => this.#progress.checkSilence()
    const heartbeat = systemClock.every(heartbeatIntervalMs, checkSilence)
    const unsubscribe = ClockJumps.of(systemClock).subscribe(checkSilence)
    let updates: Updates | undefined = firstUpdates
    let failureCount = 0
    while (!signal.aborted && !link.closeSignal.aborted) {
      try {
        await this.#watchChanges(updates ?? (await this.#load(signal)), () => {
          failureCount = 0
        })
      } catch (error) {
        if (signal.aborted || link.closeSignal.aborted) break
        onError(link.convertError(error, { label }))
        const delayMs = backoffMs(retryBackoff, ++failureCount)
        await pause({ clock: systemClock }, delayMs, { signal }).catch(() => {})
      }
      updates = undefined
    }
    heartbeat.cancel()
    unsubscribe()
    this.#subscribers.close()
  }

  /** Applies watch events until the cache is closed or has to be loaded again. */
  async #watchChanges(updates: Updates, onStart: () => void): Promise<void> {
    const progress = this.#progress
    try {
      for await (const update of updates) {
        if (update.kind !== 'response') return
        const { response } = update
        if (response.canceled) throw cancellationError(response)
        if (response.created) onStart()
        const revision = deliveredRevision(response)
        this.#apply(await this.#parseEvents(response))
        if (revision !== undefined) progress.advanceTo(revision)
      }
    } finally {
      progress.disconnect()
    }
  }

  /**
   * Decodes and parses the events of one response. A value that cannot be parsed leaves the cached
   * value unchanged.
   */
  async #parseEvents({ events }: WatchResponse): Promise<CacheUpdate<T>[]> {
    const updates: CacheUpdate<T>[] = []
    // `#invalidKeys` changes only after the whole response is parsed.
    const binaryKeys = new Set<string>()
    for (const event of events) {
      if (!(event instanceof LazyEvent))
        throw new Error('internal error: expected a lazily decoded watch event')
      const { isDeletion, pair } = event.change
      const key = this.#keyOf(pair)
      const isSkipped = isDeletion || binaryKeys.has(key)
      const parsed = isSkipped ? undefined : await this.#parseValue(key, pair)
      if (!isDeletion && isBinaryKey(key)) binaryKeys.add(key)
      updates.push({ key, isDeletion, modRevision: pair.modRevision, parsed })
    }
    return updates
  }

  #apply(updates: readonly CacheUpdate<T>[]): void {
    const contents = { entries: this.#entries, invalidKeys: this.#invalidKeys }
    for (const { key, isDeletion, modRevision, parsed } of updates) {
      if (isBinaryKey(key)) {
        if (isDeletion) this.#invalidKeys.delete(key)
        else this.#invalidKeys.set(key, modRevision)
        continue
      }
      const shouldNotify =
        this.#subscribers.hasSubscribers && (isDeletion ? this.has(key) : parsed !== undefined)
      const previous = shouldNotify ? this.get(key) : undefined
      if (isDeletion) {
        this.#entries.delete(key)
        this.#invalidKeys.delete(key)
      } else applyPut(contents, { key, modRevision, parsed, previousEntries: this.#entries })
      if (shouldNotify) this.#subscribers.publish({ key, value: this.get(key), previous })
    }
  }

  /** Replaces the contents synchronously, so that readers never see a partial update. */
  #replaceContents({ entries, invalidKeys, revision }: CacheContents<T>): void {
    const previousEntries = this.#entries
    this.#entries = entries
    this.#invalidKeys = invalidKeys
    this.#progress.reset(revision)
    if (this.#subscribers.hasSubscribers) this.#notifyDifferences(previousEntries)
  }

  #notifyDifferences(previousEntries: PackedMap<T>): void {
    for (const [key, { value }] of previousEntries) {
      if (!this.has(key)) this.#subscribers.publish({ key, value: undefined, previous: value })
    }
    for (const [key, { value, revision }] of this.#entries) {
      const previous = previousEntries.get(key)
      // After a restore, a key can have another value at the same revision.
      const isSame =
        previousEntries.revisionOf(key) === revision && isDeepStrictEqual(value, previous)
      if (!isSame) this.#subscribers.publish({ key, value, previous })
    }
  }

  /** Lists the keys with `signal`, and then follows them until the cache is closed. */
  #follow(signal: AbortSignal | undefined): Updates {
    const { connection, range, timeoutMs } = this.#deps
    const progress = this.#progress
    const deps = { connection, clock: systemClock, call: { signal, deadlineMs: timeoutMs } }
    return followRange(connection, {
      request: range,
      checkpoint: startOfListing(),
      openReader: (revision) => createClusterSource(deps, { name: 'the cluster', revision }),
      signal: this.#abortController.signal,
      deadlineMs: timeoutMs,
      waitsForLeader: true,
      decodesLate: true,
      needsExactProgress: true,
      maxProgressIntervalMs: heartbeatIntervalMs,
      // The cluster must also have the cache's own revision, which may be ahead of the watch's.
      matchesAt: async (revision) =>
        ((await this.#fetchMatchingRevision(revision)) ?? 0) >= this.revision,
      onWatch(watch) {
        progress.watch = watch
      },
      onResponse: () => progress.confirm(),
      onInterrupt: () => progress.disconnect(),
    })
  }

  /** Replaces the contents with the current keys, and returns the updates that follow them. */
  async #load(signal: AbortSignal | undefined): Promise<Updates> {
    const { link, connection, range, timeoutMs } = this.#deps
    const updates = this.#follow(signal)
    const copy = { entries: new PackedMap<T>(), invalidKeys: new Map<string, number>() }
    let update = (await updates.next()).value
    for (; update?.kind === 'keys'; update = (await updates.next()).value) {
      for (const pair of update.keys) {
        const key = this.#keyOf(pair)
        const parsed = await this.#parseValue(key, pair)
        const { modRevision } = pair
        if (isBinaryKey(key)) copy.invalidKeys.set(key, modRevision)
        else applyPut(copy, { key, modRevision, parsed, previousEntries: this.#entries })
      }
    }
    if (update?.kind === 'lost') throw update.error
    if (update?.kind !== 'listed') throw new Error('internal error: the listing has not ended')
    const revision = toRevisionNumber(update.checkpoint.revision)
    const call = { signal, deadlineMs: timeoutMs }
    // The cluster may have been restored to a lower revision, which `reaches()` would never see. A
    // linearizable read lowers `seenRevision` in that case.
    if (revision < link.seenRevision.value) {
      await connection.kv.range({ key: range.key, count_only: true }, call)
    }
    this.#replaceContents({ ...copy, revision })
    return updates
  }

  #keyOf({ bytes, keyFrom, keyTo }: KeyValueView): string {
    return cacheKeyOf(bytes, keyFrom + this.#deps.prefixLength, keyTo)
  }

  /** Returns the value in the form in which it is stored, or undefined if it is invalid. */
  async #parseValue(key: string, pair: KeyValueView): Promise<PackedValue<T> | undefined> {
    const { parse, onError, label } = this.#deps
    if (isBinaryKey(key)) {
      const problem = `the key with the bytes ${pair.key.toString('hex')} is not valid UTF-8`
      const remedy = 'the cache leaves it out; use list() and watch() for binary keys'
      if (!this.#invalidKeys.has(key)) onError(new TypeError(`${label}: ${problem}: ${remedy}`))
      return undefined
    }
    const text = pair.value
    if (parse === undefined) return { text }
    try {
      return { value: await parse(text.toString(), key) }
    } catch (error) {
      onError(error)
      return undefined
    }
  }

  /**
   * Compares the cache with a summary of the server's keys at a revision, or at the current one if
   * it is 0. Returns the server's current revision if they match.
   */
  async #fetchMatchingRevision(revision: bigint): Promise<number | undefined> {
    const { connection, range, prefixLength } = this.#deps
    const newestFirst = {
      sort_target: SortTarget.MOD,
      sort_order: SortOrder.DESCEND,
      limit: String(comparedKeyCount),
      keys_only: true,
    } as const
    const request = { ...range, ...newestFirst, revision: String(revision) }
    const { kvs, count, header } = await connection.kv.range(request, this.#call)
    const newestKeys = kvs.map(({ key, mod_revision }) => {
      return {
        key: cacheKeyOf(key, prefixLength, key.length),
        modRevision: toRevisionNumber(mod_revision),
      }
    })
    const contents = { entries: this.#entries, invalidKeys: this.#invalidKeys }
    const isMatch = matchesSummary(contents, { keyCount: Number(count), newestKeys })
    return isMatch ? toRevisionNumber(header?.revision) : undefined
  }
}

/** Returns the revision up to which a response shows that all events have been delivered. */
function deliveredRevision({ events, created, header }: WatchResponse): number | undefined {
  const last = events.at(-1)
  if (last instanceof LazyEvent) return toRevisionNumber(last.change.pair.modRevision)
  return created ? undefined : toRevisionNumber(header?.revision)
}
