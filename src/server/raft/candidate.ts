// candidate.ts: a member that asks for votes.
//
// A pre-candidate asks whether it would win before it raises its term: a member
// that was cut off then cannot force the others into a new term (raft
// dissertation, 9.6). A transfer of leadership skips that, and the patience of
// members who still hear their leader, by the word in the context of the vote.
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { describeId } from './describe.js'
import { handleLeaderMessage } from './follower.js'
import { becomeLeader } from './leader.js'
import { noMember, type Raft } from './raft.js'

/** Context of a vote request that the leader itself asked for. Part of the protocol. */
export const campaignTransfer = Buffer.from('CampaignTransfer')

export type CampaignType = 'preElection' | 'election' | 'transfer'

/** Starts an election, if this member may. */
export function campaignIfEligible(raft: Raft, campaignType: CampaignType): void {
  if (raft.role === 'leader') return
  if (!raft.canCampaign()) {
    raft.trace?.('is no voter, does not campaign')
    return
  }
  // Such a change might say that it is no voter any more.
  if (raft.log.hasUnappliedConfChange(raft.config.messageBytesMax)) {
    raft.trace?.('has a membership change to apply, does not campaign')
    return
  }
  startCampaign(raft, campaignType)
}

/** False: the proposal in the message was dropped. */
export function stepCandidate(raft: Raft, message: Message): boolean {
  switch (message.type) {
    case MessageType.MsgProp:
      return false
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      // Somebody else won this term.
      raft.becomeFollower(message.term, message.from)
      handleLeaderMessage(raft, message)
      return true
    case MessageType.MsgVoteResp:
      // Answers to the pre-campaign may still come in; they are no votes.
      if (raft.role === 'candidate') countVote(raft, message.from, !message.reject)
      return true
    case MessageType.MsgPreVoteResp:
      if (raft.role === 'preCandidate') countVote(raft, message.from, !message.reject)
      return true
    default:
      return true
  }
}

export function countVote(raft: Raft, from: bigint, granted: boolean): void {
  const result = raft.tracker.recordVote(from, granted)
  raft.trace?.(
    `gets a ${granted ? 'yes' : 'no'} from ${describeId(from)} as ${raft.role}: ${result}`,
  )
  if (result === 'lost') raft.becomeFollower(raft.term, noMember)
  if (result !== 'won') return
  if (raft.role === 'preCandidate') startCampaign(raft, 'election')
  else becomeLeader(raft)
}

function startCampaign(raft: Raft, campaignType: CampaignType): void {
  if (campaignType === 'preElection') {
    // Neither term nor vote change: to ask binds nobody.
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
  const lastEntry = raft.log.lastId()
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
