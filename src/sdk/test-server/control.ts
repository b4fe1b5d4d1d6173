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
import type { ServiceParts } from '../../server/rpc/parts.js'
import type { AuthRecords } from '../../storage/auth/store.js'

const reason = 'the server was reset'

export async function resetInMemory(parts: ServiceParts, auth: AuthRecords): Promise<void> {
  await settled(parts)
  const { store, hub, lessor, alarms } = parts
  hub.cancelAll(reason)
  store.restore([], { source: 'reset' })
  lessor.restore([])
  alarms.restore([])
  parts.auth.restore(auth)
  parts.auth.tokens.forgetAll()
  parts.size.defragment()
}

export async function resetOnDisk(parts: ServiceParts): Promise<void> {
  await settled(parts)
  const { hub, lessor, alarms, proposer } = parts
  const who = parts.auth.rootIdentity
  hub.cancelAll(reason)
  for (const id of lessor.leases()) {
    const request = rpc.LeaseRevokeRequest.encode({ ID: id.toString() }).finish()
    await proposer.propose(requestField.leaseRevoke, request, { who })
  }
  for (const { memberId, alarm } of alarms.list()) {
    const request = rpc.AlarmRequest.encode({ action: 2, memberID: memberId.toString(), alarm })
    await proposer.propose(requestField.alarm, request.finish(), { who })
  }
  const everything = { key: Buffer.from([0]), range_end: Buffer.from([0]), prev_kv: false }
  const request = rpc.DeleteRangeRequest.encode(everything).finish()
  await proposer.propose(requestField.deleteRange, request, { who })
  await forgetHistory(parts)
}

/** Or each reset would leave what it deleted behind, until the quota is reached. */
async function forgetHistory({ store, proposer, auth, size }: ServiceParts): Promise<void> {
  const { revision } = store
  if (revision <= store.compactRevision) return
  const request = rpc.CompactionRequest.encode({ revision: String(revision), physical: false })
  const { compaction } = requestField
  const outcome = await proposer.propose(compaction, request.finish(), { who: auth.rootIdentity })
  if (outcome.kind === 'compaction') await outcome.removed
  size.defragment()
}

/** What was asked for before has come out of the log. */
async function settled({ proposer, auth }: ServiceParts): Promise<void> {
  const nothing = rpc.AlarmRequest.encode({ action: 0, memberID: '0', alarm: 0 }).finish()
  await proposer.propose(requestField.alarm, nothing, { who: auth.rootIdentity })
}

/** Revokes leases that have run out now, not within half a second; resolves when they are gone. */
export async function expireLeases(parts: ServiceParts): Promise<void> {
  for (;;) {
    // Each is reported once, so the server's own watch over leases does not see these.
    const ids = parts.lessor.expired()
    if (ids.length === 0) return
    await Promise.all(ids.map((id) => revoke(parts, id)))
  }
}

async function revoke({ proposer, auth }: ServiceParts, id: bigint): Promise<void> {
  const request = rpc.LeaseRevokeRequest.encode({ ID: id.toString() }).finish()
  try {
    await proposer.propose(requestField.leaseRevoke, request, { who: auth.rootIdentity })
  } catch (error) {
    // A client was faster.
    if (!(error instanceof EtcdError && error.code === 'leaseNotFound')) throw error
  }
}

/** In a directory they may be there already. */
const known: ReadonlySet<string> = new Set(['userAlreadyExist', 'roleAlreadyExist', 'userEmpty'])

/** Adds the user root with the role root, and turns authentication on, as a client would. */
export async function addRoot(methods: ReadonlyMap<string, Handler>, password: string) {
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
      if (!(error instanceof EtcdError && known.has(error.code))) throw error
    }
  }
}
