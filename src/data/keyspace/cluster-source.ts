// cluster.ts: the keys of a running cluster, now or at a revision that it still has. "Now" is the
// newest revision when the first answer comes, and stays that one for all further answers.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import { CompactedError } from '../../connection/errors.js'
import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import { rangePages, readWholeRange } from '../../connection/whole-range.js'
import type { Clock } from '../../platform/clock.js'
import type { DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import type { Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { summarizeRange } from '../../protocol/etcd/range-summary.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { readClusterChanges } from './cluster-changes.js'
import { ClusterKeyLookup, operationsMax } from './key-lookup.js'
import { decodeFirstKeys, decodeKeyValues, decodeTransientKeyValues } from './key-values.js'
import type { OlderChanges } from './older-changes.js'
import {
  type ComparableSource,
  compactedRevisionMessage,
  type FirstKeys,
  futureRevisionMessage,
  type KeyUsage,
  type Latin1Keys,
  type LiveCluster,
  type LookupOptions,
  type LookupResults,
  type ReadOptions,
  type Source,
  SourceError,
} from './source.js'
import { findTouchedKeys } from './touched-keys.js'

export interface ClusterSourceDeps {
  connection: Connection
  clock: Clock
  call: CallOptions
}

export interface ClusterSourceOptions {
  name: string
  /** Absent: now. */
  revision?: number | undefined
  /** What a backup knows of the changes up to a revision; undefined: nothing. */
  olderChanges?: ReadOlderChanges | undefined
}

type ReadOlderChanges = (range: KeyRange, revision: number) => Promise<OlderChanges | undefined>

/** Calls that are under way at once when many single keys are asked for. */
const inFlightMax = 32

/** Of a first page, unless its reader says how much is surely wanted. */
const firstPageSizeDefault = 1000

/** To compare fewer keys takes less than the end of a watch, which old versions do not tell. */
const watchKeysMin = 20_000

/** With more changes, a comparison of all keys takes less memory, and not much longer. */
const watchChangesMax = 50_000

/** Of changes with their values, for each key that need not be read at both revisions. */
const watchBytesPerKey = 100

/** A member without a leader tells nothing, and can be read all the same. */
const watchDeadlineMs = 2000

/**
 * A member may take fewer operations in a transaction than by default, and some versions refuse all
 * transactions when their database is full. One range after the other is always right.
 */
const txnRejectionCodes: ReadonlySet<string> = new Set(['tooManyOps', 'noSpace', 'requestTooLarge'])

/** Kine's keys are texts of SQL: none is before the one or behind the other. */
const kineFirstKey = Buffer.of(1)
const kineRangeEnd = Buffer.of(0xff)

const isOpenEnded = ({ range_end: end }: DeepPartial<RangeRequest>): boolean =>
  end !== undefined && openEnd.equals(Buffer.from(end))

export const createClusterSource = (
  deps: ClusterSourceDeps,
  options: ClusterSourceOptions,
): Source => new ClusterSource(deps, options)

class ClusterSource implements Source {
  readonly name: string
  readonly #deps: ClusterSourceDeps
  readonly #picker = new ClusterKeyLookup({
    range: (request, options) => this.#range(request, { ...this.#deps.call, ...options }),
    ranges: (requests, options) => this.#rangeMany(requests, options),
  })
  readonly #readOlderChanges: ReadOlderChanges | undefined
  #revision: number | undefined
  #supportsRangeTxn = true
  /** Kine, the etcd of k3s, finds nothing in a range without end, and takes few transactions. */
  #isKine: boolean | undefined
  /** Of the store, as the first answer told it. */
  #newestRevision = 0
  /** The first answer, while its revision is awaited. */
  #pinning: Promise<void> | undefined

  constructor(deps: ClusterSourceDeps, { name, revision, olderChanges }: ClusterSourceOptions) {
    this.name = name
    this.#readOlderChanges = olderChanges
    this.#deps = deps
    this.#revision = revision
  }

  get connection(): Connection {
    return this.#deps.connection
  }

  get timeline(): object {
    return this.connection
  }

  get running(): LiveCluster {
    return this
  }

  async revision(): Promise<number> {
    if (this.#revision === undefined) await this.#range({ key: openEnd })
    return this.#revision ?? 0
  }

  /**
   * Only a watch is told, when it begins before that. Where nothing was compacted, it would make
   * the server read its whole history.
   */
  async oldestRevision(): Promise<number> {
    const { connection, call } = this.#deps
    const first = connection.rangeRaw({ key: openEnd, revision: '1' }, call)
    const firstResponse = await first.catch(() => undefined)
    if (firstResponse !== undefined) return 1
    const range = { key: openEnd, range_end: Buffer.alloc(0) }
    try {
      for await (const _ of connection.pastEvents({ range, from: 1, to: 1 }, call)) break
      return 1
    } catch (error) {
      if (error instanceof CompactedError) return error.compactRevision
      throw error
    }
  }

  async *pairs(
    range: KeyRange,
    options: ReadOptions = {},
  ): AsyncGenerator<readonly KeyValueView[]> {
    for await (const { message } of this.#rangeResponses(range, options)) {
      yield* decodeKeyValues(message, options.isWanted)
    }
  }

  async *transientPairs(
    range: KeyRange,
    options: ReadOptions = {},
  ): AsyncGenerator<Iterable<KeyValueView>> {
    for await (const { message } of this.#rangeResponses(range, options)) {
      yield decodeTransientKeyValues(message, options.isWanted)
    }
  }

  #rangeResponses(
    range: KeyRange,
    { detail = 'keys', firstMax }: ReadOptions,
  ): AsyncIterable<{ message: Buffer }> {
    const { clock, call } = this.#deps
    const connection = {
      rangeRaw: this.#rangeIfPermitted,
      rangeStream: (request: DeepPartial<RangeRequest>) => this.#stream(request),
    }
    // Without values an answer has neither their sizes nor, from 3.7 on, the leases.
    const keysOnly = detail === 'keys'
    const options = { keysOnly, maxKeys: firstMax ?? firstPageSizeDefault, clock, call }
    // Who says how much is surely needed may leave early, when a stream has done too much already.
    const read = firstMax === undefined ? readWholeRange : rangePages
    return read(connection, range, options)
  }

  async firstKeys(ranges: readonly KeyRange[], max: number): Promise<FirstKeys[]> {
    const limits = { keys_only: true, limit: String(max) }
    return (await this.#rangeMany(ranges.map((range) => ({ ...range, ...limits })))).map(
      decodeFirstKeys,
    )
  }

  get hasTimes(): boolean {
    return this.#readOlderChanges !== undefined
  }

  async *changes(range: KeyRange): AsyncGenerator<readonly Change[], void, undefined> {
    const { connection, call, clock } = this.#deps
    const { deadlineMs } = call
    // A user may be allowed to read nothing but this range.
    if (this.#revision === undefined) await this.counts([range])
    const older = await this.#readOlderChanges?.(range, await this.revision())
    if (older !== undefined) yield* older.changes
    yield* readClusterChanges(
      this,
      {
        clock,
        readChanges: (span) => connection.pastEvents(span, { deadlineMs }),
        at: (revision) => createClusterSource(this.#deps, { name: this.name, revision }),
      },
      range,
      older?.last,
    )
  }

  usage(range: KeyRange): AsyncIterable<readonly KeyUsage[]> {
    return this.pairs(range, { detail: 'sizes' })
  }

  async get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]> {
    const kvs: (KeyValueView | undefined)[] = []
    for await (const batch of this.each(keys)) kvs.push(...batch)
    return kvs
  }

  each(keys: readonly Buffer[], options?: LookupOptions): AsyncIterable<LookupResults> {
    return this.#picker.each(keys, options)
  }

  async counts(ranges: readonly KeyRange[]): Promise<number[]> {
    const requests = ranges.map((range) => ({ ...range, count_only: true }))
    // Many are the names of a level that was read: none of them is closed to this user.
    const isMany = ranges.length > inFlightMax
    const responses = isMany
      ? this.#rangeMany(requests)
      : this.#mapConcurrently(requests, this.#rangeIfPermitted)
    return (await responses).map((message) => Number(summarizeRange(message).metadata.count))
  }

  async touched(range: KeyRange, other: ComparableSource): Promise<Latin1Keys | undefined> {
    if (!(other instanceof ClusterSource) || other.timeline !== this.timeline) return undefined
    // One key is read at once, and may be closed to this user: see #readable.
    if (range.range_end.length === 0) return undefined
    // Fails as a comparison would: a watch of what lies ahead would wait for it.
    const counts = await Promise.all([this.counts([range]), other.counts([range])])
    const revisions = await Promise.all([this.revision(), other.revision()])
    const [first, last] = [Math.min(...revisions) + 1, Math.max(...revisions)]
    if (first > last) return []
    const count = Math.max(...counts.flat())
    if (this.#isKine || count < watchKeysMin) return undefined
    const { connection } = this.#deps
    const readChanges = (span: PastSpan) =>
      connection.pastEvents(span, { deadlineMs: watchDeadlineMs })
    const newest = this.#newestRevision
    const limits = { newest, changesMax: watchChangesMax, bytesMax: watchBytesPerKey * count }
    return findTouchedKeys(readChanges, { ranges: [range], span: { first, last }, ...limits })
  }

  /** Of the leases that there are now, whatever the revision. */
  async ttlOf(lease: bigint): Promise<number | undefined> {
    const { connection, call } = this.#deps
    const { grantedTTL } = await connection.lease.leaseTimeToLive({ ID: String(lease) }, call)
    return Number(grantedTTL) > 0 ? Number(grantedTTL) : undefined
  }

  async close(): Promise<void> {}

  async #rangeMany(
    requests: readonly DeepPartial<RangeRequest>[],
    options?: CallOptions,
  ): Promise<Buffer[]> {
    const { connection } = this.#deps
    const call = { ...this.#deps.call, ...options }
    const [first] = requests
    if (this.#supportsRangeTxn && first !== undefined && requests.length > 1) {
      // A user may be allowed to read nothing but what is asked for.
      if (this.#revision === undefined) await this.#range({ ...first, count_only: true })
      const revision = String(this.#revision)
      try {
        const pinnedRequests = requests.map((request) => ({ ...request, revision }))
        const batches = Array.from(
          { length: Math.ceil(pinnedRequests.length / operationsMax) },
          (_, at) => pinnedRequests.slice(at * operationsMax, (at + 1) * operationsMax),
        )
        return (
          await this.#mapConcurrently(batches, (batch) => connection.manyRanges(batch, call))
        ).flat()
      } catch (error) {
        const isRejected = error instanceof EtcdError && txnRejectionCodes.has(error.code)
        if (!isRejected && !this.#isKine) throw await this.#explainError(error)
        this.#supportsRangeTxn = false
      }
    }
    return this.#mapConcurrently(requests, (request) => this.#range(request, call))
  }

  async #mapConcurrently<T, A>(items: readonly T[], send: (item: T) => Promise<A>): Promise<A[]> {
    const results: A[] = []
    for (let at = 0; at < items.length; at += inFlightMax) {
      results.push(...(await Promise.all(items.slice(at, at + inFlightMax).map(send))))
    }
    return results
  }

  /** Asks at the revision of this source, which the first answer settles. */
  readonly #range = async (
    request: DeepPartial<RangeRequest>,
    options: CallOptions = this.#deps.call,
  ): Promise<Buffer> => {
    while (this.#revision === undefined && this.#pinning !== undefined) await this.#pinning
    const { connection } = this.#deps
    const revision = String(this.#revision ?? 0)
    const response = connection.rangeRaw({ ...this.#boundForKine(request), revision }, options)
    if (this.#revision === undefined) {
      const pinRevision = (message: Buffer): void => {
        this.#revision = Number(summarizeRange(message).metadata.header?.revision)
      }
      // A failure is for whoever asked; the next one settles the revision then.
      this.#pinning = response
        .then(pinRevision, () => {})
        .finally(() => (this.#pinning = undefined))
      await this.#pinning
    }
    try {
      const message = await response
      if (this.#isKine === undefined) {
        const { header } = summarizeRange(message).metadata
        this.#newestRevision = Number(header?.revision)
        // Members of a cluster say who they are.
        this.#isKine = header?.member_id === '0' && header.raft_term === '0'
        if (this.#isKine && isOpenEnded(request)) return this.#range(request, options)
      }
      return message
    } catch (error) {
      throw await this.#explainError(error)
    }
  }

  /**
   * A level of names has the key that is called like it, which nobody may read whose role is about
   * the keys below: to them it is not there. Where these are closed, too, that is an error.
   */
  readonly #rangeIfPermitted = async (
    request: DeepPartial<RangeRequest>,
    options?: CallOptions,
  ): Promise<Buffer> => {
    try {
      return await this.#range(request, options)
    } catch (error) {
      const isSingleKey = (request.range_end?.length ?? 0) === 0
      const isDenied = error instanceof EtcdError && error.code === 'permissionDenied'
      if (isSingleKey && isDenied) return Buffer.alloc(0)
      throw error
    }
  }

  #boundForKine(request: DeepPartial<RangeRequest>): DeepPartial<RangeRequest> {
    if (!this.#isKine || !isOpenEnded(request)) return request
    const { key = openEnd } = request
    return { ...request, key: openEnd.equals(key) ? kineFirstKey : key, range_end: kineRangeEnd }
  }

  async *#stream(request: DeepPartial<RangeRequest>): AsyncGenerator<Buffer, void, undefined> {
    const { connection, call } = this.#deps
    const revision = String(await this.revision())
    try {
      yield* connection.rangeStream({ ...this.#boundForKine(request), revision }, call)
    } catch (error) {
      throw await this.#explainError(error)
    }
  }

  /** With the revisions that there are, which the server does not tell. */
  async #explainError(error: unknown): Promise<unknown> {
    const revision = this.#revision
    if (!(error instanceof EtcdError) || revision === undefined) return error
    if (error.code === 'compacted') {
      return new SourceError(compactedRevisionMessage(this.name, revision, undefined), {
        cause: error,
      })
    }
    if (error.code !== 'futureRevision') return error
    const { connection, call } = this.#deps
    const newest = summarizeRange(await connection.rangeRaw({ key: openEnd }, call)).metadata.header
    const problem = futureRevisionMessage(this.name, revision, Number(newest?.revision))
    return new SourceError(problem, { cause: error })
  }
}
