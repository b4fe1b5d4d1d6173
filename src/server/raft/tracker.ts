// `ProgressTracker` holds one member's view of the Raft cluster: the voters and learners, the
// replication progress of each, and the votes of the current election.

import type { ConfState } from '../../protocol/etcd/gen/raft.js'
import { type Membership, toConfState } from './conf-change.js'
import type { InflightLimits } from './inflights.js'
import { Progress } from './progress.js'
import { committedIndex, type VoteResult, voteResult } from './quorum.js'

export class ProgressTracker {
  readonly #inflightLimits: InflightLimits
  #membership: Membership = { voters: [], learners: [] }
  /**
   * The progress of every voter and learner, in ascending ID order, so that loops over it emit
   * messages in that order.
   */
  #progress = new Map<bigint, Progress>()
  readonly #votes = new Map<bigint, boolean>()

  constructor(inflightLimits: InflightLimits) {
    this.#inflightLimits = inflightLimits
  }

  get membership(): Membership {
    return this.#membership
  }

  get voters(): readonly bigint[] {
    return this.#membership.voters
  }

  get progress(): ReadonlyMap<bigint, Progress> {
    return this.#progress
  }

  confState(): ConfState {
    return toConfState(this.#membership)
  }

  isVoter(id: bigint): boolean {
    return this.#progress.get(id)?.isLearner === false
  }

  /**
   * Activates `membership`. New members start in the probe state at `lastIndex`, and existing
   * members keep their progress.
   */
  setMembership(membership: Membership, lastIndex: number): void {
    const oldProgress = this.#progress
    const newProgress = new Map<bigint, Progress>()
    const learners = new Set(membership.learners)
    const ids = [...membership.voters, ...membership.learners]
    for (const id of ids.sort((a, b) => (a < b ? -1 : 1))) {
      const isLearner = learners.has(id)
      // A new member starts as active, so that it has time to respond before a quorum check counts
      // it as down.
      const progress =
        oldProgress.get(id) ?? this.#createProgress(Math.max(lastIndex, 1), isLearner, true)
      progress.isLearner = isLearner
      newProgress.set(id, progress)
    }
    this.#membership = membership
    this.#progress = newProgress
  }

  /**
   * Discards all votes and progress for a new term. Every member is probed again from index `next`.
   */
  reset(next: number): void {
    this.resetVotes()
    for (const [id, { isLearner }] of this.#progress) {
      this.#progress.set(id, this.#createProgress(next, isLearner, false))
    }
  }

  /** Returns the highest index that a majority of the voters has stored. */
  quorumIndex(): number {
    return committedIndex(this.voters, (id) => this.#progress.get(id)?.match ?? 0)
  }

  /** Returns whether a majority, counting this member, has been active recently. */
  isQuorumActive(selfId: bigint): boolean {
    const active = new Map<bigint, boolean>()
    for (const id of this.voters) {
      active.set(id, id === selfId || this.#progress.get(id)?.recentActive === true)
    }
    return voteResult(this.voters, active) === 'won'
  }

  resetVotes(): void {
    this.#votes.clear()
  }

  /**
   * Records a vote and returns the state of the election. Only a member's first vote counts, so
   * duplicate messages have no effect.
   */
  recordVote(id: bigint, granted: boolean): VoteResult {
    if (!this.#votes.has(id)) this.#votes.set(id, granted)
    return voteResult(this.voters, this.#votes)
  }

  #createProgress(next: number, isLearner: boolean, recentActive: boolean): Progress {
    const inflightLimits = this.#inflightLimits
    return new Progress({ next, isLearner, recentActive, inflightLimits })
  }
}
