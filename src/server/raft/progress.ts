// `Progress` is a Raft leader's view of one member's log. It is in one of three states:
//
//     probe      The end of the member's log is unknown. One append is sent at a
//                time until one is accepted; a rejection decreases `next`.
//     replicate  The logs match. Appends are pipelined up to the in-flight limit,
//                and `next` runs ahead of the acknowledged index.
//     snapshot   The entries that the member needs are compacted. No appends are
//                sent while a snapshot is being transferred.
//
// The state changes from probe to replicate when an append is accepted, and back when one is
// rejected or the member is unreachable. Either state changes to snapshot when a snapshot is sent.
// From snapshot, the state changes to probe when the transfer ends, or to replicate if the member
// acknowledges the snapshot first.
import type { Entry } from '../../protocol/etcd/gen/raft.js'
import { type InflightLimits, Inflights } from './inflights.js'
import { entriesBytes } from './storage.js'

export type ProgressState = 'probe' | 'replicate' | 'snapshot'

export class Progress {
  /** The highest index known to be in the member's log. It never decreases within a term. */
  match = 0
  #next: number
  /**
   * The commit index that was last sent to the member, which avoids sending the same one again. It
   * is lowered when messages may have been lost.
   */
  sentCommit = 0
  #state: ProgressState = 'probe'
  /** The index of the snapshot being sent, or 0 outside the snapshot state. */
  pendingSnapshot = 0
  /** Whether the member has responded since the last quorum check. */
  recentActive: boolean
  /**
   * Whether a probe is outstanding or the in-flight window is full. A heartbeat response clears it.
   */
  isFlowPaused = false
  isLearner: boolean
  readonly inflights: Inflights

  constructor(initial: {
    next: number
    isLearner: boolean
    recentActive: boolean
    inflightLimits: InflightLimits
  }) {
    this.#next = initial.next
    this.isLearner = initial.isLearner
    this.recentActive = initial.recentActive
    this.inflights = new Inflights(initial.inflightLimits)
  }

  /** The index of the next entry to send. Invariant: match < next <= lastIndex + 1. */
  get next(): number {
    return this.#next
  }

  get state(): ProgressState {
    return this.#state
  }

  get isPaused(): boolean {
    return this.#state === 'snapshot' || this.isFlowPaused
  }

  becomeProbe(): void {
    // After a successful snapshot transfer, the member has everything up to the snapshot's index.
    const snapshotIndex = this.#state === 'snapshot' ? this.pendingSnapshot : 0
    this.#resetState('probe')
    this.#next = Math.max(this.match, snapshotIndex) + 1
    this.sentCommit = Math.min(this.sentCommit, this.#next - 1)
  }

  becomeReplicate(): void {
    this.#resetState('replicate')
    this.#next = this.match + 1
  }

  becomeSnapshot(index: number): void {
    this.#resetState('snapshot')
    this.pendingSnapshot = index
    this.#next = index + 1
    this.sentCommit = index
  }

  /** Records that an append with these entries, starting at `next`, was sent. */
  recordSentEntries(entries: readonly Entry[]): void {
    if (this.#state === 'probe') {
      if (entries.length > 0) this.isFlowPaused = true
      return
    }
    if (entries.length > 0) {
      this.#next += entries.length
      this.inflights.add(this.#next - 1, entriesBytes(entries))
    }
    // If the in-flight window is now full, pause until the member responds.
    this.isFlowPaused = this.inflights.isFull
  }

  /** Returns whether sending `commit` now could advance the member's commit index. */
  canRaiseCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.#next - 1
  }

  /**
   * Records that the member has all entries up to `index`. Returns false if that was already known.
   */
  acknowledge(index: number): boolean {
    if (index <= this.match) return false
    this.match = index
    this.#next = Math.max(this.#next, index + 1)
    this.isFlowPaused = false
    return true
  }

  /**
   * Decreases `next` after the append at `rejectedIndex` was rejected; `hint` is the last index at
   * which the logs may match. Returns false if the rejection is stale.
   */
  maybeDecreaseNext(rejectedIndex: number, hint: number): boolean {
    if (this.#state === 'replicate') {
      if (rejectedIndex <= this.match) return false
      this.#next = this.match + 1
    } else {
      // Only one probe is outstanding at a time, so a response for any other index is stale.
      if (this.#next - 1 !== rejectedIndex) return false
      this.#next = Math.max(Math.min(rejectedIndex, hint + 1), this.match + 1)
      this.isFlowPaused = false
    }
    this.sentCommit = Math.min(this.sentCommit, this.#next - 1)
    return true
  }

  #resetState(state: ProgressState): void {
    this.#state = state
    this.isFlowPaused = false
    this.pendingSnapshot = 0
    this.inflights.reset()
  }
}
