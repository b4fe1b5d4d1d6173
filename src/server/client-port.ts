// `ClientPort` serves the client listeners of a member. Each URL in `--listen-client-urls` serves
// gRPC, plain HTTP and the JSON gateway, or only gRPC if `--listen-client-http-urls` names separate
// URLs for HTTP. The URLs in `--listen-metrics-urls` serve Prometheus metrics and health checks.
//
// gRPC, the gateway, and the Lock and Election services, which are clients of KV, share one table
// of methods, so that tokens, limits and errors are the same for all. Before its handler, a request
// passes the call metrics, `EmbedOptions.wrap`, the check that its bytes are well formed, and the
// check of the caller.

import { setMaxListeners } from 'node:events'
import type { Clock } from '../platform/time/clock.js'
import {
  type HttpListener,
  type HttpListenerOptions,
  serveHttp,
} from '../protocol/grpc/server/http1.js'
import {
  createGrpcServer,
  type GrpcServer,
  type Handler,
  type OpenCounts,
  type ServerKeepalive,
  type ServerTls,
} from '../protocol/grpc/server/server.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { BoundPort, BoundPorts } from './bound-ports.js'
import { requestOverheadBytes, type ServerConfig } from './config.js'
import { type HttpDeps, handleHttp, handleMetrics, tryHandleUpgrade } from './http/handler.js'
import { CallMetrics } from './metrics/calls.js'
import { registerMemberMetrics } from './metrics/member.js'
import type { MetricsRegistry, Sample } from './metrics/registry.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import { createServiceHandlers } from './rpc/services.js'

/** Options for a program that embeds the server. */
export interface EmbedOptions {
  /** Wraps the handler of each method, like an interceptor. */
  wrap?(path: string, handler: Handler): Handler
  /** The clock for connections and deadlines, if it differs from the member's clock. */
  networkClock?: Clock
  /** How long open calls, other than writes, may take to finish when the server stops. */
  stopGraceMs?: number
  /** TLS material to use instead of the files that the configuration names. */
  tls?: ServerTls
  /** If true, a port that cannot check certificates gets etcd's warnings instead of an error. */
  allowsPlainPorts?: boolean
  /** Aborts the startup, during which a member may otherwise wait for a leader forever. */
  signal?: AbortSignal
  /** If true, the listeners do not keep the process alive. */
  isBackground?: boolean
}

const stopGraceMsDefault = 500
/** The longest time that a stopping server waits for writes: etcd's default request timeout. */
const stopWaitMsMax = 7_000

/** The last error that etcd's gateway sends to a streaming client when its server has stopped. */
const serverStoppedError = new RpcError(Status.unavailable, 'error reading from server: EOF')

/**
 * Returns the keepalive settings. As in etcd, zero does not disable keepalive but selects the
 * default of Go's gRPC library. If either the interval or the timeout is zero, both get their
 * defaults.
 */
function keepaliveOptions(config: ServerConfig): ServerKeepalive {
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
  /**
   * The RPC handlers by full method path, before `EmbedOptions.wrap` and the call metrics are
   * added.
   */
  readonly methods: ReadonlyMap<string, Handler>
  readonly #service: ServiceDeps
  readonly #grpc: GrpcServer
  readonly #http: HttpDeps
  readonly #httpListeners: HttpListener[] = []
  readonly #stopGraceMs: number
  readonly #stopping = new AbortController()
  readonly #hasMemory = () => this.#service.memory.hasCapacityFor('connections')

  constructor(service: ServiceDeps, metrics: MetricsRegistry, options: EmbedOptions) {
    const { config, log } = service
    const clock = options.networkClock ?? service.clock
    const isExtensive = config.metrics === 'extensive'
    const calls = new CallMetrics(metrics, service, { isExtensive })
    registerMemberMetrics(metrics, service)
    const { wrap = (_path, handler) => handler } = options
    this.methods = createServiceHandlers(service)
    const handlers = new Map(
      [...this.methods].map(([path, handler]) => {
        return [path, calls.instrument(path, wrap(path, handler))] as const
      }),
    )
    this.#service = service
    this.#stopGraceMs = options.stopGraceMs ?? stopGraceMsDefault
    // Each call through the JSON gateway listens to this signal.
    setMaxListeners(0, this.#stopping.signal)
    const httpDeps = {
      service,
      handlers,
      metrics,
      clock,
      stopping: this.#stopping.signal,
    }
    this.#http = { ...httpDeps, ...registerHealthMetrics(metrics) }
    const hasSeparateHttpUrls = config.listenClientHttpUrls.length > 0
    this.#grpc = createGrpcServer({
      handlers,
      ...(!hasSeparateHttpUrls && {
        http1: (request, response) => handleHttp(this.#http, request, response),
        upgrade: (request, socket, head) => tryHandleUpgrade(this.#http, request, socket, head),
      }),
      receiveMaxBytes: config.maxRequestBytes + requestOverheadBytes,
      maxConcurrentStreams: config.maxConcurrentStreams,
      keepalive: keepaliveOptions(config),
      hasMemory: this.#hasMemory,
      log,
      clock,
    })
  }

  /** Serves the client ports, beginning with the connections that have waited on them. */
  serve(ports: BoundPorts): void {
    const http = this.#http
    const { clock } = http
    for (const { listener } of ports.client) this.#grpc.serve(listener)
    this.#serveHttp(ports.http, {
      clock,
      onRequest: handleHttp.bind(undefined, http),
      hasMemory: this.#hasMemory,
      http1: { onUpgrade: tryHandleUpgrade.bind(undefined, http) },
    })
    this.#serveHttp(ports.metrics, { clock, onRequest: handleMetrics.bind(undefined, http) })
  }

  /**
   * Delays gRPC connections until `ready` resolves, as etcd does, so that clients use the other
   * members while this one catches up. They are accepted earlier if no leader appears, because the
   * status and the member list then help to find the cause.
   */
  holdConnectionsUntil(ready: Promise<void>): void {
    const release = this.#grpc.holdConnections()
    const { lost, unsubscribe } = this.#service.leaderless.watch()
    void Promise.race([ready, lost.catch(() => {})]).then(() => {
      unsubscribe()
      release()
    })
  }

  /** The counts of what clients currently have open on the gRPC listeners. */
  get open(): OpenCounts {
    return this.#grpc.openCounts
  }

  /** Closes every connection abruptly. Clients may reconnect immediately. */
  dropConnections(): void {
    this.#grpc.destroyConnections()
    for (const listener of this.#httpListeners) listener.destroyConnections()
  }

  /**
   * Stops accepting calls, and closes the connections after the grace period. Streams such as
   * watches never end by themselves, so that period is short. It is repeated while a write waits
   * for its outcome and there is a leader that can commit it.
   */
  async close(): Promise<void> {
    this.#stopping.abort(serverStoppedError)
    const graceMs = this.#stopGraceMs
    const listeners = [this.#grpc, ...this.#httpListeners]
    if (graceMs === 0) {
      await Promise.all(listeners.map((listener) => listener.close(0)))
      return
    }
    const { proposer, node } = this.#service
    const timer = this.#http.clock.every(graceMs, () => {
      if (proposer.pendingCount === 0 || node.leader === 0n) this.dropConnections()
    })
    const limitMs = Math.max(graceMs, stopWaitMsMax)
    await Promise.all(listeners.map((listener) => listener.close(limitMs)))
    timer.cancel()
  }

  #serveHttp(ports: readonly BoundPort[], options: HttpListenerOptions): void {
    for (const { listener, flag, urls } of ports) {
      this.#httpListeners.push(serveHttp(listener, options))
      this.#service.log.info('serving http', { flag, urls, port: listener.port })
    }
  }
}

/**
 * Registers metrics for the last result of each health check and the count of each result. Returns
 * the functions that record results.
 */
function registerHealthMetrics(
  metrics: MetricsRegistry,
): Pick<HttpDeps, 'noteCheck' | 'noteHealth'> {
  const healthCounts = { good: 0, bad: 0 }
  metrics.register({
    etcd_server_health_success: () => healthCounts.good,
    etcd_server_health_failures: () => healthCounts.bad,
  })
  const lastResults = new Map<string, Sample>()
  const counts = new Map<string, Sample>()
  metrics.register({
    etcd_server_healthcheck: () => lastResults.values(),
    etcd_server_healthchecks_total: () => counts.values(),
  })
  const noteCheck: HttpDeps['noteCheck'] = ({ type, name, isGood }) => {
    const status = isGood ? 'success' : 'error'
    const key = `${type} ${name} ${status}`
    lastResults.set(`${type} ${name}`, [{ type, name }, Number(isGood)])
    counts.set(key, [{ type, name, status }, (counts.get(key)?.[1] ?? 0) + 1])
  }
  return { noteCheck, noteHealth: (isGood) => void healthCounts[isGood ? 'good' : 'bad']++ }
}
