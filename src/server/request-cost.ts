// This module estimates the maximum number of bytes that a request adds to the database, for the
// quota check. It uses etcd's approximations.
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import type {
  LeaseGrantRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../protocol/etcd/gen/rpc.js'

const putOverheadBytes = 256
const leaseOverheadBytes = 64

/** Returns the cost, in bytes, of the request in a log entry. */
export function requestCost({ put, txn, lease_grant }: InternalRaftRequest): number {
  if (put) return putCost(put)
  if (txn) return txnCost(txn)
  return lease_grant ? leaseGrantCost(lease_grant) : 0
}

export function putCost(request: Pick<PutRequest, 'key' | 'value'>): number {
  return putOverheadBytes + request.key.length + request.value.length
}

/** Returns the cost of the more expensive branch. Only puts have a cost. */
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
