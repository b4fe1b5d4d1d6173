// This module dispatches messages and ticks in the Raft core. It first applies the rules for terms
// and votes, which are the same for all roles, and then calls the handler of the current role.
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { campaignIfEligible, campaignTransfer, stepCandidate } from './candidate.js'
import { describeMessage } from './describe.js'
import { stepFollower } from './follower.js'
import { stepLeader, tickLeader } from './leader.js'
import { noMember, type Raft } from './raft.js'

/**
 * Advances the member's logical clock by one tick, and starts an election if the election timeout
 * has expired.
 */
export function tick(raft: Raft): void {
  if (raft.role === 'leader') {
    tickLeader(raft)
    return
  }
  raft.electionElapsed++
  if (raft.electionElapsed < raft.electionTimeout || !raft.canCampaign()) return
  raft.electionElapsed = 0
  campaignIfEligible(raft, raft.config.preVote ? 'preElection' : 'election')
}

/** Handles one message. Returns false if the message was a proposal and was dropped. */
export function step(raft: Raft, message: Message): boolean {
  // A request with term 0 is not tied to a term, and passes both term checks.
  if (message.term > raft.term && !handleHigherTerm(raft, message)) return true
  if (message.term > 0 && message.term < raft.term) {
    handleLowerTerm(raft, message)
    return true
  }
  switch (message.type) {
    case MessageType.MsgVote:
    case MessageType.MsgPreVote:
      handleVoteRequest(raft, message)
      return true
    case MessageType.MsgTimeoutNow:
      // The leader is transferring leadership to this member. A campaign that is already running
      // continues.
      if (raft.role === 'follower') campaignIfEligible(raft, 'transfer')
      return true
    default:
      return stepRole(raft, message)
  }
}

function stepRole(raft: Raft, message: Message): boolean {
  if (raft.role === 'leader') return stepLeader(raft, message)
  if (raft.role === 'follower') return stepFollower(raft, message)
  return stepCandidate(raft, message)
}

/**
 * Handles a message with a higher term, which usually makes this member a follower in that term.
 * Returns false if the message must be ignored.
 */
function handleHigherTerm(raft: Raft, message: Message): boolean {
  const { type } = message
  const isVote = type === MessageType.MsgVote || type === MessageType.MsgPreVote
  if (isVote && isInLease(raft) && !campaignTransfer.equals(message.context ?? Buffer.alloc(0))) {
    raft.trace?.(`has an active leader, so it ignores ${describeMessage(message)}`)
    return false
  }
  // A pre-vote request and its grant carry a future term that no member has entered yet.
  if (type === MessageType.MsgPreVote) return true
  if (type === MessageType.MsgPreVoteResp && !message.reject) return true
  const isFromLeader =
    type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap
  raft.becomeFollower(message.term, isFromLeader ? message.from : noMember)
  return true
}

/**
 * Returns whether `checkQuorum` is on and the leader has made contact within the minimum election
 * timeout. During this leader lease, vote requests for a higher term are ignored (Raft
 * dissertation, 4.2.3).
 */
function isInLease(raft: Raft): boolean {
  const { checkQuorum, electionTicks } = raft.config
  return checkQuorum && raft.leader !== noMember && raft.electionElapsed < electionTicks
}

function handleLowerTerm(raft: Raft, message: Message): void {
  const { type, from: to } = message
  const { checkQuorum, preVote } = raft.config
  const isFromLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat
  if (isFromLeader && (checkQuorum || preVote)) {
    // Either the sender is the leader of an old term, or this member raised its term while
    // partitioned and the others ignore its vote requests (`isInLease`). In both cases, respond
    // with the higher term, which makes the sender step down.
    raft.send({ type: MessageType.MsgAppResp, to })
  } else if (type === MessageType.MsgPreVote) {
    // Not responding could leave a cluster without a leader if only some of its members use
    // pre-vote.
    raft.send({ type: MessageType.MsgPreVoteResp, to, reject: true })
  } else {
    raft.trace?.(`is at term ${raft.term}, so it ignores ${describeMessage(message)}`)
  }
}

/**
 * Grants or rejects a vote or pre-vote. Learners respond too: a learner may have been promoted
 * without knowing it yet, and its vote may be needed.
 */
function handleVoteRequest(raft: Raft, message: Message): void {
  const { from: to, index, logTerm, term } = message
  const isPreVote = message.type === MessageType.MsgPreVote
  const type = isPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp
  const canVote =
    raft.vote === to ||
    (raft.vote === noMember && raft.leader === noMember) ||
    (isPreVote && term > raft.term)
  const granted = canVote && raft.log.isUpToDate({ index, term: logTerm })
  raft.trace?.(`${granted ? 'grants' : 'refuses'} ${describeMessage(message)}`)
  if (!granted) {
    raft.send({ type, to, reject: true })
    return
  }
  // Respond with the term of the request, which for a pre-vote differs from this member's term.
  raft.send({ type, to, term })
  if (isPreVote) return
  raft.electionElapsed = 0
  raft.vote = to
}
