// protobuf.ts: the answer as the encoded message, and nothing else: no length, no line feed.
//
// Two peculiarities are etcdctl's, kept because the bytes are an interface. Lease answers are
// reduced to their header, standing alone at the top level (revoke fails instead). Watch answers
// are rebuilt from some of their fields, and follow each other without a boundary.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { formatUserDetail, progressLine } from './response-text.js'
import {
  type Format,
  type Result,
  type ResultKind,
  type ResultOf,
  UnsupportedFormatError,
} from './result.js'

export function newProtobuf(): Format {
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return formatUserDetail(result, print)
    // The kind picked the entry, so the entry fits the result; the compiler cannot follow that.
    const encodeResult = encoders[result.kind] as ((result: Result) => Buffer) | undefined
    if (encodeResult === undefined) throw UnsupportedFormatError.unsupportedResult('protobuf')
    return { stdout: encodeResult(result) }
  }
  return { print, range: () => ({ add: (message) => [message], end: () => [] }) }
}

/** undefined: there is no such form of the result. */
const encoders: { [K in ResultKind]?: (result: ResultOf<K>) => Buffer } = {
  put: responseEncoder(rpc.PutResponse),
  get: responseEncoder(rpc.RangeResponse),
  del: responseEncoder(rpc.DeleteRangeResponse),
  txn: responseEncoder(rpc.TxnResponse),
  memberList: responseEncoder(rpc.MemberListResponse),
  memberAdd: responseEncoder(rpc.MemberAddResponse),
  memberRemove: responseEncoder(rpc.MemberRemoveResponse),
  memberUpdate: responseEncoder(rpc.MemberUpdateResponse),
  memberPromote: responseEncoder(rpc.MemberPromoteResponse),
  moveLeader: responseEncoder(rpc.MoveLeaderResponse),
  downgrade: responseEncoder(rpc.DowngradeResponse),
  alarm: responseEncoder(rpc.AlarmResponse),
  roleAdd: responseEncoder(rpc.AuthRoleAddResponse),
  roleDelete: responseEncoder(rpc.AuthRoleDeleteResponse),
  roleGet: responseEncoder(rpc.AuthRoleGetResponse),
  roleList: responseEncoder(rpc.AuthRoleListResponse),
  roleGrantPermission: responseEncoder(rpc.AuthRoleGrantPermissionResponse),
  roleRevokePermission: responseEncoder(rpc.AuthRoleRevokePermissionResponse),
  userAdd: responseEncoder(rpc.AuthUserAddResponse),
  userDelete: responseEncoder(rpc.AuthUserDeleteResponse),
  userGet: responseEncoder(rpc.AuthUserGetResponse),
  userList: responseEncoder(rpc.AuthUserListResponse),
  userPasswd: responseEncoder(rpc.AuthUserChangePasswordResponse),
  userGrantRole: responseEncoder(rpc.AuthUserGrantRoleResponse),
  userRevokeRole: responseEncoder(rpc.AuthUserRevokeRoleResponse),
  authStatus: responseEncoder(rpc.AuthStatusResponse),
  watch: ({ response }) => {
    const { header, created, canceled, compact_revision, events } = response
    const keptFields = { header, created, canceled, compact_revision, events }
    const encoded = encode(rpc.WatchResponse, { ...keptFields, ...clearedWatchFields })
    return Buffer.concat([Buffer.from(progressLine(response)), encoded])
  },
  leaseGrant: ({ response }) => encodeHeaderOnly(response.header),
  leaseKeepAlive: ({ response }) => encodeHeaderOnly(response.header),
  leaseKeepAliveEnd: () => Buffer.alloc(0),
  leaseTimeToLive: ({ response }) => encodeHeaderOnly(response.header),
  leaseList: ({ response }) => encodeHeaderOnly(response.header),
  leaseRevoke: ({ response }) => {
    throw UnsupportedFormatError.leaseRevokeEncoding(JSON.stringify(response.header ?? {}))
  },
}

const clearedWatchFields = { watch_id: '0', cancel_reason: '', fragment: false }

interface Codec<T> {
  encode(message: T): { finish(): Uint8Array }
}

function encode<T>(codec: Codec<T>, message: T): Buffer {
  const { buffer, byteOffset, byteLength } = codec.encode(message).finish()
  return Buffer.from(buffer, byteOffset, byteLength)
}

function responseEncoder<T>(codec: Codec<T>): (result: { response: T }) => Buffer {
  return ({ response }) => encode(codec, response)
}

const encodeHeaderOnly = (header: rpc.ResponseHeader | undefined): Buffer =>
  header === undefined ? Buffer.alloc(0) : encode(rpc.ResponseHeader, header)
