// `ProposalQueue` holds the proposals that Raft cannot accept yet, because no leader is known or
// the leader is transferring its leadership. It has this member's own proposals and those that
// other members have forwarded to it.
//
// etcd forwards proposals without a term and never repeats them. A leader therefore holds those
// that arrive during a leadership transfer, and passes them on to its successor.
import { type Caller, isAborted } from '../protocol/grpc/server/server.js'

/** The conditions under which a proposal may wait for a leader. */
export interface ProposalConditions {
  deadlineMs: number
  /** The caller that waits for the outcome. */
  caller?: Caller | undefined
  /**
   * If true, the proposal is valid only while this member is the leader. It neither waits for a
   * leader nor is forwarded to one.
   */
  asLeader?: boolean | undefined
  /** Called when Raft has appended or forwarded the proposal, with the term in which it did so. */
  onAccepted?: ((term: number) => void) | undefined
}

interface QueuedProposal extends Pick<ProposalConditions, 'deadlineMs' | 'caller'> {
  /** Passes the proposal to Raft, and returns false if Raft does not accept it. */
  tryPropose(): boolean
}

/**
 * Forwarded proposals are dropped while the queue has this length, as in etcd. This member's own
 * proposals belong to pending requests, whose number `Proposer` limits.
 */
const forwardedProposalsMax = 4096

export class ProposalQueue {
  #proposals: QueuedProposal[] = []

  get isEmpty(): boolean {
    return this.#proposals.length === 0
  }

  add(proposal: QueuedProposal): void {
    this.#proposals.push(proposal)
  }

  addForwarded(proposal: QueuedProposal): void {
    if (this.#proposals.length < forwardedProposalsMax) this.add(proposal)
  }

  /**
   * Drops the proposals that have expired or were cancelled, and passes the others to Raft if there
   * is a leader.
   */
  flush({ nowMs, hasLeader }: { nowMs: number; hasLeader: boolean }): void {
    this.#proposals = this.#proposals.filter(({ tryPropose, deadlineMs, caller }) => {
      if (deadlineMs <= nowMs || (caller !== undefined && isAborted(caller))) return false
      return !hasLeader || !tryPropose()
    })
  }
}
