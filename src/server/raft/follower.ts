// This module implements the Raft follower role: it handles appends, heartbeats and snapshots from
// the leader, and forwards requests to the leader.
//
// A candidate that receives a message from the leader of its own term steps down and then also uses
// this code. Responses are only queued here. Each is returned in the same `Ready` (a batch of state
// to save and messages to send) as the state that it acknowledges, so it is sent after that state
// is saved.
import { strict as assert } from 'node:assert'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { membershipFromConfState } from './conf-change.js'
import { describeSnapshot } from './describe.js'
import { noMember, type Raft } from './raft.js'
import { emptyConfState, snapshotMetadata } from './storage.js'

/**
 * Handles a message as a follower. Returns false if it was a request for the leader and was dropped
 * because no leader is known.
 */
export function stepFollower(raft: Raft, message: Message): boolean {
  switch (message.type) {
    case MessageType.MsgProp:
    case MessageType.MsgReadIndex:
    case MessageType.MsgTransferLeader:
      if (raft.leader === noMember) return false
      raft.forward(message)
      return true
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      handleLeaderMessage(raft, message)
      return true
    case MessageType.MsgReadIndexResp:
      handleReadIndexResponse(raft, message)
      return true
    default:
      return true
  }
}

/** Handles an append, a heartbeat or a snapshot from the leader of the current term. */
export function handleLeaderMessage(raft: Raft, message: Message): void {
  raft.electionElapsed = 0
  raft.leader = message.from
  if (message.type === MessageType.MsgApp) handleAppend(raft, message)
  if (message.type === MessageType.MsgHeartbeat) handleHeartbeat(raft, message)
  if (message.type === MessageType.MsgSnap) handleSnapshot(raft, message)
}

function handleAppend(raft: Raft, message: Message): void {
  const { log } = raft
  const { from: to, index, logTerm } = message
  const type = MessageType.MsgAppResp
  if (index < log.committed) {
    // The append is delayed or duplicated. Acknowledge the commit index instead, because up to
    // there this log matches that of any leader.
    raft.send({ type, to, index: log.committed })
    return
  }
  const lastMatchingIndex = log.appendAfter(
    { index, term: logTerm },
    message.entries,
    message.commit,
  )
  if (lastMatchingIndex !== undefined) {
    raft.send({ type, to, index: lastMatchingIndex })
    return
  }
  // Up to `index`, the leader's log has no term above `logTerm`. Local entries with higher terms
  // cannot match, so the hint skips all of them at once.
  const hint = log.lastIndexWithTermAtMost(Math.min(index, log.lastIndex()), logTerm)
  raft.trace?.(
    `lacks entry ${logTerm}/${index}; its log may match up to ${hint.term}/${hint.index}`,
  )
  raft.send({ type, to, index, reject: true, rejectHint: hint.index, logTerm: hint.term })
}

function handleHeartbeat(raft: Raft, message: Message): void {
  // The entry at `message.commit` exists locally, because a heartbeat never carries a commit index
  // beyond what this member has acknowledged.
  raft.log.commitTo(message.commit)
  // The context is opaque and its content depends on the leader's version, so it is echoed
  // unchanged.
  raft.send({ type: MessageType.MsgHeartbeatResp, to: message.from, context: message.context })
}

function handleSnapshot(raft: Raft, message: Message): void {
  restoreSnapshot(raft, message)
  // Whether or not the snapshot was restored, the log is known to match only up to the commit
  // index.
  raft.send({ type: MessageType.MsgAppResp, to: message.from, index: raft.log.committed })
}

function restoreSnapshot(raft: Raft, { snapshot }: Message): void {
  const { log } = raft
  if (snapshot === undefined) return
  const { index, term, conf_state } = snapshotMetadata(snapshot)
  if (index <= log.committed) return
  const membership = membershipFromConfState(conf_state ?? emptyConfState())
  if (![...membership.voters, ...membership.learners].includes(raft.id)) {
    raft.trace?.(`ignores ${describeSnapshot(snapshot)}, which does not list it`)
    return
  }
  if (log.matches({ index, term })) {
    // The log already has every entry of the snapshot, so only the commit index needs to advance.
    log.commitTo(index)
    raft.trace?.(`already has the entries of ${describeSnapshot(snapshot)}`)
    return
  }
  assert(raft.role === 'follower', `a ${raft.role} must not restore a snapshot`)
  raft.trace?.(`restores ${describeSnapshot(snapshot)}`)
  log.restore(snapshot)
  raft.setMembership(membership)
}

function handleReadIndexResponse(raft: Raft, { index, entries }: Message): void {
  const context = entries[0]?.Data
  if (entries.length === 1 && context) raft.readStates.push({ index, context })
}
