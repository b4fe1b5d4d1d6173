// leader-leases.ts: what only the leader knows of a lease: its time. Other members ask the leader
// for their clients.
//
// A member may have been replaced without knowing it: it was suspended, cut off, or waits for its
// disk. What such a one promised of a lease would be worth nothing, so a leader first makes sure
// that it still leads and has applied what was committed, as for a read (etcd does so from 3.5 on).
// And nobody may lead for a moment, or a new leader may not keep the time yet: who asks for a
// client asks again until the time of a request is out.

import type { Clock } from '../platform/clock.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { LeaseCheckpoint, Lessor } from '../storage/lease/lessor.js'
import type { Store } from '../storage/mvcc/store.js'
import type { Membership } from './membership/membership.js'
import type { Node } from './node.js'
import { leaseTimeToLive, type PeerRequestOptions, renewLease } from './peer/client.js'
import type { LeaseTtl } from './peer/transport.js'

/** As etcd: between two questions to a leader. */
const retryDelayMs = 50
/** Beyond an election timeout: who is silent for longer leads no more. */
const forwardTimeoutMarginMs = 1_000

interface LeaderLeasesDeps {
  memberId: bigint
  lessor: Lessor
  store: Pick<Store, 'revision'>
  /** Has the log say what a lease has left; undefined where that is not asked for. */
  writeCheckpoint: ((checkpoint: LeaseCheckpoint) => Promise<void>) | undefined
  membership: Pick<Membership, 'member'>
  node: Pick<Node, 'leader' | 'linearizable'>
  clock: Clock
  requestTimeoutMs: number
  electionTimeoutMs: number
  peerRequestOptions: Partial<PeerRequestOptions>
}

export class LeaderLeases {
  readonly #deps: LeaderLeasesDeps

  constructor(deps: LeaderLeasesDeps) {
    this.#deps = deps
  }

  /**
   * The TTL that begins anew; undefined: no such lease, or nobody cares any more.
   * @throws EtcdError noLeader, timeout
   */
  renew(id: bigint, signal: AbortSignal): Promise<number | undefined> {
    const remote = (url: string) => renewLease(url, id, this.#forwardOptions())
    return this.#callLeader(signal, () => this.renewAsLeader(id), remote)
  }

  /** Undefined: no such lease, or nobody cares any more. @throws EtcdError noLeader, timeout */
  timeToLive(id: bigint, keys: boolean, signal: AbortSignal): Promise<LeaseTtl | undefined> {
    const remote = (url: string) => leaseTimeToLive(url, id, keys, this.#forwardOptions())
    return this.#callLeader(signal, () => this.timeToLiveAsLeader(id), remote)
  }

  /** What a leader says. @throws EtcdError notLeader, timeoutWaitAppliedIndex */
  async renewAsLeader(id: bigint): Promise<number | undefined> {
    await this.#confirmLeadership()
    const { lessor, writeCheckpoint } = this.#deps
    // In one turn with the renewal, or no other checkpoint could be proposed in between.
    const clearingCheckpoint =
      writeCheckpoint === undefined ? undefined : lessor.prepareCheckpointReset(id)
    if (clearingCheckpoint !== undefined) await writeCheckpoint?.(clearingCheckpoint)
    return lessor.renew(id)
  }

  /** @throws EtcdError notLeader, timeoutWaitAppliedIndex */
  async timeToLiveAsLeader(id: bigint): Promise<LeaseTtl | undefined> {
    await this.#confirmLeadership()
    const { lessor, store } = this.#deps
    if (!lessor.isPrimary) throw new EtcdError('notLeader')
    const lease = lessor.timeToLive(id)
    return lease && { ...lease, revision: store.revision }
  }

  #forwardOptions(): Partial<PeerRequestOptions> {
    const { peerRequestOptions, electionTimeoutMs } = this.#deps
    return { ...peerRequestOptions, timeoutMs: electionTimeoutMs + forwardTimeoutMarginMs }
  }

  async #confirmLeadership(): Promise<void> {
    const { node, memberId } = this.#deps
    if (node.leader !== memberId) throw new EtcdError('notLeader')
    try {
      await node.linearizable()
    } catch (error) {
      const isTimeout = error instanceof EtcdError && error.code === 'timeout'
      if (isTimeout) throw new EtcdError('timeoutWaitAppliedIndex', { cause: error })
      throw error
    }
    if (node.leader !== memberId) throw new EtcdError('notLeader')
  }

  /** `here` when this member leads, else `there` with a URL of the leader, until one answers. */
  async #callLeader<T>(
    signal: AbortSignal,
    local: () => Promise<T | undefined>,
    remote: (url: string) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const { node, memberId, membership, clock, requestTimeoutMs } = this.#deps
    const deadlineMs = clock.now() + requestTimeoutMs
    let lastError = new EtcdError('noLeader')
    while (!signal.aborted) {
      const isLeader = node.leader === memberId
      const urls = isLeader ? [''] : (membership.member(node.leader)?.peerUrls ?? [])
      for (const url of urls) {
        try {
          return await (isLeader ? local() : remote(url))
        } catch (error) {
          const isLocalBug = isLeader && !(error instanceof EtcdError) // asking again mends no fault
          if (isLocalBug || (error instanceof EtcdError && error.code === 'stopped')) throw error
          lastError = new EtcdError('timeout', { cause: error })
        }
      }
      // A leader that gave no answer may be one that is gone.
      if (clock.now() >= deadlineMs)
        throw node.leader === 0n ? new EtcdError('noLeader') : lastError
      await new Promise<void>((resolve) => clock.after(retryDelayMs, resolve).hold?.())
    }
    return undefined
  }
}
