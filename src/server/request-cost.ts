// request-cost.ts: what a request adds to the database at most, by etcd's rough figures.
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import type {
  LeaseGrantRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../protocol/etcd/gen/rpc.js'

const putOverheadBytes = 256
const leaseOverheadBytes = 64

/** Of an entry of the log. */
export function requestCost({ put, txn, lease_grant }: InternalRaftRequest): number {
  if (put) return putCost(put)
  if (txn) return txnCost(txn)
  return lease_grant ? leaseGrantCost(lease_grant) : 0
}

export function putCost(request: Pick<PutRequest, 'key' | 'value'>): number {
  return putOverheadBytes + request.key.length + request.value.length
}

/** The dearer branch; only puts cost anything. */
export function txnCost(request: TxnRequest): number {
  return Math.max(operationsCost(request.success), operationsCost(request.failure))
}

export function leaseGrantCost(_: LeaseGrantRequest): number {
  return leaseOverheadBytes
}

function operationsCost(ops: readonly RequestOp[]): number {
  let sum = 0
  for (const op of ops) {
    if (op.request_put) sum += putCost(op.request_put)
    if (op.request_txn) sum += txnCost(op.request_txn)
  }
  return sum
}
