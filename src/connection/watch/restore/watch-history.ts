// `WatchHistory` records the counters and the baseline of a running watch, and notices a restore by
// comparing them with the cluster after a reconnect. docs/internals/watch.md defines the terms.
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import type { ResponseHeader, WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { findDiscontinuity } from '../../cluster-position.js'
import type { WatchCreate, WatchOptions } from '../../connection.js'
import type { Baseline } from '../../contracts/watch.js'
import { emptyBaseline, latestOf, withEvents } from './baseline.js'
import { findRestore, type RestoreCheckDeps, unlessRejected } from './restore-check.js'

type HistoryOptions = Pick<WatchOptions, 'baseline' | 'samplesStart'>

export class WatchHistory {
  readonly #request: WatchCreate
  readonly #options: HistoryOptions
  /** It is undefined until the server has reported the revision after which the watch starts. */
  #baseline: Baseline | undefined
  #clusterId: string | undefined
  #raftTerm = 0n
  /** The highest revision that the cluster is known to have reached. */
  #revision: bigint

  constructor(request: WatchCreate, options: HistoryOptions) {
    const { baseline } = options
    const start = BigInt(request.start_revision ?? '0')
    this.#request = request
    this.#options = options
    this.#revision = baseline?.revision ?? 0n
    if (baseline !== undefined) {
      const isListing = baseline.keyCount !== undefined && baseline.newestKey !== undefined
      const completeAfter = baseline.completeAfter ?? (isListing ? 0n : baseline.revision)
      this.#baseline = { ...baseline, completeAfter }
    } else if (start > 0n) this.#baseline = emptyBaseline(start - 1n)
  }

  /** Whether the watch should also request the revision before its start, for `recordSample()`. */
  get needsSample(): boolean {
    const { newestKey, lastDeletion } = this.#baseline ?? {}
    return this.#options.samplesStart === true && (newestKey ?? lastDeletion) === undefined
  }

  /** Records the events of `revision`, which precedes the start of the watch. */
  recordSample(events: readonly Event[], revision: bigint): void {
    this.#baseline = withEvents(emptyBaseline(revision - 1n), events)
  }

  /** Records a response of a stream that is known to be of the same history. */
  record({ header, events }: WatchResponse): void {
    this.#baseline &&= withEvents(this.#baseline, events)
    if (header === undefined) return
    const { clusterId, revision, raftTerm } = countersOf(header)
    this.#baseline ??= emptyBaseline(revision)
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
    return findDiscontinuity(seen, countersOf(header)) !== undefined
  }

  /**
   * Returns whether the cluster's history differs from the one that the watch has delivered up to
   * `revision`. `created` is the header with which the new stream has created the watch. Throws if
   * the cluster is unavailable.
   */
  async hasChanged(
    revision: bigint,
    created: ResponseHeader | undefined,
    deps: RestoreCheckDeps,
  ): Promise<boolean> {
    // A member can only lag behind its cluster, so a header that agrees needs no confirmation.
    if (this.#revision > 0n && (created === undefined || this.contradicts(created))) {
      const request = { key: this.#request.key, count_only: true }
      const current = await unlessRejected(deps.connection.kv.range(request, deps.call))
      if (this.contradicts(current?.header)) return true
    }
    // A watch that starts in the future or at the first revision has no revisions to compare.
    if (this.#baseline !== undefined && revision >= 1n && revision <= this.#revision) {
      const baseline = { ...this.#baseline, revision: latestOf(revision, this.#baseline.revision) }
      if (await findRestore(this.#request, baseline, deps)) return true
      const matchesAt = this.#request.filters?.length
        ? undefined
        : this.#options.baseline?.matchesAt
      if (matchesAt && (await unlessRejected(matchesAt(revision))) === false) return true
    }
    return false
  }
}

const countersOf = ({ cluster_id, revision, raft_term }: ResponseHeader) => ({
  clusterId: cluster_id,
  revision: BigInt(revision),
  raftTerm: BigInt(raft_term),
})
