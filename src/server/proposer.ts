// `Proposer` appends a request to the Raft log and waits for the outcome of applying it. This
// module also generates request IDs and encodes log entries.
//
// A request that is lost in a leader change is proposed again, and is still applied at most once.
// A proposal can enter the log only in the term in which Raft accepted it (`RawNode.propose`), and
// the terms in a log never decrease. If this member applies an entry of a later term while the
// request still waits, the proposal is not in the log before that entry and cannot follow it.
//
// Membership changes and a leader's own decisions, such as the expiry of a lease, are not repeated.

import type { Clock } from '../platform/time/clock.js'
import { bytesFieldSize, writeBytesField } from '../protocol/etcd/field-writer.js'
import type { ConfChange } from '../protocol/etcd/gen/raft.js'
import { type InternalRaftRequest, RequestHeader } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { writeVarint, writeVarint64 } from '../protocol/etcd/varint.js'
import { claimMargins } from '../protocol/grpc/message-margins.js'
import { isAborted } from '../protocol/grpc/server/server.js'
import type { Identity } from '../storage/auth/token.js'
import { encodeV2Request } from '../storage/v2-request.js'
import type { Outcome } from './apply.js'
import type { Node } from './node.js'
import type { ProposalConditions } from './proposal-queue.js'
import type { PendingProposal, RequestWait } from './wait.js'

/** The field numbers of the protobuf message `InternalRaftRequest`. */
export const requestField = {
  put: 4,
  deleteRange: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
  authEnable: 1000,
  authDisable: 1011,
  authenticate: 1012,
  authUserAdd: 1100,
  authUserDelete: 1101,
  authUserGet: 1102,
  authUserChangePassword: 1103,
  authUserGrantRole: 1104,
  authUserRevokeRole: 1105,
  authUserList: 1106,
  authRoleList: 1107,
  authRoleAdd: 1200,
  authRoleDelete: 1201,
  authRoleGet: 1202,
  authRoleGrantPermission: 1203,
  authRoleRevokePermission: 1204,
  clusterVersionSet: 1300,
  clusterMemberAttrSet: 1301,
  downgradeInfoSet: 1302,
} as const

export type RequestField = (typeof requestField)[keyof typeof requestField]

/** The options of a proposal. */
export interface ProposeOptions extends Pick<ProposalConditions, 'caller' | 'asLeader'> {
  /** The authenticated user. Permissions are checked when the entry is applied. */
  identity?: Identity | undefined
  /**
   * The decoded request, if the caller has it. The applier then does not decode it a second time.
   */
  request?: Partial<InternalRaftRequest> | undefined
  /** True if the request changes nothing that is stored. */
  isRead?: boolean
}

/**
 * The maximum number of pending proposals, as in etcd. Accepting more would only make them wait
 * longer.
 */
const pendingProposalsMax = 5_000

interface ProposerDeps {
  node: Pick<Node, 'propose' | 'proposeConfChange'>
  wait: RequestWait<Outcome>
  ids: RequestIds
  clock: Clock
}

export class Proposer {
  readonly #deps: ProposerDeps
  readonly #requestBytesMax: number
  readonly #timeoutMs: number
  #appliedTerm = 0

  constructor(deps: ProposerDeps, limits: { requestBytesMax: number; timeoutMs: number }) {
    this.#deps = deps
    this.#requestBytesMax = limits.requestBytesMax
    this.#timeoutMs = limits.timeoutMs
  }

  /**
   * Proposes a request and resolves with its outcome. `message` is the encoded request for `field`.
   * @throws EtcdError requestTooLarge, tooManyRequests, timeout, stopped, diskFull, notLeader, and
   * any error from applying the entry
   */
  propose(
    field: RequestField,
    message: Uint8Array,
    options: ProposeOptions = {},
  ): Promise<Outcome> {
    const id = this.#deps.ids.next()
    return this.#proposeData(
      id,
      encodeLogEntry({ id, identity: options.identity }, field, message),
      options,
    )
  }

  /**
   * Proposes a PUT request of the v2 API, which members up to 3.5 use to publish their attributes
   * and the cluster version.
   * @throws as `propose` does
   */
  proposeV2(path: string, value: string): Promise<Outcome> {
    const id = this.#deps.ids.next()
    return this.#proposeData(id, encodeV2Request(id, path, value))
  }

  /** The number of requests that are waiting for their outcome. */
  get pendingCount(): number {
    return this.#deps.wait.size
  }

  /** The number of requests that timed out. */
  get timedOutCount(): number {
    return this.#deps.wait.timedOutCount
  }

  /** Proposes the lost requests again. `term` is that of the last entry that was applied. */
  onApplied(term: number): void {
    if (term === this.#appliedTerm) return
    this.#appliedTerm = term
    const { wait, clock } = this.#deps
    for (const { id, deadlineMs, proposal } of wait.pending()) {
      if (proposal?.term === undefined || proposal.term >= term) continue
      proposal.term = undefined
      const isCanceled = proposal.caller !== undefined && isAborted(proposal.caller)
      if (!isCanceled && deadlineMs > clock.now()) this.#submit(id, proposal, { deadlineMs })
    }
  }

  /**
   * Rules out a repetition of the proposals that Raft has accepted so far, because a snapshot does
   * not show which requests it contains. If it contains one, that request times out.
   */
  onSnapshotInstalled(): void {
    for (const { proposal } of this.#deps.wait.pending()) {
      if (proposal !== undefined) proposal.term = undefined
    }
  }

  /** Rejects the waiting reads. A waiting write may still be applied, so it keeps waiting. */
  rejectPendingReads(error: EtcdError): void {
    const { wait } = this.#deps
    for (const { id, proposal } of wait.pending()) if (proposal?.isRead) wait.reject(id, error)
  }

  #proposeData(
    id: bigint,
    data: Buffer,
    { caller, asLeader, identity, request, isRead }: ProposeOptions = {},
  ): Promise<Outcome> {
    const { wait } = this.#deps
    if (data.length > this.#requestBytesMax) throw new EtcdError('requestTooLarge')
    if (wait.size >= pendingProposalsMax) throw new EtcdError('tooManyRequests')
    const deadlineMs = this.#deadline()
    // The identity is stored only in the encoded entry, so an entry that has one must be decoded
    // again.
    const decoded = identity === undefined ? (request as InternalRaftRequest) : undefined
    const proposal: PendingProposal = { data, request: decoded, caller, isRead, term: undefined }
    const outcome = wait.register(id, deadlineMs, proposal)
    this.#submit(id, proposal, { deadlineMs, asLeader })
    return outcome
  }

  #submit(
    id: bigint,
    proposal: PendingProposal,
    { deadlineMs, asLeader }: Pick<ProposalConditions, 'deadlineMs' | 'asLeader'>,
  ): void {
    const { node, wait } = this.#deps
    const { data, caller } = proposal
    // What a leader has decided, such as the expiry of a lease, is not valid in a later term.
    const onAccepted = (term: number) => {
      if (asLeader !== true) proposal.term = term
    }
    try {
      node.propose(data, { deadlineMs, caller, asLeader, onAccepted })
    } catch (error) {
      wait.reject(id, error as Error)
    }
  }

  /**
   * Proposes a membership change and assigns its request ID.
   * @throws as `propose` does
   */
  proposeConfChange(
    change: Omit<ConfChange, 'id'>,
    conditions: Pick<ProposalConditions, 'caller'> = {},
  ): Promise<Outcome> {
    const { node, ids, wait } = this.#deps
    const id = ids.next()
    const deadlineMs = this.#deadline()
    const outcome = wait.register(id, deadlineMs)
    try {
      node.proposeConfChange({ ...change, id }, { ...conditions, deadlineMs })
    } catch (error) {
      wait.reject(id, error as Error)
    }
    return outcome
  }

  #deadline(): number {
    return this.#deps.clock.now() + this.#timeoutMs
  }
}

const low16Mask = 0xffffn
const low40Mask = 0xff_ffff_ffffn
const positiveInt64Mask = 0x7fff_ffff_ffff_ffffn

/**
 * Generates IDs for proposals, ReadIndex requests and leases whose ID the server chooses. As in
 * etcd, they are unique across members and restarts without coordination:
 *
 *     | low 16 bits of the member ID | 40 bits of start time in ms | 8-bit counter |
 *
 * The counter overflows into the time field, so a member may use far more than 256 IDs per
 * millisecond, as long as it does not outrun the clock across a restart.
 */
export class RequestIds {
  readonly #prefix: bigint
  #suffix: bigint

  /** `startMs` is the time at which this member started, in milliseconds since the Unix epoch. */
  constructor(memberId: bigint, startMs: number) {
    this.#prefix = (memberId & low16Mask) << 48n
    this.#suffix = (BigInt(startMs) & low40Mask) << 8n
  }

  next(): bigint {
    this.#suffix = (this.#suffix + 1n) & 0xffff_ffff_ffffn
    return this.#prefix | this.#suffix
  }

  /** Returns a lease ID. It is positive, so that it prints without a sign, and never 0. */
  nextLeaseId(): bigint {
    return this.next() & positiveInt64Mask
  }
}

/** The protobuf tag of the header: field 100 with wire type 2 (length-delimited). */
const headerTag = 100 * 8 + 2

/**
 * Encodes a request as a log entry. The client's message becomes the field for its type unchanged,
 * so that it is not encoded twice. It is followed by a header with the request ID and the user. If
 * the message has margins, the entry is built around it, and the two share their memory. The
 * numbers below are protobuf field numbers:
 *
 *     InternalRaftRequest{<field> message, 100 RequestHeader{1 ID, 2 username, 3 auth_revision}}
 */
export function encodeLogEntry(
  { id, identity }: { id: bigint; identity: Identity | undefined },
  field: number,
  message: Uint8Array,
): Buffer {
  const header = identity === undefined ? undefined : encodeHeader(id, identity)
  const headerSize = header?.length ?? idHeaderSizeMax
  const tag = field * 8 + 2
  const offset = bytesFieldSize(message.length, tag)
  const beforeBytes = offset - message.length
  const afterBytes = bytesFieldSize(headerSize, headerTag)
  const inPlace = claimMargins(message, { beforeBytes, afterBytes })
  const data = inPlace ?? Buffer.allocUnsafe(offset + afterBytes)
  writeVarint(data, writeVarint(data, 0, tag), message.length)
  if (inPlace === undefined) data.set(message, beforeBytes)
  if (header === undefined) return data.subarray(0, writeIdHeader(data, offset, id))
  writeBytesField(data, offset, headerTag, header)
  return data
}

function encodeHeader(id: bigint, identity: Identity): Uint8Array {
  return RequestHeader.encode({
    ID: id.toString(),
    username: identity.user,
    auth_revision: String(identity.revision),
  }).finish()
}

/** The maximum size of a header that contains only the ID: one tag byte plus a 64-bit varint. */
const idHeaderSizeMax = 11

/**
 * Writes a header that contains only the ID, and returns the offset after it. It is encoded by hand
 * because nearly every write has such a header.
 */
function writeIdHeader(target: Buffer, start: number, id: bigint): number {
  const lengthOffset = writeVarint(target, start, headerTag)
  target[lengthOffset + 1] = 0x08
  const offset = writeVarint64(target, lengthOffset + 2, id)
  target[lengthOffset] = offset - lengthOffset - 1
  return offset
}
