// `CallMetrics` wraps every gRPC handler to count and time calls, messages and their outcomes for
// Prometheus.

import type { Clock } from '../../platform/time/clock.js'
import { methods as schemas } from '../../protocol/etcd/gen/schema.js'
import { messagePrefixBytes } from '../../protocol/grpc/message-framing.js'
import { type Handler, type ServerStream, toRpcError } from '../../protocol/grpc/server/server.js'
import { statusName, statusNames } from '../../protocol/grpc/status.js'
import { inspectMessages, overrideStream, streaming, unary } from '../rpc/handlers.js'
import type { ServiceDeps } from '../rpc/service-deps.js'
import type { SlowRequests } from '../slow-requests.js'
import { diskBuckets } from './member-stats.js'
import {
  Counter,
  callBuckets,
  exponentialBuckets,
  Histogram,
  type HistogramName,
  type Labels,
  type MetricsRegistry,
  type Sample,
} from './registry.js'

interface MethodMetrics {
  readonly path: string
  readonly labels: Labels
  readonly isUnary: boolean
  started: number
  received: number
  sent: number
  succeeded: number
  /** The number of failed calls by gRPC status name. */
  readonly failed: Map<string, number>
  /** The call durations, recorded only with --metrics=extensive. */
  readonly seconds: Histogram | undefined
  /**
   * The request type and durations for the request duration metric, or undefined if that metric
   * does not cover the method.
   */
  readonly request: { type: string; success: Histogram; failure: Histogram } | undefined
  /**
   * The call durations, for long-running methods that have their own metric with larger buckets.
   */
  readonly longSeconds: Histogram | undefined
}

export class CallMetrics {
  readonly #clock: Clock
  readonly #slowRequests: Pick<SlowRequests, 'callThresholdMs' | 'onCall'>
  readonly #isExtensive: boolean
  readonly #byPath = new Map<string, MethodMetrics>()
  /** The call counts by client API version, in order of first appearance. */
  readonly #callsByVersion = {
    unary: new Map<string, Counter>(),
    stream: new Map<string, Counter>(),
  }
  #receivedBytes = 0
  #sentBytes = 0

  constructor(
    metrics: MetricsRegistry,
    { clock, slow }: Pick<ServiceDeps, 'clock' | 'slow'>,
    { isExtensive }: { isExtensive: boolean },
  ) {
    this.#clock = clock
    this.#slowRequests = slow
    this.#isExtensive = isExtensive
    this.#register(metrics)
    this.#registerStore(metrics)
    if (isExtensive) {
      metrics.register({
        grpc_server_handling_seconds: () =>
          this.#allMethods().flatMap(({ labels, seconds }) =>
            seconds ? [[labels, seconds] as const] : [],
          ),
      })
    }
  }

  /** Returns a handler that calls `handler` and records metrics for the method at `path`. */
  instrument(path: string, handler: Handler): Handler {
    const method = createMethodMetrics(path, { isExtensive: this.#isExtensive })
    this.#byPath.set(path, method)
    return handler.kind === 'unary'
      ? this.#instrumentUnary(method, handler)
      : this.#instrumentStream(method, handler)
  }

  #instrumentUnary(
    method: MethodMetrics,
    { handle }: Extract<Handler, { kind: 'unary' }>,
  ): Handler {
    const { path } = method
    const slow = this.#slowRequests
    return unary((request, call) => {
      const startedMs = this.#recordStart(method, call.metadata['client-api-version'])
      this.#recordReceived(method, request.length)
      const finish = (response: Uint8Array): Uint8Array => {
        this.#recordSent(method, response.length)
        const elapsedMs = this.#recordEnd(method, startedMs, 'OK')
        if (elapsedMs > slow.callThresholdMs)
          slow.onCall({ path, peer: call.peer.address, tookMs: elapsedMs, request, response })
        return response
      }
      const fail = (thrown: unknown): never => {
        const { code, details: error } = toRpcError(thrown)
        const elapsedMs = this.#recordEnd(method, startedMs, statusName(code))
        if (elapsedMs > slow.callThresholdMs)
          slow.onCall({ path, peer: call.peer.address, tookMs: elapsedMs, request, error })
        throw thrown
      }
      try {
        const response = handle(request, call)
        return response instanceof Uint8Array ? finish(response) : response.then(finish, fail)
      } catch (thrown) {
        return fail(thrown)
      }
    })
  }

  #instrumentStream(
    method: MethodMetrics,
    { handle }: Extract<Handler, { kind: 'stream' }>,
  ): Handler {
    return streaming(async (stream) => {
      const startedMs = this.#recordStart(method, stream.metadata['client-api-version'])
      try {
        await handle(this.#instrumentMessages(method, stream))
        this.#recordEnd(method, startedMs, 'OK')
      } catch (thrown) {
        this.#recordEnd(method, startedMs, statusName(toRpcError(thrown).code))
        throw thrown
      }
    })
  }

  #instrumentMessages(method: MethodMetrics, stream: ServerStream): ServerStream {
    return overrideStream(stream, {
      write: (...messages) => {
        for (const { length } of messages) this.#recordSent(method, length)
        return stream.write(...messages)
      },
      writeFramed:
        stream.writeFramed &&
        ((messages) => {
          const { bytes, count } = messages
          method.sent += count
          this.#sentBytes += bytes.length - count * messagePrefixBytes
          return stream.writeFramed?.(messages)
        }),
      read: () => inspectMessages(stream, ({ length }) => this.#recordReceived(method, length)),
    })
  }

  #recordStart(method: MethodMetrics, version = 'unknown'): number {
    method.started++
    const clients = this.#callsByVersion[method.isUnary ? 'unary' : 'stream']
    let counter = clients.get(version)
    if (counter === undefined) {
      counter = new Counter()
      clients.set(version, counter)
    }
    counter.value++
    return this.#clock.now()
  }

  /** Records the end of a call and returns its duration in milliseconds. */
  #recordEnd(method: MethodMetrics, startedMs: number, code: string): number {
    if (code === 'OK') method.succeeded++
    else method.failed.set(code, (method.failed.get(code) ?? 0) + 1)
    const elapsedMs = this.#clock.now() - startedMs
    method.seconds?.observe(elapsedMs / 1000)
    method.request?.[code === 'OK' ? 'success' : 'failure'].observe(elapsedMs / 1000)
    method.longSeconds?.observe(elapsedMs / 1000)
    return elapsedMs
  }

  #recordReceived(method: MethodMetrics, bytes: number): void {
    method.received++
    this.#receivedBytes += bytes
  }

  #recordSent(method: MethodMetrics, bytes: number): void {
    method.sent++
    this.#sentBytes += bytes
  }

  #allMethods(): MethodMetrics[] {
    return [...this.#byPath.values()]
  }

  #register(metrics: MetricsRegistry): void {
    const perMethod = (getValue: (method: MethodMetrics) => number) => () =>
      this.#allMethods().map((method): Sample => [method.labels, getValue(method)])
    metrics.register({
      grpc_server_started_total: perMethod(({ started }) => started),
      grpc_server_msg_received_total: perMethod(({ received }) => received),
      grpc_server_msg_sent_total: perMethod(({ sent }) => sent),
      grpc_server_handled_total: () => this.#allMethods().flatMap(handledSamples),
      etcd_network_client_grpc_received_bytes_total: () => this.#receivedBytes,
      etcd_network_client_grpc_sent_bytes_total: () => this.#sentBytes,
      etcd_server_client_requests_total: () => [
        ...clientSamples('unary', this.#callsByVersion.unary),
        ...clientSamples('stream', this.#callsByVersion.stream),
      ],
    })
  }

  *#requestDurations(): Generator<readonly [Labels, Histogram]> {
    for (const { request } of this.#allMethods()) {
      if (request === undefined) continue
      const { type, success, failure } = request
      if (success.count > 0) yield [{ success: 'true', type }, success]
      if (failure.count > 0) yield [{ success: 'false', type }, failure]
    }
  }

  /** Registers the store and lease metrics that are derived from call counts. */
  #registerStore(metrics: MetricsRegistry): void {
    const successCount = (...paths: string[]) => this.#successes(paths)
    metrics.register({
      etcd_mvcc_range_total: () =>
        successCount('/etcdserverpb.KV/Range', '/etcdserverpb.KV/RangeStream'),
      etcd_mvcc_txn_total: () => successCount('/etcdserverpb.KV/Txn'),
      etcd_server_learner_promote_successes: () =>
        successCount('/etcdserverpb.Cluster/MemberPromote'),
      etcd_debugging_mvcc_watch_stream_total: () => this.#activeCalls('/etcdserverpb.Watch/Watch'),
      etcd_server_request_duration_seconds: () => this.#requestDurations(),
      etcd_debugging_lease_renewed_total: () =>
        this.#byPath.get('/etcdserverpb.Lease/LeaseKeepAlive')?.sent ?? 0,
    })
    for (const [path, { name }] of Object.entries(longMethods)) {
      metrics.register({
        [name]: () => {
          const seconds = this.#byPath.get(path)?.longSeconds
          return seconds === undefined ? [] : [[{}, seconds]]
        },
      })
    }
  }

  #activeCalls(path: string): number {
    const method = this.#byPath.get(path)
    return method === undefined
      ? 0
      : method.started - method.succeeded - sum([...method.failed.values()])
  }

  #successes(paths: readonly string[]): number {
    return sum(paths.map((path) => this.#byPath.get(path)?.succeeded))
  }
}

/**
 * The long-running methods, each with the name of its duration histogram and etcd's number of
 * buckets for it. The bucket bounds start at 10 ms and double.
 */
const longMethods: Readonly<Record<string, { name: HistogramName; bucketCount: number }>> = {
  '/etcdserverpb.Maintenance/Hash': {
    name: 'etcd_mvcc_hash_duration_seconds',
    bucketCount: 15,
  },
  '/etcdserverpb.Maintenance/HashKV': {
    name: 'etcd_mvcc_hash_rev_duration_seconds',
    bucketCount: 15,
  },
  '/etcdserverpb.Maintenance/Snapshot': {
    name: 'etcd_disk_backend_snapshot_duration_seconds',
    bucketCount: 17,
  },
}

function createMethodMetrics(
  path: string,
  { isExtensive }: { isExtensive: boolean },
): MethodMetrics {
  const [, service = '', name = ''] = path.split('/')
  const labels = {
    grpc_method: name,
    grpc_service: service,
    grpc_type: schemas[path]?.kind ?? (name === 'Watch' ? 'server_stream' : 'unary'),
  }
  const bucketCount = longMethods[path]?.bucketCount
  const type = requestType(path)
  return {
    path,
    labels,
    isUnary: labels.grpc_type === 'unary',
    started: 0,
    received: 0,
    sent: 0,
    succeeded: 0,
    failed: new Map(),
    seconds: isExtensive ? new Histogram(callBuckets) : undefined,
    request: type === undefined ? undefined : createRequestTimes(type),
    longSeconds:
      bucketCount === undefined ? undefined : new Histogram(exponentialBuckets(0.01, bucketCount)),
  }
}

const createRequestTimes = (type: string) => {
  return { type, success: new Histogram(diskBuckets), failure: new Histogram(diskBuckets) }
}

/**
 * Returns a sample for every status, including those with a count of zero, so that Prometheus's
 * rate() detects the first occurrence.
 */
function handledSamples({ labels, succeeded, failed }: MethodMetrics): Sample[] {
  const countOf = (code: string) => (code === 'OK' ? succeeded : (failed.get(code) ?? 0))
  return statusNames.map((grpc_code) => [{ grpc_code, ...labels }, countOf(grpc_code)])
}

const clientSamples = (type: string, clients: ReadonlyMap<string, Counter>): Sample[] =>
  [...clients].map(([version, { value }]) => [{ client_api_version: version, type }, value])

const sum = (values: readonly (number | undefined)[]): number =>
  values.reduce((total: number, value) => total + (value ?? 0), 0)

const requestTypes: Readonly<Record<string, string>> = {
  '/etcdserverpb.KV/Range': 'Range',
  '/etcdserverpb.KV/Put': 'Put',
  '/etcdserverpb.KV/DeleteRange': 'DeleteRange',
  '/etcdserverpb.KV/Txn': 'Txn',
  '/etcdserverpb.KV/Compact': 'Compaction',
  '/etcdserverpb.Lease/LeaseGrant': 'LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke': 'LeaseRevoke',
  '/etcdserverpb.Maintenance/Alarm': 'Alarm',
  '/etcdserverpb.Auth/Authenticate': 'Authenticate',
}

/**
 * Returns etcd's name for a method's request type in the request duration metric, or undefined if
 * that metric does not cover the method.
 */
function requestType(path: string): string | undefined {
  const [, name = ''] =
    /^\/etcdserverpb\.Auth\/(?:Auth)?(Enable|Disable|User.*|Role.*)$/.exec(path) ?? []
  return name === '' ? requestTypes[path] : `Auth${name}`
}
