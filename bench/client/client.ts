// This benchmark compares the tsctl client library with the etcd3 package. They take turns, each in
// its own process, against one bundled server. The server keeps its data in memory, so that the
// disk does not limit both clients.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import { tsctl } from '../harness/processes.js'
import { startServer } from '../harness/servers.js'

const rounds = 3
const events = { prefix: 'events/', count: 100_000, valueBytes: 100 }

/** The data sets that are loaded into the client's cache. */
const cacheDatasets = [
  { prefix: 'copied/20/', count: 100_000, valueBytes: 20 },
  { prefix: 'copied/100/', count: 100_000, valueBytes: 100 },
  { prefix: 'copied/1000/', count: 100_000, valueBytes: 1000 },
  { prefix: 'copied/million/', count: 1_000_000, valueBytes: 20 },
]

const inMemoryServer = {
  program: tsctl,
  args: ({ port }: { port: number }) => [
    ...['run', `--port=${port}`, '--'],
    // The command lasts as long as the server, which the harness kills.
    ...['sh', '-c', 'while kill -0 $PPID; do sleep 1; done'],
  ],
}

/** The output of one run of client-load.mjs. */
interface ClientMetrics {
  firstMs: number
  megabytes: number
  putOne: number
  putMany: number
  getOne: number
  getMany: number
  events: number
}

/** The output of one run of client-copy.mjs. */
type CacheMetrics = Record<'data' | 'used' | 'rss' | 'copyNs' | 'mapNs', number>

const rateLabels: Readonly<Partial<Record<keyof ClientMetrics, string>>> = {
  putOne: 'client: puts, one at a time',
  putMany: 'client: puts, 128 in flight',
  getOne: 'client: gets, one at a time',
  getMany: 'client: gets, 128 in flight',
  events: 'client: events of a watch',
}

export async function benchClients({ print }: BenchContext): Promise<void> {
  await using server = await startServer(inMemoryServer)
  await loadDataset(server.port, events)
  const ours: ClientMetrics[] = []
  const theirs: ClientMetrics[] = []
  for (let i = 0; i < rounds; i++) {
    ours.push(await runClientLoad('tsctl', server.port))
    theirs.push(await runClientLoad('etcd3', server.port))
  }
  const sides = (metric: keyof ClientMetrics) =>
    [
      { name: 'tsctl', samples: ours.map((run) => run[metric]) },
      { name: 'etcd3', samples: theirs.map((run) => run[metric]) },
    ] as const
  const halfGoal = { goal: { atMost: 0.5 } }
  const startupLabel = 'client: import to first completed put'
  print(compareSamples(startupLabel, ...sides('firstMs'), { digits: 0, unit: 'ms', ...halfGoal }))
  const memory = { digits: 0, unit: 'MiB' }
  print(compareSamples('client: memory at the end', ...sides('megabytes'), memory))
  for (const [metric, label] of Object.entries(rateLabels)) {
    const goal = { atLeast: 2 }
    // The cast is safe, because the keys of `rateLabels` are keys of `ClientMetrics`.
    const samples = sides(metric as keyof ClientMetrics)
    print(compareSamples(label, ...samples, { digits: 0, unit: '/s', goal }))
  }
  await measureCaches({ print }, server.port)
}

async function measureCaches({ print }: Pick<BenchContext, 'print'>, port: number): Promise<void> {
  for (const dataset of cacheDatasets) {
    const { prefix, count, valueBytes } = dataset
    await loadDataset(port, dataset)
    const { data, used, rss, copyNs, mapNs } = await runJsonScript<CacheMetrics>(
      ...['--expose-gc', scriptPath('client-copy.mjs'), endpointAt(port), prefix],
    )
    const label = `client: copy of ${count / 1000}k keys, ${valueBytes} bytes`
    const dataSize = { name: 'data', samples: [data / 2 ** 20] }
    const memory = { digits: 1, unit: 'MiB' }
    const memorySeries = (bytes: number) => ({ name: 'tsctl', samples: [bytes / 2 ** 20] })
    print(compareSamples(label, memorySeries(used), dataSize, { ...memory, goal: { atMost: 2 } }))
    print(compareSamples('  for the whole process', memorySeries(rss), dataSize, memory))
    const reads = { name: 'tsctl', samples: [copyNs] }
    const readsOfMap = { name: 'Map', samples: [mapNs] }
    print(compareSamples('  to read a key', reads, readsOfMap, { digits: 0, unit: 'ns' }))
  }
}

const runClientLoad = (name: 'tsctl' | 'etcd3', port: number): Promise<ClientMetrics> =>
  runJsonScript(
    ...[scriptPath('client-load.mjs'), name, endpointAt(port), events.prefix, String(events.count)],
  )

const scriptPath = (name: string): string => path.join(import.meta.dirname, name)
const endpointAt = (port: number): string => `http://127.0.0.1:${port}`

/** Runs a Node script and parses its output as JSON. */
async function runJsonScript<T>(...args: readonly string[]): Promise<T> {
  const { stdout } = await promisify(execFile)(process.execPath, args)
  return JSON.parse(stdout) as T
}
