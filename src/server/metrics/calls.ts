// calls.ts: what calls come in and how they end, counted around every handler.

import type { Clock } from '../../platform/clock.js'
import { methods as schemas } from '../../protocol/etcd/gen/schema.js'
import { messageHeadBytes } from '../../protocol/grpc/frame.js'
import { type Handler, rpcErrorOf, type ServerStream } from '../../protocol/grpc/server/server.js'
import { statusName, statusNames } from '../../protocol/grpc/status.js'
import { streaming, streamWith, unary } from '../rpc/handlers.js'
import type { ServiceParts } from '../rpc/parts.js'
import type { SlowRequests } from '../slow-requests.js'
import { diskBuckets } from './figures.js'
import {
  Counter,
  callBuckets,
  exponential,
  Histogram,
  type HistogramName,
  type Labels,
  type Metrics,
  type Sample,
} from './registry.js'

interface Method {
  readonly path: string
  readonly labels: Labels
  readonly isUnary: boolean
  started: number
  received: number
  sent: number
  succeeded: number
  /** By the name of their status. */
  readonly failed: Map<string, number>
  /** With --metrics=extensive. */
  readonly seconds: Histogram | undefined
  /** Of a method whose calls are requests to the store or the log. */
  readonly request: { type: string; success: Histogram; failure: Histogram } | undefined
  /** Of a method that has a family of its own, with longer steps. */
  readonly longSeconds: Histogram | undefined
}

export class CallMetrics {
  readonly #clock: Clock
  readonly #slow: Pick<SlowRequests, 'callMs' | 'onCall'>
  readonly #isExtensive: boolean
  readonly #byPath = new Map<string, Method>()
  /** By version, in the order in which they came. */
  readonly #clients = { unary: new Map<string, Counter>(), stream: new Map<string, Counter>() }
  #receivedBytes = 0
  #sentBytes = 0

  constructor(
    metrics: Metrics,
    { clock, slow }: Pick<ServiceParts, 'clock' | 'slow'>,
    { isExtensive }: { isExtensive: boolean },
  ) {
    this.#clock = clock
    this.#slow = slow
    this.#isExtensive = isExtensive
    this.#register(metrics)
    this.#registerStore(metrics)
    if (isExtensive) {
      metrics.read({
        grpc_server_handling_seconds: () =>
          this.#all().flatMap(({ labels, seconds }) =>
            seconds ? [[labels, seconds] as const] : [],
          ),
      })
    }
  }

  counted(path: string, handler: Handler): Handler {
    const method = newMethod(path, { isExtensive: this.#isExtensive })
    this.#byPath.set(path, method)
    return handler.kind === 'unary'
      ? this.#countedUnary(method, handler)
      : this.#countedStream(method, handler)
  }

  #countedUnary(method: Method, { handle }: Extract<Handler, { kind: 'unary' }>): Handler {
    const { path } = method
    const slow = this.#slow
    return unary((request, call) => {
      const startedMs = this.#begin(method, call.metadata['client-api-version'])
      this.#noteReceived(method, request.length)
      const finish = (answer: Uint8Array): Uint8Array => {
        this.#noteSent(method, answer.length)
        const tookMs = this.#end(method, startedMs, 'OK')
        if (tookMs > slow.callMs)
          slow.onCall({ path, peer: call.peer.address, tookMs, request, answer })
        return answer
      }
      const fail = (thrown: unknown): never => {
        const { code, details: error } = rpcErrorOf(thrown)
        const tookMs = this.#end(method, startedMs, statusName(code))
        if (tookMs > slow.callMs)
          slow.onCall({ path, peer: call.peer.address, tookMs, request, error })
        throw thrown
      }
      try {
        const answer = handle(request, call)
        return answer instanceof Uint8Array ? finish(answer) : answer.then(finish, fail)
      } catch (thrown) {
        return fail(thrown)
      }
    })
  }

  #countedStream(method: Method, { handle }: Extract<Handler, { kind: 'stream' }>): Handler {
    return streaming(async (stream) => {
      const startedMs = this.#begin(method, stream.metadata['client-api-version'])
      try {
        await handle(this.#countedMessages(method, stream))
        this.#end(method, startedMs, 'OK')
      } catch (thrown) {
        this.#end(method, startedMs, statusName(rpcErrorOf(thrown).code))
        throw thrown
      }
    })
  }

  #countedMessages(method: Method, stream: ServerStream): ServerStream {
    const received = (bytes: number) => this.#noteReceived(method, bytes)
    const writeFramed = stream.writeFramed?.bind(stream)
    return streamWith(stream, {
      write: (...messages) => {
        for (const { length } of messages) this.#noteSent(method, length)
        return stream.write(...messages)
      },
      ...(writeFramed && {
        writeFramed: (messages) => {
          const { bytes, count } = messages
          method.sent += count
          this.#sentBytes += bytes.length - count * messageHeadBytes
          return writeFramed(messages)
        },
      }),
      async *[Symbol.asyncIterator]() {
        for await (const message of stream) {
          received(message.length)
          yield message
        }
      },
    })
  }

  #begin(method: Method, version = 'unknown'): number {
    method.started++
    const clients = this.#clients[method.isUnary ? 'unary' : 'stream']
    let client = clients.get(version)
    if (client === undefined) {
      client = new Counter()
      clients.set(version, client)
    }
    client.value++
    return this.#clock.now()
  }

  /** The milliseconds that the call took. */
  #end(method: Method, startedMs: number, code: string): number {
    if (code === 'OK') method.succeeded++
    else method.failed.set(code, (method.failed.get(code) ?? 0) + 1)
    const tookMs = this.#clock.now() - startedMs
    method.seconds?.observe(tookMs / 1000)
    method.request?.[code === 'OK' ? 'success' : 'failure'].observe(tookMs / 1000)
    method.longSeconds?.observe(tookMs / 1000)
    return tookMs
  }

  #noteReceived(method: Method, bytes: number): void {
    method.received++
    this.#receivedBytes += bytes
  }

  #noteSent(method: Method, bytes: number): void {
    method.sent++
    this.#sentBytes += bytes
  }

  #all(): Method[] {
    return [...this.#byPath.values()]
  }

  #register(metrics: Metrics): void {
    const each = (figure: (method: Method) => number) => () =>
      this.#all().map((method): Sample => [method.labels, figure(method)])
    metrics.read({
      grpc_server_started_total: each(({ started }) => started),
      grpc_server_msg_received_total: each(({ received }) => received),
      grpc_server_msg_sent_total: each(({ sent }) => sent),
      grpc_server_handled_total: () => this.#all().flatMap(handledSamples),
      etcd_network_client_grpc_received_bytes_total: () => this.#receivedBytes,
      etcd_network_client_grpc_sent_bytes_total: () => this.#sentBytes,
      etcd_server_client_requests_total: () => [
        ...clientSamples('unary', this.#clients.unary),
        ...clientSamples('stream', this.#clients.stream),
      ],
    })
  }

  *#requests(): Generator<readonly [Labels, Histogram]> {
    for (const { request } of this.#all()) {
      if (request === undefined) continue
      const { type, success, failure } = request
      if (success.count > 0) yield [{ success: 'true', type }, success]
      if (failure.count > 0) yield [{ success: 'false', type }, failure]
    }
  }

  /** What methods say about the store and its leases. */
  #registerStore(metrics: Metrics): void {
    const calls = (...paths: string[]) => this.#successes(paths)
    metrics.read({
      etcd_mvcc_range_total: () => calls('/etcdserverpb.KV/Range', '/etcdserverpb.KV/RangeStream'),
      etcd_mvcc_txn_total: () => calls('/etcdserverpb.KV/Txn'),
      etcd_server_learner_promote_successes: () => calls('/etcdserverpb.Cluster/MemberPromote'),
      etcd_debugging_mvcc_watch_stream_total: () => this.#underWay('/etcdserverpb.Watch/Watch'),
      etcd_server_request_duration_seconds: () => this.#requests(),
      etcd_debugging_lease_renewed_total: () =>
        this.#byPath.get('/etcdserverpb.Lease/LeaseKeepAlive')?.sent ?? 0,
    })
    for (const [path, { name }] of Object.entries(longMethods)) {
      metrics.read({
        [name]: () => {
          const seconds = this.#byPath.get(path)?.longSeconds
          return seconds === undefined ? [] : [[{}, seconds]]
        },
      })
    }
  }

  #underWay(path: string): number {
    const method = this.#byPath.get(path)
    return method === undefined
      ? 0
      : method.started - method.succeeded - sum([...method.failed.values()])
  }

  #successes(paths: readonly string[]): number {
    return sum(paths.map((path) => this.#byPath.get(path)?.succeeded))
  }
}

/** Methods that may take long, and how many steps etcd has for them, the first one of 10 ms. */
const longMethods: Readonly<Record<string, { name: HistogramName; steps: number }>> = {
  '/etcdserverpb.Maintenance/Hash': {
    name: 'etcd_mvcc_hash_duration_seconds',
    steps: 15,
  },
  '/etcdserverpb.Maintenance/HashKV': {
    name: 'etcd_mvcc_hash_rev_duration_seconds',
    steps: 15,
  },
  '/etcdserverpb.Maintenance/Snapshot': {
    name: 'etcd_disk_backend_snapshot_duration_seconds',
    steps: 17,
  },
}

function newMethod(path: string, { isExtensive }: { isExtensive: boolean }): Method {
  const [, service = '', name = ''] = path.split('/')
  const labels = {
    grpc_method: name,
    grpc_service: service,
    grpc_type: schemas[path]?.kind ?? (name === 'Watch' ? 'server_stream' : 'unary'),
  }
  const steps = longMethods[path]?.steps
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
    request: type === undefined ? undefined : newRequestTimes(type),
    longSeconds: steps === undefined ? undefined : new Histogram(exponential(0.01, steps)),
  }
}

const newRequestTimes = (type: string) => {
  return { type, success: new Histogram(diskBuckets), failure: new Histogram(diskBuckets) }
}

/** What never happened has a zero, so that a rate sees the first time. */
function handledSamples({ labels, succeeded, failed }: Method): Sample[] {
  const countOf = (code: string) => (code === 'OK' ? succeeded : (failed.get(code) ?? 0))
  return statusNames.map((grpc_code) => [{ grpc_code, ...labels }, countOf(grpc_code)])
}

const clientSamples = (type: string, clients: ReadonlyMap<string, Counter>): Sample[] =>
  [...clients].map(([version, { value }]) => [{ client_api_version: version, type }, value])

const sum = (values: readonly (number | undefined)[]): number =>
  values.reduce((total: number, value) => total + (value ?? 0), 0)

const types: Readonly<Record<string, string>> = {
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

/** etcd's name for the request behind a method; undefined: it asks neither store nor log. */
function requestType(path: string): string | undefined {
  const [, name = ''] =
    /^\/etcdserverpb\.Auth\/(?:Auth)?(Enable|Disable|User.*|Role.*)$/.exec(path) ?? []
  return name === '' ? types[path] : `Auth${name}`
}
