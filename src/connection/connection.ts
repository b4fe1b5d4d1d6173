// This module declares `Connection`, the interface through which commands use a cluster, and the
// options for creating one. It offers etcd's services and streams, and hides endpoints, TLS, tokens
// and retries.
import type { LookupFunction } from 'node:net'
import type { Random } from '../platform/random.js'
import type { Secret } from '../platform/secret.js'
import type { Clock } from '../platform/time/clock.js'
import type {
  DeepPartial,
  LeaseKeepAliveResponse,
  RangeRequest,
  SnapshotResponse,
  WatchCreateRequest,
  WatchResponse,
} from '../protocol/etcd/gen/rpc.js'
import type { Change } from '../protocol/etcd/key-value-view.js'
import type { Channel, DialingChannel } from '../protocol/grpc/client/channel.js'
import type {
  AuthClient,
  ClusterClient,
  KvClient,
  LeaseClient,
  MaintenanceClient,
} from './codecs.js'
import type { Abilities } from './contracts/abilities.js'
import type { CallOptions, RecoveredFailure, StreamedOptions } from './contracts/calls.js'
import type { Guard, GuardRules } from './contracts/guard.js'
import type { SharedLogin } from './contracts/shared-login.js'
import type {
  Baseline,
  ChangeStream,
  ChangeStreamOptions,
  PastOptions,
  PastSpan,
  ServerBugs,
} from './contracts/watch.js'
import type { LeaseExpiry } from './lease/lease-expiry.js'
import type { SeenRevision } from './seen-revision.js'

/** The endpoints, credentials and limits of a connection. */
export interface ConnectOptions {
  /** At least one endpoint: host:port, or a URL with the scheme http, https, unix or unixs. */
  endpoints: readonly string[]
  /**
   * Distributes calls round-robin over all responsive endpoints, after the first few calls.
   * Otherwise the first endpoint that responds gets all calls until it fails.
   */
  isSpread?: boolean
  /**
   * Fails calls after the first network connection has been lost, instead of opening another, which
   * a load balancer could lead to another member.
   * @internal
   */
  isPinned?: boolean
  /**
   * Fails calls immediately if no endpoint has ever responded and all have a permanent problem,
   * such as a wrong scheme, a rejected certificate or a port that is not etcd. Otherwise calls wait
   * until their deadline.
   */
  givesUp?: boolean
  /**
   * The timeout of the first login, or 0 for none. Despite its name, it does not limit dialing.
   * Each call waits for that, and for any later login, until its own deadline.
   */
  dialTimeoutMs: number
  /** @internal Ends the first login before `dialTimeoutMs`. */
  loginSignal?: AbortSignal | undefined
  /**
   * The interval between pings while a call is in progress. Values below 10 s are raised to 10 s,
   * and 0 disables pings.
   */
  keepaliveTimeMs: number
  /** How long to wait for the response to a ping before the network connection counts as broken. */
  keepaliveTimeoutMs: number
  /** The maximum size of a request. 0 or less selects the default of 2 MiB. */
  maxSendBytes: number
  /** The maximum size of a response. 0 or less selects the default of 2,147,483,647 bytes. */
  maxReceiveBytes: number
  tls: TlsSettings
  /** The proxy that carries all connections, except those to Unix sockets. */
  proxy?: ForwardProxy | undefined
  user?: { name: string; password: Secret } | undefined
  /** An existing auth token. If it is set, `user` is ignored. */
  token?: Secret | undefined
  /**
   * The endpoints for which `user` or `token` was given, if they use TLS. Other endpoints then get
   * the login only through TLS or a Unix socket.
   * @internal
   */
  loginEndpoints?: readonly string[] | undefined
  /**
   * Restrictions that the client enforces before sending a request: read-only access and protected
   * keys.
   */
  guards?: readonly GuardRules[] | undefined
}

/**
 * TLS settings, which correspond to etcdctl's flags. `cert`, `key` and `cacert` are paths of PEM
 * files, or PEM text.
 */
export interface TlsSettings {
  cert?: string | undefined
  key?: string | undefined
  cacert?: string | undefined
  insecureSkipVerify: boolean
  /** If false, TLS is used even for endpoints without a scheme. */
  insecureTransport: boolean
  /** The name to check in the server's certificate, and to send as `:authority`. */
  serverName?: string | undefined
  /** Whether `serverName` is a discovery domain, which etcdctl does not send as `:authority`. */
  isServerNameDiscovered?: boolean | undefined
}

export interface ConnectDeps {
  clock: Clock
  random: Random
  /**
   * Environment variables, of which SSL_CERT_FILE and SSL_CERT_DIR select the system's certificate
   * authorities.
   */
  env?: Environment | undefined
  /** Replaces the system's DNS lookup. */
  lookup?: LookupFunction | undefined
  /** Shared by the connections of one user, so that they log in only once for each cluster. */
  sharedLogin?: SharedLogin | undefined
  /** Leaves the first login to the first call, instead of logging in while connecting. */
  logsInLazily?: boolean
  /** Receives the revision of each response of the service clients. */
  seenRevision?: SeenRevision
  /** @internal Receives each error of a call or stream, before its caller does. */
  onError?: ((error: unknown) => void) | undefined
  /** Wraps the channel, for example to observe the calls. */
  wrapChannel?: ((channel: DialingChannel) => Channel) | undefined
  /** Cancels every call and stream of the connection when aborted. */
  signal?: AbortSignal | undefined
}

/** The request that creates a watch: its keys, start revision and options. */
export type WatchCreate = Partial<Omit<WatchCreateRequest, 'watch_id'>> & { key: Buffer }

/**
 * The responses of one watch, delivered in order and exactly once, even across reconnects. The
 * first response has `created` set; later ones carry events, or none if they are progress
 * notifications. If the server cancels the watch, or the cluster was restored from a backup, the
 * last response has `canceled` set and the iteration ends.
 */
export interface Watch extends AsyncIterable<WatchResponse> {
  /**
   * Requests a progress notification. Resolves when the request has been queued, not when the
   * notification arrives.
   */
  requestProgress(): Promise<void>
  /**
   * Takes the response that the iterator would yield next, if it has already been received and has
   * events. It may be called only between two steps of the iterator.
   * @internal
   */
  takeEvents?(): WatchResponse | undefined
  /** @internal Returns the bugs of the watch's member, or undefined while it is not running. */
  fetchServerBugs?(): Promise<ServerBugs | undefined>
}

export interface WatchOptions {
  signal?: AbortSignal | undefined
  /**
   * Resumes the watch when the cluster has a leader again. Otherwise the watch ends with a
   * `canceled` response after some time without a leader, as etcdctl's does.
   */
  waitsForLeader?: boolean
  /**
   * What the consumer has read before the watch. It helps to detect a restore, and on old versions
   * of etcd a compaction at the start revision. Set it whenever the watch follows a read.
   */
  baseline?: Baseline | undefined
  /** @internal The connection's `disconnectCount` when `baseline` was valid. Default: now. */
  disconnectCount?: number | undefined
  /** @internal Adds the events of the revision before the start to a baseline without any keys. */
  samplesStart?: boolean
  /**
   * Called when the watch resumes on a new stream and has found no evidence of a restore, with the
   * revision up to which it has delivered all events.
   */
  onResume?: ((revision: bigint) => void) | undefined
  /** Called when a stream has ended and the watch is about to open another one. */
  onInterrupt?: ((cause: unknown) => void) | undefined
  /** Called for each response of the running watch, including those that are not delivered. */
  onResponse?: (() => void) | undefined
  /** Withholds a requested progress notification if the server may have sent it too early. */
  needsExactProgress?: boolean
  /** The longest interval between the watch's own progress requests. Default: one minute. */
  maxProgressIntervalMs?: number
  /**
   * Decodes events lazily, as `LazyEvent` objects, which is faster for consumers that process
   * thousands of them.
   */
  decodesLate?: boolean
}

/**
 * A connection to an etcd cluster, with its services as typed messages and its streams as async
 * iterables. The members that are marked as internal serve tsctl's own commands, and programs
 * should not use them.
 */
export interface Connection {
  readonly kv: KvClient
  readonly lease: LeaseClient
  readonly cluster: ClusterClient
  readonly maintenance: MaintenanceClient
  readonly auth: AuthClient
  /**
   * What the server supports. A single request needs no check, because it is adapted or refused by
   * itself. An operation of several requests checks before its first write.
   * @internal
   */
  readonly abilities: Abilities
  /** @internal The number of network connections that were lost, as all are in a restore. */
  readonly disconnectCount: number
  /**
   * Logs in now, unless there is no user or already a token. Calls do this by themselves. Throws a
   * ConnectionError if it fails.
   */
  login(options?: Pick<CallOptions, 'deadlineMs' | 'signal' | 'isLongLived'>): Promise<void>
  /**
   * The token that calls send. It is undefined before the login, and if authentication is disabled.
   * @internal
   */
  readonly token: Secret | undefined
  /**
   * Throws the error for an invalid token if the server leaves the requests with
   * `ConnectOptions.token` unanswered. Calls without a deadline do this by themselves.
   * @internal
   */
  checkToken(options: { timeoutMs: number }): Promise<void>
  /**
   * Returns the encoded RangeResponse, for responses that are too large to decode at once.
   * @internal Programs use `kv.range()`.
   */
  rangeRaw(request: DeepPartial<RangeRequest>, options?: CallOptions): Promise<Buffer>
  /**
   * Reads many small ranges in one transaction and returns their encoded RangeResponses. Servers
   * limit the number of ranges, and may reject the call when the database is full.
   * @internal Programs use `kv.txn()`.
   */
  manyRanges(
    requests: readonly DeepPartial<RangeRequest>[],
    options?: CallOptions,
  ): Promise<Buffer[]>
  /**
   * Streams a range in chunks. Each chunk is an encoded RangeResponse, and so is their
   * concatenation. Requires etcd 3.7 or later.
   * @internal Programs use `Etcd.list()`.
   */
  rangeStream(request: DeepPartial<RangeRequest>, options?: CallOptions): AsyncIterable<Buffer>
  watch(create: WatchCreate, options?: WatchOptions): Watch
  /**
   * Yields the events of a key range between two past revisions.
   * @internal Programs use `watch()` with a start revision.
   */
  pastEvents(
    span: PastSpan,
    options?: PastOptions,
  ): AsyncGenerator<readonly Change[], void, undefined>
  /**
   * Opens a stream of every change to every key. Unlike `watch`, it does not reconnect: it fails
   * when its network connection breaks.
   * @internal Programs use `watch()`.
   */
  changeStream(options: ChangeStreamOptions): Promise<ChangeStream>
  /**
   * Renews a lease immediately and then every third of its TTL, yielding each response. It survives
   * outages, and ends when the server reports that the lease is gone or the TTL passes without a
   * renewal.
   */
  keepAlive(leaseId: string, options?: KeepAliveOptions): AsyncIterable<LeaseKeepAliveResponse>
  snapshot(options?: StreamedOptions): AsyncIterable<SnapshotResponse>
  /**
   * The clock of the connection's timers.
   * @internal
   */
  readonly clock: Clock
  /**
   * The TLS settings, which show whether the client has a certificate.
   * @internal
   */
  readonly tls: TlsSettings
  /** @internal The user who logs in with a password, if any. */
  readonly userName?: string | undefined
  /**
   * The error of the last failed attempt to reach an endpoint, if any, for use in messages.
   * @internal
   */
  readonly lastConnectError: Error | undefined
  /**
   * The network's round-trip time to the endpoint that was reached last. It is known after the
   * first response, and costs no request.
   * @internal
   */
  readonly roundTripMs?: number | undefined
  /** @internal The last failure after which a watch or a keep-alive opened a new stream. */
  readonly lastStreamFailure?: RecoveredFailure | undefined
  /**
   * The guard that checks every request against the rules in `ConnectOptions.guards`, if there are
   * any. Callers that plan many writes can consult it before the first one.
   * @internal
   */
  readonly guard?: Guard | undefined
  /**
   * Closes the connection. Calls and snapshots in progress fail; watches and keep-alives end
   * without an error.
   */
  close(): Promise<void>
}

export interface KeepAliveOptions {
  signal?: AbortSignal | undefined
  /** Renews the lease only once, and throws if that fails. */
  once?: boolean | undefined
  /** The time limit of the single renewal, if `once` is set. */
  deadlineMs?: number | undefined
  /**
   * The remaining TTL, if known, which limits the wait for the first response. Otherwise the limit
   * is `dialTimeoutMs` plus one second.
   */
  ttlSeconds?: number | undefined
  /**
   * The tracker of the lease's expiry, if the caller created one when it granted the lease. It then
   * determines when the lease counts as lost, instead of `ttlSeconds`. Each renewal extends it.
   */
  life?: LeaseExpiry | undefined
  /**
   * How long the server has to confirm the lease after the wall clock has jumped past its TTL, as
   * it does when the machine sleeps. It does not apply with `life`. Default: one second.
   * @internal
   */
  confirmationTimeoutMs?: number | undefined
  /**
   * Called if the renewals end because none has succeeded for a TTL. The lease may still exist.
   * @internal
   */
  onUnconfirmedEnd?: (() => void) | undefined
  /**
   * Called if the renewals end because the server no longer has the lease.
   * @internal
   */
  onLeaseGone?: (() => void) | undefined
  /** Called with the error of each renewal that will be retried, unless a new login cures it. */
  onError?: ((error: unknown) => void) | undefined
}

export interface ForwardProxy {
  readonly protocol: 'socks5' | 'http'
  /** A name, or an IP address without brackets. */
  readonly host: string
  readonly port: number
  readonly login: { readonly user: string; readonly password: Secret } | undefined
  /** The URL without the login, for messages. */
  readonly name: string
  readonly urlWithoutPassword: string
  /** The URL with `***` for the password. */
  readonly maskedUrl: string
}

export type Environment = Readonly<Record<string, string | undefined>>
