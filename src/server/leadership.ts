// `Leadership` tracks the current leader and the time of the last election. From these it derives
// why a request timed out (a leader failure or a lost connection), so that the client gets a
// specific error. It also transfers leadership, either at a client's request or before the leader
// stops, so that the other members do not have to wait for an election timeout.

import type { Log } from '../platform/log.js'
import type { Clock } from '../platform/time/clock.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { hexId } from '../protocol/etcd/ids.js'
import { quorumSize } from '../protocol/etcd/quorum-size.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { Membership } from './membership/membership.js'
import type { Node } from './node.js'
import type { PeerTransport } from './peer/transport.js'
import type { ProgressView } from './raft/raw-node.js'

/** This member's view of its cluster. */
interface ClusterView {
  memberId: bigint
  membership: Pick<Membership, 'list'>
  transport: Pick<PeerTransport, 'activeSince'> | undefined
}

interface LeadershipDeps extends ClusterView {
  node: Node
  clock: Clock
  log: Log
  heartbeatIntervalMs: number
  electionTimeoutMs: number
  /** The timeout of a request, which also limits a leadership transfer. */
  requestTimeoutMs: number
}

export class Leadership {
  readonly #deps: LeadershipDeps
  #leader = 0n
  #electedAtMs = Number.NEGATIVE_INFINITY
  /** The functions that wake the transfers that wait for the next leader. */
  readonly #leaderWaiters = new Set<() => void>()

  constructor(deps: LeadershipDeps) {
    this.#deps = deps
  }

  /** Records a change of leader, and returns etcd's log message for it. */
  onLeader(leader: bigint, term: number): string {
    const previousLeader = this.#leader
    this.#leader = leader
    if (leader !== 0n) this.#electedAtMs = this.#deps.clock.now()
    for (const wake of this.#leaderWaiters) wake()
    const [localId, from, to] = [this.#deps.memberId, previousLeader, leader].map(hexId)
    if (leader === 0n) return `raft.node: ${localId} lost leader ${from} at term ${term}`
    if (previousLeader === 0n) return `raft.node: ${localId} elected leader ${to} at term ${term}`
    return `raft.node: ${localId} changed leader from ${from} to ${to} at term ${term}`
  }

  /** Returns the error that explains why a request with this deadline timed out. */
  timeoutReason(deadlineMs: number): EtcdError {
    const { electionTimeoutMs, requestTimeoutMs, memberId } = this.#deps
    const startedMs = deadlineMs - requestTimeoutMs
    const leaderLostAtMs = this.#electedAtMs - 2 * electionTimeoutMs
    if (leaderLostAtMs < startedMs && startedMs < this.#electedAtMs) {
      return new EtcdError('timeoutDueToLeaderFail')
    }
    if (this.#leader === 0n) return new EtcdError('timeout')
    const isConnected =
      this.#leader === memberId
        ? this.#hasQuorumSince(startedMs)
        : this.#isConnectedSince(this.#leader, startedMs)
    return new EtcdError(isConnected ? 'timeout' : 'timeoutDueToConnectionLost')
  }

  /**
   * Transfers leadership to another voting member.
   * @throws EtcdError notLeader, badLeaderTransferee; RpcError if the transfer times out
   */
  async moveLeader(memberId: bigint): Promise<void> {
    const { node, membership } = this.#deps
    if (!node.isLeader) throw new EtcdError('notLeader')
    const target = membership.list().find(({ id }) => id === memberId)
    if (target?.isLearner !== false) throw new EtcdError('badLeaderTransferee')
    await this.#transfer(memberId, () => node.leader === memberId)
  }

  /**
   * Tries to transfer leadership before this member stops. This is best effort: the member also
   * stops if there is no successor or the transfer fails.
   */
  async transferBeforeStop(): Promise<void> {
    const { node, log, clock, memberId, heartbeatIntervalMs } = this.#deps
    if (!node.isLeader || node.hasFailed) return
    const target = chooseSuccessor(this.#deps, node.status().progress)
    if (target === undefined) return
    const fields = { 'local-member-id': hexId(memberId) }
    const startedMs = clock.now()
    try {
      await this.#transfer(target, () => node.leader !== 0n && node.leader !== memberId)
    } catch (error) {
      log.warn('leadership transfer failed', { ...fields, error: String(error) })
      return
    }
    log.info('leadership transfer finished', {
      ...fields,
      'new-leader-member-id': hexId(node.leader),
      took: formatMilliseconds(clock.now() - startedMs),
    })
    // Followers forward proposals to this member until they learn of the election. etcd members do
    // not repeat them, so this member keeps running to pass them on to the new leader.
    await new Promise<void>((resolve) => clock.after(heartbeatIntervalMs, resolve))
  }

  #isConnectedSince(id: bigint, sinceMs: number): boolean {
    const { transport, memberId } = this.#deps
    if (id === memberId) return true
    const activeSinceMs = transport?.activeSince(id)
    return activeSinceMs !== undefined && activeSinceMs < sinceMs
  }

  #hasQuorumSince(sinceMs: number): boolean {
    const members = this.#deps.membership.list()
    const connectedCount = members.filter(({ id }) => this.#isConnectedSince(id, sinceMs)).length
    return connectedCount >= quorumSize(members.length)
  }

  /** Starts the transfer in Raft, and waits until `isDone` returns true. */
  async #transfer(to: bigint, isDone: () => boolean): Promise<void> {
    const { node, clock, requestTimeoutMs } = this.#deps
    node.transferLeader(to)
    const deadlineMs = clock.now() + requestTimeoutMs
    while (!isDone()) {
      // Raft aborts a transfer after an election timeout, so waiting any longer is pointless.
      const isAborted = node.isLeader && node.status().leadTransferee === 0n
      if (isAborted || clock.now() >= deadlineMs) {
        const problem = 'etcdserver: request timed out, leader transfer took too long'
        throw new RpcError(Status.unknown, problem)
      }
      await this.#nextLeaderOrHeartbeat()
    }
  }

  /** Resolves when the leader changes, and at the latest after a heartbeat interval. */
  #nextLeaderOrHeartbeat(): Promise<void> {
    const { clock, heartbeatIntervalMs } = this.#deps
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel()
        this.#leaderWaiters.delete(wake)
        resolve()
      }
      const timer = clock.after(heartbeatIntervalMs, wake)
      this.#leaderWaiters.add(wake)
    })
  }
}

/**
 * Chooses the next leader: the voter that has been connected longest. If no voter is connected,
 * chooses the voter with the most log entries among those that Raft is replicating to. This
 * fallback is needed shortly after startup, when peers may already respond although no stream to
 * them is established. Returns undefined if there is no candidate.
 */
export function chooseSuccessor(
  { memberId, membership, transport }: ClusterView,
  progress: ReadonlyMap<bigint, Pick<ProgressView, 'match' | 'state'>>,
): bigint | undefined {
  const voters = membership.list().filter(({ id, isLearner }) => id !== memberId && !isLearner)
  const activeSince = (id: bigint) => transport?.activeSince(id)
  const connected = voters.filter(({ id }) => activeSince(id) !== undefined)
  const [longestConnected] = connected.sort(
    (a, b) => (activeSince(a.id) ?? 0) - (activeSince(b.id) ?? 0),
  )
  if (longestConnected !== undefined) return longestConnected.id
  const match = (id: bigint) => progress.get(id)?.match ?? 0
  const replicatingVoters = voters.filter(({ id }) => progress.get(id)?.state === 'replicate')
  return replicatingVoters.sort((a, b) => match(b.id) - match(a.id))[0]?.id
}
