// This module implements the Election service. Each candidate creates a key under the election's
// prefix, and the candidate with the oldest key is the leader. The value of that key is what the
// leader proclaims. The key layout is the same as in etcd's client libraries.

import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { GeneralError } from '../../platform/operating-error.js'
import { ifCreateRevision } from '../../protocol/etcd/comparisons.js'
import * as election from '../../protocol/etcd/gen/election.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type {
  DeepPartial,
  RequestOp,
  ResponseHeader,
  TxnResponse,
} from '../../protocol/etcd/gen/rpc.js'
import type { ServerCall, ServerStream } from '../../protocol/grpc/server/server.js'
import type { WatchEvent } from '../../storage/mvcc/watch-event.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { permissionLostError } from './access.js'
import { type MethodTable, service, streaming, unary } from './handlers.js'
import {
  createLocalClient,
  enqueue,
  ensureSessionLease,
  type HandlerMap,
  type LocalClient,
  oldestFirst,
  queueRange,
  waitForTurn,
  watchEvents,
  withUnknownStatus,
} from './lock.js'
import type { ServiceDeps } from './service-deps.js'

type ElectionDeps = Pick<ServiceDeps, 'hub' | 'access'>

export function electionService(deps: ElectionDeps, methods: HandlerMap): MethodTable {
  const { hub } = deps
  const unaryWithClient = (
    handle: (client: LocalClient, data: Buffer, call: ServerCall) => Promise<Uint8Array>,
  ) =>
    unary((data, call) => withUnknownStatus(handle(createLocalClient(methods, call), data, call)))
  return service('v3electionpb.Election', {
    Campaign: unaryWithClient((client, data, call) => campaign(client, hub, { data, call })),
    Proclaim: unaryWithClient(proclaim),
    Leader: unaryWithClient(getLeader),
    Observe: streaming((stream) => withUnknownStatus(observe(deps, methods, stream))),
    Resign: unaryWithClient(resign),
  })
}

async function campaign(
  client: LocalClient,
  hub: WatchHub,
  { data, call }: { data: Buffer; call: ServerCall },
): Promise<Uint8Array> {
  const { name, lease: requestedLease, value } = election.CampaignRequest.decode(data)
  const lease = await ensureSessionLease(client, requestedLease)
  const { key, revision, header, existingKv } = await enqueue(client, { name, lease, value })
  const leaderKey: election.LeaderKey = { name, key, rev: revision, lease }
  try {
    if (existingKv !== undefined && !existingKv.value.equals(value))
      await setValue(client, leaderKey, value)
    await waitForTurn(client, hub, { name, revision, signal: call.signal })
  } catch (error) {
    // Delete the key, so that a candidate that has given up cannot win later.
    await deleteLeaderKey(client, leaderKey)
    throw error
  }
  return election.CampaignResponse.encode({ header, leader: leaderKey }).finish()
}

async function proclaim(client: LocalClient, data: Buffer): Promise<Uint8Array> {
  const { leader: leaderKey, value } = election.ProclaimRequest.decode(data)
  const { header } = await setValue(client, requireLeaderKey(leaderKey), value)
  return election.ProclaimResponse.encode({ header }).finish()
}

async function getLeader(client: LocalClient, data: Buffer): Promise<Uint8Array> {
  const { name } = election.LeaderRequest.decode(data)
  const { kvs, header } = await client.range({ ...queueRange(name), ...oldestFirst })
  const kv = kvs[0]
  if (kv === undefined) throw new GeneralError('election: no leader')
  return election.LeaderResponse.encode({ header, kv }).finish()
}

async function resign(client: LocalClient, data: Buffer): Promise<Uint8Array> {
  const { leader: leaderKey } = election.ResignRequest.decode(data)
  const { header } = await deleteLeaderKey(client, requireLeaderKey(leaderKey))
  return election.ResignResponse.encode({ header }).finish()
}

function requireLeaderKey(leaderKey: election.LeaderKey | undefined): election.LeaderKey {
  if (leaderKey === undefined) throw new GeneralError('"leader" field must be provided')
  return leaderKey
}

async function setValue(client: LocalClient, leaderKey: election.LeaderKey, value: Buffer) {
  const { key, lease } = leaderKey
  const response = await txnIfOwner(client, leaderKey, { request_put: { key, value, lease } })
  if (!response.succeeded) throw new GeneralError('election: not leader')
  return response
}

/** Deletes the candidate's key. It does nothing if the key is already gone. */
const deleteLeaderKey = (
  client: LocalClient,
  leaderKey: election.LeaderKey,
): Promise<TxnResponse> =>
  txnIfOwner(client, leaderKey, { request_delete_range: { key: leaderKey.key } })

/**
 * Executes `op` only if the key is still the one that the candidate created. In the comparison,
 * target 1 is CREATE and result 0 is EQUAL.
 */
function txnIfOwner(
  client: LocalClient,
  { key, rev }: election.LeaderKey,
  op: DeepPartial<RequestOp>,
) {
  return client.txn({ compare: [ifCreateRevision(key, rev)], success: [op] })
}

/** Serves Observe, which ends as a watch does when its user may no longer read the election. */
async function observe({ hub, access }: ElectionDeps, methods: HandlerMap, stream: ServerStream) {
  for await (const data of stream) {
    const queue = queueRange(election.LeaderRequest.decode(data).name)
    const user = (await access.identify(stream))?.user
    const ranges = () => [{ key: queue.key, end: queue.range_end }]
    const controller = new LinkedAbortController(stream.signal)
    const stopMonitoring = access.monitorWatches({ user, ranges }, () =>
      controller.abort(permissionLostError),
    )
    try {
      const client = createLocalClient(methods, stream)
      await streamLeaders(client, hub, { queue, stream, signal: controller.signal })
    } finally {
      stopMonitoring()
      controller.abort()
    }
  }
}

interface Observation {
  readonly queue: ReturnType<typeof queueRange>
  readonly stream: ServerStream
  readonly signal: AbortSignal
}

/**
 * Streams the current leader, each value that it proclaims, and each subsequent leader, until
 * `signal` is aborted.
 */
async function streamLeaders(
  client: LocalClient,
  hub: WatchHub,
  { queue, stream, signal }: Observation,
): Promise<never> {
  for (;;) {
    const { kvs, header } = await client.range({ ...queue, ...oldestFirst })
    const from = Number(header?.revision ?? 0) + 1
    const leaderKv = kvs[0] ?? (await waitForCandidate(hub, { ...queue, from, signal }))
    const sendLeader = (kv: KeyValue, revision: string) => {
      const responseHeader: ResponseHeader | undefined = header && { ...header, revision }
      return stream.write(election.LeaderResponse.encode({ header: responseHeader, kv }).finish())
    }
    await sendLeader(
      leaderKv,
      kvs[0] === undefined ? leaderKv.mod_revision : (header?.revision ?? '0'),
    )
    const watchRevision = kvs[0] === undefined ? Number(leaderKv.mod_revision) + 1 : from
    for await (const event of watchEvents(hub, {
      key: leaderKv.key,
      from: watchRevision,
      signal,
    })) {
      if (event.type === 'delete') break
      const kv = toKeyValue(event)
      await sendLeader(kv, kv.mod_revision)
    }
  }
}

async function waitForCandidate(
  hub: WatchHub,
  range: { key: Buffer; range_end: Buffer; from: number; signal: AbortSignal },
): Promise<KeyValue> {
  for await (const event of watchEvents(hub, { ...range, end: range.range_end })) {
    if (event.type === 'put') return toKeyValue(event)
  }
  throw new GeneralError('election: no leader')
}

function toKeyValue({ kv }: WatchEvent): KeyValue {
  return {
    key: kv.key,
    create_revision: String(kv.createRevision),
    mod_revision: String(kv.main),
    version: String(kv.version),
    value: kv.value,
    lease: kv.lease.toString(),
  }
}
