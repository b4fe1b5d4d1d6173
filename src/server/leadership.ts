// leadership.ts: who leads; what the time of the last election says about requests that were not
// answered (a client that is told why may do better than to repeat at once); and how a leader gives
// its place to another member: because a client asks for it, or because it stops, so that the
// others need not wait for its silence.

import type { Clock } from '../platform/clock.js'
import type { Log } from '../platform/log.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import { memberHex } from '../storage/schema.js'
import type { Membership } from './membership/membership.js'
import type { Node } from './node.js'
import type { PeerTransport } from './peer/transport.js'
import type { ProgressView } from './raft/raw-node.js'

/** A member among the others. */
interface Group {
  memberId: bigint
  membership: Pick<Membership, 'list'>
  transport: Pick<PeerTransport, 'activeSince'> | undefined
}

interface LeadershipParts extends Group {
  node: Node
  clock: Clock
  log: Log
  heartbeatIntervalMs: number
  electionTimeoutMs: number
  /** How long a request may take, and so a handover. */
  requestTimeoutMs: number
}

export class Leadership {
  readonly #parts: LeadershipParts
  #leader = 0n
  #electedMs = Number.NEGATIVE_INFINITY

  constructor(parts: LeadershipParts) {
    this.#parts = parts
  }

  /** What happened, as etcd says it. */
  onLeader(leader: bigint, term: number): string {
    const before = this.#leader
    this.#leader = leader
    if (leader !== 0n) this.#electedMs = this.#parts.clock.now()
    const [own, from, to] = [this.#parts.memberId, before, leader].map(memberHex)
    if (leader === 0n) return `raft.node: ${own} lost leader ${from} at term ${term}`
    if (before === 0n) return `raft.node: ${own} elected leader ${to} at term ${term}`
    return `raft.node: ${own} changed leader from ${from} to ${to} at term ${term}`
  }

  /** Why a request with this deadline was not answered in time. */
  timeoutReason(deadlineMs: number): EtcdError {
    const { electionTimeoutMs, requestTimeoutMs, memberId } = this.#parts
    const startedMs = deadlineMs - requestTimeoutMs
    const lostMs = this.#electedMs - 2 * electionTimeoutMs
    if (lostMs < startedMs && startedMs < this.#electedMs) {
      return new EtcdError('timeoutDueToLeaderFail')
    }
    if (this.#leader === 0n) return new EtcdError('timeout')
    const isConnected =
      this.#leader === memberId
        ? this.#hasQuorumSince(startedMs)
        : this.#isConnectedSince(this.#leader, startedMs)
    return new EtcdError(isConnected ? 'timeout' : 'timeoutDueToConnectionLost')
  }

  /** @throws EtcdError notLeader, badLeaderTransferee; RpcError when it takes too long */
  async handOver(memberId: bigint): Promise<void> {
    const { node, membership } = this.#parts
    if (!node.isLeader) throw new EtcdError('notLeader')
    const target = membership.list().find(({ id }) => id === memberId)
    if (target?.isLearner !== false) throw new EtcdError('badLeaderTransferee')
    await this.#transfer(memberId)
  }

  /** Does what it can: one that leads nobody, or cannot, stops all the same. */
  async beforeStop(): Promise<void> {
    const { node, log } = this.#parts
    if (!node.isLeader || node.hasFailed) return
    const target = successor(this.#parts, node.status().progress)
    if (target === undefined) return
    try {
      await this.#transfer(target)
    } catch (error) {
      log.warn('leadership was not taken over', { error: String(error) })
    }
  }

  #isConnectedSince(id: bigint, sinceMs: number): boolean {
    const { transport, memberId } = this.#parts
    if (id === memberId) return true
    const active = transport?.activeSince(id)
    return active !== undefined && active < sinceMs
  }

  #hasQuorumSince(sinceMs: number): boolean {
    const members = this.#parts.membership.list()
    const connected = members.filter(({ id }) => this.#isConnectedSince(id, sinceMs)).length
    return connected >= Math.floor(members.length / 2) + 1
  }

  /** Asks raft to hand over and looks every heartbeat whether it has happened. */
  async #transfer(to: bigint): Promise<void> {
    const { node, clock, heartbeatIntervalMs, requestTimeoutMs } = this.#parts
    node.transferLeader(to)
    const untilMs = clock.now() + requestTimeoutMs
    while (node.leader !== to) {
      // Raft gives up after an election timeout; waiting longer would change nothing.
      const isGivenUp = node.isLeader && node.status().leadTransferee === 0n
      if (isGivenUp || clock.now() >= untilMs) {
        const problem = 'etcdserver: request timed out, leader transfer took too long'
        throw new RpcError(Status.unknown, problem)
      }
      await new Promise<void>((resolve) => {
        clock.after(heartbeatIntervalMs, resolve)
      })
    }
  }
}

/**
 * Who should lead next: the voter that has been connected longest. Just after a start, streams may
 * not stand yet though all answer: then the one that is known to hold most of the log.
 */
export function successor(
  { memberId, membership, transport }: Group,
  progress: ReadonlyMap<bigint, Pick<ProgressView, 'match' | 'state'>>,
): bigint | undefined {
  const voters = membership.list().filter(({ id, isLearner }) => id !== memberId && !isLearner)
  const since = (id: bigint) => transport?.activeSince(id)
  const connected = voters.filter(({ id }) => since(id) !== undefined)
  const [longest] = connected.sort((a, b) => (since(a.id) ?? 0) - (since(b.id) ?? 0))
  if (longest !== undefined) return longest.id
  const match = (id: bigint) => progress.get(id)?.match ?? 0
  const answering = voters.filter(({ id }) => progress.get(id)?.state === 'replicate')
  return answering.sort((a, b) => match(b.id) - match(a.id))[0]?.id
}
