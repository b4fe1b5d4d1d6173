// proposer.ts: puts a request into the log and waits for what its application gives.

import type { Clock } from '../platform/clock.js'
import { fieldSize, writeField } from '../protocol/etcd/field-writer.js'
import type { ConfChange } from '../protocol/etcd/gen/raft.js'
import { type InternalRaftRequest, RequestHeader } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { writeVarint, writeVarint64 } from '../protocol/etcd/varint.js'
import type { Identity } from '../storage/auth/token.js'
import { encodeV2Request } from '../storage/v2-request.js'
import type { Outcome } from './apply.js'
import type { Node, ProposalConditions } from './node.js'
import type { RequestWait } from './wait.js'

/** Field numbers of InternalRaftRequest (proto/raft_internal.proto). */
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

/** Who proposes, and for whom. */
export interface ProposeOptions extends Pick<ProposalConditions, 'caller' | 'asLeader'> {
  /** What they may do is looked at when the entry is applied. */
  identity?: Identity | undefined
  /** The message, for a proposer that has read it: it is not read a second time then. */
  request?: Partial<InternalRaftRequest> | undefined
}

/** Proposals that may wait at a time, as in etcd: more would only wait longer. */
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

  constructor(deps: ProposerDeps, limits: { requestBytesMax: number; timeoutMs: number }) {
    this.#deps = deps
    this.#requestBytesMax = limits.requestBytesMax
    this.#timeoutMs = limits.timeoutMs
  }

  /**
   * `message`: the encoded request that belongs to `field`.
   * @throws EtcdError requestTooLarge, tooManyRequests, timeout, stopped, diskFull, notLeader, and
   *   whatever the application of the entry refuses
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

  /** A request of the v2 API, as members up to 3.5 speak about themselves. @throws as propose() */
  proposeV2(path: string, value: string): Promise<Outcome> {
    const id = this.#deps.ids.next()
    return this.#proposeData(id, encodeV2Request(id, path, value))
  }

  /** Requests that wait for their outcome. */
  get pendingCount(): number {
    return this.#deps.wait.size
  }

  /** Requests that got no outcome in time. */
  get failedCount(): number {
    return this.#deps.wait.timedOutCount
  }

  #proposeData(
    id: bigint,
    data: Buffer,
    { caller, asLeader, identity, request }: ProposeOptions = {},
  ): Promise<Outcome> {
    const { node, wait } = this.#deps
    if (data.length > this.#requestBytesMax) throw new EtcdError('requestTooLarge')
    if (wait.size >= pendingProposalsMax) throw new EtcdError('tooManyRequests')
    const deadlineMs = this.#deadline()
    // Who it is done for stands in the log alone.
    const canReuseRequest = request !== undefined && identity === undefined
    const proposal = canReuseRequest ? { data, request: request as InternalRaftRequest } : undefined
    const outcome = wait.register(id, deadlineMs, proposal)
    try {
      node.propose(data, { deadlineMs, caller, asLeader })
    } catch (error) {
      wait.reject(id, error as Error)
    }
    return outcome
  }

  /** Proposes a membership change; its id is set here. @throws as propose() */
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
 * Ids for proposals and for leases that the server names. Unique across members and restarts
 * without coordination, as etcd makes them:
 *
 *     | low 16 bits of the member id | 40 bits of start time in ms | 8 bits counter |
 *
 * The counter carries into the time, so a member may use far more than 256 ids a millisecond as
 * long as it does not outrun the clock across a restart.
 */
export class RequestIds {
  readonly #prefix: bigint
  #suffix: bigint

  /** `startMs`: milliseconds since 1970 at which this member started. */
  constructor(memberId: bigint, startMs: number) {
    this.#prefix = (memberId & low16Mask) << 48n
    this.#suffix = (BigInt(startMs) & low40Mask) << 8n
  }

  next(): bigint {
    this.#suffix = (this.#suffix + 1n) & 0xffff_ffff_ffffn
    return this.#prefix | this.#suffix
  }

  /** A lease id: positive, so that it prints without a sign, and never 0. */
  nextLease(): bigint {
    return this.next() & positiveInt64Mask
  }
}

const headerTag = 100 * 8 + 2

/**
 * A request as the log has it: the client's message as it came, not encoded twice, under the number
 * of its kind; and behind it a header that says who waits and for whom it is done.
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
  const size = fieldSize(message.length, tag) + fieldSize(headerSize, headerTag)
  const data = Buffer.allocUnsafe(size)
  const offset = writeField(data, 0, tag, message)
  if (header === undefined) return data.subarray(0, writeIdHeader(data, offset, id))
  writeField(data, offset, headerTag, header)
  return data
}

function encodeHeader(id: bigint, identity: Identity): Uint8Array {
  return RequestHeader.encode({
    ID: id.toString(),
    username: identity.user,
    auth_revision: String(identity.revision),
  }).finish()
}

/** Tag and varint of 64 bits. */
const idHeaderSizeMax = 11

/** By hand, because nearly every write has it; returns the offset behind it. */
function writeIdHeader(target: Buffer, start: number, id: bigint): number {
  const lengthOffset = writeVarint(target, start, headerTag)
  target[lengthOffset + 1] = 0x08
  const offset = writeVarint64(target, lengthOffset + 2, id)
  target[lengthOffset] = offset - lengthOffset - 1
  return offset
}
