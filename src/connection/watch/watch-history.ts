// `WatchHistory` detects that a cluster was restored from a backup, or replaced, while a watch was
// disconnected. The same revision numbers then identify other states, so a watch that resumed would
// silently miss changes. Locks, elections, caches and plain watches all rely on this check.
//
// etcd does not report a restore, and the restored cluster often has the same ID. The check
// therefore compares the cluster with what the watch has seen. Each of these shows that the history
// has changed:
//
// - The cluster ID differs, or a linearizable read reports a lower revision or Raft term.
// - The last put or deletion that the consumer has seen is not in the cluster's history.
// - The cluster's history has changes in revisions for which the watch has received none.
//
// The last two checks detect a restored cluster that has already passed the revision of the watch.
//
// The check runs before a reconnected watch delivers anything. After a restore, the watch ends as
// it does after a compaction, so that its consumers handle both in one way: they read again.
import { type Event, Event_EventType } from '../../protocol/etcd/gen/kv.js'
import type {
  RangeRequest,
  ResponseHeader,
  WatchCreateRequest,
  WatchResponse,
} from '../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { findDiscontinuity } from '../cluster-position.js'
import type { Baseline, KeyState, ReadRange } from '../contracts/watch.js'
import { isEventMissing, type KnownEvent, unlessRejected } from './event-check.js'

type WatchedKeys = Partial<WatchCreateRequest> & { key: Buffer }

/** Summarizes the keys of a listing, batch by batch, as the baseline of the watch that follows. */
export class BaselineBuilder {
  #keyCount = 0
  #newest: KeyValueView | undefined

  add(pairs: readonly KeyValueView[]): void {
    this.#keyCount += pairs.length
    for (const pair of pairs) {
      if (pair.modRevision > (this.#newest?.modRevision ?? 0)) this.#newest = pair
    }
  }

  build(revision: number): Baseline {
    const newest = this.#newest
    // The bytes are copied, because a view would retain the whole response.
    const newestKey = newest && {
      key: Buffer.from(newest.key),
      value: Buffer.from(newest.value),
      mod_revision: String(newest.modRevision),
    }
    return { revision: BigInt(revision), keyCount: this.#keyCount, newestKey }
  }
}

/**
 * The maximum number of keys in a range that is searched for modifications that the watch did not
 * receive. etcd loads all keys of the range for the search, and all clients reconnect at the same
 * time. Larger ranges are only counted.
 */
const maxSearchedKeys = 10_000

export class WatchHistory {
  readonly #create: WatchedKeys
  readonly #baseline: Baseline | undefined
  #clusterId: string | undefined
  #raftTerm = 0n
  /** The highest revision that the cluster is known to have reached. */
  #revision: bigint
  /** The revision after which the watch starts, or undefined until the server has reported it. */
  #startsAfter: bigint | undefined
  #lastEvent: Event | undefined
  #lastPut: Event | undefined
  /** Whether a deletion follows `#lastPut` in its transaction, so that no read may show it. */
  #mayPutBeUndone = false

  constructor(create: WatchedKeys, baseline: Baseline | undefined) {
    this.#create = create
    this.#baseline = baseline
    this.#revision = baseline?.revision ?? 0n
    const start = BigInt(create.start_revision ?? '0')
    this.#startsAfter = start > 0n ? start - 1n : undefined
  }

  /** Records a response of a stream that is known to be of the same history. */
  record({ header, events }: WatchResponse): void {
    this.#lastEvent = events.at(-1) ?? this.#lastEvent
    const putIndex = events.findLastIndex(({ type }) => type === Event_EventType.PUT)
    if (putIndex >= 0) {
      this.#lastPut = events[putIndex]
      this.#mayPutBeUndone = haveSameRevision(events[putIndex + 1], this.#lastPut)
    }
    if (header === undefined) return
    const { clusterId, revision, raftTerm } = positionOf(header)
    this.#startsAfter ??= revision
    if (clusterId !== '0') this.#clusterId = clusterId
    if (revision > this.#revision) this.#revision = revision
    if (raftTerm > this.#raftTerm) this.#raftTerm = raftTerm
  }

  /**
   * Returns whether a header contradicts what has been seen. Only the header of a linearizable read
   * is conclusive, because any other header may come from a member that lags behind.
   */
  contradicts(header: ResponseHeader | undefined): boolean {
    if (header === undefined) return false
    const seen = { clusterId: this.#clusterId, revision: this.#revision, raftTerm: this.#raftTerm }
    return findDiscontinuity(seen, positionOf(header)) !== undefined
  }

  /**
   * Returns whether the cluster's history differs from the one that the watch has delivered up to
   * `revision`. `created` is the header with which the new stream has created the watch. Throws if
   * the cluster is unavailable.
   */
  async hasChanged(
    revision: bigint,
    created: ResponseHeader | undefined,
    read: ReadRange,
  ): Promise<boolean> {
    if (this.#revision === 0n) return false
    // A member can only lag behind its cluster, so a header that agrees needs no confirmation.
    if (created === undefined || this.contradicts(created)) {
      const current = await unlessRejected(read({ key: this.#create.key, count_only: true }))
      if (this.contradicts(current?.header)) return true
    }
    // The remaining checks do not apply to a watch with filters, which has not received all
    // changes, or to a watch that starts in the future or at the first revision, which has no
    // earlier revisions to compare.
    if (this.#create.filters?.length || revision < 1n || revision > this.#revision) return false
    if (await this.#isLastChangeMissing(revision, read)) return true
    // The state of a single key has just been compared, so it cannot have other changes.
    const isCompared = !this.#create.range_end?.length && this.#lastChanged !== undefined
    if (!isCompared && (await this.#hasUnseenChanges(revision, read))) return true
    const matchesAt = this.#baseline?.matchesAt
    return matchesAt !== undefined && (await unlessRejected(matchesAt(revision))) === false
  }

  /** The key of the last change that the consumer has seen, in an event or in its baseline. */
  get #lastChanged(): KeyState | undefined {
    return this.#lastEvent?.kv ?? this.#baseline?.newestKey
  }

  async #isLastChangeMissing(revision: bigint, read: ReadRange): Promise<boolean> {
    const last = this.#lastChanged
    if (last === undefined) return false
    const event = toKnownPut(last)
    if (this.#lastEvent?.type !== Event_EventType.DELETE)
      return isEventMissing(event, read, revision)
    const mayBeNewKey = haveSameRevision(this.#lastPut, this.#lastEvent)
    const deletion = { ...event, hasValue: undefined, mayBeNewKey }
    if (await isEventMissing(deletion, read, revision)) return true
    // Two histories can have the same deletion by chance, so the put before it is compared too.
    const put = this.#lastPut?.kv ?? this.#baseline?.newestKey
    return put !== undefined && !this.#mayPutBeUndone && isEventMissing(toKnownPut(put), read)
  }

  /** Returns whether keys were written or deleted after the last change that the consumer saw. */
  async #hasUnseenChanges(revision: bigint, read: ReadRange): Promise<boolean> {
    const { key, range_end = Buffer.alloc(0) } = this.#create
    const readAt = (at: bigint, request: Partial<RangeRequest>) =>
      unlessRejected(read({ key, range_end, revision: String(at), ...request }))
    const countAt = async (at: bigint): Promise<number | undefined> => {
      const response = at < 1n ? undefined : await readAt(at, { count_only: true })
      return response && Number(response.count)
    }
    const idleSince = BigInt(this.#lastEvent?.kv?.mod_revision ?? this.#startsAfter ?? revision)
    const knownCount = this.#lastEvent === undefined ? this.#baseline?.keyCount : undefined
    if (idleSince === revision && knownCount === undefined) return false
    const count = await countAt(revision)
    if (count === undefined) return false
    if (count !== (knownCount ?? (await countAt(idleSince)) ?? count)) return true
    if (count > maxSearchedKeys) return false
    const lastChangedAt = BigInt(this.#lastChanged?.mod_revision ?? idleSince)
    const search = { min_mod_revision: String(lastChangedAt + 1n), keys_only: true, limit: '1' }
    // The revision is compared again, because another implementation of the etcd API may ignore
    // `min_mod_revision`.
    const found = (await readAt(revision, search))?.kvs[0]
    return found !== undefined && BigInt(found.mod_revision) > lastChangedAt
  }
}

const positionOf = ({ cluster_id, revision, raft_term }: ResponseHeader) => ({
  clusterId: cluster_id,
  revision: BigInt(revision),
  raftTerm: BigInt(raft_term),
})

const haveSameRevision = (a: Event | undefined, b: Event | undefined): boolean =>
  a !== undefined && a.kv?.mod_revision === b?.kv?.mod_revision

const toKnownPut = ({ key, value, mod_revision }: KeyState): KnownEvent => ({
  key,
  revision: BigInt(mod_revision),
  hasValue: (stored) => stored.equals(value),
})
