// connect.ts: makes a connection. No socket is dialled by it unless there is a user to
// authenticate: the first call does, and waits for one endpoint to answer until its own deadline.
// What only some commands need (TLS files, tokens, streams, the messages of each service) is
// loaded when it is used.
import {
  AuthClient,
  ClusterClient,
  type ICallable,
  KVClient,
  LeaseClient,
  MaintenanceClient,
} from 'etcd3/lib/rpc.js'
import { type CallOptions, type Calls, createCalls } from './calls.js'
import { createChannel, type OpenedChannel } from './channel.js'
import type * as Codecs from './codecs.js'
import type { ConnectDeps, Connection, ConnectOptions, Watch } from './connection.js'
import { ConnectionError } from './errors.js'
import type { Guard } from './guard.js'

export type * from './connection.js'

/** Fails with a ConnectionError where etcdctl exits before its first call. */
export async function connect(options: ConnectOptions, deps: ConnectDeps): Promise<Connection> {
  const channel = await createChannel(options, deps)
  const { user } = options
  const token = options.token || undefined
  const unguarded = createCalls({
    ...channel,
    clock: deps.clock,
    random: deps.random,
    signal: deps.signal,
    token,
    // An empty password is no password: etcdctl then goes on as nobody.
    user: token === undefined && user?.name && user.password ? user : undefined,
    sharedLogin: deps.sharedLogin,
    dialTimeoutMs: options.dialTimeoutMs,
  })
  const { guard, calls } = await applyGuard(unguarded, options)
  const connection = createConnection(calls, channel, { ...options, guard })
  try {
    await calls.login()
  } catch (error) {
    await connection.close()
    if (error instanceof ConnectionError) throw error // about files that were read only now
    throw new ConnectionError((error as Error).message, { cause: error })
  }
  return connection
}

async function applyGuard(
  calls: Calls,
  { guard: rules }: ConnectOptions,
): Promise<{ calls: Calls; guard?: Guard }> {
  if (rules === undefined) return { calls }
  const { withGuard, createGuard } = await import('./guard.js')
  const guard = createGuard(rules)
  return { calls: withGuard(calls, guard), guard }
}

function createConnection(
  calls: Calls,
  { channel, endpointCount }: OpenedChannel,
  { dialTimeoutMs, guard }: Pick<ConnectOptions, 'dialTimeoutMs'> & { guard: Guard | undefined },
): Connection {
  const callable = createCallable(calls)
  // Each when it is asked for, for few are. codecs.ts says which types they have here.
  const client = (Client: new (on: ICallable<never>) => unknown) => new Client(callable) as never
  return {
    guard,
    get kv() {
      return client(KVClient)
    },
    get lease() {
      return client(LeaseClient)
    },
    get cluster() {
      return client(ClusterClient)
    },
    get maintenance() {
      return client(MaintenanceClient)
    },
    get auth() {
      return client(AuthClient)
    },
    async rangeRaw(request, options) {
      const bytes = (await import('./codecs.js')).encodeRangeRequest(request)
      return calls.unary(methodPath('KV', 'range'), bytes, 'read', options)
    },
    async manyRanges(requests, options) {
      return (await import('./server-stream.js')).manyRanges(calls, requests, options)
    },
    async *rangeStream(range, options) {
      const { streamRange } = await import('./server-stream.js')
      yield* streamRange(calls, { range, endpointCount }, options)
    },
    watch: (create, options) =>
      lazyWatch(async () =>
        (await import('./watch-stream.js')).createWatch(calls, create, options),
      ),
    async *pastEvents(span, options) {
      const { pastEvents } = await import('./past-events.js')
      yield* pastEvents(calls, span, options)
    },
    async changeStream(options) {
      return (await import('./change-stream.js')).openChangeStream(calls, options)
    },
    async *keepAlive(leaseId, { once, ...options } = {}) {
      const { keepLeaseAlive, renewLeaseOnce } = await import('./lease-keep-alive.js')
      if (once) yield await renewLeaseOnce(calls, leaseId, options)
      else yield* keepLeaseAlive(calls, leaseId, { ...options, dialTimeoutMs })
    },
    async *snapshot(options) {
      const { streamSnapshot } = await import('./server-stream.js')
      yield* streamSnapshot(calls, endpointCount, options)
    },
    clock: calls.clock,
    get lastConnectError() {
      return channel?.lastConnectError
    },
    async close() {
      calls.close()
      await channel?.close()
    },
  }
}

/** A watch whose code is loaded when it is first iterated. */
function lazyWatch(load: () => Promise<Watch>): Watch {
  let loading: Promise<Watch> | undefined
  const watch = () => {
    loading ??= load()
    return loading
  }
  return {
    async *[Symbol.asyncIterator]() {
      yield* await watch()
    },
    requestProgress: async () => (await watch()).requestProgress(),
  }
}

/**
 * What etcd3's RPC clients run on here. A client says which method of which service and gives a
 * message in etcd3's shape (64-bit numbers as decimal strings, Buffers); we encode, send and
 * decode. etcd3's own transport is never loaded.
 */
function createCallable(calls: Calls): ICallable<never> {
  let codecs: typeof Codecs | undefined
  return {
    async exec<T>(service: string, method: string, message: unknown, options?: object): Promise<T> {
      codecs ??= await import('./codecs.js')
      const { request, response, effect, enums } = codecs.methodCodec(service, method)
      const normalized = enums ? codecs.withEnumNumbers(message, enums) : message
      const bytes = request.encode(request.fromPartial(normalized ?? {})).finish()
      // Callers know these options; etcd3's declarations name another library's.
      const callOptions = options as CallOptions | undefined
      const actualEffect = effect === 'write' && callOptions?.isRepeatable ? 'repeatable' : effect
      const responseBytes = await calls.unary(
        methodPath(service, method),
        bytes,
        actualEffect,
        callOptions,
      )
      // The codec was chosen by the method, whose type says what it answers.
      return response.decode(responseBytes) as T
    },
    withConnection() {
      throw new Error('streams are opened by watch(), keepAlive() and snapshot() of the connection')
    },
    markFailed() {},
    callOptionsFactory: undefined,
  }
}

/** KV and deleteRange → /etcdserverpb.KV/DeleteRange */
const methodPath = (service: string, method: string): string =>
  `/etcdserverpb.${service}/${method.charAt(0).toUpperCase()}${method.slice(1)}`
