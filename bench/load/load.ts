// `LoadGenerator` keeps a fixed number of requests in flight on one server. It can pause between
// intervals, so that several servers can take turns. Requests are encoded before timing starts.
import { readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { createSecureContext, type SecureContext } from 'node:tls'
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  LeaseKeepAliveRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../src/protocol/etcd/gen/rpc.js'
import { type LoadTarget, tlsFiles } from '../harness/servers.js'
import { RawClient } from './raw-client.js'
import { RpcClients } from './rpc-client.js'

export type LoadKind = 'put' | 'range' | 'txn' | 'keepalive'

export interface Load {
  readonly kind: LoadKind
  readonly inFlight: number
}

export interface LoadMetrics {
  calls: number
  rate: number
  p50Ms: number
  p99Ms: number
  /** The server's CPU time per request, in microseconds. It includes work during pauses. */
  costUs: number
  /** The share of the time in which the generator was busy. */
  generatorPercent: number
}

const connectionsMax = 8

/**
 * All kinds of load reuse the same keys, so a put overwrites an existing key, as it usually does in
 * production.
 */
const keyCount = 10_000
const leaseCount = 1_000
const value = Buffer.alloc(200, 'v')

const methods: Record<LoadKind, string> = {
  put: '/etcdserverpb.KV/Put',
  range: '/etcdserverpb.KV/Range',
  txn: '/etcdserverpb.KV/Txn',
  // Like every call of `RawClient`, each keep-alive opens a new stream.
  keepalive: '/etcdserverpb.Lease/LeaseKeepAlive',
}

const encoders: Record<Exclude<LoadKind, 'keepalive'>, (key: Buffer) => Uint8Array> = {
  put: (key) => PutRequest.encode(PutRequest.fromPartial({ key, value })).finish(),
  range: (key) => RangeRequest.encode(RangeRequest.fromPartial({ key })).finish(),
  // A conditional update of about the size that locks use: if the key exists, write it and read it.
  txn: (key) =>
    TxnRequest.encode(
      TxnRequest.fromPartial({
        compare: [
          {
            key,
            target: Compare_CompareTarget.VERSION,
            result: Compare_CompareResult.GREATER,
            version: '0',
          },
        ],
        success: [{ request_put: { key, value } }, { request_range: { key } }],
        failure: [{ request_put: { key, value } }],
      }),
    ).finish(),
}

async function createRequests(kind: LoadKind, port: number): Promise<Uint8Array[]> {
  if (kind !== 'keepalive') {
    return Array.from({ length: keyCount }, (_, i) =>
      encoders[kind](Buffer.from(`bench/key-${String(i * 7919).padStart(9, '0')}`)),
    )
  }
  await using clients = new RpcClients([port], 1)
  const requests: Uint8Array[] = []
  await clients.repeat({ total: leaseCount, inFlight: 100 }, async (client) => {
    const { ID } = await client.grant({ TTL: '100' })
    requests.push(LeaseKeepAliveRequest.encode({ ID }).finish())
  })
  return requests
}

/** The totals of the intervals since the last `takeMetrics()`. */
interface Totals {
  readonly latenciesMs: number[]
  /** The server's CPU time before the first interval. */
  readonly serverCpuSeconds: number
  wallMs: number
  generatorMs: number
}

export class LoadGenerator implements Disposable {
  readonly #target: LoadTarget
  readonly #inFlight: number
  readonly #requests: readonly Uint8Array[]
  readonly #clients: readonly RawClient[]
  readonly #failure = new AbortController()
  #sentCount = 0
  #totals: Totals

  static async open(target: LoadTarget, load: Load): Promise<LoadGenerator> {
    return new LoadGenerator(target, load, await createRequests(load.kind, target.port))
  }

  private constructor(target: LoadTarget, load: Load, requests: readonly Uint8Array[]) {
    const { port, loadTlsPort } = target
    const secureContext = loadTlsPort === undefined ? undefined : createClientContext()
    const fail = (error: Error) => this.#failure.abort(error)
    this.#target = target
    this.#inFlight = load.inFlight
    this.#requests = requests
    this.#clients = Array.from(
      { length: Math.min(load.inFlight, connectionsMax) },
      () => new RawClient(loadTlsPort ?? port, methods[load.kind], fail, secureContext),
    )
    this.#totals = this.#newTotals()
  }

  /** The duration of the intervals since the last `takeMetrics()`. */
  get elapsedSeconds(): number {
    return this.#totals.wallMs / 1000
  }

  /** Sends requests for `seconds`, and waits for their responses. Rejects if one fails. */
  async run(seconds: number): Promise<void> {
    const { signal } = this.#failure
    signal.throwIfAborted()
    const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()]
    await new Promise<void>((resolve, reject) => {
      signal.onabort = () => reject(signal.reason)
      let activeCount = this.#inFlight
      const onEnd = () => --activeCount === 0 && resolve()
      for (let i = 0; i < this.#inFlight; i++)
        this.#sendUntil(
          startMs + seconds * 1000,
          this.#clients[i % connectionsMax] as RawClient,
          onEnd,
        )
    })
    const { user, system } = process.cpuUsage(cpuBefore)
    this.#totals.wallMs += performance.now() - startMs
    this.#totals.generatorMs += (user + system) / 1000
  }

  /** Returns the metrics of the intervals since the last call. */
  takeMetrics(): LoadMetrics {
    const { latenciesMs, serverCpuSeconds, wallMs, generatorMs } = this.#totals
    this.#totals = this.#newTotals()
    const sorted = Float64Array.from(latenciesMs).sort()
    const calls = sorted.length
    const quantile = (fraction: number) => sorted[Math.floor(fraction * (calls - 1))] ?? 0
    return {
      calls,
      rate: (calls * 1000) / wallMs,
      p50Ms: quantile(0.5),
      p99Ms: quantile(0.99),
      costUs: ((this.#totals.serverCpuSeconds - serverCpuSeconds) * 1e6) / calls,
      generatorPercent: (100 * generatorMs) / wallMs,
    }
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client.close()
  }

  #newTotals(): Totals {
    const serverCpuSeconds = this.#target.cpuSeconds()
    return { latenciesMs: [], serverCpuSeconds, wallMs: 0, generatorMs: 0 }
  }

  #sendUntil(endMs: number, client: RawClient, onEnd: () => void): void {
    const sentAtMs = performance.now()
    // The stride keeps consecutive requests from hitting neighboring keys.
    const request = this.#requests[(this.#sentCount++ * 4099) % this.#requests.length] as Uint8Array
    client.call(request, (isOk) => {
      if (!isOk) return this.#failure.abort(new Error('the server rejected a request'))
      const now = performance.now()
      this.#totals.latenciesMs.push(now - sentAtMs)
      if (now < endMs) this.#sendUntil(endMs, client, onEnd)
      else onEnd()
    })
  }
}

function createClientContext(): SecureContext {
  const [ca, cert, key] = [tlsFiles.ca, tlsFiles.cert, tlsFiles.key].map((file) =>
    readFileSync(file),
  )
  return createSecureContext({ ca, cert, key })
}
