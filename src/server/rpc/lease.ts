// lease.ts: the Lease service. Grants and revocations go through the log; a renewal is a matter
// of the leader's clock alone.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerCall, ServerStream } from '../../protocol/grpc/server/server.js'
import { checkLease } from '../../storage/apply/permission.js'
import { requestField } from '../proposer.js'
import { leaseGrantCost } from '../request-cost.js'
import { expected, type MethodTable, service, streaming, unary } from './handlers.js'
import type { ServiceParts } from './parts.js'

/** What this service uses of its member. */
type LeaseParts = Pick<
  ServiceParts,
  | 'store'
  | 'lessor'
  | 'auth'
  | 'access'
  | 'node'
  | 'proposer'
  | 'ids'
  | 'headers'
  | 'leases'
  | 'quotaCheck'
>

export function leaseService(parts: LeaseParts): MethodTable {
  return service('etcdserverpb.Lease', {
    LeaseGrant: unary((data, call) => grant(parts, data, call)),
    LeaseRevoke: unary((data, call) => revoke(parts, data, call)),
    LeaseKeepAlive: streaming((stream) => keepAlive(parts, stream)),
    LeaseTimeToLive: unary((data, call) => timeToLive(parts, data, call)),
    LeaseLeases: unary((_, call) => leases(parts, call)),
  })
}

async function grant(parts: LeaseParts, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { ids, lessor, proposer, headers, access } = parts
  const request = rpc.LeaseGrantRequest.decode(data)
  lessor.checkTtl(Number(request.TTL))
  await parts.quotaCheck(leaseGrantCost(request))
  const id = request.ID === '0' ? ids.nextLease().toString() : request.ID
  const named = rpc.LeaseGrantRequest.encode({ ...request, ID: id }).finish()
  const who = await access.identify(call)
  const granted = await proposer.propose(requestField.leaseGrant, named, { who, caller: call })
  const outcome = expected(granted, 'leaseGrant')
  return rpc.LeaseGrantResponse.encode({
    header: headers.message(outcome.revision),
    ID: outcome.id.toString(),
    TTL: String(outcome.ttlSeconds),
    error: '',
  }).finish()
}

async function revoke({ proposer, headers, access }: LeaseParts, data: Buffer, call: ServerCall) {
  const who = await access.identify(call)
  const outcome = await proposer.propose(requestField.leaseRevoke, data, { who, caller: call })
  const { revision } = expected(outcome, 'done')
  return rpc.LeaseRevokeResponse.encode({ header: headers.message(revision) }).finish()
}

/**
 * One answer for each request, in order; TTL 0 says that the lease is gone, which is no error. The
 * header is taken before the renewal, so that its revision is not newer than what the client knows.
 */
async function keepAlive(parts: LeaseParts, stream: ServerStream): Promise<void> {
  const { headers, store } = parts
  for await (const data of stream) {
    const { ID } = rpc.LeaseKeepAliveRequest.decode(data)
    const header = headers.message(store.revision)
    await checkKeys(parts, [BigInt(ID)], 'write', stream)
    const ttlSeconds = await parts.leases.renew(BigInt(ID), stream.signal)
    const TTL = String(ttlSeconds ?? 0)
    await stream.write(rpc.LeaseKeepAliveResponse.encode({ header, ID, TTL }).finish())
  }
}

async function timeToLive(parts: LeaseParts, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { headers, store, auth } = parts
  const { ID, keys } = rpc.LeaseTimeToLiveRequest.decode(data)
  const asked = { revision: store.revision, authRevision: auth.revision }
  if (keys) await checkKeys(parts, [BigInt(ID)], 'read', call)
  const lease = await parts.leases.timeToLive(BigInt(ID), keys, call.signal)
  // A lease that is gone stays gone, so any revision since then names the answer.
  if (lease === undefined) await parts.node.linearizable()
  // The leader may have answered after the keys were closed to the user.
  if (keys && auth.isEnabled && auth.revision !== asked.authRevision) {
    throw new EtcdError('authOldRevision')
  }
  // Never newer than the keys: a client may watch from the next revision on.
  const revision = lease === undefined ? store.revision : lease.revision || asked.revision
  return rpc.LeaseTimeToLiveResponse.encode({
    header: headers.message(revision),
    ID,
    TTL: String(lease?.remainingSeconds ?? -1),
    grantedTTL: String(lease?.ttlSeconds ?? 0),
    keys: keys ? [...(lease?.keys ?? [])] : [],
  }).finish()
}

async function leases(parts: LeaseParts, call: ServerCall): Promise<Uint8Array> {
  const { lessor, headers, store } = parts
  await checkKeys(parts, lessor.leases(), 'read', call)
  return rpc.LeaseLeasesResponse.encode({
    header: headers.message(store.revision),
    leases: lessor.leases().map((id) => ({ ID: id.toString() })),
  }).finish()
}

/** Those that only ask for the time of a lease need nothing but a name. @throws EtcdError */
async function checkKeys(
  parts: LeaseParts,
  ids: readonly bigint[],
  access: 'read' | 'write',
  call: ServerCall,
): Promise<void> {
  if (!parts.auth.isEnabled) return
  const who = await parts.access.identify(call)
  if (who === undefined) throw new EtcdError('userEmpty')
  for (const id of ids) checkLease(parts, id, access, who)
}
