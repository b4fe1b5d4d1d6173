// connection.ts: a connection to a cluster as commands see it: the services, the streams, and
// nothing of endpoints, TLS, tokens or retries; and what it takes to make one.
import type { LookupFunction } from 'node:net'
import type { Clock } from '../platform/clock.js'
import type { Random } from '../platform/random.js'
import type {
  DeepPartial,
  LeaseKeepAliveResponse,
  RangeRequest,
  SnapshotResponse,
  WatchCreateRequest,
  WatchResponse,
} from '../protocol/etcd/gen/rpc.js'
import type { Change } from '../protocol/etcd/key-value-view.js'
import type { Channel, TlsOptions } from '../protocol/grpc/client/channel.js'
import type { CallOptions, SharedLogin } from './calls.js'
import type { ChangeStream, ChangeStreamOptions } from './change-stream.js'
import type {
  AuthClient,
  ClusterClient,
  KvClient,
  LeaseClient,
  MaintenanceClient,
} from './codecs.js'
import type { Guard, GuardRules } from './guard.js'
import type { LeaseExpiry } from './lease-expiry.js'
import type { PastOptions, PastSpan } from './past-events.js'
import type { StreamedOptions } from './server-stream.js'
import type { Environment } from './system-authorities.js'

/** Where a connection leads to, as whom, and its limits. */
export interface ConnectOptions {
  /** As typed: host:port, or a URL of scheme http, https, unix or unixs. At least one. */
  endpoints: readonly string[]
  /**
   * For many calls: after the first few they go to all endpoints that answer, in turn. Else the
   * first that answers gets them all, until it goes away.
   */
  isSpread?: boolean
  /**
   * Calls end at once when no endpoint has ever answered and none will: a wrong scheme, a refused
   * certificate, a port of something else. Else they wait for somebody to mend it.
   */
  givesUp?: boolean
  /** Bounds the authentication and nothing else; 0: no bound. */
  dialTimeoutMs: number
  /** Ping interval while a call is under way; raised to 10 s; 0: no pings. */
  keepaliveTimeMs: number
  keepaliveTimeoutMs: number
  /** 0: 2 MiB. */
  maxSendBytes: number
  /** 0: 2147483647. */
  maxReceiveBytes: number
  tls: TlsSettings
  user?: { name: string; password: string } | undefined
  /** A ready-made token; `user` is then ignored. */
  token?: string | undefined
  /** What may not be asked of this cluster. */
  guard?: GuardRules | undefined
}

/** PEM file names as given; undefined: the flag was not given. */
export interface TlsSettings {
  cert?: string | undefined
  key?: string | undefined
  cacert?: string | undefined
  insecureSkipVerify: boolean
  /** False: TLS even for an endpoint without scheme. */
  insecureTransport: boolean
  /** The name to check in the server's certificate instead of the endpoint's host. */
  serverName?: string | undefined
}

export interface ConnectDeps {
  clock: Clock
  random: Random
  /** Variables may name the machine's authorities: SSL_CERT_FILE, SSL_CERT_DIR. */
  env?: Environment | undefined
  /** Stands in for the machine's way from a host name to an address. */
  lookup?: LookupFunction | undefined
  /** The same for all connections to a cluster as one user, which then log in once. */
  sharedLogin?: SharedLogin | undefined
  /** For programs that outlive a certificate: see tls.ts. */
  createTlsReloader?: (tls: TlsSettings, first: TlsOptions) => () => TlsOptions
  /** Stands between the connection and its channel, to see what is sent. */
  wrapChannel?: ((channel: Channel) => Channel) | undefined
  /** Aborts every call and stream of the connection. */
  signal?: AbortSignal | undefined
}

/** Which keys to watch, and from when on. */
export type WatchCreate = Partial<Omit<WatchCreateRequest, 'watch_id'>> & { key: Buffer }

/**
 * The answers of one watch, in order, none lost and none twice, whatever happens to the
 * connection. Answers are: created (the first, once), events, progress (no events). A cancel by
 * the server is the last answer, `canceled` set, and ends the iteration.
 */
export interface Watch extends AsyncIterable<WatchResponse> {
  /** Asks the server for a progress answer; resolves when the request was handed over. */
  requestProgress(): Promise<void>
}

export interface WatchOptions {
  signal?: AbortSignal | undefined
  /**
   * Goes on when the cluster has a leader again. Without this a watch that has had no leader for a
   * while is cancelled by the server, as one of etcdctl.
   */
  waitsForLeader?: boolean
  /**
   * Called when the watch goes on behind this revision, on another connection: a cluster that was
   * restored meanwhile has another history there.
   */
  onResume?: ((revision: bigint) => void) | undefined
  /** Events are then LateEvents (api/watch-answer.ts), for whoever takes them by the thousand. */
  decodesLate?: boolean
}

/** The services of etcd as typed messages, and its streams as async iterables. */
export interface Connection {
  readonly kv: KvClient
  readonly lease: LeaseClient
  readonly cluster: ClusterClient
  readonly maintenance: MaintenanceClient
  readonly auth: AuthClient
  /** The undecoded RangeResponse, for answers too large to decode at once. */
  rangeRaw(request: DeepPartial<RangeRequest>, options?: CallOptions): Promise<Buffer>
  /** The same for many small ranges in one call, which servers limit, or refuse when full. */
  manyRanges(
    requests: readonly DeepPartial<RangeRequest>[],
    options?: CallOptions,
  ): Promise<Buffer[]>
  /**
   * The same in pieces, as they come. Each is an undecoded RangeResponse; all of them one after the
   * other are one, too. Servers know it from 3.7 on.
   */
  rangeStream(request: DeepPartial<RangeRequest>, options?: CallOptions): AsyncIterable<Buffer>
  watch(create: WatchCreate, options?: WatchOptions): Watch
  /** The events of a range between two revisions that are both past. */
  pastEvents(
    span: PastSpan,
    options?: PastOptions,
  ): AsyncGenerator<readonly Change[], void, undefined>
  /** Every change of every key, on one connection and for as long as that lasts. */
  changeStream(options: ChangeStreamOptions): Promise<ChangeStream>
  /**
   * Renews a lease now and then every third of its TTL, and yields each answer. Ends when the
   * server says that the lease is gone, or when its time is over, and for no other reason.
   */
  keepAlive(leaseId: string, options?: KeepAliveOptions): AsyncIterable<LeaseKeepAliveResponse>
  snapshot(options?: StreamedOptions): AsyncIterable<SnapshotResponse>
  readonly clock: Clock
  /** Why no endpoint could be reached, for a person. */
  readonly lastConnectError: Error | undefined
  /** Looks at every request. Who plans many writes asks before the first. */
  readonly guard?: Guard | undefined
  /** Ends all calls and snapshots with an error, and watches and renewals without one. */
  close(): Promise<void>
}

export interface KeepAliveOptions {
  signal?: AbortSignal | undefined
  /** One request, one answer, and the error if there is none. */
  once?: boolean | undefined
  /** Of that one request. */
  deadlineMs?: number | undefined
  /**
   * What is left of the lease, if that is known: the first answer may take as long. Else it may
   * take as long as the authentication, and a second.
   */
  ttlSeconds?: number | undefined
  /** The same from whoever made the lease. It goes on with each renewal. */
  life?: LeaseExpiry | undefined
}
