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
import { answersInOrder } from '../../connection/past-events.js'
import { pause } from '../../connection/retry.js'
import { clusterSource } from '../../data/keyspace/cluster.js'
import { systemClock } from '../../platform/clock.js'
import type { ResponseHeader, WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import type { Pair } from '../../protocol/etcd/pair.js'
import { LateEvent } from '../../protocol/etcd/watch-answer.js'
import { type Changed, type Copy, isCopyOf, place, type State } from './copy.js'
import { type CacheChange, Followers } from './followers.js'
import type { CallSettings, ClientLink } from './link.js'
import { PackedMap } from './packed-map.js'
import type { Packed } from './packed-page.js'
import { checkedJson, type StandardSchema } from './parsed.js'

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
const pauseMs = 500

/** Between questions how far the copy is, while somebody waits for that. */
const askMs = 50

/** By how many keys a cluster is recognized. */
const newestMax = 100

interface CacheParts<T> {
  readonly link: ClientLink
  readonly connection: Connection
  readonly range: KeyRange
  readonly prefixLength: number
  /** `cache "app/"`, for errors. */
  readonly what: string
  /** Of each call. */
  readonly timeoutMs: number
  /** undefined: the copy is one of texts. */
  readonly parse: ((value: string, key: string) => T | Promise<T>) | undefined
  onError(error: unknown): void
}

/** Which keys, and how errors call the copy. */
export type Cached = Pick<CacheParts<unknown>, 'what' | 'range' | 'prefixLength'>

export async function openCache<T>(
  link: ClientLink,
  cached: Cached,
  { schema, parse, onError = warn, timeout, signal }: CacheSettings<T>,
): Promise<Cache<T>> {
  const checked = schema && ((value: string, key: string) => checkedJson(key, value, schema))
  const timeoutMs = link.limitOf(timeout)
  return link.call(cached.what, { timeout, signal }, async (connection) => {
    const parts = { link, connection, ...cached, timeoutMs, onError }
    const cache = new Cache<T>({ ...parts, parse: checked ?? parse })
    await cache.begin({ signal })
    return cache
  })
}

const warn = (error: unknown): void => {
  process.emitWarning(error instanceof Error ? error : String(error))
}

/** A live copy of all keys with a prefix. It reads like a Map. */
export class Cache<T = string> {
  readonly #parts: CacheParts<T>
  readonly #ending = new AbortController()
  readonly #followers = new Followers<T>()
  readonly #waiting = new Set<() => void>()
  #kept = new PackedMap<T>()
  #hidden = new Map<string, number>()
  #revision = 0
  #compared: Promise<void> | undefined
  /** Of the last answer. */
  #header: ResponseHeader | undefined
  #isInOrder: Promise<boolean> | undefined
  #watch: Watch | undefined
  #followed: Promise<void> = Promise.resolve()

  /** Of openCache(). */
  constructor(parts: CacheParts<T>) {
    this.#parts = parts
  }

  get(key: string): T | undefined {
    return this.#kept.get(key)
  }

  has(key: string): boolean {
    return this.revisionOf(key) > 0
  }

  get size(): number {
    return this.#kept.size
  }

  /** In the order of etcd, like all that follow. */
  *keys(): IterableIterator<string> {
    for (const [key] of this.#kept) yield key
  }

  *values(): IterableIterator<T> {
    for (const [, { value }] of this.#kept) yield value
  }

  *entries(): IterableIterator<[string, T]> {
    for (const [key, { value }] of this.#kept) yield [key, value]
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
    return this.#kept.revisionOf(key)
  }

  /**
   * Resolves when the copy has everything up to a revision. Default: up to the newest that this
   * client has heard of, its own writes included.
   */
  async reaches(revision?: number, { timeout, signal }: CallSettings = {}): Promise<void> {
    const { link, what } = this.#parts
    const wanted = revision ?? link.revision
    const timeoutMs = link.limitOf(timeout)
    const deadline = systemClock.now() + timeoutMs
    while (this.#revision < wanted) {
      signal?.throwIfAborted()
      if (this.#ending.signal.aborted) link.checkOpen()
      const left = deadline - systemClock.now()
      if (left <= 0) throw link.timedOut(what, timeoutMs, this.#parts.connection)
      void this.#askProgress()
      await this.#advanced(Math.min(askMs, left), signal)
    }
  }

  /**
   * The changes from now on. Who is slow gets of each key the newest change alone, with the value
   * that he saw last as `previous`.
   */
  changes({ signal }: { signal?: AbortSignal } = {}): AsyncIterableIterator<CacheChange<T>> {
    return this.#followers.follow(signal)
  }

  /** Ends it. What it has can still be read. */
  async close(): Promise<void> {
    this.#parts.link.held.delete(this.#closing)
    this.#ending.abort()
    this.#followers.end()
    await this.#followed
  }

  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  readonly #closing = (): Promise<void> => this.close()

  /** Resolves when the copy is complete. */
  async begin({ signal }: CallSettings): Promise<void> {
    this.#take(await this.#read(signal))
    this.#parts.link.held.add(this.#closing)
    this.#followed = this.#follow()
  }

  async #advanced(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const over = new AbortController()
    const wake = (): void => over.abort()
    this.#waiting.add(wake)
    const either = signal === undefined ? over.signal : AbortSignal.any([over.signal, signal])
    await pause({ clock: systemClock }, ms, { signal: either }).catch(() => {})
    this.#waiting.delete(wake)
  }

  #reached(revision: number): void {
    if (revision > this.#revision) this.#revision = revision
    for (const wake of this.#waiting) wake()
  }

  async #follow(): Promise<void> {
    const { signal } = this.#ending
    for (let isComplete = true; !signal.aborted; ) {
      try {
        if (!isComplete) this.#take(await this.#read(signal))
        isComplete = await this.#watched()
      } catch (error) {
        if (signal.aborted) return
        this.#parts.onError(this.#parts.link.explained(error, { what: this.#parts.what, signal }))
      }
      if (isComplete) await pause({ clock: systemClock }, pauseMs, { signal }).catch(() => {})
    }
  }

  /** Returns false when the copy has to be made anew. */
  async #watched(): Promise<boolean> {
    const { connection, range } = this.#parts
    const left = new AbortController()
    const create = { ...range, start_revision: String(this.#revision + 1) }
    this.#watch = connection.watch(create, {
      signal: AbortSignal.any([this.#ending.signal, left.signal]),
      waitsForLeader: true,
      decodesLate: true,
      onResume: (revision) => {
        this.#compared = this.#compare(Number(revision), left)
      },
    })
    for await (const answer of this.#watch) {
      if (answer.canceled) {
        if (answer.compact_revision !== '0') return false
        throw new Error(cancelReason(answer))
      }
      const changed = await this.#changed(answer)
      // Nothing of another history comes into this copy.
      await this.#compared
      if (left.signal.aborted) return false
      this.#header = answer.header
      this.#apply(changed)
      const revision = revisionOf(answer)
      if (revision !== undefined) this.#reached(revision)
    }
    return !left.signal.aborted
  }

  /** Those of one answer. A value that cannot be parsed changes nothing. */
  async #changed({ events }: WatchResponse): Promise<Changed<T>[]> {
    const changed: Changed<T>[] = []
    for (const event of events) {
      if (!(event instanceof LateEvent)) throw new Error('the watch was to decode late')
      const { isDeletion, pair } = event.change
      const key = this.#keyOf(pair)
      const parsed = isDeletion ? undefined : await this.#packed(key, pair)
      changed.push({ key, isDeletion, modRevision: pair.modRevision, parsed })
    }
    return changed
  }

  #apply(changed: readonly Changed<T>[]): void {
    const own = { kept: this.#kept, hidden: this.#hidden }
    for (const { key, isDeletion, modRevision, parsed } of changed) {
      const isTold = this.#followers.isAny && (isDeletion ? this.has(key) : parsed !== undefined)
      const previous = isTold ? this.get(key) : undefined
      if (isDeletion) {
        this.#kept.delete(key)
        this.#hidden.delete(key)
      } else place(own, { key, modRevision, parsed, old: this.#kept })
      if (isTold) this.#followers.tell({ key, value: this.get(key), previous })
    }
  }

  /** From one moment to the next: readers never see half of it. */
  #take({ kept, hidden, revision }: Copy<T>): void {
    const before = this.#kept
    this.#kept = kept
    this.#hidden = hidden
    this.#revision = revision
    if (this.#followers.isAny) this.#tellDifference(before)
    this.#reached(revision)
  }

  #tellDifference(before: PackedMap<T>): void {
    for (const [key, { value }] of before) {
      if (!this.has(key)) this.#followers.tell({ key, value: undefined, previous: value })
    }
    for (const [key, { value, revision }] of this.#kept) {
      if (before.revisionOf(key) === revision) continue
      this.#followers.tell({ key, value, previous: before.get(key) })
    }
  }

  async #read(signal: AbortSignal | undefined): Promise<Copy<T>> {
    const { link, connection, range, timeoutMs } = this.#parts
    const heard = link.revision
    const call = { signal, deadlineMs: timeoutMs }
    const source = clusterSource({ connection, clock: systemClock, call }, { name: 'the cluster' })
    const copy = { kept: new PackedMap<T>(), hidden: new Map<string, number>() }
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      for (const pair of pairs) {
        const key = this.#keyOf(pair)
        const parsed = await this.#packed(key, pair)
        const { modRevision } = pair
        place(copy, { key, modRevision, parsed, old: this.#kept })
      }
    }
    const revision = await source.revision()
    // The cluster has gone back, by a restore: what was heard before will not come again.
    if (revision < heard) link.revision = revision
    return { ...copy, revision }
  }

  #keyOf({ bytes, keyFrom, keyTo }: Pair): string {
    return bytes.toString('utf8', keyFrom + this.#parts.prefixLength, keyTo)
  }

  /** undefined: the value is not valid. */
  async #packed(key: string, { value: text }: Pair): Promise<Packed<T> | undefined> {
    const { parse, onError } = this.#parts
    if (parse === undefined) return { text }
    try {
      return { value: await parse(text.toString(), key) }
    } catch (error) {
      onError(error)
      return undefined
    }
  }

  async #askProgress(): Promise<void> {
    const { connection } = this.#parts
    this.#isInOrder ??= connection.maintenance
      .status({ deadlineMs: this.#parts.timeoutMs })
      .then(({ version }) => answersInOrder(version))
    if (await this.#isInOrder.catch(() => false)) await this.#watch?.requestProgress()
    else await this.#catchUp()
  }

  /** For servers whose progress says nothing: the copy is up to date if the keys are the same. */
  async #catchUp(): Promise<void> {
    const before = this.#revision
    const there = await this.#stateAt().catch(() => undefined)
    if (there === undefined || this.#revision !== before) return
    const isUpToDate = isCopyOf({ kept: this.#kept, hidden: this.#hidden }, there)
    if (isUpToDate) this.#reached(Number(there.header?.revision ?? 0))
  }

  /** The watch goes on elsewhere: is that the history that it comes from? */
  async #compare(revision: number, left: AbortController): Promise<void> {
    // Where it is not known, as of a revision that is still to come, the copy is made anew.
    const there = await this.#stateAt(revision).catch(() => undefined)
    const own = { kept: this.#kept, hidden: this.#hidden }
    const isSame = there !== undefined && isSameCluster(there.header, this.#header)
    if (!isSame || !isCopyOf(own, there)) left.abort()
  }

  async #stateAt(revision = 0): Promise<State & { header: ResponseHeader | undefined }> {
    const { connection, range, timeoutMs, prefixLength } = this.#parts
    const newest = {
      sort_target: 3,
      sort_order: 2,
      limit: String(newestMax),
      keys_only: true,
    } as const
    const request = { ...range, ...newest, revision: String(revision) }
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
const isSameCluster = (header?: ResponseHeader, before?: ResponseHeader): boolean =>
  header?.cluster_id === before?.cluster_id &&
  BigInt(header?.raft_term ?? 0) >= BigInt(before?.raft_term ?? 0)

/** Up to which everything has come, says the answer. */
function revisionOf({ events, created, header }: WatchResponse): number | undefined {
  const last = events.at(-1)
  if (last instanceof LateEvent) return last.change.pair.modRevision
  return created ? undefined : Number(header?.revision ?? 0)
}
