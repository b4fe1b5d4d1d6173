// This module implements the Raft leader role: it orders proposals, replicates them, advances the
// commit index and serves read-index requests.
//
// New entries and commit index updates are not sent one by one. They set `isBroadcastDue`, and
// `broadcastAppends` runs when the next `Ready` (the batch of work that Raft hands to the
// application) is built. A batch of proposals is therefore sent in one append. A reply to a message
// from a single member is queued immediately.
import {
  type Entry,
  EntryType,
  type Message,
  MessageType,
  type Snapshot,
} from '../../protocol/etcd/gen/raft.js'
import { describeId, describeSnapshot } from './describe.js'
import type { Progress } from './progress.js'
import { noMember, type Raft } from './raft.js'
import { waitingReadsMax } from './read-only.js'
import { snapshotMetadata } from './storage.js'

/** A proposed entry, before the leader has assigned its term and index. */
export type Proposal = Pick<Entry, 'Type' | 'Data'>

export function becomeLeader(raft: Raft): void {
  raft.reset(raft.term)
  raft.role = 'leader'
  raft.leader = raft.id
  raft.trace?.(`is leader at term ${raft.term}`)
  const selfProgress = raft.tracker.progress.get(raft.id)
  selfProgress?.becomeReplicate()
  if (selfProgress) selfProgress.recentActive = true
  // The log may contain an unapplied membership change. Searching for one could mean reading the
  // whole log, so conservatively assume that the last entry is such a change.
  raft.pendingConfIndex = raft.log.lastIndex()
  // Entries from older terms are committed only together with an entry from this term (Raft
  // §5.4.2), so append an empty one in case no proposal arrives.
  appendEntries(raft, [{ Type: EntryType.EntryNormal, Data: undefined }])
  acknowledgeSelf(raft)
}

/**
 * Advances the leader's timers by one tick. It sends heartbeats, and steps down if `checkQuorum` is
 * set and the quorum is lost.
 */
export function tickLeader(raft: Raft): void {
  const { electionTicks, heartbeatTicks, checkQuorum } = raft.config
  raft.heartbeatElapsed++
  raft.electionElapsed++
  if (raft.electionElapsed >= electionTicks) {
    raft.electionElapsed = 0
    if (checkQuorum && !checkQuorumActive(raft)) {
      raft.trace?.('has lost contact with the quorum')
      raft.becomeFollower(raft.term, noMember)
      return
    }
    // Abort a leadership transfer that has not completed within an election timeout.
    raft.leadTransferee = noMember
  }
  if (raft.heartbeatElapsed >= heartbeatTicks) {
    raft.heartbeatElapsed = 0
    broadcastHeartbeats(raft)
  }
}

/** Handles a message as the leader. Returns false if the message was a proposal and was dropped. */
export function stepLeader(raft: Raft, message: Message): boolean {
  if (message.type === MessageType.MsgProp) return propose(raft, message.entries)
  if (message.type === MessageType.MsgReadIndex) {
    handleReadIndex(raft, message)
    return true
  }
  const progress = raft.tracker.progress.get(message.from)
  if (!progress) return true
  if (message.type === MessageType.MsgAppResp) handleAppendResponse(raft, progress, message)
  if (message.type === MessageType.MsgHeartbeatResp)
    handleHeartbeatResponse(raft, progress, message)
  if (message.type === MessageType.MsgTransferLeader) startTransfer(raft, progress, message.from)
  return true
}

/**
 * Appends proposals to the log; they are sent with the next `Ready`. Returns false if they were
 * dropped.
 */
export function propose(raft: Raft, proposals: readonly Proposal[]): boolean {
  // During a leadership transfer the log must stop growing, so that the transferee can catch up.
  if (raft.leadTransferee !== noMember || !tryReserveUncommittedBytes(raft, proposals)) return false
  appendEntries(raft, proposals)
  return true
}

/**
 * Counts the entries that the leader has persisted as its own acknowledgement, which may advance
 * the commit index.
 */
export function acknowledgeSelf(raft: Raft): void {
  const selfProgress = raft.tracker.progress.get(raft.id)
  if (selfProgress?.acknowledge(raft.log.stableIndex())) maybeCommit(raft)
}

/**
 * Sends each member the entries or the commit index that it lacks. It is called once per `Ready`.
 */
export function broadcastAppends(raft: Raft): void {
  raft.isBroadcastDue = false
  for (const [id, progress] of otherMembers(raft)) sendPendingAppends(raft, id, progress)
}

/**
 * Reacts to a membership change, which may advance the commit index or add a member that needs
 * entries. A leader that is no longer a voter broadcasts one last time, so that the others also
 * apply its removal, and then steps down.
 */
export function handleMembershipChange(raft: Raft): void {
  maybeCommit(raft)
  broadcastAppends(raft)
  if (!raft.tracker.isVoter(raft.id)) {
    raft.becomeFollower(raft.term, noMember)
    return
  }
  if (!raft.tracker.isVoter(raft.leadTransferee)) raft.leadTransferee = noMember
  respondToConfirmedReads(raft)
}

/**
 * Handles a failed delivery to member `id`. An append was probably lost, so the leader returns to
 * probing.
 */
export function handleUnreachable(raft: Raft, id: bigint): void {
  const progress = raft.tracker.progress.get(id)
  if (progress?.state === 'replicate') progress.becomeProbe()
}

/** Handles the end of a snapshot transfer to member `id`; `ok` is true if it succeeded. */
export function handleSnapshotStatus(raft: Raft, id: bigint, ok: boolean): void {
  const progress = raft.tracker.progress.get(id)
  if (progress?.state !== 'snapshot') return
  // The member does not have the snapshot, so probing must not start after the snapshot's index.
  if (!ok) progress.pendingSnapshot = 0
  progress.becomeProbe()
  // Pause sending. After a success, the member's append response resumes it; after a failure, the
  // next heartbeat response does.
  progress.isFlowPaused = true
  raft.trace?.(`learns that ${describeId(id)} ${ok ? 'received' : 'did not receive'} its snapshot`)
}

function appendEntries(raft: Raft, proposals: readonly Proposal[]): void {
  const { log, term } = raft
  const firstIndex = log.lastIndex() + 1
  // Use map() rather than push(): a growing array reserves space for many elements, and most
  // appends have one entry.
  const entries = proposals.map(({ Type, Data }, offset): Entry => {
    const Index = firstIndex + offset
    return Type === EntryType.EntryNormal || tryAcceptConfChange(raft, Type, Index)
      ? { Type, Term: term, Index, Data }
      : { Type: EntryType.EntryNormal, Term: term, Index, Data: undefined }
  })
  log.append(entries)
  raft.isBroadcastDue = true
}

/**
 * Returns whether a configuration change may be appended at `index`, and records it as pending if
 * so. Only one may be pending at a time. The caller replaces a change that is not accepted with an
 * empty entry, so that the other entries of the same proposal message can still be appended.
 */
function tryAcceptConfChange(raft: Raft, type: EntryType, index: number): boolean {
  // Joint configuration changes are never accepted, because etcd's own servers stop when they
  // encounter one.
  const isJoint = type === EntryType.EntryConfChangeV2
  if (isJoint || raft.pendingConfIndex > raft.log.applied) {
    raft.trace?.(`drops the membership change at ${index}: ${raft.pendingConfIndex} is unapplied`)
    return false
  }
  raft.pendingConfIndex = index
  return true
}

/**
 * Adds the size of `proposals` to `uncommittedBytes`, or returns false if that would exceed the
 * limit. A proposal of any size is accepted when nothing else is uncommitted.
 */
function tryReserveUncommittedBytes(raft: Raft, proposals: readonly Proposal[]): boolean {
  const { uncommittedBytesMax } = raft.config
  if (uncommittedBytesMax === undefined) return true
  const bytes = payloadBytes(proposals)
  if (bytes > 0 && raft.uncommittedBytes > 0) {
    if (raft.uncommittedBytes + bytes > uncommittedBytesMax) return false
  }
  raft.uncommittedBytes += bytes
  return true
}

/** Returns the total payload size of `proposals`. */
export const payloadBytes = (proposals: readonly Proposal[]): number =>
  proposals.reduce((sum, { Data }) => sum + (Data?.length ?? 0), 0)

function* otherMembers(raft: Raft): Generator<[bigint, Progress]> {
  for (const idAndProgress of raft.tracker.progress)
    if (idAndProgress[0] !== raft.id) yield idAndProgress
}

/**
 * Sends as many entries as flow control allows. If none were sent, sends the commit index if it has
 * advanced.
 */
function sendPendingAppends(raft: Raft, id: bigint, progress: Progress): void {
  let hasSent = false
  while (sendAppend(raft, id, progress, 'entries only')) hasSent = true
  if (!hasSent && progress.canRaiseCommit(raft.log.committed)) {
    sendAppend(raft, id, progress, 'even empty')
  }
}

type AppendMode = 'entries only' | 'even empty'

/**
 * Sends one append, or a snapshot if the required entries are compacted. Returns false if nothing
 * was sent.
 */
function sendAppend(raft: Raft, to: bigint, progress: Progress, mode: AppendMode): boolean {
  if (progress.isPaused) return false
  const { log, config } = raft
  const index = progress.next - 1
  const logTerm = log.term(index)
  // When the in-flight window is full, only an empty append may be sent. If all in-flight appends
  // were lost, the member rejects the empty append, which restarts replication.
  const isFull = progress.state === 'replicate' && progress.inflights.isFull
  const entries = isFull ? [] : log.entriesFrom(progress.next, config.messageBytesMax)
  if (logTerm === undefined || entries === undefined) return sendSnapshot(raft, to, progress)
  if (entries.length === 0 && mode === 'entries only') return false
  const type = MessageType.MsgApp
  raft.send({ type, to, index, logTerm, entries, commit: log.committed })
  progress.recordSentEntries(entries)
  progress.sentCommit = log.committed
  return true
}

function sendSnapshot(raft: Raft, to: bigint, progress: Progress): boolean {
  // A snapshot is too costly to send to an inactive member.
  if (!progress.recentActive) return false
  const snapshot = raft.log.snapshot()
  if (!snapshot || !isContiguousWithLog(raft, snapshot)) {
    raft.trace?.(`has no snapshot for ${describeId(to)} yet`)
    return false
  }
  raft.trace?.(`sends ${describeSnapshot(snapshot)} to ${describeId(to)}`)
  progress.becomeSnapshot(snapshotMetadata(snapshot).index)
  raft.send({ type: MessageType.MsgSnap, to, snapshot })
  return true
}

/**
 * Returns whether the log continues where `snapshot` ends. If there is a gap, the member would
 * immediately need another snapshot.
 */
const isContiguousWithLog = (raft: Raft, snapshot: Snapshot): boolean =>
  snapshotMetadata(snapshot).index + 1 >= raft.log.firstIndex()

function broadcastHeartbeats(raft: Raft): void {
  const context = raft.readOnly.context()
  for (const [to, progress] of otherMembers(raft)) {
    // Cap the commit index at what the member has acknowledged, because the rest of its log may
    // still diverge.
    const commitIndex = Math.min(progress.match, raft.log.committed)
    raft.send({ type: MessageType.MsgHeartbeat, to, commit: commitIndex, context })
    progress.sentCommit = commitIndex
  }
}

function handleAppendResponse(raft: Raft, progress: Progress, message: Message): void {
  progress.recentActive = true
  if (message.reject) {
    handleAppendRejection(raft, progress, message)
    return
  }
  const { from, index } = message
  const hasAdvanced = progress.acknowledge(index)
  // A probe can succeed at an index that was already known to match; replication can resume from
  // there.
  const isProbeConfirmed = progress.state === 'probe' && progress.match === index
  if (!hasAdvanced && !isProbeConfirmed) return
  if (progress.state === 'replicate') {
    progress.inflights.freeUpTo(index)
  } else if (progress.state === 'probe') {
    progress.becomeReplicate()
  } else if (progress.match + 1 >= raft.log.firstIndex()) {
    // In the snapshot state, replication can resume, because the leader's log has all the entries
    // after those that the member has acknowledged.
    progress.becomeReplicate()
  }
  maybeCommit(raft)
  if (!raft.isBroadcastDue) sendPendingAppends(raft, from, progress)
  if (from === raft.leadTransferee) maybeSendTimeoutNow(raft, progress)
}

/**
 * Handles a rejected append, which means that the member's log differs at the probed index. The
 * rejection carries a hint: the member has term `logTerm` at index `rejectHint`, and its log cannot
 * match after that index. The leader's log can match only where its own term is no higher than
 * `logTerm`. For example:
 *
 *     index             1 2 3 4 5 6 7 8 9
 *     leader's terms    1 3 3 3 5 5 5 5 5
 *     member's terms    1 1 1 1 2 2
 *
 * A probe at index 9 is rejected with the hint "term 2 at index 6". The next probe is at index 1,
 * because the leader's entries of terms 3 and 5 cannot match.
 *
 * etcd 3.4 members send only their last index, which is then probed next.
 */
function handleAppendRejection(raft: Raft, progress: Progress, message: Message): void {
  const { from, index, rejectHint, logTerm } = message
  const hint =
    logTerm > 0 ? raft.log.lastIndexWithTermAtMost(rejectHint, logTerm).index : rejectHint
  if (!progress.maybeDecreaseNext(index, hint)) return
  if (progress.state === 'replicate') progress.becomeProbe()
  raft.trace?.(`probes ${describeId(from)} at ${progress.next}, because it rejected ${index + 1}`)
  sendAppend(raft, from, progress, 'even empty')
}

function handleHeartbeatResponse(raft: Raft, progress: Progress, message: Message): void {
  const { from, context } = message
  progress.recentActive = true
  progress.isFlowPaused = false
  if (progress.match < raft.log.lastIndex() || progress.state === 'probe') {
    sendAppend(raft, from, progress, 'even empty')
  }
  if (context && context.length > 0) {
    raft.readOnly.acknowledge(from, context)
    respondToConfirmedReads(raft)
  }
}

/** Advances the commit index to the highest entry that a majority has stored. */
function maybeCommit(raft: Raft): void {
  const { log, tracker, term } = raft
  if (!log.maybeCommit(tracker.quorumIndex(), term)) return
  raft.isBroadcastDue = true
  for (const read of raft.pendingReadIndexMessages.splice(0)) handleReadIndex(raft, read)
}

function handleReadIndex(raft: Raft, message: Message): void {
  const { log, tracker, readOnly, id } = raft
  if (raft.pendingReadIndexMessages.length + readOnly.waitingCount >= waitingReadsMax) {
    raft.trace?.(`drops a read because ${waitingReadsMax} are waiting`)
    return
  }
  // Postpone the read until an entry of this term is committed, because until then a leader does
  // not know how far its predecessors committed. This also holds in a single-member cluster.
  if (log.term(log.committed) !== raft.term) {
    raft.pendingReadIndexMessages.push(message)
    return
  }
  const isOnlyVoter = tracker.voters.length === 1 && tracker.isVoter(id)
  if (isOnlyVoter) respondToRead(raft, message, log.committed)
  else if (readOnly.add(message, log.committed)) broadcastHeartbeats(raft)
}

function respondToConfirmedReads(raft: Raft): void {
  for (const { request, index } of raft.readOnly.takeConfirmed(raft.tracker.voters, raft.id)) {
    respondToRead(raft, request, index)
  }
}

function respondToRead(raft: Raft, { from, entries }: Message, index: number): void {
  if (from !== noMember && from !== raft.id) {
    raft.send({ type: MessageType.MsgReadIndexResp, to: from, index, entries })
    return
  }
  const context = entries[0]?.Data
  if (context) raft.readStates.push({ index, context })
}

function startTransfer(raft: Raft, progress: Progress, to: bigint): void {
  if (progress.isLearner || to === raft.id || to === raft.leadTransferee) return
  raft.trace?.(`transfers leadership to ${describeId(to)}`)
  raft.leadTransferee = to
  // The transfer has one election timeout from now to complete.
  raft.electionElapsed = 0
  if (!maybeSendTimeoutNow(raft, progress)) sendAppend(raft, to, progress, 'even empty')
}

/**
 * Sends `MsgTimeoutNow` if the transferee has the whole log, so that it campaigns immediately.
 * Returns whether it was sent.
 */
function maybeSendTimeoutNow(raft: Raft, progress: Progress): boolean {
  if (progress.match !== raft.log.lastIndex()) return false
  raft.send({ type: MessageType.MsgTimeoutNow, to: raft.leadTransferee })
  return true
}

/**
 * Returns whether a majority has been active since the last check, and resets the activity flags
 * for the next one.
 */
function checkQuorumActive(raft: Raft): boolean {
  const isActive = raft.tracker.isQuorumActive(raft.id)
  for (const [, progress] of otherMembers(raft)) progress.recentActive = false
  return isActive
}
