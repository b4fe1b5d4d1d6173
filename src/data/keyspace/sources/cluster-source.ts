// This module implements `Source` for a running cluster, at its current revision or at an older one
// that has not been compacted. The current revision is taken from the first response and pinned for
// all later requests, so that they see one consistent state.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { PastSpan } from '../../../connection/contracts/watch.js'
import { CompactedError } from '../../../connection/errors.js'
import { PagePacer } from '../../../connection/range/page-pacer.js'
import { readRangePages, readWholeRange } from '../../../connection/range/whole-range.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { DeepPartial, RangeRequest } from '../../../protocol/etcd/gen/rpc.js'
import { openEnd, prefixEnd } from '../../../protocol/etcd/key-order.js'
import { type KeyRange, rangesOverlap } from '../../../protocol/etcd/key-range.js'
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { summarizeRange } from '../../../protocol/etcd/range-summary.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { EtcdError, isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { joinHistories } from '../deleted/recorded-history.js'
import { readClusterChanges } from '../history/cluster-changes.js'
import type { OlderChanges } from '../history/older-changes.js'
import { readChangesAdaptively } from '../history/parallel-watch.js'
import { findChangedKeysByWatch } from '../history/touched-keys.js'
import { decodeFirstKeys, decodeKeyValues, decodeTransientKeyValues } from '../key-values.js'
import { ClusterKeyLookup, operationsMax } from './key-lookup.js'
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
  type RecordedHistory,
  type RecordedSpan,
  type Source,
  SourceError,
} from './source.js'

export interface ClusterSourceDeps {
  connection: Connection
  clock: Clock
  call: CallOptions
}

export interface ClusterSourceOptions {
  name: string
  /** The revision to read at. The default is the current one. */
  revision?: number | undefined
  backup?: BackupReader | undefined
}

/** Reads a cluster's backup up to a revision. The results are empty if it is unusable. */
export interface BackupReader {
  readChanges(range: KeyRange, revision: number): Promise<OlderChanges | undefined>
  readHistory(revision: number): Promise<RecordedHistory>
}

/** The maximum number of calls in flight when many single keys are requested. */
const inFlightMax = 32

/** The number of keys in the first page, unless the caller's `ReadOptions` set another. */
const firstPageSizeDefault = 1000

/**
 * With fewer keys than this in the range, comparing them all is faster than finding the changed
 * ones with a watch. The watch has a fixed cost, because old etcd versions do not signal that it
 * has caught up, and the client has to wait instead.
 */
const watchKeysMin = 20_000

/** With more changes than this, comparing all keys takes less memory and not much more time. */
const watchChangesMax = 50_000

/**
 * The watch for changed keys is abandoned once it has delivered this many bytes (values included)
 * per key in the range. Reading all keys at both revisions is then cheaper.
 */
const watchBytesPerKey = 100

/**
 * The deadline for the watch for changed keys. It is short because a member without a leader sends
 * no events, whereas its keys can still be read and compared.
 */
const watchDeadlineMs = 2000

/**
 * The error codes after which ranges are no longer read in a transaction, but one by one, which
 * always works. A member may allow fewer operations per transaction than the default, and some etcd
 * versions reject all transactions when the database is full.
 */
const txnRejectionCodes: ReadonlySet<string> = new Set([
  'tooManyOps',
  'noSpace',
  'requestTooLarge',
  'unsupported',
])

/** Creates a source that reads from a running cluster. No request is sent until the first read. */
export const createClusterSource = (
  deps: ClusterSourceDeps,
  options: ClusterSourceOptions,
): Source => new ClusterSource(deps, options)

class ClusterSource implements Source {
  readonly name: string
  readonly #deps: ClusterSourceDeps
  readonly #keyLookup: ClusterKeyLookup
  readonly #backup: BackupReader | undefined
  #revision: number | undefined
  #supportsRangeTxn = true
  /** The newest revision of the store, according to the first response. */
  #newestRevision: number | undefined

  constructor(deps: ClusterSourceDeps, { name, revision, backup }: ClusterSourceOptions) {
    this.name = name
    this.#backup = backup
    this.#deps = deps
    this.#revision = revision
    this.#keyLookup = new ClusterKeyLookup(
      { range: this.#range, ranges: (requests, options) => this.#rangeMany(requests, options) },
      new PagePacer({ clock: deps.clock, callOptions: deps.call }),
    )
  }

  get connection(): Connection {
    return this.#deps.connection
  }

  get timeline(): object {
    return this.connection
  }

  get liveCluster(): LiveCluster {
    return this
  }

  async revision(): Promise<number> {
    if (this.#revision === undefined) await this.#probe(this.#range)
    return this.#revision ?? 0
  }

  async isCompacted(): Promise<boolean> {
    try {
      await this.#probe(this.#range)
      return false
    } catch (error) {
      if (error instanceof SourceError && isEtcdError(error.cause, 'compacted')) return true
      // The caller's own reads report a compaction then.
      if (isEtcdError(error, 'permissionDenied')) return false
      throw error
    }
  }

  /** Calls `read` for a key that the user may read, when the key itself does not matter. */
  async #probe(read: (request: DeepPartial<RangeRequest>) => Promise<Buffer>): Promise<Buffer> {
    try {
      return await read({ key: openEnd })
    } catch (error) {
      if (!isEtcdError(error, 'permissionDenied')) throw error
      const { fetchPermittedRanges } = await import('./permitted-ranges.js')
      const [range] = await fetchPermittedRanges(this.connection, this.#deps.call)
      if (range === undefined) throw error
      return read({ key: range.key, count_only: true })
    }
  }

  /**
   * Returns the oldest readable revision. etcd reports that revision only in the error of a watch
   * that starts at a compacted one. If nothing has been compacted, such a watch would make the
   * server read its whole history, so a range read at revision 1 is tried first. Both name `key`,
   * which the user must be allowed to read.
   */
  async oldestRevision(key: Buffer = openEnd): Promise<number> {
    const { connection, call } = this.#deps
    const first = connection.rangeRaw({ key, revision: '1' }, call)
    const firstResponse = await first.catch(() => undefined)
    if (firstResponse !== undefined) return 1
    const range = { key, range_end: Buffer.alloc(0) }
    try {
      for await (const _ of connection.pastEvents({ range, from: 1, to: 1 }, call)) break
      return 1
    } catch (error) {
      if (error instanceof CompactedError) return error.compactRevision
      throw error
    }
  }

  async *keyValues(
    range: KeyRange,
    options: ReadOptions = {},
  ): AsyncGenerator<readonly KeyValueView[]> {
    for await (const { message } of this.#rangeResponses(range, options)) {
      yield* decodeKeyValues(message, this.#filterOf(options))
    }
  }

  async *transientKeyValues(
    range: KeyRange,
    options: ReadOptions = {},
  ): AsyncGenerator<Iterable<KeyValueView>> {
    for await (const { message } of this.#rangeResponses(range, options)) {
      yield decodeTransientKeyValues(message, this.#filterOf(options))
    }
  }

  #filterOf({ isWanted }: ReadOptions): ReadOptions['isWanted'] {
    const { internalKey } = this.connection.abilities
    return internalKey ? (kv) => !kv.key.equals(internalKey) && (isWanted?.(kv) ?? true) : isWanted
  }

  #rangeResponses(
    range: KeyRange,
    { detail = 'keys', firstBatchMax }: ReadOptions,
  ): AsyncIterable<{ message: Buffer }> {
    const { clock, call } = this.#deps
    const connection = {
      rangeRaw: this.#rangeIfPermitted,
      rangeStream: this.#stream.bind(this),
    }
    // Request values for the detail 'sizes' too, because a keys-only response has no value sizes
    // and, since etcd 3.7, no leases.
    const keysOnly = detail === 'keys'
    const options = {
      keysOnly,
      firstPageMaxKeys: firstBatchMax ?? firstPageSizeDefault,
      clock,
      callOptions: call,
    }
    // A caller that limits the first batch may stop early, so read in pages: a stream would already
    // have fetched too much.
    const read = firstBatchMax === undefined ? readWholeRange : readRangePages
    return read(connection, range, options)
  }

  async firstKeys(ranges: readonly KeyRange[], max: number): Promise<FirstKeys[]> {
    const limits = { keys_only: true, limit: String(max) }
    const responses = await this.#rangeMany(ranges.map((range) => ({ ...range, ...limits })))
    const { internalKey } = this.connection.abilities
    return responses.map((response) => {
      const { keys, hasMore } = decodeFirstKeys(response)
      const count = Number(summarizeRange(response).metadata.count)
      return { keys: keys.filter((key) => !internalKey?.equals(key)), hasMore, count }
    })
  }

  get hasChangeTimes(): boolean {
    return this.#backup !== undefined
  }

  async *changes(range: KeyRange): AsyncGenerator<readonly Change[], void, undefined> {
    const { connection, call, clock } = this.#deps
    const { deadlineMs } = call
    // Pin the revision with this range, because the user may not be allowed to read any other.
    // `readClusterChanges` begins by reading a single key, which does the same.
    const needsRevision = range.range_end.length > 0 || this.#backup !== undefined
    if (this.#revision === undefined && needsRevision) await this.countKeys([range])
    const older = await this.#backup?.readChanges(range, await this.revision())
    if (older !== undefined) yield* older.changes
    yield* readClusterChanges(
      this,
      {
        clock,
        readChanges: (span) => connection.pastEvents(span, { deadlineMs }),
        sourceAt: (revision) => createClusterSource(this.#deps, { name: this.name, revision }),
      },
      range,
      older?.lastRevision,
    )
  }

  async recordedHistory(ranges: readonly KeyRange[]): Promise<RecordedHistory> {
    const { connection, call, clock } = this.#deps
    const readChanges = (span: PastSpan) => connection.pastEvents(span, call)
    // This read pins the revision, and fails if that revision is not readable.
    await this.countKeys(ranges)
    const to = await this.revision()
    const span: RecordedSpan = {
      after: Math.min(await this.oldestRevision(ranges.at(-1)?.key), to),
      to,
      changes: (range, part) =>
        readChangesAdaptively(readChanges, { range, from: part.after + 1, to: part.to }, clock),
      openState: async (revision) => createClusterSource(this.#deps, { name: this.name, revision }),
      ttlOf: (lease) => this.ttlOf(lease),
    }
    const older = await this.#backup?.readHistory(to)
    return older === undefined ? { spans: [span] } : joinHistories(older, span)
  }

  usage(range: KeyRange): AsyncIterable<readonly KeyUsage[]> {
    return this.keyValues(range, { detail: 'sizes' })
  }

  async get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]> {
    const kvs: (KeyValueView | undefined)[] = []
    for await (const batch of this.getInBatches(keys)) kvs.push(...batch)
    return kvs
  }

  getInBatches(keys: readonly Buffer[], options?: LookupOptions): AsyncIterable<LookupResults> {
    return this.#keyLookup.lookUp(keys, options)
  }

  async countKeys(ranges: readonly KeyRange[]): Promise<number[]> {
    const requests = ranges.map((range) => ({ ...range, count_only: true }))
    // A long list of ranges is counted in transactions. A transaction fails as a whole if the user
    // may not read one of its ranges. That does not happen in practice, because a long list comes
    // from a directory that the user has just listed.
    const isMany = ranges.length > inFlightMax
    const responses = isMany
      ? this.#rangeMany(requests)
      : this.#mapConcurrently(requests, this.#rangeIfPermitted)
    const counts = (await responses).map((it) => Number(summarizeRange(it).metadata.count))
    const internalCounts = await Promise.all(ranges.map((range) => this.#countInternalKeys(range)))
    return counts.map((count, index) => count - (internalCounts[index] ?? 0))
  }

  /** Returns how often the server counts its `internalKey` in a range. */
  async #countInternalKeys(range: KeyRange): Promise<number> {
    const { internalKey: key } = this.connection.abilities
    if (key === undefined || !rangesOverlap(range, { key, range_end: Buffer.alloc(0) })) return 0
    const end = range.range_end.length === 0 ? range.range_end : prefixEnd(key)
    const { keys } = decodeFirstKeys(await this.#range({ key, range_end: end, keys_only: true }))
    return keys.filter((it) => it.equals(key)).length
  }

  async findChangedKeys(range: KeyRange, other: ComparableSource): Promise<Latin1Keys | undefined> {
    if (!(other instanceof ClusterSource) || other.timeline !== this.timeline) return undefined
    // A single key is faster to read directly, and the user may not be allowed to read it (see
    // `#rangeIfPermitted`).
    if (range.range_end.length === 0) return undefined
    // Count before watching: the count fails for a future revision, as a comparison would, whereas
    // a watch would wait for that revision.
    const counts = await Promise.all([this.countKeys([range]), other.countKeys([range])])
    const revisions = await Promise.all([this.revision(), other.revision()])
    const [first, last] = [Math.min(...revisions) + 1, Math.max(...revisions)]
    if (first > last) return []
    const count = Math.max(...counts.flat())
    if (count < watchKeysMin) return undefined
    const { connection } = this.#deps
    const readChanges = (span: PastSpan) =>
      connection.pastEvents(span, { deadlineMs: watchDeadlineMs })
    const newest = this.#newestRevision ?? 0
    const limits = {
      newestRevision: newest,
      changesMax: watchChangesMax,
      bytesMax: watchBytesPerKey * count,
    }
    return findChangedKeysByWatch(readChanges, {
      ranges: [range],
      span: { first, last },
      ...limits,
    })
  }

  /**
   * Looks the lease up among the cluster's current leases, whatever the revision of this source.
   */
  async ttlOf(lease: bigint): Promise<number | undefined> {
    const { connection, call } = this.#deps
    // kine stores no leases: the ID that it gives a lease is the TTL.
    if (!(await connection.abilities.has('leases', call))) return Number(lease)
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
      // Pin the revision with a requested range, because the user may not be allowed to read any
      // other.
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
        if (!isRejected) throw await this.#explainError(error)
        this.#supportsRangeTxn = false
      }
    }
    return this.#mapConcurrently(requests, (request) => this.#range(request, call))
  }

  async #mapConcurrently<T, A>(items: readonly T[], send: (item: T) => Promise<A>): Promise<A[]> {
    const results: A[] = []
    for (let at = 0; at < items.length; at += inFlightMax) {
      const pending = items.slice(at, at + inFlightMax).map((item) => send(item))
      results.push(...(await Promise.all(pending)))
    }
    return results
  }

  /**
   * Sends a range request at the revision of this source. The first response pins that revision.
   * Requests do not wait for it, so one that was served at another revision is sent again.
   */
  readonly #range = async (
    request: DeepPartial<RangeRequest>,
    options: CallOptions = this.#deps.call,
  ): Promise<Buffer> => {
    const pinned = this.#revision
    const message = await this.connection
      .rangeRaw({ ...request, revision: String(pinned ?? 0) }, options)
      .catch(async (error: unknown) => Promise.reject(await this.#explainError(error)))
    if (pinned !== undefined && this.#newestRevision !== undefined) return message
    const newest = summarizeRange(message).metadata.header?.revision
    this.#revision ??= toRevisionNumber(newest)
    this.#newestRevision ??= Number(newest)
    const servedAt = pinned ?? toRevisionNumber(newest)
    return servedAt === this.#revision ? message : this.#range(request, options)
  }

  /**
   * Like `#range`, but returns an empty response for a single key that the user may not read.
   * Reading the directory `/app` includes the key `/app` itself, which a permission for the prefix
   * `/app/` does not cover. For a user with only that permission, the key is treated as missing. A
   * denied range is still an error.
   */
  readonly #rangeIfPermitted = async (
    request: DeepPartial<RangeRequest>,
    options?: CallOptions,
  ): Promise<Buffer> => {
    try {
      return await this.#range(request, options)
    } catch (error) {
      const isSingleKey = (request.range_end?.length ?? 0) === 0
      const isDenied = isEtcdError(error, 'permissionDenied')
      if (isSingleKey && isDenied) return Buffer.alloc(0)
      throw error
    }
  }

  async *#stream(request: DeepPartial<RangeRequest>, call?: CallOptions): AsyncGenerator<Buffer> {
    const { connection } = this.#deps
    const revision = String(await this.revision())
    try {
      yield* connection.rangeStream({ ...request, revision }, call)
    } catch (error) {
      throw await this.#explainError(error)
    }
  }

  /**
   * Turns a compacted or future revision error into a SourceError that names the revisions, which
   * the server's message does not.
   */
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
    const response = await this.#probe((request) => connection.rangeRaw(request, call))
    const newest = summarizeRange(response).metadata.header
    const problem = futureRevisionMessage(this.name, revision, Number(newest?.revision))
    return new SourceError(problem, { cause: error })
  }
}
