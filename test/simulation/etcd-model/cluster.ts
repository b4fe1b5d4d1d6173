// `ModelCluster` is the state of a simulated etcd: two members, of which the second may lag. The
// simulations change it directly, and their clients reach it through a `ModelChannel`.
import { History, type Write } from './history.js'

export interface ClusterSettings {
  /** etcd 3.4.23 omits the deletions of the compaction revision from a watch. */
  version: '3.4.23' | '3.7.0'
  /** The most keys in a response, so that a listing of a few keys takes several. */
  pageKeysMax: number
  /** Returns less than etcd's limit, so that catching up takes several responses. */
  revisionsPerResponse(): number
  sendsProgress: boolean
  maxTxnOps: number
  maxRequestBytes: number
}

export class ModelCluster {
  history = new History()
  raftTerm = 2
  /** The revision at which the second member has stopped, if it lags. */
  laggingRevision: number | undefined
  /** A number that names the only user. At 0, authentication is disabled. */
  users = 0
  authRevision = 0
  /** The TTLs with which each lease ID was granted, oldest first. */
  readonly ttls = new Map<number, number[]>()
  downUntilMs = 0
  fullUntilMs = 0
  watchesStalledUntilMs = 0
  readonly channels = new Set<{ cut(outageMs: number): void; wakeWatches(): void }>()
  readonly settings: ClusterSettings
  readonly now: () => number

  constructor(now: () => number, settings: Partial<ClusterSettings> = {}) {
    this.now = now
    this.settings = {
      version: '3.7.0',
      pageKeysMax: 1000,
      revisionsPerResponse: () => 3,
      sendsProgress: true,
      maxTxnOps: 128,
      maxRequestBytes: 1_000_000,
      ...settings,
    }
  }

  get revision(): number {
    return this.history.revision
  }

  get isUp(): boolean {
    return this.now() >= this.downUntilMs
  }

  /** The leases that exist. A lease ends when its last key is overwritten or deleted. */
  get leases(): number[] {
    return leasesOf([...this.history.state.values()])
  }

  revisionOf(member: number): number {
    return (member === 1 ? this.laggingRevision : undefined) ?? this.revision
  }

  header(member: number) {
    const [cluster_id, member_id] = [String(this.history.clusterId), String(member + 1)]
    const revision = String(this.revisionOf(member))
    return { cluster_id, member_id, revision, raft_term: String(this.raftTerm) }
  }

  commit(writes: readonly Write[], { isForeign = false } = {}): void {
    this.history.commit(writes, { timeMs: this.now(), isForeign })
    for (const channel of this.channels) channel.wakeWatches()
  }

  compact(revision: number): void {
    if (revision > 1)
      this.history.compactRevision = Math.max(this.history.compactRevision, revision)
  }

  /** Drops all connections, and accepts no new ones for `downtimeMs`. */
  disconnect(downtimeMs: number): void {
    this.downUntilMs = this.now() + downtimeMs
    for (const channel of this.channels) channel.cut(0)
  }

  /** Restarts the cluster from a snapshot of `revision`. Revision 1 is an empty store. */
  restoreTo(revision: number, { bump = 0, lostIndexes = 0, isReplaced = false } = {}): void {
    this.history = this.history.copy(revision)
    this.history.clusterId += Number(isReplaced)
    this.history.logOffset -= lostIndexes + bump
    if (bump > 0) this.history.bump(bump)
    this.disconnect(Math.max(500, this.downUntilMs - this.now()))
  }
}

/** Returns the leases of the keys, in ascending order. */
export const leasesOf = (puts: readonly Write[]): number[] =>
  puts.flatMap(({ lease }) => lease || []).sort((a, b) => a - b)
