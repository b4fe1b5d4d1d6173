// protobuf.ts: the answer as the encoded message, and nothing else: no length, no line feed.
//
// Two peculiarities are etcdctl's, kept because the bytes are an interface. Lease answers are
// reduced to their header, standing alone at the top level (revoke fails instead). Watch answers
// are rebuilt from some of their fields, and follow each other without a boundary.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { progressLine, userDetail } from './answer-parts.js'
import {
  type Format,
  type Result,
  type ResultKind,
  type ResultOf,
  UnsupportedFormatError,
} from './result.js'

export function newProtobuf(): Format {
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return userDetail(result, print)
    // The kind picked the entry, so the entry fits the result; the compiler cannot follow that.
    const encoding = encodings[result.kind] as ((result: Result) => Buffer) | undefined
    if (encoding === undefined) throw UnsupportedFormatError.combination('protobuf')
    return { stdout: encoding(result) }
  }
  return { print, range: () => ({ add: (message) => [message], end: () => [] }) }
}

/** undefined: there is no such form of the result. */
const encodings: { [K in ResultKind]?: (result: ResultOf<K>) => Buffer } = {
  put: asReceived(rpc.PutResponse),
  get: asReceived(rpc.RangeResponse),
  del: asReceived(rpc.DeleteRangeResponse),
  txn: asReceived(rpc.TxnResponse),
  memberList: asReceived(rpc.MemberListResponse),
  memberAdd: asReceived(rpc.MemberAddResponse),
  memberRemove: asReceived(rpc.MemberRemoveResponse),
  memberUpdate: asReceived(rpc.MemberUpdateResponse),
  memberPromote: asReceived(rpc.MemberPromoteResponse),
  moveLeader: asReceived(rpc.MoveLeaderResponse),
  downgrade: asReceived(rpc.DowngradeResponse),
  alarm: asReceived(rpc.AlarmResponse),
  roleAdd: asReceived(rpc.AuthRoleAddResponse),
  roleDelete: asReceived(rpc.AuthRoleDeleteResponse),
  roleGet: asReceived(rpc.AuthRoleGetResponse),
  roleList: asReceived(rpc.AuthRoleListResponse),
  roleGrantPermission: asReceived(rpc.AuthRoleGrantPermissionResponse),
  roleRevokePermission: asReceived(rpc.AuthRoleRevokePermissionResponse),
  userAdd: asReceived(rpc.AuthUserAddResponse),
  userDelete: asReceived(rpc.AuthUserDeleteResponse),
  userGet: asReceived(rpc.AuthUserGetResponse),
  userList: asReceived(rpc.AuthUserListResponse),
  userPasswd: asReceived(rpc.AuthUserChangePasswordResponse),
  userGrantRole: asReceived(rpc.AuthUserGrantRoleResponse),
  userRevokeRole: asReceived(rpc.AuthUserRevokeRoleResponse),
  authStatus: asReceived(rpc.AuthStatusResponse),
  watch: ({ response }) => {
    const { header, created, canceled, compact_revision, events } = response
    const kept = { header, created, canceled, compact_revision, events }
    const encoded = encode(rpc.WatchResponse, { ...kept, ...notKept })
    return Buffer.concat([Buffer.from(progressLine(response)), encoded])
  },
  leaseGrant: ({ response }) => headerAlone(response.header),
  leaseKeepAlive: ({ response }) => headerAlone(response.header),
  leaseKeepAliveEnd: () => Buffer.alloc(0),
  leaseTimeToLive: ({ response }) => headerAlone(response.header),
  leaseList: ({ response }) => headerAlone(response.header),
  leaseRevoke: ({ response }) => {
    throw UnsupportedFormatError.leaseRevokeEncoding(JSON.stringify(response.header ?? {}))
  },
}

const notKept = { watch_id: '0', cancel_reason: '', fragment: false }

interface Codec<T> {
  encode(message: T): { finish(): Uint8Array }
}

function encode<T>(codec: Codec<T>, message: T): Buffer {
  const { buffer, byteOffset, byteLength } = codec.encode(message).finish()
  return Buffer.from(buffer, byteOffset, byteLength)
}

function asReceived<T>(codec: Codec<T>): (result: { response: T }) => Buffer {
  return ({ response }) => encode(codec, response)
}

const headerAlone = (header: rpc.ResponseHeader | undefined): Buffer =>
  header === undefined ? Buffer.alloc(0) : encode(rpc.ResponseHeader, header)
