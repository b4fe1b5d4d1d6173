// `LeaderLeases` renews leases and reads their remaining TTL. Only the leader tracks lease expiry,
// so other members forward these requests to it.
//
// A leader may have been replaced without knowing it, because it was suspended, partitioned or
// blocked on its disk. A TTL from such a member would be meaningless. The leader therefore first
// confirms that it still leads and has applied all committed entries, as for a linearizable read
// (etcd does so since 3.5). There may also briefly be no leader, or a new leader that does not
// track expiry yet, so requests are retried until the request timeout expires.

import type { Clock } from '../platform/time/clock.js'
import { EtcdError, isEtcdError } from '../protocol/etcd/rpc-errors.js'
import { type Caller, isAborted } from '../protocol/grpc/server/server.js'
import type { LeaseCheckpoint, Lessor, RenewalAttempt } from '../storage/lease/lessor.js'
import type { Store } from '../storage/mvcc/store.js'
import type { Membership } from './membership/membership.js'
import type { Node } from './node.js'
import type { PeerRequestOptions } from './peer/client.js'
import { type AssertWanted, LeaseForwarder } from './peer/lease-forwarder.js'
import type { LeaseTtl } from './peer/transport.js'

/** The delay between two attempts to reach the leader, as in etcd. */
const retryDelayMs = 50
/**
 * The timeout of a forwarded request is the election timeout plus this margin. A leader that is
 * silent for longer has probably been replaced.
 */
const forwardTimeoutMarginMs = 1_000

interface LeaderLeasesDeps {
  memberId: bigint
  lessor: Lessor
  store: Pick<Store, 'revision'>
  /**
   * Writes the remaining TTL of a lease to the Raft log. Undefined if lease checkpoints are
   * disabled.
   */
  writeCheckpoint: ((checkpoint: LeaseCheckpoint) => Promise<void>) | undefined
  membership: Pick<Membership, 'member'>
  node: Pick<Node, 'leader' | 'linearizable'>
  clock: Clock
  requestTimeoutMs: number
  electionTimeoutMs: number
  peerRequestOptions: Partial<PeerRequestOptions>
}

type Forward<T> = (forwarder: LeaseForwarder, assertWanted: AssertWanted) => Promise<T | undefined>

export class LeaderLeases {
  readonly #deps: LeaderLeasesDeps
  readonly #forwardOptions: PeerRequestOptions
  #forwarder: LeaseForwarder | undefined
  #isClosed = false

  constructor(deps: LeaderLeasesDeps) {
    const timeoutMs = deps.electionTimeoutMs + forwardTimeoutMarginMs
    this.#deps = deps
    this.#forwardOptions = { ...deps.peerRequestOptions, timeoutMs }
  }

  /** Closes the connections to the leader. The requests that are being forwarded fail. */
  close(): void {
    this.#isClosed = true
    this.#forwarder?.close()
  }

  /**
   * Renews a lease on the leader and returns its new TTL in seconds. Returns undefined if the lease
   * does not exist or the caller has canceled.
   * @throws EtcdError noLeader, timeout
   */
  renew(id: bigint, caller: Caller): Promise<number | undefined> {
    const remote: Forward<number> = (forwarder, assertWanted) => forwarder.renew(id, assertWanted)
    return this.#callLeader(caller, () => this.renewAsLeader(id), remote)
  }

  /**
   * Reads the remaining TTL of a lease from the leader. Returns undefined if the lease does not
   * exist or the caller has canceled.
   * @throws EtcdError noLeader, timeout
   */
  timeToLive(id: bigint, includeKeys: boolean, caller: Caller): Promise<LeaseTtl | undefined> {
    const remote: Forward<LeaseTtl> = (forwarder, assertWanted) =>
      forwarder.timeToLive(id, includeKeys, assertWanted)
    return this.#callLeader(caller, () => this.timeToLiveAsLeader(id), remote)
  }

  /**
   * Renews a lease on this member, which must be the leader.
   * @throws EtcdError notLeader, timeoutWaitAppliedIndex
   */
  async renewAsLeader(id: bigint): Promise<number | undefined> {
    await this.#confirmLeadership()
    const { lessor, writeCheckpoint } = this.#deps
    // A renewal restores the full TTL, so any checkpointed remaining TTL must be cleared through
    // the log. Doing so as part of the renewal keeps another checkpoint from being proposed in
    // between.
    const clearingCheckpoint =
      writeCheckpoint === undefined ? undefined : lessor.prepareCheckpointReset(id)
    if (clearingCheckpoint !== undefined) await writeCheckpoint?.(clearingCheckpoint)
    return await lessor.renew(id)
  }

  /**
   * Renews those of the leases that need no entry in the log. This member must be the leader.
   * @throws EtcdError notLeader, timeoutWaitAppliedIndex
   */
  async tryRenewAsLeader(ids: readonly bigint[]): Promise<RenewalAttempt[]> {
    await this.#confirmLeadership()
    return ids.map((id) => this.#deps.lessor.tryRenew(id))
  }

  /**
   * Reads the remaining TTL on this member, which must be the leader.
   * @throws EtcdError notLeader, timeoutWaitAppliedIndex
   */
  async timeToLiveAsLeader(id: bigint): Promise<LeaseTtl | undefined> {
    await this.#confirmLeadership()
    const { lessor, store } = this.#deps
    if (!lessor.isPrimary) throw new EtcdError('notLeader')
    const lease = lessor.timeToLive(id)
    return lease && { ...lease, revision: store.revision }
  }

  async #confirmLeadership(): Promise<void> {
    const { node, memberId } = this.#deps
    if (node.leader !== memberId) throw new EtcdError('notLeader')
    try {
      await node.linearizable()
    } catch (error) {
      const isTimeout = isEtcdError(error, 'timeout')
      if (isTimeout) throw new EtcdError('timeoutWaitAppliedIndex', { cause: error })
      throw error
    }
    if (node.leader !== memberId) throw new EtcdError('notLeader')
  }

  /**
   * Calls `local` if this member is the leader, and otherwise `remote`.
   * Retries until a call succeeds or the request times out.
   */
  async #callLeader<T>(
    caller: Caller,
    local: () => Promise<T | undefined>,
    remote: Forward<T>,
  ): Promise<T | undefined> {
    const { node, memberId, clock, requestTimeoutMs } = this.#deps
    const deadlineMs = clock.now() + requestTimeoutMs
    let lastError: EtcdError | undefined
    while (!isAborted(caller)) {
      if (this.#isClosed) throw new EtcdError('stopped')
      const { leader } = node
      const isLeader = leader === memberId
      const forwarder = isLeader ? undefined : this.#forwarderTo(leader)
      try {
        if (isLeader) return await local()
        if (forwarder !== undefined) {
          return await remote(forwarder, () => {
            if (node.leader !== leader) throw new EtcdError('notLeader')
            if (isAborted(caller) || clock.now() >= deadlineMs) throw new EtcdError('timeout')
          })
        }
      } catch (error) {
        // A retry cannot fix a local bug.
        const isLocalBug = isLeader && !(error instanceof EtcdError)
        if (isLocalBug || isEtcdError(error, 'stopped')) throw error
        lastError = new EtcdError('timeout', { cause: error })
      }
      // Report `noLeader` rather than a timeout if the leader that did not respond has gone away in
      // the meantime.
      if (clock.now() >= deadlineMs)
        throw node.leader === 0n || lastError === undefined ? new EtcdError('noLeader') : lastError
      await new Promise<void>((resolve) => clock.after(retryDelayMs, resolve).hold?.())
    }
    return undefined
  }

  /**
   * Returns the forwarder to `leader`, or undefined if its URLs are unknown. Closing the forwarder
   * to the previous leader makes its requests retry, instead of waiting for their timeout.
   */
  #forwarderTo(leader: bigint): LeaseForwarder | undefined {
    const { membership, clock } = this.#deps
    const urls = membership.member(leader)?.peerUrls ?? []
    if (urls.length === 0) return undefined
    if (this.#forwarder?.urls.join() !== urls.join()) {
      this.#forwarder?.close()
      this.#forwarder = new LeaseForwarder(urls, clock, this.#forwardOptions)
    }
    return this.#forwarder
  }
}
