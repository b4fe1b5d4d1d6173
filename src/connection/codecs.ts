// This module lists, for each unary RPC of etcd, its message codecs and whether it may be retried.
// The module is loaded on the first call. Each entry is built lazily, because initializing the
// codecs of all RPCs takes longer than a call.
import { Permission_Type } from '../protocol/etcd/gen/auth.js'
import * as rpc from '../protocol/etcd/gen/rpc.js'
import { MemberUrlError, parseMemberUrl } from '../protocol/etcd/member-url.js'
import type { CallEffect, CallOptions } from './calls.js'

interface MethodCodec<Request = unknown, Response = unknown> {
  readonly request: rpc.MessageFns<Request>
  readonly response: rpc.MessageFns<Response>
  readonly effect: CallEffect
  /**
   * The enum fields of the request, at any depth, which may be given by name instead of by number.
   */
  readonly enums: EnumFields | undefined
}

/** Maps the name of each enum field to its enum, which in turn maps value names to numbers. */
type EnumFields = Readonly<Record<string, Readonly<Record<string, number>>>>

/** Returns a factory for the codecs of methods with this effect. */
const codec =
  (effect: CallEffect) =>
  <Request, Response>(
    request: rpc.MessageFns<Request>,
    response: rpc.MessageFns<Response>,
    enums?: EnumFields,
  ): MethodCodec<Request, Response> => ({ request, response, effect, enums })

const read = codec('read')
const write = codec('write')
const repeatable = codec('repeatable')
const local = codec('local')

const rangeEnums = {
  sort_order: rpc.RangeRequest_SortOrder,
  sort_target: rpc.RangeRequest_SortTarget,
}
const compareEnums = {
  result: rpc.Compare_CompareResult,
  target: rpc.Compare_CompareTarget,
}

/**
 * Validates peer URLs before they are sent, because a malformed one makes etcd members panic on
 * every later start.
 */
const withPeerUrlValidation = <Message extends { peerURLs: string[] }>(
  codec: rpc.MessageFns<Message>,
): rpc.MessageFns<Message> => ({
  ...codec,
  encode(message, writer) {
    if (message.peerURLs.length === 0) throw new MemberUrlError('no valid URLs given')
    const peerURLs = message.peerURLs.map((url) => parseMemberUrl(url).text)
    return codec.encode({ ...message, peerURLs }, writer)
  },
})

/** The codecs by service and method, named as in the RPC clients of the npm package etcd3. */
const services = {
  KV: {
    range: () => read(rpc.RangeRequest, rpc.RangeResponse, rangeEnums),
    put: () => write(rpc.PutRequest, rpc.PutResponse),
    deleteRange: () => write(rpc.DeleteRangeRequest, rpc.DeleteRangeResponse),
    txn: () => write(rpc.TxnRequest, rpc.TxnResponse, { ...rangeEnums, ...compareEnums }),
    compact: () => write(rpc.CompactionRequest, rpc.CompactionResponse),
  },
  Cluster: {
    memberAdd: () => write(withPeerUrlValidation(rpc.MemberAddRequest), rpc.MemberAddResponse),
    memberRemove: () => write(rpc.MemberRemoveRequest, rpc.MemberRemoveResponse),
    memberUpdate: () =>
      write(withPeerUrlValidation(rpc.MemberUpdateRequest), rpc.MemberUpdateResponse),
    memberList: () => read(rpc.MemberListRequest, rpc.MemberListResponse),
    memberPromote: () => write(rpc.MemberPromoteRequest, rpc.MemberPromoteResponse),
  },
  Lease: {
    // leaseGrant and leaseRevoke are treated as idempotent. A repeated grant at worst leaves an
    // unused lease that expires, and a repeated revoke reports that the lease does not exist.
    // etcdctl accepts both outcomes too.
    leaseGrant: () => repeatable(rpc.LeaseGrantRequest, rpc.LeaseGrantResponse),
    leaseRevoke: () => repeatable(rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse),
    leaseTimeToLive: () => read(rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse),
    leaseLeases: () => read(rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse),
  },
  Maintenance: {
    alarm: () =>
      repeatable(rpc.AlarmRequest, rpc.AlarmResponse, {
        action: rpc.AlarmRequest_AlarmAction,
        alarm: rpc.AlarmType,
      }),
    status: () => read(rpc.StatusRequest, rpc.StatusResponse),
    defragment: () => local(rpc.DefragmentRequest, rpc.DefragmentResponse),
    hash: () => read(rpc.HashRequest, rpc.HashResponse),
    hashKV: () => read(rpc.HashKVRequest, rpc.HashKVResponse),
    moveLeader: () => repeatable(rpc.MoveLeaderRequest, rpc.MoveLeaderResponse),
    downgrade: () =>
      write(rpc.DowngradeRequest, rpc.DowngradeResponse, {
        action: rpc.DowngradeRequest_DowngradeAction,
      }),
  },
  Auth: {
    authEnable: () => write(rpc.AuthEnableRequest, rpc.AuthEnableResponse),
    authDisable: () => write(rpc.AuthDisableRequest, rpc.AuthDisableResponse),
    authStatus: () => read(rpc.AuthStatusRequest, rpc.AuthStatusResponse),
    authenticate: () => write(rpc.AuthenticateRequest, rpc.AuthenticateResponse),
    userAdd: () => write(rpc.AuthUserAddRequest, rpc.AuthUserAddResponse),
    userGet: () => read(rpc.AuthUserGetRequest, rpc.AuthUserGetResponse),
    userList: () => read(rpc.AuthUserListRequest, rpc.AuthUserListResponse),
    userDelete: () => write(rpc.AuthUserDeleteRequest, rpc.AuthUserDeleteResponse),
    userChangePassword: () =>
      write(rpc.AuthUserChangePasswordRequest, rpc.AuthUserChangePasswordResponse),
    userGrantRole: () => write(rpc.AuthUserGrantRoleRequest, rpc.AuthUserGrantRoleResponse),
    userRevokeRole: () => write(rpc.AuthUserRevokeRoleRequest, rpc.AuthUserRevokeRoleResponse),
    roleAdd: () => write(rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse),
    roleGet: () => read(rpc.AuthRoleGetRequest, rpc.AuthRoleGetResponse),
    roleList: () => read(rpc.AuthRoleListRequest, rpc.AuthRoleListResponse),
    roleDelete: () => write(rpc.AuthRoleDeleteRequest, rpc.AuthRoleDeleteResponse),
    roleGrantPermission: () =>
      write(rpc.AuthRoleGrantPermissionRequest, rpc.AuthRoleGrantPermissionResponse, {
        permType: Permission_Type,
      }),
    roleRevokePermission: () =>
      write(rpc.AuthRoleRevokePermissionRequest, rpc.AuthRoleRevokePermissionResponse),
  },
} satisfies Services

type Services = Readonly<Record<string, Readonly<Record<string, () => MethodCodec>>>>

/**
 * A service client typed with the messages of etcd 3.7. At run time it is the etcd3 package's RPC
 * client, whose own type declarations cover only etcd 3.4. A method whose request has no fields
 * takes no request argument.
 */
type ServiceClient<Service extends keyof typeof services> = {
  readonly [Method in keyof (typeof services)[Service]]: UnaryMethod<
    (typeof services)[Service][Method]
  >
}
type UnaryMethod<Codec> = Codec extends () => MethodCodec<infer Request, infer Response>
  ? keyof Request extends never
    ? (options?: CallOptions) => Promise<Response>
    : (request: rpc.DeepPartial<Request>, options?: CallOptions) => Promise<Response>
  : never

export type KvClient = ServiceClient<'KV'>
export type LeaseClient = ServiceClient<'Lease'>
export type ClusterClient = ServiceClient<'Cluster'>
export type MaintenanceClient = ServiceClient<'Maintenance'>
export type AuthClient = ServiceClient<'Auth'>

export function getMethodCodec(service: string, method: string): MethodCodec {
  const codec = (services as Services)[service]?.[method]
  if (codec === undefined) throw new Error(`etcd has no unary RPC ${service}.${method}`)
  return codec()
}

export const encodeRangeRequest = (request: rpc.DeepPartial<rpc.RangeRequest>): Uint8Array =>
  rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial(request)).finish()

/**
 * Replaces enum names in a message with their numbers, since etcd3 users may write `sort_order:
 * 'Descend'` or 'DESCEND'. Other values are unchanged.
 */
export function withEnumNumbers(message: unknown, fields: EnumFields): unknown {
  if (Array.isArray(message)) return message.map((item) => withEnumNumbers(item, fields))
  if (message === null || typeof message !== 'object' || Buffer.isBuffer(message)) return message
  const result: Record<string, unknown> = {}
  for (const [field, value] of Object.entries(message)) {
    const numbers = fields[field]
    if (numbers === undefined) result[field] = withEnumNumbers(value, fields)
    else if (Array.isArray(value)) result[field] = value.map((name) => enumNumber(name, numbers))
    else result[field] = enumNumber(value, numbers)
  }
  return result
}

function enumNumber(value: unknown, numbers: Readonly<Record<string, number>>): unknown {
  if (typeof value !== 'string') return value
  const normalized = normalizeEnumName(value)
  const match = Object.entries(numbers).find(([name]) => normalizeEnumName(name) === normalized)
  if (match === undefined) throw new TypeError(`${value} is none of ${Object.keys(numbers)}`)
  return match[1]
}

/** Normalizes an enum name, so that NotEqual and NOT_EQUAL compare equal. */
const normalizeEnumName = (name: string): string => name.replaceAll('_', '').toUpperCase()
