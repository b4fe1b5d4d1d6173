// This module manipulates a running test server without restarting it: it resets the store, expires
// leases immediately and creates the root user.
//
// An in-memory server has no state outside the process, so a reset restores the initial state
// directly: revision 1, no keys, no leases and the initial users. A server with a data directory
// must reach the same state when it replays its log, so a reset deletes its keys, leases and alarms
// through Raft proposals. Its revision keeps increasing, and its users and roles remain.

import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { AlarmRequest_AlarmAction as Action } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Handler, ServerCall } from '../../protocol/grpc/server/server.js'
import { requestField } from '../../server/proposer.js'
import type { ServiceDeps } from '../../server/rpc/service-deps.js'
import type { AuthRecords } from '../../storage/auth/store.js'

const resetReason = 'the server was reset'

/** Resets an in-memory server to revision 1, with the users and roles in `auth`. */
export async function resetInMemory(deps: ServiceDeps, auth: AuthRecords): Promise<void> {
  await waitForPendingProposals(deps)
  const { store, hub, lessor, alarms } = deps
  hub.cancelAll(resetReason)
  store.restore([], { source: 'reset' })
  lessor.restore([])
  alarms.restore([])
  deps.auth.restore(auth)
  deps.auth.tokens.invalidateAll()
  deps.size.defragment()
}

/**
 * Resets a server that has a data directory by revoking all leases, deactivating all alarms
 * (`action` 2) and deleting all keys through Raft.
 */
export async function resetOnDisk(deps: ServiceDeps): Promise<void> {
  await waitForPendingProposals(deps)
  const { hub, lessor, alarms, proposer } = deps
  const rootIdentity = deps.auth.rootIdentity
  hub.cancelAll(resetReason)
  for (const id of lessor.leaseIds()) {
    const request = rpc.LeaseRevokeRequest.encode({ ID: id.toString() }).finish()
    await proposer.propose(requestField.leaseRevoke, request, { identity: rootIdentity })
  }
  for (const { memberId, alarm } of alarms.list()) {
    const request = rpc.AlarmRequest.encode({
      action: Action.DEACTIVATE,
      memberID: memberId.toString(),
      alarm,
    })
    await proposer.propose(requestField.alarm, request.finish(), { identity: rootIdentity })
  }
  const allKeysRange = { key: Buffer.from([0]), range_end: Buffer.from([0]), prev_kv: false }
  const request = rpc.DeleteRangeRequest.encode(allKeysRange).finish()
  await proposer.propose(requestField.deleteRange, request, { identity: rootIdentity })
  await compactHistory(deps)
}

/**
 * Compacts and defragments the store. Otherwise the history of deleted keys would grow with each
 * reset until it reached the quota.
 */
async function compactHistory({ store, proposer, auth, size }: ServiceDeps): Promise<void> {
  const { revision } = store
  if (revision <= store.compactRevision) return
  const request = rpc.CompactionRequest.encode({ revision: String(revision), physical: false })
  const { compaction } = requestField
  const outcome = await proposer.propose(compaction, request.finish(), {
    identity: auth.rootIdentity,
  })
  if (outcome.kind === 'compaction') await outcome.removed
  size.defragment()
}

/**
 * Waits until all earlier proposals are applied, by proposing a request that changes nothing: it
 * lists the alarms.
 */
async function waitForPendingProposals({ proposer, auth }: ServiceDeps): Promise<void> {
  const noOpRequest = rpc.AlarmRequest.encode(
    rpc.AlarmRequest.fromPartial({ action: Action.GET }),
  ).finish()
  await proposer.propose(requestField.alarm, noOpRequest, { identity: auth.rootIdentity })
}

/**
 * Revokes expired leases now instead of within the usual half second. Resolves when they are gone.
 */
export async function expireLeases(deps: ServiceDeps): Promise<void> {
  for (;;) {
    // `takeExpired` returns each lease only once, so the server's own expiry loop will not revoke
    // these too.
    const ids = deps.lessor.takeExpired()
    if (ids.length === 0) return
    await Promise.all(ids.map((id) => revoke(deps, id)))
  }
}

async function revoke({ proposer, auth }: ServiceDeps, id: bigint): Promise<void> {
  const request = rpc.LeaseRevokeRequest.encode({ ID: id.toString() }).finish()
  try {
    await proposer.propose(requestField.leaseRevoke, request, { identity: auth.rootIdentity })
  } catch (error) {
    // Ignore a lease that a client has already revoked.
    if (!isEtcdError(error, 'leaseNotFound')) throw error
  }
}

/**
 * The errors that are expected when a data directory already contains the root user and role.
 * `userEmpty` occurs if authentication is already enabled too.
 */
const alreadyExistsCodes: ReadonlySet<string> = new Set([
  'userAlreadyExist',
  'roleAlreadyExist',
  'userEmpty',
])

/**
 * Adds the user root with the role root and enables authentication, using the same RPCs as a
 * client.
 */
export async function enableRootAuth(methods: ReadonlyMap<string, Handler>, password: string) {
  const user = { name: 'root', password, options: undefined, hashedPassword: '' }
  const steps: readonly (readonly [method: string, request: Uint8Array])[] = [
    ['UserAdd', rpc.AuthUserAddRequest.encode(user).finish()],
    ['RoleAdd', rpc.AuthRoleAddRequest.encode({ name: 'root' }).finish()],
    ['UserGrantRole', rpc.AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' }).finish()],
    ['AuthEnable', rpc.AuthEnableRequest.encode({}).finish()],
  ]
  for (const [method, request] of steps) {
    const path = `/etcdserverpb.Auth/${method}`
    const handler = methods.get(path)
    if (handler?.kind !== 'unary') throw new Error(`${path} is not a unary method`)
    const { signal } = new AbortController()
    const call: ServerCall = { path, metadata: {}, signal, peer: { address: '@' } }
    try {
      await handler.handle(Buffer.from(request), call)
    } catch (error) {
      if (!(error instanceof EtcdError && alreadyExistsCodes.has(error.code))) throw error
    }
  }
}
