// `RawNode` is the entry point of the Raft core. The caller passes in messages, ticks and
// proposals, and collects the resulting work as a `Ready`.
//
// For each `Ready`, the caller must do the following in order: persist `snapshot`, `hardState` and
// `entries`; add them to the `Storage`; send the messages; apply the committed entries; call
// `advance`. Other calls are allowed between `ready` and `advance`. Their effects appear in the
// next `Ready`, except for what `takeReadStates` and `takeCommitted` return earlier.
//
// A member that is the leader when it returns a `Ready` may send before persisting. A leader's
// messages acknowledge nothing, and its own log counts toward the commit index only after `advance`
// (Raft dissertation, 10.2.1).
//
// The core performs no I/O, never waits and reads no clock, so the same calls always produce the
// same results.
import { strict as assert } from 'node:assert'
import {
  ConfChange,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  type Snapshot,
} from '../../protocol/etcd/gen/raft.js'
import { campaignIfEligible, countVote } from './candidate.js'
import { membershipAfterChange } from './conf-change.js'
import {
  acknowledgeSelf,
  broadcastAppends,
  handleMembershipChange,
  handleSnapshotStatus,
  handleUnreachable,
  type Proposal,
  payloadBytes,
  propose,
} from './leader.js'
import type { ProgressState } from './progress.js'
import {
  noMember,
  Raft,
  type RaftConfig,
  type ReadState,
  type Role,
  type SoftState,
} from './raft.js'
import { step, tick } from './step.js'
import { snapshotMetadata } from './storage.js'

export type { RaftConfig, ReadState, Role, SoftState } from './raft.js'

/**
 * A batch of work that the Raft core hands to its caller: state to persist, messages to send and
 * entries to apply.
 */
export interface Ready {
  /** Present only if it changed. It is not persisted. */
  softState?: SoftState
  /** Present only if it changed. It must be persisted. */
  hardState?: HardState
  /**
   * Whether `snapshot`, `hardState` and `entries` must be synced to disk before the messages are
   * sent, because the messages depend on their being durable.
   */
  mustSync: boolean
  /** The entries to persist. They replace any stored entries from the first index on. */
  entries: Entry[]
  /** A snapshot to persist, which replaces the whole state. Any `entries` follow it. */
  snapshot?: Snapshot
  /** The entries to apply. All of them were persisted with an earlier `Ready`. */
  committedEntries: Entry[]
  messages: Message[]
  readStates: ReadState[]
}

/** A copy of the leader's `Progress` for one member, for status reports. */
export interface ProgressView {
  match: number
  next: number
  state: ProgressState
  isLearner: boolean
  recentActive: boolean
  isPaused: boolean
  pendingSnapshot: number
  inflightCount: number
}

export interface RaftStatus extends SoftState {
  id: bigint
  term: number
  vote: bigint
  commit: number
  applied: number
  /** The target of the leadership transfer in progress, or 0n if there is none. */
  leadTransferee: bigint
  /**
   * The progress of each member, in ascending ID order. It is empty unless this member is the
   * leader.
   */
  progress: ReadonlyMap<bigint, ProgressView>
}

/**
 * The message types that are accepted from the network. All other types are internal to a member.
 */
const networkTypes: ReadonlySet<MessageType> = new Set([
  MessageType.MsgProp,
  MessageType.MsgApp,
  MessageType.MsgAppResp,
  MessageType.MsgVote,
  MessageType.MsgVoteResp,
  MessageType.MsgSnap,
  MessageType.MsgHeartbeat,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgTransferLeader,
  MessageType.MsgTimeoutNow,
  MessageType.MsgReadIndex,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVote,
  MessageType.MsgPreVoteResp,
])

/** The response types, which are accepted only from known members. */
const responseTypes: ReadonlySet<MessageType> = new Set([
  MessageType.MsgAppResp,
  MessageType.MsgVoteResp,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVoteResp,
])

export class RawNode {
  readonly #raft: Raft
  #softState: SoftState
  /** The hard state that was last returned in a `Ready`, or initially loaded from the storage. */
  #hardState: HardState
  /**
   * The `Ready` that has not been advanced yet, with this member's vote for itself if that `Ready`
   * carries one.
   */
  #outstanding: { ready: Ready; ownVote: Raft['ownVote'] } | undefined

  constructor(config: RaftConfig) {
    this.#raft = new Raft(config)
    this.#softState = { leader: this.#raft.leader, role: this.#raft.role }
    this.#hardState = config.storage.initialState().hardState
  }

  /** The current role, which may be newer than the one in the last `Ready`. */
  get role(): Role {
    return this.#raft.role
  }

  /** Advances the logical clock by one tick. */
  tick(): void {
    tick(this.#raft)
  }

  /**
   * Fast-forwards the election timer to shorten the wait for an election. An existing leader still
   * has at least two ticks to make contact.
   */
  fastForwardElection(): void {
    this.#raft.electionElapsed = Math.max(0, this.#raft.config.electionTicks - 2)
  }

  /** Starts an election immediately. */
  campaign(): void {
    campaignIfEligible(this.#raft, this.#raft.config.preVote ? 'preElection' : 'election')
  }

  /**
   * Proposes an entry. Returns false if it was dropped because there is no leader, a leadership
   * transfer is in progress, or too much data is uncommitted.
   *
   * The entry can enter the log only in the current term. A follower sends it with that term, and
   * every Raft member, including etcd, ignores a message of an earlier term. If an entry of a later
   * term is applied first, the proposal is therefore lost for good, and may be repeated.
   */
  propose(data: Buffer): boolean {
    return this.#propose({ Type: EntryType.EntryNormal, Data: data }, this.#raft.term)
  }

  /**
   * Like `propose`, for a configuration change. While another change is pending, this one becomes
   * an empty entry. It is not tied to a term, so a former leader passes it on to the next.
   */
  proposeConfChange(change: ConfChange): boolean {
    const data = Buffer.from(ConfChange.encode(change).finish())
    return this.#propose({ Type: EntryType.EntryConfChange, Data: data }, 0)
  }

  /**
   * Applies a committed configuration change. A `node_id` of 0n marks a change that the server
   * rejected, which has no effect.
   */
  applyConfChange(change: ConfChange): ConfState {
    const raft = this.#raft
    raft.setMembership(membershipAfterChange(raft.tracker.membership, change))
    if (raft.role === 'leader') handleMembershipChange(raft)
    return raft.tracker.confState()
  }

  /**
   * Handles a message from the network. Message types that are internal to a member are ignored.
   * Returns false for a proposal that cannot be accepted now, for the same reasons as in `propose`.
   */
  step(message: Message): boolean {
    const { type, term, from } = message
    if (!networkTypes.has(type) || from === noMember || from === this.#raft.id) return true
    const mayLackTerm = type === MessageType.MsgProp || type === MessageType.MsgReadIndex
    if (term === 0 && !mayLackTerm) return true
    if (responseTypes.has(type) && !this.#raft.tracker.progress.has(from)) return true
    return step(this.#raft, message) || type !== MessageType.MsgProp
  }

  /**
   * Requests an index at which a linearizable read is safe. The result appears in the `readStates`
   * of a later `Ready`.
   */
  readIndex(context: Buffer): void {
    const entry = { Type: EntryType.EntryNormal, Term: 0, Index: 0, Data: context }
    step(this.#raft, localMessage(MessageType.MsgReadIndex, noMember, [entry]))
  }

  /**
   * Removes and returns the read-index results that are already available. Without this, they would
   * wait for the next `Ready`, which cannot be built while the current one is being written to
   * disk.
   */
  takeReadStates(): ReadState[] {
    const { readStates } = this.#raft
    this.#raft.readStates = []
    return readStates
  }

  /**
   * Returns entries that can be applied while the current `Ready` is being written to disk: those
   * persisted earlier and committed since. The caller must already have applied that `Ready`'s
   * `committedEntries`, and must apply these immediately. A membership change and everything after
   * it are left for the next `Ready`.
   *
   * If the commit index that was last returned in a `Ready` does not cover these entries, the
   * result includes a `hardState` that does. The caller must write it before saving any state that
   * contains the entries, but need not sync it.
   */
  takeCommitted(): Pick<Ready, 'committedEntries' | 'hardState'> {
    const { log, config } = this.#raft
    log.appliedTo(this.#outstanding?.ready.committedEntries.at(-1)?.Index ?? 0)
    const applicableEntries = log.nextCommitted(config.messageBytesMax)
    const firstChangePosition = applicableEntries.findIndex(
      ({ Type }) => Type !== EntryType.EntryNormal,
    )
    const committedEntries =
      firstChangePosition < 0 ? applicableEntries : applicableEntries.slice(0, firstChangePosition)
    this.#markApplied(committedEntries)
    if (log.applied <= this.#hardState.commit) return { committedEntries }
    return { committedEntries, hardState: { ...this.#hardState, commit: log.applied } }
  }

  /**
   * Commits all persisted entries without an election, if this member is the only voter and none of
   * them changes that. No other member can become the leader then, so these entries can never be
   * replaced. Returns false, and does nothing, in any other case. The caller must have applied the
   * `committedEntries` of the current `Ready`.
   */
  commitAsOnlyVoter(): boolean {
    const { log, tracker, config, id } = this.#raft
    if (tracker.voters.length !== 1 || !tracker.isVoter(id)) return false
    const appliedIndex = this.#outstanding?.ready.committedEntries.at(-1)?.Index ?? log.applied
    const firstIndex = Math.max(appliedIndex, log.applied) + 1
    const stableIndex = log.stableIndex()
    if (firstIndex > stableIndex) return true
    const unapplied = config.storage.entries(firstIndex, stableIndex + 1, Number.POSITIVE_INFINITY)
    if (unapplied.some(({ Type }) => Type !== EntryType.EntryNormal)) return false
    log.commitTo(stableIndex)
    return true
  }

  transferLeader(to: bigint): void {
    step(this.#raft, localMessage(MessageType.MsgTransferLeader, to, []))
  }

  reportUnreachable(id: bigint): void {
    if (this.#raft.role === 'leader') handleUnreachable(this.#raft, id)
  }

  reportSnapshot(id: bigint, ok: boolean): void {
    if (this.#raft.role === 'leader') handleSnapshotStatus(this.#raft, id, ok)
  }

  /**
   * Returns whether there is work for `ready` to return. It is false until the previous `Ready` has
   * been advanced.
   */
  hasReady(): boolean {
    const { log, messages, readStates, ownVote, isBroadcastDue } = this.#raft
    if (this.#outstanding) return false
    return (
      messages.length > 0 ||
      log.unstable.entries.length > 0 ||
      log.hasNextCommitted() ||
      log.unstable.snapshot !== undefined ||
      readStates.length > 0 ||
      ownVote !== undefined ||
      isBroadcastDue ||
      this.#hasHardStateChanged() ||
      this.#hasSoftStateChanged()
    )
  }

  ready(): Ready {
    const raft = this.#raft
    assert(!this.#outstanding, 'ready() before the last Ready was advanced')
    if (raft.isBroadcastDue) broadcastAppends(raft)
    raft.readOnly.closeRound()
    const { snapshot } = raft.log.unstable
    const ready: Ready = {
      mustSync: false,
      entries: raft.log.unstable.entries.slice(),
      committedEntries: raft.log.nextCommitted(raft.config.messageBytesMax),
      messages: raft.messages,
      readStates: raft.readStates,
    }
    ready.mustSync =
      ready.entries.length > 0 || snapshot !== undefined || this.#hasTermOrVoteChanged()
    if (snapshot) ready.snapshot = snapshot
    if (this.#hasHardStateChanged()) this.#hardState = ready.hardState = raft.hardState()
    if (this.#hasSoftStateChanged()) {
      this.#softState = ready.softState = { leader: raft.leader, role: raft.role }
    }
    this.#outstanding = { ready, ownVote: raft.ownVote }
    raft.messages = []
    raft.readStates = []
    raft.ownVote = undefined
    return ready
  }

  /**
   * Confirms that `ready` is fully processed: persisted, added to the `Storage`, sent and applied.
   */
  advance(ready: Ready): void {
    const raft = this.#raft
    assert(
      this.#outstanding?.ready === ready,
      'advance() was called while another Ready is outstanding',
    )
    const { ownVote } = this.#outstanding
    this.#outstanding = undefined
    this.#markSaved(ready)
    // The member's own vote is now durable. Count it if the same campaign is still running.
    if (ownVote && ownVote.term === raft.term && ownVote.role === raft.role) {
      countVote(raft, raft.id, true)
    }
    if (raft.role === 'leader') acknowledgeSelf(raft)
  }

  /** The current term. `status()` also has it, but is too expensive to call for every response. */
  get term(): number {
    return this.#raft.term
  }

  status(): RaftStatus {
    const { id, term, vote, role, leader, leadTransferee, log } = this.#raft
    const { committed: commit, applied } = log
    const progress = this.#progressViews()
    return { id, term, vote, role, leader, commit, applied, leadTransferee, progress }
  }

  #propose(proposal: Proposal, term: number): boolean {
    const raft = this.#raft
    if (raft.role === 'leader') return propose(raft, [proposal])
    const entry = { ...proposal, Term: 0, Index: 0 }
    return step(raft, { ...localMessage(MessageType.MsgProp, raft.id, [entry]), term })
  }

  #markSaved({ entries, snapshot, committedEntries }: Ready): void {
    const raft = this.#raft
    const { log } = raft
    const last = entries.at(-1)
    if (last) log.unstable.stableTo(last.Index, last.Term)
    if (snapshot) {
      const { index } = snapshotMetadata(snapshot)
      log.unstable.stableSnapshotTo(index)
      log.appliedTo(index)
    }
    this.#markApplied(committedEntries)
  }

  #markApplied(entries: readonly Entry[]): void {
    const raft = this.#raft
    raft.log.appliedTo(entries.at(-1)?.Index ?? 0)
    if (raft.uncommittedBytes > 0) {
      raft.uncommittedBytes = Math.max(0, raft.uncommittedBytes - payloadBytes(entries))
    }
  }

  #hasTermOrVoteChanged(): boolean {
    const { term, vote } = this.#raft
    return term !== this.#hardState.term || vote !== this.#hardState.vote
  }

  #hasHardStateChanged(): boolean {
    return this.#hasTermOrVoteChanged() || this.#raft.log.committed !== this.#hardState.commit
  }

  #hasSoftStateChanged(): boolean {
    const { leader, role } = this.#raft
    return leader !== this.#softState.leader || role !== this.#softState.role
  }

  #progressViews(): ReadonlyMap<bigint, ProgressView> {
    const views = new Map<bigint, ProgressView>()
    if (this.#raft.role !== 'leader') return views
    for (const [id, progress] of this.#raft.tracker.progress) {
      const { match, next, state, isLearner, recentActive, isPaused, pendingSnapshot } = progress
      const inflightCount = progress.inflights.count
      const flowControl = { isPaused, pendingSnapshot, inflightCount }
      views.set(id, { match, next, state, isLearner, recentActive, ...flowControl })
    }
    return views
  }
}

/** Builds a message that originates in this member, which is indicated by term 0. */
const localMessage = (type: MessageType, from: bigint, entries: Entry[]): Message => ({
  type,
  to: noMember,
  from,
  term: 0,
  logTerm: 0,
  index: 0,
  entries,
  commit: 0,
  reject: false,
  rejectHint: 0,
})
