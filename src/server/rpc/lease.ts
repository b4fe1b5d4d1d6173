// This module implements the Lease service. Grants and revocations go through the Raft log, whereas
// a renewal only resets the expiry time on the leader.
import {
  bytesFieldSize,
  writeBytesField,
  writeInt64Field,
  writeNumberField,
} from '../../protocol/etcd/field-writer.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { varintBytesMax } from '../../protocol/etcd/varint.js'
import type { ServerCall } from '../../protocol/grpc/server/server.js'
import { checkLease, revokerIdentity } from '../../storage/apply/permission.js'
import { requestField } from '../proposer.js'
import { leaseGrantCost } from '../request-cost.js'
import { expectOutcome, type MethodTable, service, streaming, unary } from './handlers.js'
import { respondInOrder } from './ordered-responses.js'
import { precheck } from './precheck.js'
import type { ServiceDeps } from './service-deps.js'

/** The dependencies of the Lease service. */
type LeaseDeps = Pick<
  ServiceDeps,
  | 'store'
  | 'lessor'
  | 'auth'
  | 'alarms'
  | 'access'
  | 'node'
  | 'proposer'
  | 'ids'
  | 'headers'
  | 'leases'
  | 'quotaCheck'
  | 'clock'
>

export function leaseService(deps: LeaseDeps): MethodTable {
  return service('etcdserverpb.Lease', {
    LeaseGrant: unary((data, call) => grant(deps, data, call)),
    LeaseRevoke: unary((data, call) => revoke(deps, data, call)),
    // Clients renew all their leases on one stream. Concurrent renewals share the leader's
    // confirmation, whereas each would otherwise wait for a round trip of its own.
    LeaseKeepAlive: streaming((stream) =>
      respondInOrder(stream, deps.clock, (data) => keepAlive(deps, data, stream)),
    ),
    LeaseTimeToLive: unary((data, call) => timeToLive(deps, data, call)),
    LeaseLeases: unary((_, call) => listLeases(deps, call)),
  })
}

async function grant(deps: LeaseDeps, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { ids, lessor, proposer, headers } = deps
  const request = rpc.LeaseGrantRequest.decode(data)
  lessor.checkTtl(Number(request.TTL))
  await deps.quotaCheck(leaseGrantCost(request))
  const id = request.ID === '0' ? ids.nextLeaseId().toString() : request.ID
  const message = rpc.LeaseGrantRequest.encode({ ...request, ID: id }).finish()
  const identity = await precheck(deps, { lease_grant: request }, call)
  const grantOutcome = await proposer.propose(requestField.leaseGrant, message, {
    identity,
    caller: call,
  })
  const outcome = expectOutcome(grantOutcome, 'leaseGrant')
  return rpc.LeaseGrantResponse.encode({
    header: headers.message(outcome.revision),
    ID: outcome.id.toString(),
    TTL: String(outcome.ttlSeconds),
    error: '',
  }).finish()
}

async function revoke(deps: LeaseDeps, data: Buffer, call: ServerCall) {
  const { auth, proposer, headers } = deps
  const request = { lease_revoke: rpc.LeaseRevokeRequest.decode(data) }
  const identity = revokerIdentity(auth, await precheck(deps, request, call))
  const outcome = await proposer.propose(requestField.leaseRevoke, data, { identity, caller: call })
  const { revision } = expectOutcome(outcome, 'done')
  return rpc.LeaseRevokeResponse.encode({ header: headers.message(revision) }).finish()
}

/**
 * A TTL of 0 means that the lease is gone, which is not an error. The header is built before the
 * renewal, so that its revision is no newer than the state that the response reflects.
 */
async function keepAlive(deps: LeaseDeps, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { headers, store, auth } = deps
  const id = BigInt(rpc.LeaseKeepAliveRequest.decode(data).ID)
  const header = headers.encoded(store.revision)
  if (auth.isEnabled) await checkLeaseKeyAccess(deps, [id], 'write', call)
  const ttlSeconds = await deps.leases.renew(id, call)
  return encodeKeepAliveResponse(header, id, ttlSeconds ?? 0)
}

/** Encodes a LeaseKeepAliveResponse. The tags are 0x0a (`header`), 0x10 (`ID`) and 0x18 (`TTL`). */
function encodeKeepAliveResponse(header: Buffer, id: bigint, ttlSeconds: number): Buffer {
  const out = Buffer.allocUnsafe(bytesFieldSize(header.length) + 2 * (1 + varintBytesMax))
  const offset = writeInt64Field(out, writeBytesField(out, 0, 0x0a, header), 0x10, id)
  return out.subarray(0, writeNumberField(out, offset, 0x18, ttlSeconds))
}

async function timeToLive(deps: LeaseDeps, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { headers, store, auth } = deps
  const { ID, keys } = rpc.LeaseTimeToLiveRequest.decode(data)
  const atStart = { revision: store.revision, authRevision: auth.revision }
  if (keys) await checkLeaseKeyAccess(deps, [BigInt(ID)], 'read', call)
  const lease = await deps.leases.timeToLive(BigInt(ID), keys, call)
  // For a missing lease, the response carries this member's revision. Catch up first, so that this
  // revision is not older than the removal of the lease.
  if (lease === undefined) await deps.node.linearizable()
  // The user may have lost access to the keys before the leader responded.
  if (keys && auth.isEnabled && auth.revision !== atStart.authRevision) {
    throw new EtcdError('authOldRevision')
  }
  // The revision must not be newer than the list of keys, because a client may watch from the next
  // revision.
  const revision = lease === undefined ? store.revision : lease.revision || atStart.revision
  return rpc.LeaseTimeToLiveResponse.encode({
    header: headers.message(revision),
    ID,
    TTL: String(lease?.remainingSeconds ?? -1),
    grantedTTL: String(lease?.ttlSeconds ?? 0),
    keys: keys ? [...(lease?.keys ?? [])] : [],
  }).finish()
}

async function listLeases(deps: LeaseDeps, call: ServerCall): Promise<Uint8Array> {
  const { lessor, headers, store } = deps
  await checkLeaseKeyAccess(deps, lessor.leaseIds(), 'read', call)
  return rpc.LeaseLeasesResponse.encode({
    header: headers.message(store.revision),
    leases: lessor.leaseIds().map((id) => ({ ID: id.toString() })),
  }).finish()
}

/**
 * Checks that the caller has `access` to all keys that are attached to the leases. A request for
 * only the TTL skips this check and needs just an authenticated user.
 * @throws EtcdError
 */
async function checkLeaseKeyAccess(
  deps: LeaseDeps,
  ids: readonly bigint[],
  access: 'read' | 'write',
  call: ServerCall,
): Promise<void> {
  if (!deps.auth.isEnabled) return
  const identity = await deps.access.identify(call)
  if (identity === undefined) throw new EtcdError('userEmpty')
  for (const id of ids) checkLease(deps, id, access, identity)
}
