// `Cache` is a live in-memory copy of all keys with a prefix, which is read without any RPC. It
// loads all keys at one revision and then watches from the next. If the revisions that the watch
// needs have been compacted, or the cluster was restored from a backup, it loads all keys again and
// serves the old copy meanwhile.
//
// The cache checks for a restore whenever the watch resumes on a new connection. It assumes a
// restore if the cluster ID has changed, if the Raft term has decreased, or if the server's key
// count or most recently modified keys differ from those in the cache.

import type { Connection, Watch } from '../../connection/connection.js'
import { cancelReason } from '../../connection/errors.js'
import type { KeyRange } from '../../connection/key-range.js'
import { hasOrderedProgress } from '../../connection/past-events.js'
import { pause } from '../../connection/retry.js'
import { createClusterSource } from '../../data/keyspace/cluster-source.js'
import { systemClock } from '../../platform/clock.js'
import type { ResponseHeader, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { LazyEvent } from '../../protocol/etcd/watch-response.js'
import {
  applyPut,
  type CacheContents,
  type CacheUpdate,
  matchesSummary,
  type RangeSummary,
} from './cache-contents.js'
import { type CacheChange, CacheSubscribers } from './cache-subscribers.js'
import { parseAndValidateJson, type StandardSchema } from './json-values.js'
import type { CallSettings, ClientLink } from './link.js'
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
   * Called when a value cannot be parsed, in which case the cache keeps the previous value, or when
   * updating the cache fails. Default: emits a process warning.
   */
  onError?: (error: unknown) => void
}

/** The delay between attempts while etcd is unreachable or rejects the watch. */
const retryDelayMs = 500

/** The interval between progress requests while a caller waits in `reaches()`. */
const progressIntervalMs = 50

/** The number of most recently modified keys that are compared to detect a restore. */
const comparedKeyCount = 100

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
  { schema, parse, onError = warn, timeout, signal }: CacheSettings<T>,
): Promise<Cache<T>> {
  const parseWithSchema =
    schema && ((value: string, key: string) => parseAndValidateJson(key, value, schema))
  const timeoutMs = link.resolveTimeoutMs(timeout)
  return link.call(target.label, { timeout, signal }, async (connection) => {
    const deps = { link, connection, ...target, timeoutMs, onError }
    const cache = new Cache<T>({ ...deps, parse: parseWithSchema ?? parse })
    await cache.begin({ signal })
    return cache
  })
}

const warn = (error: unknown): void => {
  process.emitWarning(error instanceof Error ? error : String(error))
}

/**
 * A live in-memory copy of all keys with a prefix, with the read methods of a Map. Create one with
 * `Etcd.cache()`.
 */
export class Cache<T = string> {
  readonly #deps: CacheDeps<T>
  readonly #abortController = new AbortController()
  readonly #subscribers = new CacheSubscribers<T>()
  readonly #waiters = new Set<() => void>()
  #entries = new PackedMap<T>()
  #invalidKeys = new Map<string, number>()
  #revision = 0
  #restoreCheck: Promise<void> | undefined
  /** The header of the last watch response. */
  #lastHeader: ResponseHeader | undefined
  #isProgressOrdered: Promise<boolean> | undefined
  #watch: Watch | undefined
  #updateLoop: Promise<void> = Promise.resolve()

  /** Internal: use `Etcd.cache()` to create a cache. */
  constructor(deps: CacheDeps<T>) {
    this.#deps = deps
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
    return this.#revision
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
   * revision that this client has seen, including its own writes.
   */
  async reaches(revision?: number, { timeout, signal }: CallSettings = {}): Promise<void> {
    const { link, label } = this.#deps
    const targetRevision = revision ?? link.revision
    const timeoutMs = link.resolveTimeoutMs(timeout)
    const deadline = systemClock.now() + timeoutMs
    while (this.#revision < targetRevision) {
      signal?.throwIfAborted()
      if (this.#abortController.signal.aborted) link.checkOpen()
      const remainingMs = deadline - systemClock.now()
      if (remainingMs <= 0) throw link.createTimeoutError(label, timeoutMs, this.#deps.connection)
      void this.#requestProgress()
      await this.#waitForProgress(Math.min(progressIntervalMs, remainingMs), signal)
    }
  }

  /**
   * Iterates over the changes from now on. A slow consumer receives only the newest change of each
   * key, with the last value that it saw as `previous`.
   */
  changes({ signal }: { signal?: AbortSignal } = {}): AsyncIterableIterator<CacheChange<T>> {
    return this.#subscribers.subscribe(signal)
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
    this.#replaceContents(await this.#load(signal))
    this.#deps.link.releases.add(this.#release)
    this.#updateLoop = this.#runUpdateLoop()
  }

  async #waitForProgress(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const wakeController = new AbortController()
    const wake = (): void => wakeController.abort()
    this.#waiters.add(wake)
    const combinedSignal =
      signal === undefined
        ? wakeController.signal
        : AbortSignal.any([wakeController.signal, signal])
    await pause({ clock: systemClock }, ms, { signal: combinedSignal }).catch(() => {})
    this.#waiters.delete(wake)
  }

  #advanceTo(revision: number): void {
    if (revision > this.#revision) this.#revision = revision
    for (const wake of this.#waiters) wake()
  }

  async #runUpdateLoop(): Promise<void> {
    const { signal } = this.#abortController
    for (let isCopyValid = true; !signal.aborted; ) {
      try {
        if (!isCopyValid) this.#replaceContents(await this.#load(signal))
        isCopyValid = await this.#watchChanges()
      } catch (error) {
        if (signal.aborted) return
        this.#deps.onError(this.#deps.link.convertError(error, { label: this.#deps.label, signal }))
      }
      if (isCopyValid) await pause({ clock: systemClock }, retryDelayMs, { signal }).catch(() => {})
    }
  }

  /** Applies watch events until the watch ends. Returns false if the cache must be reloaded. */
  async #watchChanges(): Promise<boolean> {
    const { connection, range } = this.#deps
    const reloadController = new AbortController()
    const create = { ...range, start_revision: String(this.#revision + 1) }
    this.#watch = connection.watch(create, {
      signal: AbortSignal.any([this.#abortController.signal, reloadController.signal]),
      waitsForLeader: true,
      decodesLate: true,
      onResume: (revision) => {
        this.#restoreCheck = this.#checkForRestore(Number(revision), reloadController)
      },
    })
    for await (const response of this.#watch) {
      if (response.canceled) {
        if (response.compact_revision !== '0') return false
        throw new Error(cancelReason(response))
      }
      const updates = await this.#parseEvents(response)
      // Wait for the restore check, so that no events from a different history enter the cache.
      await this.#restoreCheck
      if (reloadController.signal.aborted) return false
      this.#lastHeader = response.header
      this.#apply(updates)
      const revision = deliveredRevision(response)
      if (revision !== undefined) this.#advanceTo(revision)
    }
    return !reloadController.signal.aborted
  }

  /**
   * Decodes and parses the events of one response. A value that cannot be parsed leaves the cached
   * value unchanged.
   */
  async #parseEvents({ events }: WatchResponse): Promise<CacheUpdate<T>[]> {
    const updates: CacheUpdate<T>[] = []
    for (const event of events) {
      if (!(event instanceof LazyEvent)) throw new Error('expected a lazily decoded watch event')
      const { isDeletion, pair } = event.change
      const key = this.#keyOf(pair)
      const parsed = isDeletion ? undefined : await this.#parseValue(key, pair)
      updates.push({ key, isDeletion, modRevision: pair.modRevision, parsed })
    }
    return updates
  }

  #apply(updates: readonly CacheUpdate<T>[]): void {
    const contents = { entries: this.#entries, invalidKeys: this.#invalidKeys }
    for (const { key, isDeletion, modRevision, parsed } of updates) {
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
    this.#revision = revision
    if (this.#subscribers.hasSubscribers) this.#notifyDifferences(previousEntries)
    this.#advanceTo(revision)
  }

  #notifyDifferences(previousEntries: PackedMap<T>): void {
    for (const [key, { value }] of previousEntries) {
      if (!this.has(key)) this.#subscribers.publish({ key, value: undefined, previous: value })
    }
    for (const [key, { value, revision }] of this.#entries) {
      if (previousEntries.revisionOf(key) === revision) continue
      this.#subscribers.publish({ key, value, previous: previousEntries.get(key) })
    }
  }

  async #load(signal: AbortSignal | undefined): Promise<CacheContents<T>> {
    const { link, connection, range, timeoutMs } = this.#deps
    const seenRevision = link.revision
    const call = { signal, deadlineMs: timeoutMs }
    const source = createClusterSource(
      { connection, clock: systemClock, call },
      { name: 'the cluster' },
    )
    const copy = { entries: new PackedMap<T>(), invalidKeys: new Map<string, number>() }
    for await (const pairs of source.keyValues(range, { detail: 'values' })) {
      for (const pair of pairs) {
        const key = this.#keyOf(pair)
        const parsed = await this.#parseValue(key, pair)
        const { modRevision } = pair
        applyPut(copy, { key, modRevision, parsed, previousEntries: this.#entries })
      }
    }
    const revision = await source.revision()
    // If the cluster is behind a revision that the client saw earlier, it has been restored from a
    // backup. Lower the client's revision, or `reaches()` would wait for one that no longer exists.
    if (revision < seenRevision) link.revision = revision
    return { ...copy, revision }
  }

  #keyOf({ bytes, keyFrom, keyTo }: KeyValueView): string {
    return bytes.toString('utf8', keyFrom + this.#deps.prefixLength, keyTo)
  }

  /** Returns the value in the form in which it is stored, or undefined if it is invalid. */
  async #parseValue(
    key: string,
    { value: text }: KeyValueView,
  ): Promise<PackedValue<T> | undefined> {
    const { parse, onError } = this.#deps
    if (parse === undefined) return { text }
    try {
      return { value: await parse(text.toString(), key) }
    } catch (error) {
      onError(error)
      return undefined
    }
  }

  async #requestProgress(): Promise<void> {
    const { connection } = this.#deps
    this.#isProgressOrdered ??= connection.maintenance
      .status({ deadlineMs: this.#deps.timeoutMs })
      .then(({ version }) => hasOrderedProgress(version))
    if (await this.#isProgressOrdered.catch(() => false)) await this.#watch?.requestProgress()
    else await this.#catchUp()
  }

  /**
   * Advances the cache to the server's revision if its keys match the server's. This is the
   * fallback for servers whose progress notifications can overtake events.
   */
  async #catchUp(): Promise<void> {
    const startRevision = this.#revision
    const serverState = await this.#fetchSummary().catch(() => undefined)
    if (serverState === undefined || this.#revision !== startRevision) return
    const isUpToDate = matchesSummary(
      { entries: this.#entries, invalidKeys: this.#invalidKeys },
      serverState,
    )
    if (isUpToDate) this.#advanceTo(Number(serverState.header?.revision ?? 0))
  }

  /**
   * Checks, after the watch has resumed, that the cluster still has the same history. If it does
   * not, aborts `reloadController`, which ends the watch and causes a reload.
   */
  async #checkForRestore(revision: number, reloadController: AbortController): Promise<void> {
    // If the state cannot be read, for example because the cluster has not reached the revision,
    // the cache is reloaded.
    const serverState = await this.#fetchSummary(revision).catch(() => undefined)
    const contents = { entries: this.#entries, invalidKeys: this.#invalidKeys }
    const isSame = serverState !== undefined && isSameCluster(serverState.header, this.#lastHeader)
    if (!isSame || !matchesSummary(contents, serverState)) reloadController.abort()
  }

  async #fetchSummary(
    revision = 0,
  ): Promise<RangeSummary & { header: ResponseHeader | undefined }> {
    const { connection, range, timeoutMs, prefixLength } = this.#deps
    const newestFirst = {
      sort_target: 3,
      sort_order: 2,
      limit: String(comparedKeyCount),
      keys_only: true,
    } as const
    const request = { ...range, ...newestFirst, revision: String(revision) }
    const { kvs, count, header } = await connection.kv.range(request, { deadlineMs: timeoutMs })
    return {
      header,
      keyCount: Number(count),
      newestKeys: kvs.map(({ key, mod_revision }) => {
        return { key: key.toString('utf8', prefixLength), modRevision: Number(mod_revision) }
      }),
    }
  }
}

/**
 * Returns whether two response headers can come from the same history. A cluster's Raft term never
 * decreases, except that restoring the cluster from a backup resets it.
 */
const isSameCluster = (header?: ResponseHeader, previous?: ResponseHeader): boolean =>
  header?.cluster_id === previous?.cluster_id &&
  BigInt(header?.raft_term ?? 0) >= BigInt(previous?.raft_term ?? 0)

/** Returns the revision up to which a response shows that all events have been delivered. */
function deliveredRevision({ events, created, header }: WatchResponse): number | undefined {
  const last = events.at(-1)
  if (last instanceof LazyEvent) return last.change.pair.modRevision
  return created ? undefined : Number(header?.revision ?? 0)
}
