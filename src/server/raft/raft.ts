// `Raft` holds the consensus state of one member and the transitions that all roles share.
//
// Messages and ticks enter through `step` and `tick`; `stepFollower`, `stepCandidate` and
// `stepLeader` implement the roles. These functions modify the state directly and maintain these
// invariants:
//
// - The term never decreases, and the vote is set at most once per term.
// - A leader's vote for itself is on disk (it is counted only after the Ready
//   that carried it was saved), so each term has at most one leader.
// - A message is sent with the Ready that carries the state it depends on.
import { strict as assert } from 'node:assert'
import { type HardState, type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { type Membership, membershipFromConfState } from './conf-change.js'
import { describeConfState, describeId } from './describe.js'
import { Log } from './log.js'
import { ReadOnly } from './read-only.js'
import type { Storage } from './storage.js'
import { ProgressTracker } from './tracker.js'

/** The ID that stands for no member, like `None` in etcd's raft. */
export const noMember = 0n

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

export interface RaftConfig {
  /** The ID of this member. It must not be 0, which is `noMember`. */
  id: bigint
  /**
   * The base election timeout. A member campaigns after a random number of ticks without a leader,
   * in [electionTicks, 2 * electionTicks - 1].
   */
  electionTicks: number
  /** The number of ticks between a leader's heartbeats. It must be less than `electionTicks`. */
  heartbeatTicks: number
  storage: Storage
  /**
   * The index of the last entry that the state machine has applied. 0 means the index just before
   * the first entry in `storage`.
   */
  applied: number
  /**
   * The size limit for the entries of one append, and for the `committedEntries` of one `Ready`.
   */
  messageBytesMax: number
  /** The maximum number of unacknowledged appends per member. */
  inflightMax: number
  /** The maximum total size of the entries in those appends. Default: no limit. */
  inflightBytesMax?: number
  /**
   * The size of proposed but unapplied data above which a leader drops proposals. Default: no
   * limit.
   */
  uncommittedBytesMax?: number
  checkQuorum: boolean
  preVote: boolean
  /** Returns a random integer in [0, limit). */
  random: (limit: number) => number
  /** Receives one line per event. If it is absent, the lines are not built at all. */
  trace?: (line: string) => void
}

/** The volatile state of a member, which is never persisted. */
export interface SoftState {
  /** The ID of the current leader, or 0n if none is known. */
  leader: bigint
  role: Role
}

/**
 * The result of a read-index request. `context` is the value that was passed to
 * `RawNode.readIndex`.
 */
export interface ReadState {
  /** The read may be served once all entries up to this index are applied. */
  index: number
  context: Buffer
}

export class Raft {
  readonly id: bigint
  readonly config: RaftConfig
  /**
   * Emits a trace line prefixed with this member's ID. It is undefined when tracing is off, so
   * `trace?.(…)` builds no string.
   */
  readonly trace: ((line: string) => void) | undefined
  readonly log: Log
  readonly tracker: ProgressTracker

  #term: number
  vote: bigint
  role: Role = 'follower'
  leader = noMember

  /**
   * The ticks since a follower's last message from its leader, the start of a candidate's campaign,
   * or a leader's last quorum check.
   */
  electionElapsed = 0
  heartbeatElapsed = 0
  #electionTimeout = 0

  messages: Message[] = []
  readStates: ReadState[] = []
  /**
   * This member's vote for itself, which is counted only after the `Ready` that carries it is
   * saved.
   */
  ownVote: { term: number; role: Role } | undefined

  /**
   * The target of the leadership transfer in progress, or `noMember`. This field and the following
   * ones, through `isBroadcastDue`, are used only by a leader.
   */
  leadTransferee = noMember
  /**
   * The last index that may hold a membership change. No further change is accepted until it is
   * applied.
   */
  pendingConfIndex = 0
  uncommittedBytes = 0
  #readOnly = new ReadOnly()
  #pendingReadIndexMessages: Message[] = []
  /**
   * Whether new entries or a new commit index are waiting to be sent. They are broadcast once per
   * `Ready`, as a batch.
   */
  isBroadcastDue = false

  constructor(config: RaftConfig) {
    checkConfig(config)
    const { hardState, confState } = config.storage.initialState()
    this.id = config.id
    this.config = config
    const { trace } = config
    this.trace = trace && ((line) => trace(`${describeId(config.id)} ${line}`))
    this.log = new Log(config.storage, { commit: hardState.commit, applied: config.applied })
    const { inflightMax: countMax, inflightBytesMax: bytesMax = Number.POSITIVE_INFINITY } = config
    this.tracker = new ProgressTracker({ countMax, bytesMax })
    this.tracker.setMembership(membershipFromConfState(confState), this.log.lastIndex())
    this.#term = hardState.term
    this.vote = hardState.vote
    this.becomeFollower(hardState.term, noMember)
  }

  get term(): number {
    return this.#term
  }

  /**
   * The election timeout in ticks. It is randomized at each change of role or term, so that members
   * rarely campaign simultaneously.
   */
  get electionTimeout(): number {
    return this.#electionTimeout
  }

  get readOnly(): ReadOnly {
    return this.#readOnly
  }

  /** Read-index requests that arrived before an entry of this term was committed. */
  get pendingReadIndexMessages(): Message[] {
    return this.#pendingReadIndexMessages
  }

  hardState(): HardState {
    return { term: this.#term, vote: this.vote, commit: this.log.committed }
  }

  /**
   * Queues a message for the next `Ready`. `from` and `term` default to this member's; other
   * omitted fields are zero.
   */
  send(fields: Partial<Message> & { type: MessageType; to: bigint }): void {
    assert(fields.to !== this.id && fields.to !== noMember, `message to ${describeId(fields.to)}`)
    // The fields are listed explicitly so that all messages have the same object shape in the
    // JavaScript engine.
    this.messages.push({
      type: fields.type,
      to: fields.to,
      from: fields.from ?? this.id,
      term: fields.term ?? this.#term,
      logTerm: fields.logTerm ?? 0,
      index: fields.index ?? 0,
      entries: fields.entries ?? [],
      commit: fields.commit ?? 0,
      snapshot: fields.snapshot,
      reject: fields.reject ?? false,
      rejectHint: fields.rejectHint ?? 0,
      context: fields.context,
    })
  }

  /**
   * Forwards a request to the leader. Proposals and reads keep their term, which is 0 if they are
   * not tied to one. A proposal is sent in this member's name, because its origin may have become
   * the leader, and a member ignores messages from itself.
   */
  forward(message: Message): void {
    const isOwn = message.from === noMember || message.type === MessageType.MsgProp
    const term = message.type === MessageType.MsgTransferLeader ? this.#term : message.term
    this.send({ ...message, from: isOwn ? this.id : message.from, term, to: this.leader })
  }

  becomeFollower(term: number, leader: bigint): void {
    this.reset(term)
    this.role = 'follower'
    this.leader = leader
    this.trace?.(`is follower at term ${term}`)
  }

  /** Resets all per-role state for `term`, which is the current term or a later one. */
  reset(term: number): void {
    assert(term >= this.#term, `term would decrease from ${this.#term} to ${term}`)
    if (term !== this.#term) this.vote = noMember
    this.#term = term
    this.leader = noMember
    this.ownVote = undefined
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    const { electionTicks, random } = this.config
    this.#electionTimeout = electionTicks + random(electionTicks)
    this.leadTransferee = noMember
    this.tracker.reset(this.log.lastIndex() + 1)
    this.pendingConfIndex = 0
    this.uncommittedBytes = 0
    this.#readOnly = new ReadOnly()
    this.#pendingReadIndexMessages = []
    this.isBroadcastDue = false
  }

  /** Activates the membership from a snapshot or a configuration change. */
  setMembership(membership: Membership): void {
    this.tracker.setMembership(membership, this.log.lastIndex())
    this.trace?.(`has the configuration ${describeConfState(this.tracker.confState())}`)
  }

  /**
   * Returns whether this member may start an election. Learners, non-members and members with an
   * unsaved snapshot may not.
   */
  canCampaign(): boolean {
    return this.tracker.isVoter(this.id) && this.log.unstable.snapshot === undefined
  }
}

function checkConfig(config: RaftConfig): void {
  const { id, electionTicks, heartbeatTicks } = config
  assert(id !== noMember, 'member ID must not be 0, which means nobody')
  assert(
    heartbeatTicks > 0 && electionTicks > heartbeatTicks,
    `electionTicks ${electionTicks} must exceed heartbeatTicks ${heartbeatTicks}, ` +
      'which must be positive',
  )
}
