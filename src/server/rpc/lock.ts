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
import { type Handler, rpcErrorOf, type ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { WatchEvent } from '../../storage/mvcc/watch-event.js'
import type { WatchHub } from '../../storage/mvcc/watch-hub.js'
import { WatchStream } from '../../storage/mvcc/watch-stream.js'
import { type MethodTable, service, unary } from './handlers.js'
import type { ServiceParts } from './parts.js'

export function lockService({ hub }: Pick<ServiceParts, 'hub'>, methods: Methods): MethodTable {
  return service('v3lockpb.Lock', {
    Lock: unary((data, call) => asUnknown(lock(hub, methods, { data, call }))),
    Unlock: unary((data, call) => asUnknown(unlock(methods, { data, call }))),
  })
}

interface Asked {
  data: Buffer
  call: ServerCall
}

async function lock(hub: ServiceParts['hub'], methods: Methods, { data, call }: Asked) {
  const { name, lease: given } = LockRequest.decode(data)
  const caller = callerFor(methods, call)
  const lease = await sessionLease(caller, given)
  const claimed = await claim(caller, { name, lease, value: Buffer.alloc(0) })
  const { key, revision } = claimed
  if (claimed.owner === undefined || claimed.owner.create_revision === revision) {
    return LockResponse.encode({ header: claimed.header, key }).finish()
  }
  try {
    await waitForTurn(caller, hub, { name, revision, signal: call.signal })
  } catch (error) {
    // Nobody waits for the lock any more, so nobody must wait behind it.
    await caller.deleteRange({ key })
    throw error
  }
  const { kvs, header } = await caller.range({ key })
  if (kvs.length === 0) throw new Error('mutex: session is expired')
  return LockResponse.encode({ header, key }).finish()
}

async function unlock(methods: Methods, { data, call }: Asked): Promise<Uint8Array> {
  const { key } = UnlockRequest.decode(data)
  const { header } = await callerFor(methods, call).deleteRange({ key })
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
export async function sessionLease(caller: Caller, lease: string): Promise<string> {
  if (lease !== '0') return lease
  return (await caller.leaseGrant({ TTL: sessionTtlSeconds })).ID
}

/** Everything under `name/`. */
export function queueOf(name: Buffer): { key: Buffer; range_end: Buffer } {
  return {
    key: Buffer.concat([name, Buffer.from('/')]),
    range_end: Buffer.concat([name, Buffer.from('0')]),
  }
}

/** `name/` and the lease in hexadecimal, as Go prints a signed number. */
function claimKey(name: Buffer, lease: string): Buffer {
  const id = BigInt(lease)
  const hex = id < 0n ? `-${(-id).toString(16)}` : id.toString(16)
  return Buffer.concat([name, Buffer.from(`/${hex}`)])
}

interface Claim {
  key: Buffer
  /** At which the key was created, now or by an earlier call with the same lease. */
  revision: string
  header: rpc.ResponseHeader | undefined
  /** The key as it was found; undefined: it is new. */
  found: KeyValue | undefined
  /** The first in the queue. */
  owner: KeyValue | undefined
}

/** Takes a place in the queue, or finds the one that the lease already has. */
export async function claim(
  caller: Caller,
  { name, lease, value }: { name: Buffer; lease: string; value: Buffer },
): Promise<Claim> {
  const key = claimKey(name, lease)
  const first = { request_range: { ...queueOf(name), ...oldestFirst } }
  const { header, succeeded, responses } = await caller.txn({
    compare: [{ key, target: 1, result: 0, create_revision: '0' }],
    success: [{ request_put: { key, value, lease } }, first],
    failure: [{ request_range: { key } }, first],
  })
  const found = succeeded ? undefined : responses[0]?.response_range?.kvs[0]
  const revision = found?.create_revision ?? header?.revision ?? '0'
  return { key, revision, header, found, owner: responses[1]?.response_range?.kvs[0] }
}

export const oldestFirst = {
  sort_order: rpc.RangeRequest_SortOrder.ASCEND,
  sort_target: rpc.RangeRequest_SortTarget.CREATE,
  limit: '1',
} as const

/** Waits until no key of the queue is older than `revision`. @throws when the signal aborts */
export async function waitForTurn(
  caller: Caller,
  hub: WatchHub,
  { name, revision, signal }: { name: Buffer; revision: string; signal: AbortSignal },
): Promise<void> {
  const older = {
    ...queueOf(name),
    sort_order: rpc.RangeRequest_SortOrder.DESCEND,
    sort_target: rpc.RangeRequest_SortTarget.CREATE,
    limit: '1',
    max_create_revision: String(Number(revision) - 1),
  }
  for (;;) {
    const { kvs, header } = await caller.range(older)
    const last = kvs[0]
    if (last === undefined) return
    const from = Number(header?.revision ?? 0)
    for await (const { type } of changes(hub, { key: last.key, from, signal })) {
      if (type === 'delete') break
    }
  }
}

/** What happens to a key, or in a range, from a revision on. @throws when the signal aborts */
export async function* changes(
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
export type Caller = ReturnType<typeof callerFor>

export type Methods = ReadonlyMap<string, Handler>

/** Speaks for the client of `call`. */
export function callerFor(methods: Methods, call: ServerCall) {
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
      const answer = await handler.handle(bytes, { ...borrowed(call), path })
      return response.decode(Buffer.from(answer))
    }
  return {
    range: method('KV/Range', rpc.RangeRequest, rpc.RangeResponse),
    deleteRange: method('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse),
    txn: method('KV/Txn', rpc.TxnRequest, rpc.TxnResponse),
    leaseGrant: method('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse),
  }
}

/** A call's fields are looked up when asked for, so they cannot be spread. */
const borrowed = ({ metadata, signal, peer }: ServerCall) => ({ metadata, signal, peer })

/** These services are clients of the others, and pass on what they hear as a text of no code. */
export async function asUnknown<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer
  } catch (thrown) {
    throw new RpcError(Status.unknown, rpcErrorOf(thrown).details, { cause: thrown })
  }
}
