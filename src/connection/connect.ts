// This module creates a `Connection`. `connect` waits for the network only if there is a user to
// authenticate. Otherwise the first call waits, up to its deadline, for an endpoint to respond.
// Code that only some commands need (TLS files, tokens, streams, message codecs) is loaded lazily.
import {
  AuthClient,
  ClusterClient,
  type ICallable,
  KVClient,
  LeaseClient,
  MaintenanceClient,
} from 'etcd3/lib/rpc.js'
import { errorMessage } from '../platform/error-message.js'
import { Secret } from '../platform/secret.js'
import type { ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { isValidFieldValue } from '../protocol/grpc/h2/field.js'
import { createAbilities } from './abilities.js'
import { FixedTokenSource } from './auth/fixed-token-source.js'
import { LoginWithheldError, withholdsLogin } from './auth/plain-text-login.js'
import type { TokenSource } from './auth/token-source.js'
import { Caller } from './calls.js'
import { createChannel, type OpenedChannel } from './channel/channel.js'
import { Transport } from './channel/transport.js'
import { encodeRangeRequest } from './codecs/kv.js'
import { type ExecuteDeps, type MethodCodec, withEnumNumbers } from './codecs/method-codec.js'
import { findMethodCodec, loadMethodCodec } from './codecs.js'
import type { ConnectDeps, Connection, ConnectOptions, Watch } from './connection.js'
import type { CallOptions, Calls } from './contracts/calls.js'
import type { Guard } from './contracts/guard.js'
import { ConnectionError } from './errors.js'
import type { LeaseKeeper } from './lease/lease-keep-alive.js'
import type { SeenRevision } from './seen-revision.js'
import type { StreamPool } from './watch/stream/stream-pool.js'

export type * from './connection.js'

/**
 * Creates a connection. Throws a ConnectionError in the cases in which etcdctl exits before its
 * first call.
 */
export async function connect(given: ConnectOptions, deps: ConnectDeps): Promise<Connection> {
  const isWithheld = withholdsLogin(given)
  const options = isWithheld ? { ...given, user: undefined, token: undefined } : given
  const createTokenSource = await loadTokenSource(options, deps)
  const channel = await createChannel(options, deps)
  const transport = new Transport(channel, deps)
  const unguardedCalls = new Caller({
    ...deps,
    transport,
    tokens: createTokenSource(transport),
    createNoLoginError: isWithheld ? () => new LoginWithheldError(options.endpoints) : undefined,
  })
  const { guard, calls } = await applyGuard(unguardedCalls, options)
  const { dialTimeoutMs, tls, user } = options
  const { seenRevision } = deps
  const settings = { dialTimeoutMs, tls, guard, seenRevision, userName: user?.name }
  const connection = createConnection(calls, channel, settings)
  if (deps.logsInLazily) return connection
  try {
    const deadlineMs = dialTimeoutMs > 0 ? dialTimeoutMs : undefined
    await connection.login({ deadlineMs, signal: options.loginSignal })
  } catch (error) {
    await connection.close()
    throw error
  }
  return connection
}

/** Removes the line end that a token from a file has. It must be valid in a header. */
function normalizeToken(token: Secret): Secret {
  const text = token.reveal().trim()
  if (isValidFieldValue(text)) return new Secret(text)
  const message = 'the auth token has a line break or another character that tokens never contain'
  throw new EtcdError('invalidAuthToken', { message })
}

async function loadTokenSource(
  { user, token, endpoints, isPinned = false }: ConnectOptions,
  { clock, sharedLogin: shared = {} }: ConnectDeps,
): Promise<(transport: Transport) => TokenSource> {
  // An empty password counts as none: etcdctl then continues unauthenticated.
  if (token || !user?.name || user.password.isEmpty) {
    const text = token && normalizeToken(token)
    return (transport) => new FixedTokenSource(transport, text)
  }
  const { LoginTokenSource } = await import('./auth/login-token-source.js')
  return (transport) =>
    new LoginTokenSource(transport, { user, clock, shared, endpoints, isPinned })
}

async function applyGuard(
  calls: Calls,
  { guards = [] }: ConnectOptions,
): Promise<{ calls: Calls; guard?: Guard }> {
  if (guards.length === 0) return { calls }
  const { withGuard, createGuard } = await import('./guard.js')
  const guard = createGuard(guards)
  return { calls: withGuard(calls, guard), guard }
}

interface ConnectionSettings {
  dialTimeoutMs: number
  tls: ConnectOptions['tls']
  guard: Guard | undefined
  seenRevision: SeenRevision | undefined
  userName: string | undefined
}

function createConnection(
  calls: Calls,
  { channel, server, endpointCount, getStreamLimit }: OpenedChannel,
  { dialTimeoutMs, tls, guard, seenRevision, userName }: ConnectionSettings,
): Connection {
  const callable = createCallable(calls, seenRevision)
  // Service clients are created on access, because a command uses few of them. The cast is needed
  // because `Connection` declares them with tsctl's message types instead of etcd3's.
  const client = (Client: new (on: ICallable<never>) => unknown) => new Client(callable) as never
  const getDisconnectCount = () => channel?.disconnectCount ?? 0
  let pool: StreamPool | undefined
  let keeper: LeaseKeeper | undefined
  const connection: Connection = {
    tls,
    guard,
    userName,
    abilities: createAbilities(server, calls),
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
    async login(options = {}) {
      try {
        await calls.login(options)
      } catch (error) {
        // A ConnectionError, such as one for an invalid TLS file that was not read until the dial,
        // already has the right message and exit code.
        if (error instanceof ConnectionError) throw error
        throw new ConnectionError(errorMessage(error), { cause: error })
      }
    },
    get token() {
      return calls.getToken()
    },
    checkToken: (options) =>
      calls.checkToken(options).catch((error: unknown) => {
        throw calls.convertError(error)
      }),
    async rangeRaw(request, options) {
      return calls.unary(methodPath('KV', 'range'), encodeRangeRequest(request), 'read', options)
    },
    async manyRanges(requests, options) {
      return (await import('./server-stream.js')).manyRanges(calls, requests, options)
    },
    async *rangeStream(range, options) {
      const { streamRange } = await import('./server-stream.js')
      yield* streamRange(calls, { range, endpointCount }, options)
    },
    watch(create, options) {
      const disconnectCount = options?.disconnectCount ?? getDisconnectCount()
      return createLazyWatch(async () => {
        const { StreamPool, WatchSession } = await import('./watch/live/watch-session.js')
        pool ??= new StreamPool({ calls, getDisconnectCount })
        return new WatchSession({ pool, connection, disconnectCount }, create, options)
      })
    },
    async *pastEvents(span, options) {
      const { pastEvents } = await import('./watch/past/past-events.js')
      yield* pastEvents(calls, span, options)
    },
    async changeStream(options) {
      return (await import('./watch/change-stream.js')).openChangeStream(calls, options)
    },
    async *keepAlive(leaseId, { once, ...options } = {}) {
      if (once) {
        const { renewLeaseOnce } = await import('./lease/renew-once.js')
        yield await renewLeaseOnce(calls, leaseId, options)
        return
      }
      const { LeaseKeeper } = await import('./lease/lease-keep-alive.js')
      keeper ??= new LeaseKeeper({
        calls,
        dialTimeoutMs,
        getStreamLimit,
        getConnectError: () => channel?.lastConnectError,
      })
      yield* keeper.keepAlive(leaseId, options)
    },
    async *snapshot(options) {
      const { streamSnapshot } = await import('./server-stream.js')
      yield* streamSnapshot(calls, endpointCount, options)
    },
    clock: calls.clock,
    get disconnectCount() {
      return getDisconnectCount()
    },
    get lastConnectError() {
      return channel?.lastConnectError
    },
    get roundTripMs() {
      return channel?.roundTripMs
    },
    get lastStreamFailure() {
      return calls.getLastStreamFailure()
    },
    async close() {
      calls.close()
      await channel?.close()
    },
  }
  return connection
}

/** Returns a watch whose implementation is loaded on first use. */
function createLazyWatch(load: () => Promise<Watch>): Watch {
  let loading: Promise<Watch> | undefined
  let loaded: Watch | undefined
  const watch = () => {
    loading ??= load()
    return loading
  }
  return {
    async *[Symbol.asyncIterator]() {
      loaded = await watch()
      yield* loaded
    },
    takeEvents: () => loaded?.takeEvents?.(),
    requestProgress: async () => (await watch()).requestProgress(),
    fetchServerBugs: async () => (await watch()).fetchServerBugs?.(),
  }
}

/**
 * Returns the transport for the RPC clients of the npm package etcd3, which `Connection` uses as
 * its service clients. A client passes a service, a method and a message in etcd3's shape (64-bit
 * numbers as decimal strings, bytes as Buffers). The transport encodes and sends the message and
 * decodes the response. etcd3's own transport is never loaded.
 */
function createCallable(calls: Calls, seenRevision: SeenRevision | undefined): ICallable<never> {
  async function send<T>(
    { service, method, codec }: { service: string; method: string; codec: MethodCodec },
    message: unknown,
    options: CallOptions | undefined,
  ): Promise<T> {
    const bytes = codec.request.encode(message).finish()
    const effect = codec.effect === 'write' && options?.isRepeatable ? 'repeatable' : codec.effect
    const revisionAtRequest = isLinearizable(service, message) ? seenRevision?.value : 0
    const responseBytes = await calls.unary(methodPath(service, method), bytes, effect, options)
    // The codec was selected by the method, whose declared response type is T.
    const decoded = codec.response.decode(responseBytes) as T & { header?: ResponseHeader }
    if (decoded.header) seenRevision?.record(Number(decoded.header.revision), revisionAtRequest)
    return decoded
  }
  const createExecuteDeps = (service: string): ExecuteDeps => ({
    clock: calls.clock,
    random: calls.random,
    async send(method, request, options) {
      const codec = await loadMethodCodec(service, method)
      return send({ service, method, codec }, codec.request.fromPartial(request), options)
    },
  })
  return {
    async exec<T>(service: string, method: string, message: unknown, options?: object): Promise<T> {
      const codec = findMethodCodec(service, method) ?? (await loadMethodCodec(service, method))
      const normalized = codec.enums ? withEnumNumbers(message, codec.enums) : message
      const request = codec.request.fromPartial(normalized ?? {})
      // Callers pass our CallOptions, although etcd3's declarations name those of another library.
      const callOptions = options as CallOptions | undefined
      if (codec.execute === undefined) return send({ service, method, codec }, request, callOptions)
      return (await codec.execute(request, callOptions ?? {}, createExecuteDeps(service))) as T
    },
    withConnection() {
      throw new TypeError('this method opens a stream; use watch(), lease() or saveSnapshot()')
    },
    markFailed() {},
    callOptionsFactory: undefined,
  }
}

/** Returns whether the response to a request reflects every write that was completed before it. */
const isLinearizable = (service: string, message: unknown): boolean =>
  service === 'KV' && (message as { serializable?: boolean } | undefined)?.serializable !== true

/**
 * Returns the gRPC path of a method. For example, ('KV', 'deleteRange') becomes
 * /etcdserverpb.KV/DeleteRange.
 */
const methodPath = (service: string, method: string): string =>
  `/etcdserverpb.${service}/${method.charAt(0).toUpperCase()}${method.slice(1)}`
