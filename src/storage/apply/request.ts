// This module applies a committed request to the keys, leases, users and alarms. It is
// deterministic: the same requests produce the same state on every member, regardless of its clock,
// and in tools that replay the log of a stopped member. A rejected request changes nothing.
import type {
  InternalRaftRequest,
  LeaseCheckpointRequest,
} from '../../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Identity } from '../auth/token.js'
import type { WriteTxn } from '../mvcc/store.js'
import type { AlarmRecord } from '../schema.js'
import type { Alarms } from './alarm.js'
import { type AuthResult, applyAuth, checkAuthRequest } from './auth.js'
import { checkRequestPermissions } from './permission.js'
import type { AppliedState } from './state.js'
import {
  checkPath,
  checkPut,
  choosePath,
  executeDeleteOp,
  executePath,
  executePutOp,
  type OpResult,
  type TxnResult,
} from './txn.js'

/** The result of applying a request. `revision` is the store's revision afterward. */
export type ApplyResult =
  | { kind: 'operation'; revision: number; result: OpResult }
  | { kind: 'txn'; revision: number; result: TxnResult }
  | { kind: 'compaction'; revision: number }
  | { kind: 'leaseGrant'; revision: number; id: bigint; ttlSeconds: number }
  | { kind: 'alarm'; revision: number; alarms: AlarmRecord[] }
  | (AuthResult & { revision: number })

/**
 * Applies the request from the log entry at `index`. Returns undefined for a kind of request that
 * this module does not handle. As in etcd, the checks run in this order: the CORRUPT alarm, the
 * NOSPACE alarm, permissions, and then the store's own checks.
 * @throws EtcdError if the request is rejected.
 */
export function applyRequest(
  state: AppliedState,
  request: InternalRaftRequest,
  index: number,
): ApplyResult | undefined {
  const identity = proposerIdentity(request)
  checkRequest(state, request, identity)
  const { put, delete_range, txn, compaction } = request
  if (put) return applyPut(state, put)
  if (delete_range) return applyWrite(state, (writeTxn) => executeDeleteOp(writeTxn, delete_range))
  if (txn) return applyTxn(state, txn)
  if (compaction) {
    state.store.compact(Number(compaction.revision))
    return { kind: 'compaction', revision: state.store.revision }
  }
  if (request.lease_grant) return applyLeaseGrant(state, request.lease_grant)
  if (request.lease_revoke) {
    // All keys of the lease are deleted in key order in one transaction, so they share one
    // revision.
    state.lessor.revoke(BigInt(request.lease_revoke.ID))
    return doneResult(state)
  }
  if (request.alarm) return applyAlarm(state, request.alarm)
  if (request.lease_checkpoint) return applyLeaseCheckpoints(state, request.lease_checkpoint)
  const authResult = applyAuth(state.auth, request, { identity, index })
  return authResult && { ...authResult, revision: state.store.revision }
}

/**
 * Checks the alarms and the permissions for a request, without changing the state.
 * @throws EtcdError if the request is rejected.
 */
export function checkRequest(
  state: Omit<AppliedState, 'store'>,
  request: Partial<InternalRaftRequest>,
  identity: Identity | undefined,
): void {
  checkAlarms(state.alarms, request)
  checkRequestPermissions(state, request, identity)
  checkAuthRequest(state.auth, request, identity)
}

const doneResult = ({ store }: AppliedState): ApplyResult => ({
  kind: 'done',
  revision: store.revision,
})

function applyPut(state: AppliedState, request: rpc.PutRequest): ApplyResult {
  checkPut(state.store, request, state.lessor)
  return applyWrite(state, (txn) => executePutOp(txn, request))
}

function applyWrite(state: AppliedState, operation: (txn: WriteTxn) => OpResult): ApplyResult {
  const txn = state.store.begin()
  const result = operation(txn)
  commitTxn(state, txn)
  return { kind: 'operation', revision: state.store.revision, result }
}

function applyTxn(state: AppliedState, request: rpc.TxnRequest): ApplyResult {
  const { store, lessor } = state
  const path = choosePath(store, request)
  checkPath(store, request, path, lessor)
  const txn = store.begin()
  const result = executePath(txn, request, path)
  commitTxn(state, txn)
  return { kind: 'txn', revision: store.revision, result }
}

/**
 * Commits the transaction and attaches each changed key to the lease of its latest put. The second
 * step is skipped if there are no leases.
 */
function commitTxn({ lessor }: AppliedState, txn: WriteTxn): void {
  const changes = txn.end()
  if (lessor.size === 0) return
  for (const { key, lease, tombstone } of changes) lessor.attach(tombstone ? 0n : lease, key)
}

function applyLeaseGrant(
  { store, lessor }: AppliedState,
  request: rpc.LeaseGrantRequest,
): ApplyResult {
  const id = BigInt(request.ID)
  const { ttlSeconds } = lessor.grant(id, Number(request.TTL))
  return { kind: 'leaseGrant', revision: store.revision, id, ttlSeconds }
}

/** Applies lease checkpoints. As in etcd, it skips a lease that was revoked in the meantime. */
function applyLeaseCheckpoints(
  state: AppliedState,
  { checkpoints }: LeaseCheckpointRequest,
): ApplyResult {
  for (const { ID, remaining_TTL } of checkpoints) {
    const id = BigInt(ID)
    if (!state.lessor.has(id)) continue
    state.lessor.checkpoint({ id, remainingTtlSeconds: Number(remaining_TTL) })
  }
  return doneResult(state)
}

function applyAlarm({ alarms, store }: AppliedState, request: rpc.AlarmRequest): ApplyResult {
  return { kind: 'alarm', revision: store.revision, alarms: executeAlarmAction(alarms, request) }
}

/** As in etcd, an unknown action changes nothing. */
function executeAlarmAction(alarms: Alarms, request: rpc.AlarmRequest): AlarmRecord[] {
  const alarm = { memberId: BigInt(request.memberID), alarm: request.alarm }
  switch (request.action) {
    case rpc.AlarmRequest_AlarmAction.GET:
      return alarms.list(request.alarm)
    case rpc.AlarmRequest_AlarmAction.ACTIVATE:
      return alarms.activate(alarm)
    case rpc.AlarmRequest_AlarmAction.DEACTIVATE:
      return alarms.deactivate(alarm)
    default:
      return []
  }
}

function checkAlarms(alarms: Alarms, request: Partial<InternalRaftRequest>): void {
  const { put, delete_range, txn, compaction, lease_grant, lease_revoke } = request
  if (alarms.isActive(rpc.AlarmType.CORRUPT)) {
    if (put || delete_range || txn || compaction || lease_grant || lease_revoke) {
      throw new EtcdError('corrupt')
    }
  }
  if (alarms.isActive(rpc.AlarmType.NOSPACE)) {
    if (put || lease_grant || (txn && hasPut(txn))) throw new EtcdError('noSpace')
  }
}

/**
 * Returns the identity of the user who proposed the request, or undefined if the request was not
 * authenticated.
 */
export function proposerIdentity({ header }: InternalRaftRequest): Identity | undefined {
  const revision = Number(header?.auth_revision ?? 0)
  return revision === 0 ? undefined : { user: header?.username ?? '', revision }
}

function hasPut(request: rpc.TxnRequest): boolean {
  return [...request.success, ...request.failure].some(
    (op) =>
      op.request_put !== undefined || (op.request_txn !== undefined && hasPut(op.request_txn)),
  )
}
