// These benchmarks measure watches and large puts, with the numbers of clients and requests that
// are customary for etcd's own `benchmark` tool. Every round starts new servers and runs its load
// twice. Only the second run counts. V8 has then optimized most of tsctl's code, but the watch
// loads are so short that it is still compiling.
import type { BenchContext } from '../core-benchmarks.js'
import type { Print } from '../harness/comparison.js'
import { cpuSeconds } from '../harness/processes.js'
import { etcd, type MeasuredServer, serverOf, startServer } from '../harness/servers.js'
import { findSides, takeTurns } from '../harness/turns.js'
import { EventCounter, RpcClients } from '../load/rpc-client.js'

const rounds = 10
const connections = 10

/** The operations per second, and the server's CPU time for each in microseconds. */
interface Throughput {
  rate: number
  costUs: number
}

/** Measures 3,000 puts of 64 kB, with 50 in flight. */
export async function benchLargePuts({ print }: BenchContext): Promise<void> {
  const value = Buffer.alloc(64 * 1024, 'v')
  const load = { total: 3_000, inFlight: 50 }
  await compareServers(print, ['puts of 64 kB'], async (server) => {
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
  await compareServers(print, ['watchers created', 'events delivered'], async (server) => {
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

/** Runs a load on each server and prints the rows. The load returns one result for each label. */
async function compareServers(
  print: Print,
  labels: readonly string[],
  runLoad: (server: MeasuredServer) => Promise<Throughput[]>,
): Promise<void> {
  const sides = findSides(etcd.program)
  const printRow = await takeTurns({ rounds, sides, print }, async (program) => {
    await using server = await startServer(serverOf(program))
    await runLoad(server)
    return await runLoad(server)
  })
  for (const [index, label] of labels.entries()) {
    const metric = (name: keyof Throughput) => (all: Throughput[]) => all[index]?.[name] ?? []
    printRow(label, metric('rate'), { digits: 0, unit: '/s', goal: 'held' })
    const cost = { digits: 1, unit: 'us', goal: 'held' } as const
    printRow('  processor time of the server', metric('costUs'), cost)
  }
}
