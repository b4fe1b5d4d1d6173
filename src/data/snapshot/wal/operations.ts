// This module decodes the request of a WAL entry, and lists what it can do in any of its branches.
import { type Entry, EntryType } from '../../../protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../protocol/etcd/gen/rpc.js'
import { authChanges } from '../../../storage/apply/auth.js'
import { decodeV2Request } from '../../../storage/v2-request.js'

/** Returns the v3 request of an entry, or undefined if it has none. */
export function decodeRequest({ Type, Data }: Entry): InternalRaftRequest | undefined {
  if (Type !== EntryType.EntryNormal || Data === undefined || Data.length === 0) return undefined
  return decodeV2Request(Data) ? undefined : InternalRaftRequest.decode(Data)
}

interface OperationVisitor {
  onPut?(put: PutRequest): void
  onDelete?(deletion: DeleteRangeRequest): void
  onCompare?(compare: Compare): void
}

export function visitOperations(request: InternalRaftRequest, visitor: OperationVisitor): void {
  if (request.put) visitor.onPut?.(request.put)
  if (request.delete_range) visitor.onDelete?.(request.delete_range)
  if (request.txn) visitTxn(request.txn, visitor)
}

function visitTxn({ compare, success, failure }: TxnRequest, visitor: OperationVisitor): void {
  for (const comparison of compare) visitor.onCompare?.(comparison)
  for (const operation of success) visitOperation(operation, visitor)
  for (const operation of failure) visitOperation(operation, visitor)
}

function visitOperation(operation: RequestOp, visitor: OperationVisitor): void {
  if (operation.request_put) visitor.onPut?.(operation.request_put)
  if (operation.request_delete_range) visitor.onDelete?.(operation.request_delete_range)
  if (operation.request_txn) visitTxn(operation.request_txn, visitor)
}

export const canChangeKeys = (request: InternalRaftRequest): boolean =>
  (request.put ?? request.txn ?? request.delete_range ?? request.lease_revoke) !== undefined

export const canChangeAuth = (request: InternalRaftRequest): boolean =>
  authChanges.some((name) => request[name] !== undefined)
