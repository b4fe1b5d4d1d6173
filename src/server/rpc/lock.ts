// lock.ts: the Lock service: a lock that lives in the server, for clients that have no recipe of
// their own. The layout of the keys is that of etcd's clients, so that both exclude each other.
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import {
  LockRequest,
  LockResponse,
  UnlockRequest,
  UnlockResponse,
} from '../../protocol/etcd/gen/lock.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { type Handler, type ServerCall, toRpcError } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { WatchEvent } from '../../storage/mvcc/watch-event.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { WatchStream } from '../../storage/mvcc/watch-stream.js'
import { type MethodTable, service, unary } from './handlers.js'
import type { ServiceDeps } from './service-deps.js'

export function lockService({ hub }: Pick<ServiceDeps, 'hub'>, methods: HandlerMap): MethodTable {
  return service('v3lockpb.Lock', {
    Lock: unary((data, call) => withUnknownStatus(lock(hub, methods, { data, call }))),
    Unlock: unary((data, call) => withUnknownStatus(unlock(methods, { data, call }))),
  })
}

interface UnaryRequest {
  data: Buffer
  call: ServerCall
}

async function lock(hub: ServiceDeps['hub'], methods: HandlerMap, { data, call }: UnaryRequest) {
  const { name, lease: requestedLease } = LockRequest.decode(data)
  const client = localClientFor(methods, call)
  const lease = await sessionLease(client, requestedLease)
  const entry = await enqueue(client, { name, lease, value: Buffer.alloc(0) })
  const { key, revision } = entry
  if (entry.owner === undefined || entry.owner.create_revision === revision) {
    return LockResponse.encode({ header: entry.header, key }).finish()
  }
  try {
    await waitForTurn(client, hub, { name, revision, signal: call.signal })
  } catch (error) {
    // Nobody waits for the lock any more, so nobody must wait behind it.
    await client.deleteRange({ key })
    throw error
  }
  const { kvs, header } = await client.range({ key })
  if (kvs.length === 0) throw new Error('mutex: session is expired')
  return LockResponse.encode({ header, key }).finish()
}

async function unlock(methods: HandlerMap, { data, call }: UnaryRequest): Promise<Uint8Array> {
  const { key } = UnlockRequest.decode(data)
  const { header } = await localClientFor(methods, call).deleteRange({ key })
  return UnlockResponse.encode({ header }).finish()
}

// The recipe that locks and elections share: a queue of keys under one prefix, in the
// order of their creation. Who stands first has the lock, or leads; everybody else waits until all
// keys in front of theirs are gone. Each key hangs on the lease of its owner and goes with it.
//
//     L/1a2b  created at 7   the owner
//     L/77    created at 9   waits for L/1a2b
//     L/3c    created at 12  waits for L/77, then looks again for what is older than 12

/** As etcd's own sessions: long enough for a client to take over its keep-alive. */
const sessionTtlSeconds = '60'

/** The lease that was given, or a new one, which nobody keeps alive but the client. */
export async function sessionLease(client: LocalClient, lease: string): Promise<string> {
  if (lease !== '0') return lease
  return (await client.leaseGrant({ TTL: sessionTtlSeconds })).ID
}

/** Everything under `name/`. */
export function queueRange(name: Buffer): { key: Buffer; range_end: Buffer } {
  return {
    key: Buffer.concat([name, Buffer.from('/')]),
    range_end: Buffer.concat([name, Buffer.from('0')]),
  }
}

/** `name/` and the lease in hexadecimal, as Go prints a signed number. */
function queueKey(name: Buffer, lease: string): Buffer {
  const id = BigInt(lease)
  const hex = id < 0n ? `-${(-id).toString(16)}` : id.toString(16)
  return Buffer.concat([name, Buffer.from(`/${hex}`)])
}

interface QueueEntry {
  key: Buffer
  /** At which the key was created, now or by an earlier call with the same lease. */
  revision: string
  header: rpc.ResponseHeader | undefined
  /** The key as it was found; undefined: it is new. */
  existingKv: KeyValue | undefined
  /** The first in the queue. */
  owner: KeyValue | undefined
}

/** Takes a place in the queue, or finds the one that the lease already has. */
export async function enqueue(
  client: LocalClient,
  { name, lease, value }: { name: Buffer; lease: string; value: Buffer },
): Promise<QueueEntry> {
  const key = queueKey(name, lease)
  const getOwner = { request_range: { ...queueRange(name), ...oldestFirst } }
  const { header, succeeded, responses } = await client.txn({
    compare: [{ key, target: 1, result: 0, create_revision: '0' }],
    success: [{ request_put: { key, value, lease } }, getOwner],
    failure: [{ request_range: { key } }, getOwner],
  })
  const existingKv = succeeded ? undefined : responses[0]?.response_range?.kvs[0]
  const revision = existingKv?.create_revision ?? header?.revision ?? '0'
  return { key, revision, header, existingKv, owner: responses[1]?.response_range?.kvs[0] }
}

export const oldestFirst = {
  sort_order: rpc.RangeRequest_SortOrder.ASCEND,
  sort_target: rpc.RangeRequest_SortTarget.CREATE,
  limit: '1',
} as const

/** Waits until no key of the queue is older than `revision`. @throws when the signal aborts */
export async function waitForTurn(
  client: LocalClient,
  hub: WatchHub,
  { name, revision, signal }: { name: Buffer; revision: string; signal: AbortSignal },
): Promise<void> {
  const predecessorQuery = {
    ...queueRange(name),
    sort_order: rpc.RangeRequest_SortOrder.DESCEND,
    sort_target: rpc.RangeRequest_SortTarget.CREATE,
    limit: '1',
    max_create_revision: String(Number(revision) - 1),
  }
  for (;;) {
    const { kvs, header } = await client.range(predecessorQuery)
    const predecessor = kvs[0]
    if (predecessor === undefined) return
    const from = Number(header?.revision ?? 0)
    for await (const { type } of watchEvents(hub, { key: predecessor.key, from, signal })) {
      if (type === 'delete') break
    }
  }
}

/** What happens to a key, or in a range, from a revision on. @throws when the signal aborts */
export async function* watchEvents(
  hub: WatchHub,
  range: { key: Buffer; end?: Buffer; from: number; signal: AbortSignal },
): AsyncGenerator<WatchEvent, void, void> {
  const { key, end, from: startRevision, signal } = range
  const stream = new WatchStream(hub)
  const close = () => stream.close()
  signal.addEventListener('abort', close, { once: true })
  try {
    signal.throwIfAborted()
    stream.create({ key, end, startRevision })
    for await (const { events, notice } of stream) {
      if (notice?.canceled) throw new Error('lost watcher waiting for delete')
      yield* events
    }
    signal.throwIfAborted()
  } finally {
    signal.removeEventListener('abort', close)
    stream.close()
  }
}

/**
 * How one service of a member uses another, for a client: through the same handlers that the client
 * itself would reach, with the client's own token, so that it may do neither more nor less than it
 * could do alone.
 */
export type LocalClient = ReturnType<typeof localClientFor>

export type HandlerMap = ReadonlyMap<string, Handler>

/** Speaks for the client of `call`. */
export function localClientFor(methods: HandlerMap, call: ServerCall) {
  const method =
    <Request, Response>(
      name: string,
      request: rpc.MessageFns<Request>,
      response: rpc.MessageFns<Response>,
    ) =>
    async (fields: rpc.DeepPartial<Request>): Promise<Response> => {
      const path = `/etcdserverpb.${name}`
      const handler = methods.get(path)
      if (handler?.kind !== 'unary') throw new Error(`${path} is no unary method`)
      const bytes = Buffer.from(request.encode(request.fromPartial(fields)).finish())
      const responseBytes = await handler.handle(bytes, { ...copyCallFields(call), path })
      return response.decode(Buffer.from(responseBytes))
    }
  return {
    range: method('KV/Range', rpc.RangeRequest, rpc.RangeResponse),
    deleteRange: method('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse),
    txn: method('KV/Txn', rpc.TxnRequest, rpc.TxnResponse),
    leaseGrant: method('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse),
  }
}

/** A call's fields are looked up when asked for, so they cannot be spread. */
const copyCallFields = ({ metadata, signal, peer }: ServerCall) => ({ metadata, signal, peer })

/** These services are clients of the others, and pass on what they hear as a text of no code. */
export async function withUnknownStatus<T>(result: Promise<T>): Promise<T> {
  try {
    return await result
  } catch (thrown) {
    throw new RpcError(Status.unknown, toRpcError(thrown).details, { cause: thrown })
  }
}
