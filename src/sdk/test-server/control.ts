// control.ts: what a program does to the member inside it, at once and without a new start: an
// empty store again, leases that end now, a user root.
//
// With its data in memory a member is the only one who knows its state, so the state can simply be
// put back: revision 1, no keys, no leases, the users that it began with. With a directory the log
// must be able to tell the same story again, so everything is deleted through the log, and the
// revision goes on.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Handler, ServerCall } from '../../protocol/grpc/server/server.js'
import { requestField } from '../../server/proposer.js'
import type { ServiceDeps } from '../../server/rpc/service-deps.js'
import type { AuthRecords } from '../../storage/auth/store.js'

const resetReason = 'the server was reset'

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

export async function resetOnDisk(deps: ServiceDeps): Promise<void> {
  await waitForPendingProposals(deps)
  const { hub, lessor, alarms, proposer } = deps
  const rootIdentity = deps.auth.rootIdentity
  hub.cancelAll(resetReason)
  for (const id of lessor.leases()) {
    const request = rpc.LeaseRevokeRequest.encode({ ID: id.toString() }).finish()
    await proposer.propose(requestField.leaseRevoke, request, { identity: rootIdentity })
  }
  for (const { memberId, alarm } of alarms.list()) {
    const request = rpc.AlarmRequest.encode({ action: 2, memberID: memberId.toString(), alarm })
    await proposer.propose(requestField.alarm, request.finish(), { identity: rootIdentity })
  }
  const allKeysRange = { key: Buffer.from([0]), range_end: Buffer.from([0]), prev_kv: false }
  const request = rpc.DeleteRangeRequest.encode(allKeysRange).finish()
  await proposer.propose(requestField.deleteRange, request, { identity: rootIdentity })
  await compactHistory(deps)
}

/** Or each reset would leave what it deleted behind, until the quota is reached. */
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

/** What was asked for before has come out of the log. */
async function waitForPendingProposals({ proposer, auth }: ServiceDeps): Promise<void> {
  const noOpRequest = rpc.AlarmRequest.encode({ action: 0, memberID: '0', alarm: 0 }).finish()
  await proposer.propose(requestField.alarm, noOpRequest, { identity: auth.rootIdentity })
}

/** Revokes leases that have run out now, not within half a second; resolves when they are gone. */
export async function expireLeases(deps: ServiceDeps): Promise<void> {
  for (;;) {
    // Each is reported once, so the server's own watch over leases does not see these.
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
    // A client was faster.
    if (!(error instanceof EtcdError && error.code === 'leaseNotFound')) throw error
  }
}

/** In a directory they may be there already. */
const alreadyExistsCodes: ReadonlySet<string> = new Set([
  'userAlreadyExist',
  'roleAlreadyExist',
  'userEmpty',
])

/** Adds the user root with the role root, and turns authentication on, as a client would. */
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
    if (handler?.kind !== 'unary') throw new Error(`${path} is no unary method`)
    const { signal } = new AbortController()
    const call: ServerCall = { path, metadata: {}, signal, peer: { address: '@' } }
    try {
      await handler.handle(Buffer.from(request), call)
    } catch (error) {
      if (!(error instanceof EtcdError && alreadyExistsCodes.has(error.code))) throw error
    }
  }
}
