// This module checks that a user has the permissions that a request needs, key by key. A
// transaction is checked as a whole before any of it runs, including both branches, regardless of
// which one will be taken.
//
//     access   required for
//     read     ranges, compares, watches, and the keys whose prev_kv is requested
//     write    puts and deletes; every key of a lease, to put with that lease or to revoke it
//
// A write is checked when it is applied. Its log entry contains the user and the auth revision, so
// all members decide the same.
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type {
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../protocol/etcd/gen/rpc.js'
import type { AuthStore } from '../auth/store.js'
import type { Identity } from '../auth/token.js'
import type { Lessor } from '../lease/lessor.js'

interface PermissionDeps {
  auth: AuthStore
  lessor: Lessor
}

/** The key range of a request. An empty `range_end` means a single key. */
interface RequestKeyRange {
  key: Buffer
  range_end: Buffer
}

const singleKeyEnd = Buffer.alloc(0)

/**
 * Checks the permissions for a request that is being applied from the Raft log.
 * @throws EtcdError if access is denied.
 */
export function checkRequestPermissions(
  deps: PermissionDeps,
  request: Partial<InternalRaftRequest>,
  identity: Identity | undefined,
): void {
  if (!deps.auth.isEnabled) return
  if (request.put) checkPut(deps, request.put, identity)
  if (request.delete_range) checkDelete(deps, request.delete_range, identity)
  if (request.txn) checkTxn(deps, request.txn, identity)
  if (request.lease_revoke) checkLease(deps, BigInt(request.lease_revoke.ID), 'write', identity)
}

/**
 * Checks read access to a key range.
 * @throws EtcdError if access is denied.
 */
export function checkRead(
  { auth }: PermissionDeps,
  range: RequestKeyRange,
  identity: Identity | undefined,
): void {
  auth.checkAccess(identity, 'read', { key: range.key, end: range.range_end })
}

/**
 * Checks the compares of a transaction and the operations in both of its branches.
 * @throws EtcdError if access is denied.
 */
export function checkTxn(
  deps: PermissionDeps,
  request: TxnRequest,
  identity: Identity | undefined,
) {
  if (!deps.auth.isEnabled) return
  for (const compare of request.compare) checkRead(deps, compare, identity)
  for (const op of request.success) checkOperation(deps, op, identity)
  for (const op of request.failure) checkOperation(deps, op, identity)
}

/**
 * Checks access to every key that is attached to a lease. Users with the root role always pass.
 * @throws EtcdError if access is denied.
 */
export function checkLease(
  { auth, lessor }: PermissionDeps,
  id: bigint,
  access: 'read' | 'write',
  identity: Identity | undefined,
): void {
  if (auth.isRoot(identity)) return
  for (const key of lessor.timeToLive(id)?.keys ?? []) {
    auth.checkAccess(identity, access, { key, end: singleKeyEnd })
  }
}

/**
 * Returns the identity to write into the log entry that revokes a lease. Root may revoke a lease at
 * any auth revision, but etcd before 3.4.27 and 3.5.10 rejects an outdated one and keeps the lease.
 * Root's entry therefore has a revision that never becomes outdated. Every member still checks the
 * roles that the user has when the entry is applied.
 */
export function revokerIdentity(
  auth: AuthStore,
  identity: Identity | undefined,
): Identity | undefined {
  if (identity === undefined || !auth.isRoot(identity)) return identity
  return { user: identity.user, revision: Number.MAX_SAFE_INTEGER }
}

function checkOperation(deps: PermissionDeps, op: RequestOp, identity: Identity | undefined): void {
  if (op.request_range) checkRead(deps, op.request_range, identity)
  if (op.request_put) checkPut(deps, op.request_put, identity)
  if (op.request_delete_range) checkDelete(deps, op.request_delete_range, identity)
  if (op.request_txn) checkTxn(deps, op.request_txn, identity)
}

/** Checks a put. A user who may not revoke a lease may not attach keys to it either. */
function checkPut(deps: PermissionDeps, request: PutRequest, identity: Identity | undefined): void {
  const range = { key: request.key, end: singleKeyEnd }
  deps.auth.checkAccess(identity, 'write', range)
  if (request.lease !== '0') checkLease(deps, BigInt(request.lease), 'write', identity)
  if (request.prev_kv) deps.auth.checkAccess(identity, 'read', range)
}

function checkDelete(
  { auth }: PermissionDeps,
  request: DeleteRangeRequest,
  identity: Identity | undefined,
): void {
  const range = { key: request.key, end: request.range_end }
  auth.checkAccess(identity, 'write', range)
  if (request.prev_kv) auth.checkAccess(identity, 'read', range)
}
