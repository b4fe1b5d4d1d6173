// This module implements the Raft candidate and pre-candidate roles: starting an election and
// counting its votes.
//
// A pre-candidate checks whether it would win before it increments its term, so a member that was
// partitioned cannot force the others into a new term (Raft dissertation, 9.6). A leadership
// transfer skips the pre-vote. Its vote requests carry `campaignTransfer` as their context, which
// makes members vote even though they are still in contact with their leader.
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { describeId } from './describe.js'
import { handleLeaderMessage } from './follower.js'
import { becomeLeader } from './leader.js'
import { noMember, type Raft } from './raft.js'

/**
 * The context of a vote request that is part of a leadership transfer. The value is fixed by etcd's
 * protocol.
 */
export const campaignTransfer = Buffer.from('CampaignTransfer')

/**
 * The kind of election to start: a pre-vote, a regular election, or one requested by a leadership
 * transfer.
 */
export type CampaignType = 'preElection' | 'election' | 'transfer'

/**
 * Starts an election, unless this member already leads or is not eligible. It corresponds to `hup`
 * in etcd's raft.
 */
export function campaignIfEligible(raft: Raft, campaignType: CampaignType): void {
  if (raft.role === 'leader') return
  if (!raft.canCampaign()) {
    raft.trace?.('is not a voter, so it does not campaign')
    return
  }
  // Do not campaign while a committed membership change is unapplied, because it might remove this
  // member from the voters.
  if (raft.log.hasUnappliedConfChange(raft.config.messageBytesMax)) {
    raft.trace?.('has a membership change to apply, so it does not campaign')
    return
  }
  startCampaign(raft, campaignType)
}

/**
 * Handles a message as a candidate or pre-candidate. Returns false if the message was a proposal
 * and was dropped.
 */
export function stepCandidate(raft: Raft, message: Message): boolean {
  switch (message.type) {
    case MessageType.MsgProp:
      return false
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      // Another member won the election for this term.
      raft.becomeFollower(message.term, message.from)
      handleLeaderMessage(raft, message)
      return true
    case MessageType.MsgVoteResp:
      // Pre-vote responses may still arrive and must not count as votes, so each role counts only
      // its own type.
      if (raft.role === 'candidate') countVote(raft, message.from, !message.reject)
      return true
    case MessageType.MsgPreVoteResp:
      if (raft.role === 'preCandidate') countVote(raft, message.from, !message.reject)
      return true
    default:
      return true
  }
}

/** Records a vote or pre-vote, and changes this member's role if that decides the election. */
export function countVote(raft: Raft, from: bigint, granted: boolean): void {
  const result = raft.tracker.recordVote(from, granted)
  raft.trace?.(
    `gets a ${granted ? 'vote' : 'rejection'} from ${describeId(from)} as ${raft.role}: ${result}`,
  )
  if (result === 'lost') raft.becomeFollower(raft.term, noMember)
  if (result !== 'won') return
  if (raft.role === 'preCandidate') startCampaign(raft, 'election')
  else becomeLeader(raft)
}

function startCampaign(raft: Raft, campaignType: CampaignType): void {
  if (campaignType === 'preElection') {
    // A pre-vote is not binding, so neither the term nor the vote changes.
    raft.tracker.resetVotes()
    raft.leader = noMember
    raft.role = 'preCandidate'
  } else {
    raft.reset(raft.term + 1)
    raft.vote = raft.id
    raft.role = 'candidate'
  }
  raft.trace?.(`is ${raft.role} at term ${raft.term}`)
  raft.ownVote = { term: raft.term, role: raft.role }
  requestVotes(raft, campaignType)
}

function requestVotes(raft: Raft, campaignType: CampaignType): void {
  const lastEntry = raft.log.lastEntryId()
  const isPreElection = campaignType === 'preElection'
  for (const to of raft.tracker.voters) {
    if (to === raft.id) continue
    raft.send({
      type: isPreElection ? MessageType.MsgPreVote : MessageType.MsgVote,
      to,
      term: isPreElection ? raft.term + 1 : raft.term,
      index: lastEntry.index,
      logTerm: lastEntry.term,
      context: campaignType === 'transfer' ? campaignTransfer : undefined,
    })
  }
}
