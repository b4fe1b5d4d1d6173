// This script is the load generator, which runs as a separate process. It keeps a fixed number of
// requests in flight for some seconds and prints the results as one line of JSON. Requests are
// encoded before timing starts.
//
//     load.ts PORT KIND SECONDS IN_FLIGHT CONNECTIONS [TLS_PORT]
//
// With TLS_PORT, the load goes there, and PORT only serves to prepare it.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { createSecureContext } from 'node:tls'
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  LeaseKeepAliveRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../src/protocol/etcd/gen/rpc.js'
import { tlsFiles } from '../harness/servers.js'
import { RawClient } from './raw-client.js'
import { RpcClients } from './rpc-client.js'

export type LoadKind = 'put' | 'range' | 'txn' | 'keepalive'

export interface LoadResult {
  calls: number
  seconds: number
  p50Ms: number
  p99Ms: number
  /** The CPU time that the generator itself used. */
  cpuSeconds: number
}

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

async function main(args: readonly string[]) {
  const [portText, kindText, seconds, inFlight, connections, tlsPort] = args
  const port = Number(portText)
  const kind = kindText as LoadKind
  const requests = await createRequests(kind, port)
  const { ca, cert, key } = tlsFiles
  const secureContext =
    tlsPort === undefined
      ? undefined
      : createSecureContext({
          ca: readFileSync(ca),
          cert: readFileSync(cert),
          key: readFileSync(key),
        })
  const clients = Array.from(
    { length: Number(connections) },
    () => new RawClient(Number(tlsPort ?? port), methods[kind], fail, secureContext),
  )
  const result = await runLoad(clients, requests, {
    seconds: Number(seconds),
    inFlight: Number(inFlight),
  })
  for (const client of clients) client.close()
  process.stdout.write(`${JSON.stringify(result)}\n`)
}

async function runLoad(
  clients: readonly RawClient[],
  requests: readonly Uint8Array[],
  { seconds, inFlight }: { seconds: number; inFlight: number },
): Promise<LoadResult> {
  const latencies: number[] = []
  const cpuBefore = process.cpuUsage()
  const startMs = performance.now()
  const endMs = startMs + seconds * 1000
  const completion = new EventTarget()
  let nextIndex = 0
  let activeCount = inFlight
  const sendNext = (client: RawClient): void => {
    const sentAtMs = performance.now()
    // Step through the keys with a stride, so that consecutive requests do not hit neighboring
    // keys.
    const request = requests[(nextIndex++ * 4099) % requests.length] as Uint8Array
    client.call(request, (isOk) => {
      const now = performance.now()
      if (!isOk) fail(new Error('the server rejected a request'))
      latencies.push(now - sentAtMs)
      if (now < endMs) sendNext(client)
      else if (--activeCount === 0) completion.dispatchEvent(new Event('over'))
    })
  }
  for (let i = 0; i < inFlight; i++) sendNext(clients[i % clients.length] as RawClient)
  await once(completion, 'over')
  const wallSeconds = (performance.now() - startMs) / 1000
  const { user, system } = process.cpuUsage(cpuBefore)
  const sorted = Float64Array.from(latencies).sort()
  const quantile = (fraction: number) => sorted[Math.floor(fraction * (sorted.length - 1))] ?? 0
  return {
    calls: latencies.length,
    seconds: wallSeconds,
    p50Ms: quantile(0.5),
    p99Ms: quantile(0.99),
    cpuSeconds: (user + system) / 1e6,
  }
}

function fail(error: Error): never {
  console.error(`load: ${error.message}`)
  process.exit(1)
}

await main(process.argv.slice(2))
