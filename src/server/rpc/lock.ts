// This module implements the Lock service, a server-side lock for clients that have no lock
// implementation of their own. The key layout is the same as in etcd's client libraries, so both
// kinds of lock exclude each other. The module also exports the queue of keys and the in-process
// client that the Election service uses.

import { GeneralError } from '../../platform/operating-error.js'
import { ifAbsent } from '../../protocol/etcd/comparisons.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import {
  LockRequest,
  LockResponse,
  UnlockRequest,
  UnlockResponse,
} from '../../protocol/etcd/gen/lock.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { type Handler, type ServerCall, toRpcError } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { WatchEvent } from '../../storage/mvcc/watch-event.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { WatchStream } from '../../storage/mvcc/watch-stream.js'
import { permissionLostError } from './access.js'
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
  const client = createLocalClient(methods, call)
  const lease = await ensureSessionLease(client, requestedLease)
  const entry = await enqueue(client, { name, lease, value: Buffer.alloc(0) })
  const { key, revision } = entry
  if (entry.owner === undefined || entry.owner.create_revision === revision) {
    return LockResponse.encode({ header: entry.header, key }).finish()
  }
  try {
    await waitForTurn(client, hub, { name, revision, signal: call.signal })
  } catch (error) {
    // The caller no longer waits for the lock, so delete its key to avoid blocking later waiters.
    await client.deleteRange({ key })
    throw error
  }
  const { kvs, header } = await client.range({ key })
  if (kvs.length === 0) throw new GeneralError('mutex: session is expired')
  return LockResponse.encode({ header, key }).finish()
}

async function unlock(methods: HandlerMap, { data, call }: UnaryRequest): Promise<Uint8Array> {
  const { key } = UnlockRequest.decode(data)
  const { header } = await createLocalClient(methods, call).deleteRange({ key })
  return UnlockResponse.encode({ header }).finish()
}

// Locks and elections share the following algorithm. The keys under one prefix form a queue,
// ordered by creation revision. The owner of the first key holds the lock or is the leader, and
// every other client waits until all keys before its own are gone. Each key is attached to its
// owner's lease and is deleted with it. For example, with a lock named L:
//
//     key (name/lease ID)   creation revision   state
//     L/1a2b                7                   holds the lock
//     L/77                  9                   waits for L/1a2b
//     L/3c                  12                  waits for L/77, then checks again for older keys

/** The TTL of etcd's own sessions. It is long enough for the client to take over the keep-alive. */
const sessionTtlSeconds = '60'

/**
 * Returns `lease` if the client provided one. Otherwise it grants a new lease, which the client
 * must keep alive.
 */
export async function ensureSessionLease(client: LocalClient, lease: string): Promise<string> {
  if (lease !== '0') return lease
  return (await client.leaseGrant({ TTL: sessionTtlSeconds })).ID
}

/** Returns the key range that covers everything under `name/`. */
export function queueRange(name: Buffer): { key: Buffer; range_end: Buffer } {
  return {
    key: Buffer.concat([name, Buffer.from('/')]),
    range_end: Buffer.concat([name, Buffer.from('0')]),
  }
}

const queueKey = (name: Buffer, lease: string): Buffer =>
  Buffer.concat([name, Buffer.from(`/${hexId(lease)}`)])

interface QueueEntry {
  key: Buffer
  /**
   * The revision at which the key was created, either now or by an earlier call with the same
   * lease.
   */
  revision: string
  header: rpc.ResponseHeader | undefined
  /** The key-value if the key already existed, or undefined if it was just created. */
  existingKv: KeyValue | undefined
  /** The first key-value in the queue. */
  owner: KeyValue | undefined
}

/** Adds a key for `lease` to the queue, or finds the key that the lease already has there. */
export async function enqueue(
  client: LocalClient,
  { name, lease, value }: { name: Buffer; lease: string; value: Buffer },
): Promise<QueueEntry> {
  const key = queueKey(name, lease)
  const getOwner = { request_range: { ...queueRange(name), ...oldestFirst } }
  const { header, succeeded, responses } = await client.txn({
    compare: [ifAbsent(key)],
    success: [{ request_put: { key, value, lease } }, getOwner],
    failure: [{ request_range: { key } }, getOwner],
  })
  const existingKv = succeeded ? undefined : responses[0]?.response_range?.kvs[0]
  const revision = existingKv?.create_revision ?? header?.revision ?? '0'
  return { key, revision, header, existingKv, owner: responses[1]?.response_range?.kvs[0] }
}

/** The range options that select only the key with the lowest creation revision. */
export const oldestFirst = {
  sort_order: rpc.RangeRequest_SortOrder.ASCEND,
  sort_target: rpc.RangeRequest_SortTarget.CREATE,
  limit: '1',
} as const

/**
 * Waits until the queue has no key older than `revision`.
 * @throws if `signal` is aborted
 */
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

/**
 * Yields the events of a key or a range, starting at the revision `from`.
 * @throws if `signal` is aborted
 */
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
      if (notice?.canceled) throw new GeneralError('lost watcher waiting for delete')
      yield* events
    }
    signal.throwIfAborted()
  } finally {
    signal.removeEventListener('abort', close)
    stream.close()
  }
}

/**
 * An in-process client with which one service calls another on behalf of a remote client. It uses
 * the same handlers and the same token as the remote client, so it has exactly that client's
 * permissions.
 */
export type LocalClient = ReturnType<typeof createLocalClient>

/** The RPC handlers, by full method path. */
export type HandlerMap = ReadonlyMap<string, Handler>

/** Returns a `LocalClient` that acts on behalf of the client of `call`. */
export function createLocalClient(methods: HandlerMap, call: ServerCall) {
  const method =
    <Request, Response>(
      name: string,
      request: rpc.MessageFns<Request>,
      response: rpc.MessageFns<Response>,
    ) =>
    async (fields: rpc.DeepPartial<Request>): Promise<Response> => {
      const path = `/etcdserverpb.${name}`
      const handler = methods.get(path)
      if (handler?.kind !== 'unary')
        throw new Error(`internal error: ${path} is not a unary method`)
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

/** Copies the fields of a call explicitly, because they are getters, which a spread would miss. */
const copyCallFields = ({ metadata, signal, peer }: ServerCall) => ({ metadata, signal, peer })

/**
 * Converts any error into one with the status Unknown and the same text. As in etcd, the Lock and
 * Election services are clients of the other services, and pass on only the text of their errors.
 * `permissionLostError` keeps its status, so that the client resumes.
 */
export async function withUnknownStatus<T>(result: Promise<T>): Promise<T> {
  try {
    return await result
  } catch (thrown) {
    if (thrown === permissionLostError) throw thrown
    throw new RpcError(Status.unknown, toRpcError(thrown).details, { cause: thrown })
  }
}
