// client-port.ts: where clients come in: gRPC, plain HTTP and the JSON gateway on each of
// --listen-client-urls, or gRPC alone where --listen-client-http-urls names places for the rest;
// and Prometheus, on --listen-metrics-urls.

import type { Clock } from '../platform/clock.js'
import { type HttpListener, type HttpService, listenHttp } from '../protocol/grpc/server/http1.js'
import {
  type GrpcServer,
  type Handler,
  type ListenAt,
  newGrpcServer,
  type OpenCounts,
  type ServerKeepalive,
  type ServerTls,
} from '../protocol/grpc/server/server.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import {
  ConfigError,
  type ListenAddress,
  listenAddress,
  requestOverheadBytes,
  type ServerConfig,
} from './config.js'
import { type HttpParts, handleHttp, handleMetrics, takeUpgrade } from './http/handler.js'
import { CallMetrics } from './metrics/calls.js'
import { registerMember } from './metrics/member.js'
import type { Metrics, Sample } from './metrics/registry.js'
import type { ServiceParts } from './rpc/parts.js'
import { services } from './rpc/services.js'

/** What a program that embeds the server puts around it. */
export interface Surroundings {
  /** Stands in front of the handler of each method. */
  wrap?(path: string, handler: Handler): Handler
  /** Time of connections and deadlines, when it is not the member's. */
  networkClock?: Clock
  /** How long calls under way may take to end when the server stops. */
  stopGraceMs?: number
  /** In the place of the files that the configuration names. */
  tls?: ServerTls
  /** Gives up the start: a member may wait for a leader for ever. */
  signal?: AbortSignal
  /** The port does not keep the process alive. */
  isBackground?: boolean
}

const stopGraceMsDefault = 500

/** What etcd's gateway says last to a client that is told of events, when its server has gone. */
const serverStops = new RpcError(Status.unavailable, 'error reading from server: EOF')

/** As etcd, which takes zero for what its library does by default, not for never. */
function keepalive(config: ServerConfig): ServerKeepalive {
  const { grpcKeepaliveMinTimeMs: min, grpcKeepaliveIntervalMs: interval } = config
  const { grpcKeepaliveTimeoutMs: timeout } = config
  const isSet = interval > 0 && timeout > 0
  return {
    minTimeMs: min > 0 ? min : 5 * 60 * 1000,
    permitWithoutStream: false,
    timeMs: isSet ? interval : 2 * 60 * 60 * 1000,
    timeoutMs: isSet ? timeout : 20_000,
  }
}

export class ClientPort {
  /** The methods as they are, without what was put around them. */
  readonly methods: ReadonlyMap<string, Handler>
  readonly #service: ServiceParts
  readonly #isBackground: boolean
  readonly #grpc: GrpcServer
  readonly #http: HttpParts
  readonly #httpListeners: HttpListener[] = []
  readonly #served: { address: string; traffic: string; isTls: boolean }[] = []
  readonly #stopGraceMs: number
  readonly #stopping = new AbortController()

  constructor(service: ServiceParts, metrics: Metrics, around: Surroundings) {
    const { config, log } = service
    const clock = around.networkClock ?? service.clock
    const isExtensive = config.metrics === 'extensive'
    const calls = new CallMetrics(metrics, service, { isExtensive })
    registerMember(metrics, service)
    const { wrap = (_path, handler) => handler } = around
    this.methods = services(service)
    const handlers = new Map(
      [...this.methods].map(([path, handler]) => {
        return [path, calls.counted(path, wrap(path, handler))] as const
      }),
    )
    this.#service = service
    this.#isBackground = around.isBackground ?? false
    this.#stopGraceMs = around.stopGraceMs ?? stopGraceMsDefault
    const parts = {
      service,
      handlers,
      metrics,
      clock,
      stopping: this.#stopping.signal,
    }
    this.#http = { ...parts, ...healthMetrics(metrics) }
    const isHttpApart = config.listenClientHttpUrls.length > 0
    this.#grpc = newGrpcServer({
      handlers,
      ...(!isHttpApart && {
        http1: (request, response) => handleHttp(this.#http, request, response),
        upgrade: (request, socket, head) => takeUpgrade(this.#http, request, socket, head),
      }),
      receiveMaxBytes: config.maxRequestBytes + requestOverheadBytes,
      maxConcurrentStreams: config.maxConcurrentStreams,
      keepalive: keepalive(config),
      log,
      clock,
    })
  }

  /** The URLs listened on. Port 0 takes a free port; the URL returned names it. */
  async listen(tls: ServerTls | undefined): Promise<string[]> {
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = this.#service.config
    const endpoints: string[] = []
    const shared = listenClientUrls.find((url) => listenClientHttpUrls.includes(url))
    if (shared !== undefined) {
      const flags = '--listen-client-urls and --listen-client-http-urls'
      throw new ConfigError(`cannot bind both ${flags} on the same url ${shared}`)
    }
    for (const address of addresses(listenClientUrls)) {
      const flag = '--listen-client-urls'
      const { port } = await named(flag, this.#grpc.listen(listenAt(address, flag, tls)))
      endpoints.push(...address.urls.map((url) => url.replace(/:0\/?$/, `:${port}`)))
      this.#note(address, port, listenClientHttpUrls.length > 0 ? 'grpc' : 'grpc+http')
    }
    for (const address of addresses(listenClientHttpUrls)) {
      const port = await this.#listenHttp('--listen-client-http-urls', address, tls, {
        onRequest: handleHttp.bind(undefined, this.#http),
        http1: { onUpgrade: takeUpgrade.bind(undefined, this.#http) },
      })
      this.#note(address, port, 'http')
    }
    for (const address of addresses(listenMetricsUrls)) {
      await this.#listenHttp('--listen-metrics-urls', address, tls, {
        onRequest: handleMetrics.bind(undefined, this.#http),
      })
    }
    if (this.#isBackground) {
      for (const listener of [this.#grpc, ...this.#httpListeners]) listener.unref()
    }
    return endpoints
  }

  get open(): OpenCounts {
    return this.#grpc.open
  }

  /** What etcd says last when it starts, and start scripts wait for. */
  tellAddresses(): void {
    for (const { address, traffic, isTls } of this.#served) {
      const msg = isTls
        ? 'serving client traffic securely'
        : 'serving client traffic insecurely; this is strongly discouraged!'
      this.#service.log.info(msg, { traffic, address })
    }
  }

  /** Breaks every connection; clients may come again at once. */
  dropConnections(): void {
    this.#grpc.cutConnections()
    for (const listener of this.#httpListeners) listener.cut()
  }

  async close(): Promise<void> {
    this.#stopping.abort(serverStops)
    const closing = this.#httpListeners.map((listener) => listener.close(this.#stopGraceMs))
    await Promise.all([this.#grpc.close(this.#stopGraceMs), ...closing])
  }

  #note({ at, isTls, isPlain }: Address, port: number, traffic: string): void {
    const address = 'path' in at ? at.path : `${at.host}:${port}`
    if (isPlain) this.#served.push({ address, traffic, isTls: false })
    if (isTls) this.#served.push({ address, traffic, isTls: true })
  }

  async #listenHttp(
    flag: string,
    address: Address,
    tls: ServerTls | undefined,
    service: Omit<HttpService, 'clock' | 'log'>,
  ): Promise<number> {
    const { log } = this.#service
    const { clock } = this.#http
    const where = listenAt(address, flag, tls)
    const listener = await named(flag, listenHttp(where, { ...service, clock, log }))
    this.#httpListeners.push(listener)
    log.info('serving http', { flag, urls: address.urls, port: listener.port })
    return listener.port
  }
}

/** A port that is taken is a mistake in the flag. @throws ConfigError */
async function named<T>(flag: string, listening: Promise<T>): Promise<T> {
  try {
    return await listening
  } catch (error) {
    throw new ConfigError(`${flag}: ${(error as Error).message}`, { cause: error })
  }
}

/** What the health checks gave last, and how often they gave what. */
function healthMetrics(metrics: Metrics): Pick<HttpParts, 'noteCheck' | 'noteHealth'> {
  const healths = { good: 0, bad: 0 }
  metrics.read({
    etcd_server_health_success: () => healths.good,
    etcd_server_health_failures: () => healths.bad,
  })
  const last = new Map<string, Sample>()
  const counts = new Map<string, Sample>()
  metrics.read({
    etcd_server_healthcheck: () => last.values(),
    etcd_server_healthchecks_total: () => counts.values(),
  })
  const noteCheck: HttpParts['noteCheck'] = ({ type, name, isGood }) => {
    const status = isGood ? 'success' : 'error'
    const key = `${type} ${name} ${status}`
    last.set(`${type} ${name}`, [{ type, name }, Number(isGood)])
    counts.set(key, [{ type, name, status }, (counts.get(key)?.[1] ?? 0) + 1])
  }
  return { noteCheck, noteHealth: (isGood) => void healths[isGood ? 'good' : 'bad']++ }
}

/** Where URLs lead that have an address in common: http and https may share a port. */
interface Address {
  at: ListenAddress['at']
  urls: readonly string[]
  isTls: boolean
  isPlain: boolean
}

function addresses(urls: readonly string[]): Address[] {
  const found = new Map<string, Address>()
  for (const url of urls) {
    const { at, isTls } = listenAddress(url)
    // Each URL with port 0 gets a port of its own.
    const key = 'port' in at && at.port === 0 ? `${found.size}` : JSON.stringify(at)
    const before = found.get(key)
    found.set(key, {
      at,
      urls: [...(before?.urls ?? []), url],
      isTls: isTls || before?.isTls === true,
      isPlain: !isTls || before?.isPlain === true,
    })
  }
  return [...found.values()]
}

/** As etcd says it. */
const metricsNeed =
  'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url'

/** @throws ConfigError */
function listenAt(address: Address, flag: string, tls: ServerTls | undefined): ListenAt {
  const { at, urls, isTls, isPlain } = address
  if (!isTls) return at
  if (tls !== undefined) return { ...at, tls, isPlainToo: isPlain }
  const url = urls.find((each) => listenAddress(each).isTls)
  const need =
    flag === '--listen-metrics-urls' ? metricsNeed : 'TLS needs --cert-file and --key-file'
  throw new ConfigError(`${flag}: ${need}, or --auto-tls: ${url}`)
}
