// `PeerTransport` is the interface through which the server communicates with other members.
// Sending never blocks and messages may be lost, because Raft tolerates loss but not a stalled
// loop. Incoming traffic goes to the `PeerHandlers`. The wire protocol is etcd's, so a peer may be
// a real etcd.
import type { Message } from '../../protocol/etcd/gen/raft.js'
import type { Listener } from '../../protocol/grpc/server/listener.js'
import type { RenewalAttempt } from '../../storage/lease/lessor.js'
import type { MemberRecord } from '../../storage/schema.js'

export interface PeerTransport {
  addPeer(id: bigint, urls: readonly string[]): void
  updatePeer(id: bigint, urls: readonly string[]): void
  removePeer(id: bigint): void
  removeAll(): void
  /**
   * Adds a destination that the local log does not list as a member yet. It is used until `addPeer`
   * replaces it.
   */
  addRemote(id: bigint, urls: readonly string[]): void
  /**
   * Returns immediately and never throws. A message that cannot be sent is dropped and reported to
   * `reportUnreachable`.
   */
  send(messages: readonly Message[]): void
  /** Sends a MsgSnap followed by the database. The outcome is reported to `reportSnapshot`. */
  sendSnapshot(message: Message, database: SnapshotBody): void
  /**
   * Returns the clock time since which a peer's streams have been connected, or undefined while
   * they are not.
   */
  activeSince(id: bigint): number | undefined
  /** Serves the requests of other members on `listener` until `close`. */
  serve(listener: Listener): void
  /**
   * Drops all traffic to and from a peer until `resume` is called. Tests use it to simulate
   * partitions.
   */
  pause(id: bigint): void
  resume(id: bigint): void
  close(): Promise<void>
}

/** The database to send with a snapshot. `chunks` must yield exactly `sizeBytes` bytes. */
export interface SnapshotBody {
  readonly sizeBytes: number
  chunks(): AsyncIterable<Buffer>
}

/** Public format: the body of `GET /version`, on the client port and on the peer port. */
export interface VersionJson {
  etcdserver: string
  /** The cluster version, or `not_decided` before the cluster has one. */
  etcdcluster: string
  /** The storage version, or '' for a peer before etcd 3.6. */
  storage: string
}

/**
 * The state of a lease on the leader. `ttlSeconds` is the TTL that was granted, and `keys` are the
 * keys attached to the lease.
 */
export interface LeaseTtl {
  ttlSeconds: number
  remainingSeconds: number
  keys: readonly Buffer[]
  /**
   * The revision of the leader's store at the time of the lookup. It is 0 if the leader is an etcd,
   * which does not report it.
   */
  revision: number
}

/**
 * A member's hash of its key-value store. It covers the revisions from `compactRevision` up to
 * `hashRevision`, and `revision` is the store's current revision.
 */
export interface PeerHashKv {
  revision: number
  hash: number
  compactRevision: number
  hashRevision: number
}

/**
 * The callbacks through which the transport passes incoming messages, requests and delivery reports
 * to the member.
 */
export interface PeerHandlers {
  step(message: Message): void
  isRemoved(id: bigint): boolean
  isKnown(id: bigint): boolean
  reportUnreachable(id: bigint): void
  reportSnapshot(id: bigint, ok: boolean): void
  /** Called when a peer reports that this member was removed from the cluster. */
  onRemoved(): void
  /**
   * Saves the database that follows a MsgSnap. The transport passes the message to `step`
   * afterwards.
   */
  receiveSnapshot(message: Message, body: AsyncIterable<Buffer>): Promise<void>
  members(): readonly MemberRecord[]
  version(): VersionJson
  /**
   * Returns whether the cluster is being downgraded by one minor version. Joining members query
   * this.
   */
  isDowngradeEnabled(): boolean
  /**
   * Promotes a learner and returns the new member list. While authentication is enabled, the
   * request must have root's token.
   * @throws EtcdError with the same codes as MemberPromote
   */
  promote(id: bigint, request: PromotionRequest): Promise<readonly MemberRecord[]>
  /**
   * Renews a lease and returns its TTL in seconds, or undefined if it does not exist.
   * @throws EtcdError if this member is not the leader
   */
  renewLease(id: bigint): Promise<number | undefined>
  /**
   * Renews the leases that can be renewed without waiting, and returns a result for each ID.
   * @throws EtcdError if this member is not the leader
   */
  tryRenewLeases(ids: readonly bigint[]): Promise<RenewalAttempt[]>
  leaseTimeToLive(id: bigint, keys: boolean): Promise<LeaseTtl | undefined>
  /**
   * Hashes the key-value store at `revision`.
   * @throws EtcdError compacted, futureRevision
   */
  hashKv(revision: number): Promise<PeerHashKv>
}

/** A client's request for a promotion, as another member forwards it. */
export interface PromotionRequest {
  readonly token: string | undefined
  /** Aborts when the forwarding member disconnects. */
  readonly signal: AbortSignal
}
