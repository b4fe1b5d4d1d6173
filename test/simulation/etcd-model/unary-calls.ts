// This module serves the unary RPCs of a `ModelCluster`. Requests and responses are encoded, so
// all of the client above the gRPC channel is production code.
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { hashKeys } from './database.js'
import { executeTxn, readRange } from './kv.js'
import { encode, etcdStatus } from './messages.js'
import type { ServerDeps } from './watch-stream.js'

export function serveUnary(deps: ServerDeps, method: string, request: Uint8Array): Buffer {
  const { cluster, member, traffic } = deps
  const { users, authRevision, settings } = cluster
  const header = cluster.header(member)
  switch (method) {
    case 'Range': {
      const response = readRange(cluster, rpc.RangeRequest.decode(request), traffic)
      return encode(rpc.RangeResponse, { header, ...response })
    }
    case 'Txn': {
      const response = executeTxn(cluster, request)
      return encode(rpc.TxnResponse, { header: cluster.header(member), ...response })
    }
    case 'Status': {
      const raftIndex = String(cluster.revisionOf(member) + cluster.history.logOffset)
      const { version } = settings
      return encode(rpc.StatusResponse, { header, version, raftIndex, raftAppliedIndex: raftIndex })
    }
    case 'HashKV': {
      const { revision } = rpc.HashKVRequest.decode(request)
      return encode(rpc.HashKVResponse, { header, ...hashKeys(cluster, Number(revision)) })
    }
    case 'LeaseTimeToLive': {
      const lease = Number(rpc.LeaseTimeToLiveRequest.decode(request).ID)
      const ttl = cluster.leases.includes(lease) ? cluster.ttls.get(lease)?.at(-1) : 0
      return encode(rpc.LeaseTimeToLiveResponse, { header, grantedTTL: String(ttl) })
    }
    case 'AuthStatus': {
      const status = { enabled: users > 0, authRevision: String(authRevision) }
      return encode(rpc.AuthStatusResponse, { header, ...status })
    }
    case 'UserList':
      return encode(rpc.AuthUserListResponse, { header, users: users > 0 ? [String(users)] : [] })
    case 'Authenticate':
      throw etcdStatus(users > 0 ? 'authFailed' : 'authNotEnabled')
    // The lists in these responses are empty, so they have the same encoding.
    case 'MemberList':
    case 'RoleList':
    case 'UserGet':
      return encode(rpc.MemberListResponse, { header })
    default:
      throw new RpcError(Status.unimplemented, method)
  }
}
