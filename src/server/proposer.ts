// proposer.ts: puts a request into the log and waits for what its application gives.

import type { Clock } from '../platform/clock.js'
import { fieldSize, writeField } from '../protocol/etcd/fields.js'
import type { ConfChange } from '../protocol/etcd/gen/raft.js'
import { type InternalRaftRequest, RequestHeader } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { writeVarint, writeVarint64 } from '../protocol/etcd/varint.js'
import type { Identity } from '../storage/auth/token.js'
import { encodeV2Request } from '../storage/v2-request.js'
import type { Outcome } from './apply.js'
import type { Node, ProposalTerms } from './node.js'
import type { Wait } from './wait.js'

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
export interface ProposeOptions extends Pick<ProposalTerms, 'caller' | 'asLeader'> {
  /** What they may do is looked at when the entry is applied. */
  who?: Identity | undefined
  /** The message, for a proposer that has read it: it is not read a second time then. */
  request?: Partial<InternalRaftRequest> | undefined
}

/** Proposals that may wait at a time, as in etcd: more would only wait longer. */
const waitingMax = 5_000

interface ProposerParts {
  node: Pick<Node, 'propose' | 'proposeConfChange'>
  wait: Wait<Outcome>
  ids: RequestIds
  clock: Clock
}

export class Proposer {
  readonly #parts: ProposerParts
  readonly #requestBytesMax: number
  readonly #timeoutMs: number

  constructor(parts: ProposerParts, limits: { requestBytesMax: number; timeoutMs: number }) {
    this.#parts = parts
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
    const id = this.#parts.ids.next()
    return this.#proposeData(id, logEntry({ id, who: options.who }, field, message), options)
  }

  /** A request of the v2 API, as members up to 3.5 speak about themselves. @throws as propose() */
  proposeV2(path: string, value: string): Promise<Outcome> {
    const id = this.#parts.ids.next()
    return this.#proposeData(id, encodeV2Request(id, path, value))
  }

  /** Requests that wait for their outcome. */
  get pendingCount(): number {
    return this.#parts.wait.size
  }

  /** Requests that got no outcome in time. */
  get failedCount(): number {
    return this.#parts.wait.givenUpCount
  }

  #proposeData(
    id: bigint,
    data: Buffer,
    { caller, asLeader, who, request }: ProposeOptions = {},
  ): Promise<Outcome> {
    const { node, wait } = this.#parts
    if (data.length > this.#requestBytesMax) throw new EtcdError('requestTooLarge')
    if (wait.size >= waitingMax) throw new EtcdError('tooManyRequests')
    const deadlineMs = this.#deadline()
    // Who it is done for stands in the log alone.
    const isKnown = request !== undefined && who === undefined
    const proposed = isKnown ? { data, request: request as InternalRaftRequest } : undefined
    const outcome = wait.register(id, deadlineMs, proposed)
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
    terms: Pick<ProposalTerms, 'caller'> = {},
  ): Promise<Outcome> {
    const { node, ids, wait } = this.#parts
    const id = ids.next()
    const deadlineMs = this.#deadline()
    const outcome = wait.register(id, deadlineMs)
    try {
      node.proposeConfChange({ ...change, id }, { ...terms, deadlineMs })
    } catch (error) {
      wait.reject(id, error as Error)
    }
    return outcome
  }

  #deadline(): number {
    return this.#parts.clock.now() + this.#timeoutMs
  }
}

const low16 = 0xffffn
const low40 = 0xff_ffff_ffffn
const positive = 0x7fff_ffff_ffff_ffffn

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
    this.#prefix = (memberId & low16) << 48n
    this.#suffix = (BigInt(startMs) & low40) << 8n
  }

  next(): bigint {
    this.#suffix = (this.#suffix + 1n) & 0xffff_ffff_ffffn
    return this.#prefix | this.#suffix
  }

  /** A lease id: positive, so that it prints without a sign, and never 0. */
  nextLease(): bigint {
    return this.next() & positive
  }
}

const headerTag = 100 * 8 + 2

/**
 * A request as the log has it: the client's message as it came, not encoded twice, under the number
 * of its kind; and behind it a header that says who waits and for whom it is done.
 *
 *     InternalRaftRequest{<field> message, 100 RequestHeader{1 ID, 2 username, 3 auth_revision}}
 */
export function logEntry(
  { id, who }: { id: bigint; who: Identity | undefined },
  field: number,
  message: Uint8Array,
): Buffer {
  const header = who === undefined ? undefined : headerOf(id, who)
  const headerSize = header?.length ?? idHeaderSizeMax
  const tag = field * 8 + 2
  const size = fieldSize(message.length, tag) + fieldSize(headerSize, headerTag)
  const data = Buffer.allocUnsafe(size)
  const at = writeField(data, 0, tag, message)
  if (header === undefined) return data.subarray(0, writeIdHeader(data, at, id))
  writeField(data, at, headerTag, header)
  return data
}

function headerOf(id: bigint, who: Identity): Uint8Array {
  return RequestHeader.encode({
    ID: id.toString(),
    username: who.user,
    auth_revision: String(who.revision),
  }).finish()
}

/** Tag and varint of 64 bits. */
const idHeaderSizeMax = 11

/** By hand, because nearly every write has it; returns the offset behind it. */
function writeIdHeader(into: Buffer, start: number, id: bigint): number {
  const lengthAt = writeVarint(into, start, headerTag)
  into[lengthAt + 1] = 0x08
  const at = writeVarint64(into, lengthAt + 2, id)
  into[lengthAt] = at - lengthAt - 1
  return at
}
