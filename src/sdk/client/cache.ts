// cache.ts: a live copy of all keys with a prefix, read without a call. First everything is read at
// one revision, then a watch goes on from the next:
//
//     read at 40          41, 42, … by the watch          compacted, or restored: read anew, beside
//     |-------------------|-------------------------------|---- the old copy stays until then
//
// Whether a cluster was restored from a backup shows when the watch goes on over another
// connection: the cluster may have another ID, or begin to count its elections again; else the keys
// of that moment are compared by their number and by those that were changed last.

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

/** How to keep a copy. */
export interface CacheSettings<T = string> extends CallSettings {
  /** Values are JSON, and checked by this: any Standard Schema, as of zod or valibot. */
  schema?: StandardSchema<T>
  /** Makes something else of the text of a value. */
  parse?: (value: string, key: string) => T
  /**
   * Called when a value cannot be parsed; the copy keeps the one before. Default: a warning of the
   * process.
   */
  onError?: (error: unknown) => void
}

/** Between attempts when etcd is away, or refuses. */
const retryDelayMs = 500

/** Between questions how far the copy is, while somebody waits for that. */
const progressIntervalMs = 50

/** By how many keys a cluster is recognized. */
const comparedKeyCount = 100

interface CacheDeps<T> {
  readonly link: ClientLink
  readonly connection: Connection
  readonly range: KeyRange
  readonly prefixLength: number
  /** `cache "app/"`, for errors. */
  readonly label: string
  /** Of each call. */
  readonly timeoutMs: number
  /** undefined: the copy is one of texts. */
  readonly parse: ((value: string, key: string) => T | Promise<T>) | undefined
  onError(error: unknown): void
}

/** Which keys, and how errors call the copy. */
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

/** A live copy of all keys with a prefix. It reads like a Map. */
export class Cache<T = string> {
  readonly #deps: CacheDeps<T>
  readonly #abortController = new AbortController()
  readonly #subscribers = new CacheSubscribers<T>()
  readonly #waiters = new Set<() => void>()
  #entries = new PackedMap<T>()
  #invalidKeys = new Map<string, number>()
  #revision = 0
  #restoreCheck: Promise<void> | undefined
  /** Of the last answer. */
  #header: ResponseHeader | undefined
  #isProgressOrdered: Promise<boolean> | undefined
  #watch: Watch | undefined
  #updateLoop: Promise<void> = Promise.resolve()

  /** Of openCache(). */
  constructor(deps: CacheDeps<T>) {
    this.#deps = deps
  }

  get(key: string): T | undefined {
    return this.#entries.get(key)
  }

  has(key: string): boolean {
    return this.revisionOf(key) > 0
  }

  get size(): number {
    return this.#entries.size
  }

  /** In the order of etcd, like all that follow. */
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

  /** The copy has everything up to this revision. */
  get revision(): number {
    return this.#revision
  }

  /** At which the key was changed last, for `ifRevision` of put(); 0: there is no such key. */
  revisionOf(key: string): number {
    return this.#entries.revisionOf(key)
  }

  /**
   * Resolves when the copy has everything up to a revision. Default: up to the newest that this
   * client has heard of, its own writes included.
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
   * The changes from now on. Who is slow gets of each key the newest change alone, with the value
   * that he saw last as `previous`.
   */
  changes({ signal }: { signal?: AbortSignal } = {}): AsyncIterableIterator<CacheChange<T>> {
    return this.#subscribers.subscribe(signal)
  }

  /** Ends it. What it has can still be read. */
  async close(): Promise<void> {
    this.#deps.link.releases.delete(this.#release)
    this.#abortController.abort()
    this.#subscribers.close()
    await this.#updateLoop
  }

  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  readonly #release = (): Promise<void> => this.close()

  /** Resolves when the copy is complete. */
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
    for (let isComplete = true; !signal.aborted; ) {
      try {
        if (!isComplete) this.#replaceContents(await this.#load(signal))
        isComplete = await this.#watchChanges()
      } catch (error) {
        if (signal.aborted) return
        this.#deps.onError(this.#deps.link.convertError(error, { label: this.#deps.label, signal }))
      }
      if (isComplete) await pause({ clock: systemClock }, retryDelayMs, { signal }).catch(() => {})
    }
  }

  /** Returns false when the copy has to be made anew. */
  async #watchChanges(): Promise<boolean> {
    const { connection, range } = this.#deps
    const reload = new AbortController()
    const create = { ...range, start_revision: String(this.#revision + 1) }
    this.#watch = connection.watch(create, {
      signal: AbortSignal.any([this.#abortController.signal, reload.signal]),
      waitsForLeader: true,
      decodesLate: true,
      onResume: (revision) => {
        this.#restoreCheck = this.#checkForRestore(Number(revision), reload)
      },
    })
    for await (const response of this.#watch) {
      if (response.canceled) {
        if (response.compact_revision !== '0') return false
        throw new Error(cancelReason(response))
      }
      const updates = await this.#parseEvents(response)
      // Nothing of another history comes into this copy.
      await this.#restoreCheck
      if (reload.signal.aborted) return false
      this.#header = response.header
      this.#apply(updates)
      const revision = deliveredRevision(response)
      if (revision !== undefined) this.#advanceTo(revision)
    }
    return !reload.signal.aborted
  }

  /** Those of one answer. A value that cannot be parsed changes nothing. */
  async #parseEvents({ events }: WatchResponse): Promise<CacheUpdate<T>[]> {
    const updates: CacheUpdate<T>[] = []
    for (const event of events) {
      if (!(event instanceof LazyEvent)) throw new Error('the watch was to decode late')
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
        this.#subscribers.hasAny && (isDeletion ? this.has(key) : parsed !== undefined)
      const previous = shouldNotify ? this.get(key) : undefined
      if (isDeletion) {
        this.#entries.delete(key)
        this.#invalidKeys.delete(key)
      } else applyPut(contents, { key, modRevision, parsed, old: this.#entries })
      if (shouldNotify) this.#subscribers.publish({ key, value: this.get(key), previous })
    }
  }

  /** From one moment to the next: readers never see half of it. */
  #replaceContents({ entries, invalidKeys, revision }: CacheContents<T>): void {
    const previousEntries = this.#entries
    this.#entries = entries
    this.#invalidKeys = invalidKeys
    this.#revision = revision
    if (this.#subscribers.hasAny) this.#notifyDifferences(previousEntries)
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
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      for (const pair of pairs) {
        const key = this.#keyOf(pair)
        const parsed = await this.#parseValue(key, pair)
        const { modRevision } = pair
        applyPut(copy, { key, modRevision, parsed, old: this.#entries })
      }
    }
    const revision = await source.revision()
    // The cluster has gone back, by a restore: what was heard before will not come again.
    if (revision < seenRevision) link.revision = revision
    return { ...copy, revision }
  }

  #keyOf({ bytes, keyFrom, keyTo }: KeyValueView): string {
    return bytes.toString('utf8', keyFrom + this.#deps.prefixLength, keyTo)
  }

  /** undefined: the value is not valid. */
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

  /** For servers whose progress says nothing: the copy is up to date if the keys are the same. */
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

  /** The watch goes on elsewhere: is that the history that it comes from? */
  async #checkForRestore(revision: number, reload: AbortController): Promise<void> {
    // Where it is not known, as of a revision that is still to come, the copy is made anew.
    const serverState = await this.#fetchSummary(revision).catch(() => undefined)
    const contents = { entries: this.#entries, invalidKeys: this.#invalidKeys }
    const isSame = serverState !== undefined && isSameCluster(serverState.header, this.#header)
    if (!isSame || !matchesSummary(contents, serverState)) reload.abort()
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
      count: Number(count),
      newest: kvs.map(({ key, mod_revision }) => {
        return { key: key.toString('utf8', prefixLength), modRevision: Number(mod_revision) }
      }),
    }
  }
}

/** A cluster never goes back in its elections; one that is made from a backup begins anew. */
const isSameCluster = (header?: ResponseHeader, previous?: ResponseHeader): boolean =>
  header?.cluster_id === previous?.cluster_id &&
  BigInt(header?.raft_term ?? 0) >= BigInt(previous?.raft_term ?? 0)

/** Up to which everything has come, says the answer. */
function deliveredRevision({ events, created, header }: WatchResponse): number | undefined {
  const last = events.at(-1)
  if (last instanceof LazyEvent) return last.change.pair.modRevision
  return created ? undefined : Number(header?.revision ?? 0)
}
