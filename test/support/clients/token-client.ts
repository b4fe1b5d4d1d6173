// A gRPC test client that sends an explicit auth token, or none, with each call. It never retries a
// call or renews a token, so a test sees exactly what the server returned.
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel, ClientStream } from '../../../src/protocol/grpc/client/channel.js'
import { RpcError, statusName } from '../../../src/protocol/grpc/status.js'
import { openPlainChannel } from '../network/open-plain-channel.js'

/**
 * The path, request type and response type of each unary method that the authentication tests call.
 */
const methods = {
  Range: ['KV/Range', rpc.RangeRequest, rpc.RangeResponse],
  Put: ['KV/Put', rpc.PutRequest, rpc.PutResponse],
  DeleteRange: ['KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse],
  Txn: ['KV/Txn', rpc.TxnRequest, rpc.TxnResponse],
  Compact: ['KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse],
  LeaseGrant: ['Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse],
  LeaseRevoke: ['Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse],
  LeaseTimeToLive: [
    'Lease/LeaseTimeToLive',
    rpc.LeaseTimeToLiveRequest,
    rpc.LeaseTimeToLiveResponse,
  ],
  LeaseLeases: ['Lease/LeaseLeases', rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse],
  MemberAdd: ['Cluster/MemberAdd', rpc.MemberAddRequest, rpc.MemberAddResponse],
  MemberRemove: ['Cluster/MemberRemove', rpc.MemberRemoveRequest, rpc.MemberRemoveResponse],
  MemberUpdate: ['Cluster/MemberUpdate', rpc.MemberUpdateRequest, rpc.MemberUpdateResponse],
  MemberPromote: ['Cluster/MemberPromote', rpc.MemberPromoteRequest, rpc.MemberPromoteResponse],
  MemberList: ['Cluster/MemberList', rpc.MemberListRequest, rpc.MemberListResponse],
  Status: ['Maintenance/Status', rpc.StatusRequest, rpc.StatusResponse],
  Alarm: ['Maintenance/Alarm', rpc.AlarmRequest, rpc.AlarmResponse],
  Defragment: ['Maintenance/Defragment', rpc.DefragmentRequest, rpc.DefragmentResponse],
  Hash: ['Maintenance/Hash', rpc.HashRequest, rpc.HashResponse],
  HashKV: ['Maintenance/HashKV', rpc.HashKVRequest, rpc.HashKVResponse],
  MoveLeader: ['Maintenance/MoveLeader', rpc.MoveLeaderRequest, rpc.MoveLeaderResponse],
  Downgrade: ['Maintenance/Downgrade', rpc.DowngradeRequest, rpc.DowngradeResponse],
  AuthEnable: ['Auth/AuthEnable', rpc.AuthEnableRequest, rpc.AuthEnableResponse],
  AuthDisable: ['Auth/AuthDisable', rpc.AuthDisableRequest, rpc.AuthDisableResponse],
  AuthStatus: ['Auth/AuthStatus', rpc.AuthStatusRequest, rpc.AuthStatusResponse],
  Authenticate: ['Auth/Authenticate', rpc.AuthenticateRequest, rpc.AuthenticateResponse],
  UserAdd: ['Auth/UserAdd', rpc.AuthUserAddRequest, rpc.AuthUserAddResponse],
  UserGet: ['Auth/UserGet', rpc.AuthUserGetRequest, rpc.AuthUserGetResponse],
  UserList: ['Auth/UserList', rpc.AuthUserListRequest, rpc.AuthUserListResponse],
  UserDelete: ['Auth/UserDelete', rpc.AuthUserDeleteRequest, rpc.AuthUserDeleteResponse],
  UserChangePassword: [
    'Auth/UserChangePassword',
    rpc.AuthUserChangePasswordRequest,
    rpc.AuthUserChangePasswordResponse,
  ],
  UserGrantRole: [
    'Auth/UserGrantRole',
    rpc.AuthUserGrantRoleRequest,
    rpc.AuthUserGrantRoleResponse,
  ],
  UserRevokeRole: [
    'Auth/UserRevokeRole',
    rpc.AuthUserRevokeRoleRequest,
    rpc.AuthUserRevokeRoleResponse,
  ],
  RoleAdd: ['Auth/RoleAdd', rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse],
  RoleGet: ['Auth/RoleGet', rpc.AuthRoleGetRequest, rpc.AuthRoleGetResponse],
  RoleList: ['Auth/RoleList', rpc.AuthRoleListRequest, rpc.AuthRoleListResponse],
  RoleDelete: ['Auth/RoleDelete', rpc.AuthRoleDeleteRequest, rpc.AuthRoleDeleteResponse],
  RoleGrantPermission: [
    'Auth/RoleGrantPermission',
    rpc.AuthRoleGrantPermissionRequest,
    rpc.AuthRoleGrantPermissionResponse,
  ],
  RoleRevokePermission: [
    'Auth/RoleRevokePermission',
    rpc.AuthRoleRevokePermissionRequest,
    rpc.AuthRoleRevokePermissionResponse,
  ],
} as const

export type Method = keyof typeof methods

type Decoded<T> = T extends rpc.MessageFns<infer Message> ? Message : never
/** The request fields of method `M`, all optional. */
export type Fields<M extends Method> = rpc.DeepPartial<Decoded<(typeof methods)[M][1]>>
export type ResponseOf<M extends Method> = Decoded<(typeof methods)[M][2]>

/** The credentials of a call: a token, raw metadata, or undefined for none. */
export type CallCredentials = string | undefined | Readonly<Record<string, string>>

export class TokenClient implements AsyncDisposable {
  readonly #channel: Channel

  /** Connects to a port on this machine, or to the path of a Unix socket. */
  constructor(target: number | string) {
    this.#channel = openPlainChannel(typeof target === 'string' ? { path: target } : target)
  }

  async call<M extends Method>(
    method: M,
    fields: Fields<M>,
    credentials?: CallCredentials,
  ): Promise<ResponseOf<M>> {
    const [name, request, response] = methods[method]
    // The table pairs each method with its own message types, but the compiler sees only their
    // union.
    const { fromPartial, encode } = request as rpc.MessageFns<unknown>
    const bytes = encode(fromPartial(fields)).finish()
    const path = `/etcdserverpb.${name}`
    const responseBytes = await this.#channel.unary(path, bytes, {
      metadata: metadata(credentials),
    })
    return response.decode(responseBytes) as ResponseOf<M>
  }

  /** Makes a call and returns 'ok', or the status name and text of the error. */
  async outcome<M extends Method>(
    method: M,
    fields: Fields<M>,
    credentials?: CallCredentials,
  ): Promise<string> {
    return outcomeOf(this.call(method, fields, credentials))
  }

  stream(path: string, credentials?: CallCredentials): ClientStream {
    return this.#channel.stream(`/etcdserverpb.${path}`, { metadata: metadata(credentials) })
  }

  async logIn(name: string, password: string): Promise<string> {
    return (await this.call('Authenticate', { name, password })).token
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#channel.close()
  }
}

/** Awaits `work` and returns 'ok', or the status name and text of its gRPC error. */
export async function outcomeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work
    return 'ok'
  } catch (error) {
    if (!(error instanceof RpcError)) throw error
    return `${statusName(error.code)}: ${error.details}`
  }
}

function metadata(credentials: CallCredentials): Readonly<Record<string, string>> {
  return typeof credentials === 'string' ? { token: credentials } : (credentials ?? {})
}
