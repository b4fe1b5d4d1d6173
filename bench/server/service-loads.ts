// These benchmarks measure lease keep-alives, watches and large puts, with the numbers of clients
// and requests that are customary for etcd's own `benchmark` tool. Every round starts new servers
// and runs its load twice. Only the second run counts. V8 has then optimized most of tsctl's code,
// but the watch loads are so short that it is still compiling.
import { budgets } from '../budgets.js'
import { type BenchContext, runLoadGenerator } from '../core-benchmarks.js'
import { compareSamples, type Goal, type Print } from '../harness/comparison.js'
import { cpuSeconds } from '../harness/processes.js'
import {
  baselineServer,
  bundledServer,
  type MeasuredServer,
  startServer,
} from '../harness/servers.js'
import { EventCounter, RpcClients } from '../load/rpc-client.js'
import { takeTurns } from './turns.js'

const rounds = 4
const connections = 10

/** The operations per second, and the server's CPU time for each in microseconds. */
interface Throughput {
  rate: number
  costUs: number
}

/** Measures keep-alives that each open a new stream, with 128 in flight. */
export async function benchKeepAlives({ print }: BenchContext): Promise<void> {
  const rows = [{ label: 'keep-alives on new streams', goal: budgets.keepAlives }]
  await compareServers(print, rows, async (server) => [await runLoadGenerator(server, 'keepalive')])
}

/** Measures 3,000 puts of 64 kB, with 50 in flight. */
export async function benchLargePuts({ print }: BenchContext): Promise<void> {
  const value = Buffer.alloc(64 * 1024, 'v')
  const load = { total: 3_000, inFlight: 50 }
  const rows = [{ label: 'puts of 64 kB', goal: budgets.largePuts }]
  await compareServers(print, rows, async (server) => {
    await using clients = new RpcClients([server.port], connections)
    const putAll = () => clients.repeat(load, (client, i) => client.put({ key: keyAt(i), value }))
    return [await measure(server, load.total, putAll)]
  })
}

/**
 * Measures creating 10,000 watchers of 1,000 keys on 100 streams, and then delivering the events of
 * 2,000 puts, of which 10 are in flight.
 */
export async function benchWatchers({ print }: BenchContext): Promise<void> {
  const [streamCount, watchersPerStream, keyCount] = [100, 100, 1_000]
  const watcherCount = streamCount * watchersPerStream
  const puts = { total: 2_000, inFlight: 10 }
  const eventCount = (puts.total * watcherCount) / keyCount
  const rows = [
    { label: 'watchers created', goal: budgets.watchers.created },
    { label: 'events delivered', goal: budgets.watchers.events },
  ]
  await compareServers(print, rows, async (server) => {
    await using clients = new RpcClients([server.port], connections)
    const events = new EventCounter()
    const streams = Array.from({ length: streamCount }, (_, i) =>
      clients.at(i).openWatchStream(events.add),
    )
    const createAll = () =>
      Promise.all(
        streams.map(async (stream, streamIndex) => {
          for (let i = 0; i < watchersPerStream; i++) {
            await stream.create({ key: keyAt((streamIndex * watchersPerStream + i) % keyCount) })
          }
        }),
      )
    const deliverAll = async () => {
      const value = Buffer.from('data')
      await clients.repeat(puts, (client, i) => client.put({ key: keyAt(i % keyCount), value }))
      await Promise.race([events.waitFor(eventCount), ...streams.map(({ failed }) => failed)])
    }
    return [
      await measure(server, watcherCount, createAll),
      await measure(server, eventCount, deliverAll),
    ]
  })
}

const keyAt = (index: number): Buffer => Buffer.from(`bench/${String(index).padStart(8, '0')}`)

async function measure(
  { pid }: MeasuredServer,
  operationCount: number,
  run: () => Promise<unknown>,
): Promise<Throughput> {
  const [startMs, cpuSecondsBefore] = [performance.now(), cpuSeconds(pid)]
  await run()
  return {
    rate: (operationCount * 1000) / (performance.now() - startMs),
    costUs: ((cpuSeconds(pid) - cpuSecondsBefore) * 1e6) / operationCount,
  }
}

/** Runs a load on both servers and prints `rows`. The load returns one result for each row. */
async function compareServers(
  print: Print,
  rows: readonly { label: string; goal: Goal }[],
  runLoad: (server: MeasuredServer) => Promise<Throughput[]>,
): Promise<void> {
  const kinds = { ours: bundledServer, theirs: baselineServer() }
  const results = await takeTurns(rounds, kinds, async (kind) => {
    await using server = await startServer(kind)
    await runLoad(server)
    return await runLoad(server)
  })
  for (const [index, { label, goal }] of rows.entries()) {
    const side = (name: keyof typeof kinds, metric: keyof Throughput) => ({
      name: kinds[name].program.name,
      samples: results[name].map((result) => result[index]?.[metric] ?? Number.NaN),
    })
    const sides = (metric: keyof Throughput) =>
      [side('ours', metric), side('theirs', metric)] as const
    print(compareSamples(label, ...sides('rate'), { digits: 0, unit: '/s', goal }))
    print(
      compareSamples('  processor time of the server', ...sides('costUs'), {
        digits: 1,
        unit: 'us',
      }),
    )
  }
}
