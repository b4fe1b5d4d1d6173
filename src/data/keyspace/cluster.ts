// cluster.ts: the keys of a running cluster, now or at a revision that it still has. "Now" is the
// newest revision when the first answer comes, and stays that one for all further answers.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import { CompactedError } from '../../connection/errors.js'
import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import { rangePages, wholeRange } from '../../connection/whole-range.js'
import type { Clock } from '../../platform/clock.js'
import type { DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import type { Change, Pair } from '../../protocol/etcd/pair.js'
import { withoutPairs } from '../../protocol/etcd/range-rest.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { changesOf } from './cluster-changes.js'
import { KeyPicker, operationsMax } from './each-key.js'
import type { OlderChanges } from './older-changes.js'
import { firstKeysIn, pairsOf, passingPairsOf } from './pairs.js'
import {
  type Compared,
  type EachOptions,
  type FirstKeys,
  type Found,
  type KeyTexts,
  type ReadOptions,
  type Running,
  type Source,
  SourceError,
  tooNew,
  tooOld,
  type Usage,
} from './source.js'
import { touchedKeys } from './touched-keys.js'

export interface ClusterParts {
  connection: Connection
  clock: Clock
  call: CallOptions
}

export interface ClusterOptions {
  name: string
  /** Absent: now. */
  revision?: number | undefined
  /** What a backup knows of the changes up to a revision; undefined: nothing. */
  olderChanges?: OlderChangesOf | undefined
}

type OlderChangesOf = (range: KeyRange, revision: number) => Promise<OlderChanges | undefined>

/** Calls that are under way at once when many single keys are asked for. */
const callsMax = 32

/** Of a first page, unless its reader says how much is surely wanted. */
const firstMaxDefault = 1000

/** To compare fewer keys takes less than the end of a watch, which old versions do not tell. */
const watchedMin = 20_000

/** With more changes, a comparison of all keys takes less memory, and not much longer. */
const watchedMax = 50_000

/** Of changes with their values, for each key that need not be read at both revisions. */
const watchedBytes = 100

/** A member without a leader tells nothing, and can be read all the same. */
const silenceMaxMs = 2000

/**
 * A member may take fewer operations in a transaction than by default, and some versions refuse all
 * transactions when their database is full. One range after the other is always right.
 */
const refusalsOfMany: ReadonlySet<string> = new Set(['tooManyOps', 'noSpace', 'requestTooLarge'])

/** Kine's keys are texts of SQL: none is before the one or behind the other. */
const firstText = Buffer.of(1)
const textEnd = Buffer.of(0xff)

const isOpen = ({ range_end: end }: DeepPartial<RangeRequest>): boolean =>
  end !== undefined && openEnd.equals(Buffer.from(end))

export const clusterSource = (parts: ClusterParts, options: ClusterOptions): Source =>
  new Cluster(parts, options)

class Cluster implements Source {
  readonly name: string
  readonly #parts: ClusterParts
  readonly #picker = new KeyPicker({
    range: (request, options) => this.#range(request, { ...this.#parts.call, ...options }),
    ranges: (requests, options) => this.#together(requests, options),
  })
  readonly #olderChanges: OlderChangesOf | undefined
  #revision: number | undefined
  #takesManyRanges = true
  /** Kine, the etcd of k3s, finds nothing in a range without end, and takes few transactions. */
  #isKine: boolean | undefined
  /** Of the store, as the first answer told it. */
  #newest = 0
  /** The first answer, while its revision is awaited. */
  #settling: Promise<void> | undefined

  constructor(parts: ClusterParts, { name, revision, olderChanges }: ClusterOptions) {
    this.name = name
    this.#olderChanges = olderChanges
    this.#parts = parts
    this.#revision = revision
  }

  get connection(): Connection {
    return this.#parts.connection
  }

  get timeline(): object {
    return this.connection
  }

  get running(): Running {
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
    const { connection, call } = this.#parts
    const first = connection.rangeRaw({ key: openEnd, revision: '1' }, call)
    const isLeft = await first.catch(() => undefined)
    if (isLeft !== undefined) return 1
    const range = { key: openEnd, range_end: Buffer.alloc(0) }
    try {
      for await (const _ of connection.pastEvents({ range, from: 1, to: 1 }, call)) break
      return 1
    } catch (error) {
      if (error instanceof CompactedError) return error.compactRevision
      throw error
    }
  }

  async *pairs(range: KeyRange, options: ReadOptions = {}): AsyncGenerator<readonly Pair[]> {
    for await (const { message } of this.#messages(range, options)) {
      yield* pairsOf(message, options.isWanted)
    }
  }

  async *passingPairs(range: KeyRange, options: ReadOptions = {}): AsyncGenerator<Iterable<Pair>> {
    for await (const { message } of this.#messages(range, options)) {
      yield passingPairsOf(message, options.isWanted)
    }
  }

  #messages(
    range: KeyRange,
    { detail = 'keys', firstMax }: ReadOptions,
  ): AsyncIterable<{ message: Buffer }> {
    const { clock, call } = this.#parts
    const connection = {
      rangeRaw: this.#readable,
      rangeStream: (request: DeepPartial<RangeRequest>) => this.#stream(request),
    }
    // Without values an answer has neither their sizes nor, from 3.7 on, the leases.
    const keysOnly = detail === 'keys'
    const options = { keysOnly, keysMax: firstMax ?? firstMaxDefault, clock, call }
    // Who says how much is surely needed may leave early, when a stream has done too much already.
    const read = firstMax === undefined ? wholeRange : rangePages
    return read(connection, range, options)
  }

  async firstKeys(ranges: readonly KeyRange[], max: number): Promise<FirstKeys[]> {
    const some = { keys_only: true, limit: String(max) }
    return (await this.#together(ranges.map((range) => ({ ...range, ...some })))).map(firstKeysIn)
  }

  get hasTimes(): boolean {
    return this.#olderChanges !== undefined
  }

  async *changes(range: KeyRange): AsyncGenerator<readonly Change[], void, undefined> {
    const { connection, call, clock } = this.#parts
    const { deadlineMs } = call
    // A user may be allowed to read nothing but this range.
    if (this.#revision === undefined) await this.counts([range])
    const older = await this.#olderChanges?.(range, await this.revision())
    if (older !== undefined) yield* older.changes
    yield* changesOf(
      this,
      {
        clock,
        past: (span) => connection.pastEvents(span, { deadlineMs }),
        at: (revision) => clusterSource(this.#parts, { name: this.name, revision }),
      },
      range,
      older?.last,
    )
  }

  usage(range: KeyRange): AsyncIterable<readonly Usage[]> {
    return this.pairs(range, { detail: 'sizes' })
  }

  async get(keys: readonly Buffer[]): Promise<(Pair | undefined)[]> {
    const found: (Pair | undefined)[] = []
    for await (const some of this.each(keys)) found.push(...some)
    return found
  }

  each(keys: readonly Buffer[], options?: EachOptions): AsyncIterable<Found> {
    return this.#picker.each(keys, options)
  }

  async counts(ranges: readonly KeyRange[]): Promise<number[]> {
    const requests = ranges.map((range) => ({ ...range, count_only: true }))
    // Many are the names of a level that was read: none of them is closed to this user.
    const isMany = ranges.length > callsMax
    const found = isMany ? this.#together(requests) : this.#each(requests, this.#readable)
    return (await found).map((message) => Number(withoutPairs(message).rest.count))
  }

  async touched(range: KeyRange, other: Compared): Promise<KeyTexts | undefined> {
    if (!(other instanceof Cluster) || other.timeline !== this.timeline) return undefined
    // One key is read at once, and may be closed to this user: see #readable.
    if (range.range_end.length === 0) return undefined
    // Fails as a comparison would: a watch of what lies ahead would wait for it.
    const counts = await Promise.all([this.counts([range]), other.counts([range])])
    const revisions = await Promise.all([this.revision(), other.revision()])
    const [first, last] = [Math.min(...revisions) + 1, Math.max(...revisions)]
    if (first > last) return []
    const count = Math.max(...counts.flat())
    if (this.#isKine || count < watchedMin) return undefined
    const { connection } = this.#parts
    const past = (span: PastSpan) => connection.pastEvents(span, { deadlineMs: silenceMaxMs })
    const newest = this.#newest
    const limits = { newest, changesMax: watchedMax, bytesMax: watchedBytes * count }
    return touchedKeys(past, { ranges: [range], span: { first, last }, ...limits })
  }

  /** Of the leases that there are now, whatever the revision. */
  async ttlOf(lease: bigint): Promise<number | undefined> {
    const { connection, call } = this.#parts
    const { grantedTTL } = await connection.lease.leaseTimeToLive({ ID: String(lease) }, call)
    return Number(grantedTTL) > 0 ? Number(grantedTTL) : undefined
  }

  async close(): Promise<void> {}

  async #together(
    requests: readonly DeepPartial<RangeRequest>[],
    options?: CallOptions,
  ): Promise<Buffer[]> {
    const { connection } = this.#parts
    const call = { ...this.#parts.call, ...options }
    const [first] = requests
    if (this.#takesManyRanges && first !== undefined && requests.length > 1) {
      // A user may be allowed to read nothing but what is asked for.
      if (this.#revision === undefined) await this.#range({ ...first, count_only: true })
      const revision = String(this.#revision)
      try {
        const asked = requests.map((request) => ({ ...request, revision }))
        const parts = Array.from({ length: Math.ceil(asked.length / operationsMax) }, (_, at) =>
          asked.slice(at * operationsMax, (at + 1) * operationsMax),
        )
        return (await this.#each(parts, (part) => connection.manyRanges(part, call))).flat()
      } catch (error) {
        const isRefused = error instanceof EtcdError && refusalsOfMany.has(error.code)
        if (!isRefused && !this.#isKine) throw await this.#explained(error)
        this.#takesManyRanges = false
      }
    }
    return this.#each(requests, (request) => this.#range(request, call))
  }

  async #each<T, A>(items: readonly T[], ask: (item: T) => Promise<A>): Promise<A[]> {
    const answers: A[] = []
    for (let at = 0; at < items.length; at += callsMax) {
      answers.push(...(await Promise.all(items.slice(at, at + callsMax).map(ask))))
    }
    return answers
  }

  /** Asks at the revision of this source, which the first answer settles. */
  readonly #range = async (
    request: DeepPartial<RangeRequest>,
    options: CallOptions = this.#parts.call,
  ): Promise<Buffer> => {
    while (this.#revision === undefined && this.#settling !== undefined) await this.#settling
    const { connection } = this.#parts
    const revision = String(this.#revision ?? 0)
    const answer = connection.rangeRaw({ ...this.#bounded(request), revision }, options)
    if (this.#revision === undefined) {
      const settle = (message: Buffer): void => {
        this.#revision = Number(withoutPairs(message).rest.header?.revision)
      }
      // A failure is for whoever asked; the next one settles the revision then.
      this.#settling = answer.then(settle, () => {}).finally(() => (this.#settling = undefined))
      await this.#settling
    }
    try {
      const message = await answer
      if (this.#isKine === undefined) {
        const { header } = withoutPairs(message).rest
        this.#newest = Number(header?.revision)
        // Members of a cluster say who they are.
        this.#isKine = header?.member_id === '0' && header.raft_term === '0'
        if (this.#isKine && isOpen(request)) return this.#range(request, options)
      }
      return message
    } catch (error) {
      throw await this.#explained(error)
    }
  }

  /**
   * A level of names has the key that is called like it, which nobody may read whose role is about
   * the keys below: to them it is not there. Where these are closed, too, that is an error.
   */
  readonly #readable = async (
    request: DeepPartial<RangeRequest>,
    options?: CallOptions,
  ): Promise<Buffer> => {
    try {
      return await this.#range(request, options)
    } catch (error) {
      const isOne = (request.range_end?.length ?? 0) === 0
      const isDenied = error instanceof EtcdError && error.code === 'permissionDenied'
      if (isOne && isDenied) return Buffer.alloc(0)
      throw error
    }
  }

  #bounded(request: DeepPartial<RangeRequest>): DeepPartial<RangeRequest> {
    if (!this.#isKine || !isOpen(request)) return request
    const { key = openEnd } = request
    return { ...request, key: openEnd.equals(key) ? firstText : key, range_end: textEnd }
  }

  async *#stream(request: DeepPartial<RangeRequest>): AsyncGenerator<Buffer, void, undefined> {
    const { connection, call } = this.#parts
    const revision = String(await this.revision())
    try {
      yield* connection.rangeStream({ ...this.#bounded(request), revision }, call)
    } catch (error) {
      throw await this.#explained(error)
    }
  }

  /** With the revisions that there are, which the server does not tell. */
  async #explained(error: unknown): Promise<unknown> {
    const revision = this.#revision
    if (!(error instanceof EtcdError) || revision === undefined) return error
    if (error.code === 'compacted') {
      return new SourceError(tooOld(this.name, revision, undefined), { cause: error })
    }
    if (error.code !== 'futureRevision') return error
    const { connection, call } = this.#parts
    const newest = withoutPairs(await connection.rangeRaw({ key: openEnd }, call)).rest.header
    const problem = tooNew(this.name, revision, Number(newest?.revision))
    return new SourceError(problem, { cause: error })
  }
}
