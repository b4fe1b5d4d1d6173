// This module generates a load like that of Kubernetes. The store holds objects of 1 to 100 kB in
// 1,000 namespaces, each of which has a watcher. A fixed number of workers read, update and list
// the objects, record events and renew leases, each as fast as its responses arrive. The history is
// compacted at a fixed interval. Any failed call or missing watch event fails the load.

import { setTimeout } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { maintainHeapHeadroom } from '../../src/cli/commands/server/garbage-collection.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { Compare_CompareTarget } from '../../src/protocol/etcd/gen/rpc.js'
import { seededRandom } from '../../test/support/values/seeded-random.js'
import { runTimeoutMs } from '../harness/processes.js'
import { cycle, EventCounter, type RpcClient, RpcClients } from './rpc-client.js'

export interface MixedLoadOptions {
  /** The total size of the objects. */
  megabytes: number
  seconds: number
  compactionIntervalSeconds: number
}

export interface MixedLoadResult {
  /** The calls per second. Each page of a list is one call. */
  rate: number
  p99Ms: number
  p999Ms: number
  /** The longest time in which no write completed. */
  longestPauseMs: number
  /** The number of elections during the load, measured as the increase of the Raft term. */
  electionCount: number
}

const namespaceCount = 1_000
const watchStreamCount = 100
const workerCount = 64
const connectionCount = 9
const pageSize = 20
const leaseCount = 1_000
/** A compaction retains this much history, so that it overtakes no watcher or list. */
const retainedHistoryMs = 5_000
/** Events share a lease, which is replaced after this many. They expire with it. */
const eventsPerLease = 1_000
const eventTtlSeconds = '60'

const valueBytes = Buffer.alloc(100_000, 'v')

interface StoredObject {
  readonly key: Buffer
  readonly value: Buffer
  modRevision: string
}

/** Fills the store of the cluster at `ports`, calls `onStart`, and then runs the load. */
export async function runMixedLoad(
  ports: readonly number[],
  options: MixedLoadOptions,
  onStart: () => void = () => {},
): Promise<MixedLoadResult> {
  await using clients = new RpcClients(ports, connectionCount)
  const load = new MixedLoad(clients, options)
  // The generator allocates as many buffers as a server, and shares the processors with it.
  const headroomTimer = maintainHeapHeadroom({
    clock: systemClock,
    setV8Flag: ({ flag }) => setFlagsFromString(flag),
  })
  try {
    await load.prepare()
    onStart()
    return await load.run()
  } finally {
    headroomTimer.cancel()
  }
}

class MixedLoad {
  readonly #clients: RpcClients
  readonly #options: MixedLoadOptions
  readonly #random = seededRandom(1)
  readonly #objects: StoredObject[] = []
  readonly #leaseIds: string[] = []
  readonly #watchEvents = new EventCounter()
  readonly #watchFailures: Promise<never>[] = []
  readonly #latenciesMs: number[] = []
  #eventLeaseId = '0'
  #eventCount = 0
  #updateCount = 0
  #lastWriteMs = 0
  #longestPauseMs = 0

  constructor(clients: RpcClients, options: MixedLoadOptions) {
    this.#clients = clients
    this.#options = options
    for (let totalBytes = 0; totalBytes < options.megabytes * 1e6; ) {
      // Most objects are small: the median is 3 kB and the mean 13 kB.
      const size = Math.round(1_000 * 100 ** ((this.#random(1e6) / 1e6) ** 2))
      const index = this.#objects.length
      const key = Buffer.from(`${namespaceRange(index % namespaceCount).key}object-${index}`)
      this.#objects.push({ key, value: valueBytes.subarray(0, size), modRevision: '0' })
      totalBytes += size
    }
  }

  async prepare(): Promise<void> {
    const clients = this.#clients
    const inFlight = workerCount
    await clients.repeat({ total: this.#objects.length, inFlight }, async (client, index) => {
      const object = cycle(this.#objects, index)
      const { header } = await client.put({ key: object.key, value: object.value })
      object.modRevision = header?.revision ?? '0'
    })
    const TTL = String(Math.ceil(this.#options.seconds) + 600)
    await clients.repeat({ total: leaseCount, inFlight }, async (client) => {
      this.#leaseIds.push((await client.grant({ TTL })).ID)
    })
    for (let index = 0; index < watchStreamCount; index++) {
      const stream = clients.at(index).openWatchStream(this.#watchEvents.add)
      this.#watchFailures.push(stream.failed)
      for (let namespace = index; namespace < namespaceCount; namespace += watchStreamCount) {
        await stream.create({ ...namespaceRange(namespace), prev_kv: true })
      }
    }
  }

  async run(): Promise<MixedLoadResult> {
    const termBefore = await this.#term()
    const startMs = performance.now()
    const endMs = startMs + this.#options.seconds * 1000
    this.#lastWriteMs = startMs
    const work = async (client: RpcClient) => {
      while (performance.now() < endMs) await this.#runOperation(client)
      return performance.now()
    }
    const workers = Array.from({ length: workerCount }, (_, i) => work(this.#clients.at(i)))
    const [endTimesMs] = await Promise.race([
      Promise.all([Promise.all(workers), this.#compactPeriodically(startMs, endMs)]),
      ...this.#watchFailures,
    ])
    await Promise.race([
      this.#watchEvents.waitFor(this.#updateCount),
      setTimeout(runTimeoutMs, undefined, { ref: false }).then(() => {
        throw new Error('the watchers did not receive every update')
      }),
      ...this.#watchFailures,
    ])
    const sorted = Float64Array.from(this.#latenciesMs).sort()
    const quantile = (fraction: number) => sorted[Math.floor(fraction * (sorted.length - 1))] ?? 0
    return {
      rate: (sorted.length * 1000) / (Math.max(...endTimesMs) - startMs),
      p99Ms: quantile(0.99),
      p999Ms: quantile(0.999),
      longestPauseMs: this.#longestPauseMs,
      electionCount: (await this.#term()) - termBefore,
    }
  }

  #runOperation(client: RpcClient): Promise<unknown> {
    const percentile = this.#random(100)
    if (percentile < 45) return this.#timed(client.range({ key: this.#pick(this.#objects).key }))
    if (percentile < 75) return this.#update(client, this.#pick(this.#objects))
    if (percentile < 89) return this.#timed(client.keepAliveOnce(this.#pick(this.#leaseIds)))
    if (percentile < 99) return this.#recordEvent(client)
    return this.#list(client, this.#random(namespaceCount))
  }

  /** Writes an object if it has not changed since it was last seen, and otherwise reads it. */
  async #update(client: RpcClient, object: StoredObject): Promise<void> {
    const { key, value, modRevision } = object
    const { succeeded, header } = await this.#timedWrite(
      client.txn({
        compare: [{ key, target: Compare_CompareTarget.MOD, mod_revision: modRevision }],
        success: [{ request_put: { key, value } }],
        failure: [{ request_range: { key } }],
      }),
    )
    if (!succeeded) return // Another worker won, and records the new revision.
    object.modRevision = header?.revision ?? '0'
    this.#updateCount++
  }

  /** Reads all objects of a namespace in pages, at the revision of the first page. */
  async #list(client: RpcClient, namespace: number): Promise<void> {
    const request = { ...namespaceRange(namespace), limit: String(pageSize), revision: '0' }
    for (;;) {
      const { kvs, more, header } = await this.#timed(client.range(request))
      const lastKey = kvs.at(-1)?.key
      if (!more || lastKey === undefined) return
      request.key = Buffer.concat([lastKey, Buffer.of(0)])
      if (request.revision === '0') request.revision = header?.revision ?? '0'
    }
  }

  async #recordEvent(client: RpcClient): Promise<void> {
    const index = this.#eventCount++
    if (index % eventsPerLease === 0) {
      this.#eventLeaseId = (await this.#timedWrite(client.grant({ TTL: eventTtlSeconds }))).ID
    }
    const key = Buffer.from(`/registry/events/event-${index}`)
    const value = valueBytes.subarray(0, 1_000)
    await this.#timedWrite(client.put({ key, value, lease: this.#eventLeaseId }))
  }

  async #compactPeriodically(startMs: number, endMs: number): Promise<void> {
    const client = this.#clients.at(0)
    const intervalMs = this.#options.compactionIntervalSeconds * 1000
    const sleepUntil = (timeMs: number) =>
      setTimeout(Math.max(0, timeMs - performance.now()), undefined, { ref: false })
    for (let dueMs = startMs + intervalMs; dueMs < endMs; dueMs += intervalMs) {
      await sleepUntil(dueMs - Math.min(retainedHistoryMs, intervalMs / 2))
      const { header } = await client.status({})
      await sleepUntil(dueMs)
      await client.compact({ revision: header?.revision ?? '0' })
    }
  }

  async #term(): Promise<number> {
    return Number((await this.#clients.at(0).status({})).raftTerm)
  }

  #pick<T>(items: readonly T[]): T {
    return cycle(items, this.#random(items.length))
  }

  async #timed<T>(call: Promise<T>): Promise<T> {
    const startMs = performance.now()
    const response = await call
    this.#latenciesMs.push(performance.now() - startMs)
    return response
  }

  async #timedWrite<T>(call: Promise<T>): Promise<T> {
    const response = await this.#timed(call)
    const nowMs = performance.now()
    this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - this.#lastWriteMs)
    this.#lastWriteMs = nowMs
    return response
  }
}

function namespaceRange(namespace: number): { key: Buffer; range_end: Buffer } {
  const name = `/registry/objects/namespace-${namespace}`
  return { key: Buffer.from(`${name}/`), range_end: Buffer.from(`${name}0`) }
}
