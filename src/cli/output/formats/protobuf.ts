// This module implements etcdctl's protobuf format: the encoded response message, without a length
// prefix or a newline.
//
// Two quirks of etcdctl are preserved, because programs parse these bytes. First, lease responses
// are reduced to their header, encoded as a top-level message, and `lease revoke` fails. Second,
// watch responses keep only some of their fields, and follow each other without a delimiter.
import * as rpc from '../../../protocol/etcd/gen/rpc.js'
import {
  type Format,
  type Result,
  type ResultKind,
  type ResultOf,
  UnsupportedFormatError,
} from '../result.js'
import { formatUserDetail, progressLine } from './response-text.js'

export function createProtobufFormat(): Format {
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return formatUserDetail(result, print)
    // The cast is safe because the encoder was selected by `result.kind` and therefore accepts this
    // result. The compiler cannot infer that.
    const encodeResult = encoders[result.kind] as ((result: Result) => Buffer) | undefined
    if (encodeResult === undefined) throw UnsupportedFormatError.unsupportedResult('protobuf')
    return { stdout: encodeResult(result) }
  }
  return { print, createRangePrinter: () => ({ add: (message) => [message], end: () => [] }) }
}

/**
 * The encoder for each kind of result. A kind without an entry cannot be printed in this format.
 */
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
