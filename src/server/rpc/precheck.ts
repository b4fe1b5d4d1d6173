// This module keeps requests out of the log that an alarm or a missing permission would reject.
// Applying an entry checks both again, but older etcd members check less, and would apply an entry
// that this member rejects. For example, etcd 3.4.23 checks no permissions in a nested transaction,
// and none at all after an alarm was raised.
//
// The check does not depend on the cluster version, which does not show a member's patch release.
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import { revisionTooLargeError } from '../../protocol/etcd/revision-number.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerCall } from '../../protocol/grpc/server/server.js'
import { checkRequest } from '../../storage/apply/request.js'
import type { Identity } from '../../storage/auth/token.js'
import { revisionMax } from '../../storage/mvcc/store.js'
import type { ServiceDeps } from './service-deps.js'

export type PrecheckDeps = Pick<
  ServiceDeps,
  'access' | 'alarms' | 'auth' | 'lessor' | 'node' | 'proposer' | 'store'
>

/**
 * Identifies the caller and checks the request against the current state. It returns no promise
 * if there is nothing to wait for, which is the case for most calls.
 * @throws EtcdError as `Access.identify` and `checkRequest` do
 */
export function precheck(
  deps: PrecheckDeps,
  request: Partial<InternalRaftRequest>,
  call: ServerCall,
): Identity | undefined | Promise<Identity | undefined> {
  checkRevisionLimit(deps, request)
  const check = (identity: Identity | undefined) => {
    try {
      checkRequest(deps, request, identity)
      return identity
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error
      return recheck(deps, request, call)
    }
  }
  const identity = deps.access.identify(call)
  return identity instanceof Promise ? identity.then(check) : check(identity)
}

/** Applying an entry does not check this, because a log may have acknowledged such writes. */
function checkRevisionLimit(
  { store, proposer }: PrecheckDeps,
  request: Partial<InternalRaftRequest>,
): void {
  if (store.revision + proposer.pendingCount < revisionMax) return
  if (request.put || request.delete_range || request.txn || request.lease_revoke) {
    throw revisionTooLargeError(revisionMax + 1)
  }
}

/**
 * Repeats a failed check on the newest state, because this member may not yet have applied the
 * entry that granted the permission or cleared the alarm.
 */
async function recheck(
  deps: PrecheckDeps,
  request: Partial<InternalRaftRequest>,
  call: ServerCall,
): Promise<Identity | undefined> {
  await deps.node.linearizable()
  const identity = await deps.access.identify(call)
  checkRequest(deps, request, identity)
  return identity
}
