// This benchmark keeps 1,000 watchers and 10,000 leases open during 100,000 writes. It checks that
// every watcher receives every event exactly once and in order, and prints the cost for the bundled
// server (in its own process) and for etcd, if that is installed.
//
//   npx tsx bench/server/watchers.ts [--watchers 1000] [--leases 10000] [--writes 100000] [--heap]
//
// The CPU time is that of the server only. The history of each phase is compacted, and the resident
// memory is then compared with that after a small store was compacted at the start. With --heap,
// the server runs in this process and only reachable objects are counted, because resident memory
// also includes uncollected garbage.
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { startEmbedded } from '../../test/support/servers/embedded.js'
import {
  type LoadSize,
  type Measurements,
  measureLoad,
} from '../../test/support/workloads/load-phases.js'
import { compareSamples, formatComparison } from '../harness/comparison.js'
import { isInstalled, residentBytes } from '../harness/processes.js'
import { bundledServer, etcd, startServer } from '../harness/servers.js'

/** The time that a server gets to release memory. V8 collects garbage after 8 idle seconds. */
const idleMs = 15_000

const { values } = parseArgs({
  options: {
    watchers: { type: 'string', default: '1000' },
    leases: { type: 'string', default: '10000' },
    writes: { type: 'string', default: '100000' },
    heap: { type: 'boolean', default: false },
  },
})
const print = (line: string): void => void process.stdout.write(`${line}\n`)
const load: LoadSize = {
  watchers: Number(values.watchers),
  leases: Number(values.leases),
  writes: Number(values.writes),
}

async function measureServer(kind: typeof etcd): Promise<Measurements> {
  await using server = await startServer(kind)
  const { name, port, pid } = server
  const memoryBytes = async () => {
    await setTimeout(idleMs)
    return residentBytes(pid)
  }
  return await measureLoad({ port, pid, memoryBytes }, load, (line) => print(`${name}: ${line}`))
}

/**
 * Measures the heap of an in-process server. Only the memory results are meaningful, because the
 * CPU time includes the client.
 */
async function measureHeap(): Promise<void> {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  await using server = await startEmbedded()
  const memoryBytes = async () => {
    collectGarbage()
    await setTimeout(100) // Collected objects may own handles that are released slightly later.
    collectGarbage()
    const { heapUsed, external } = process.memoryUsage()
    return heapUsed + external
  }
  const { port } = server
  const metrics = await measureLoad({ port, pid: process.pid, memoryBytes }, load, print)
  for (const label of ['memory after the first compaction', 'memory after the last compaction']) {
    print(`${label}: ${metrics[label]?.value.toFixed(1)} MiB in use`)
  }
}

async function compareServers(): Promise<void> {
  const ours = await measureServer(bundledServer)
  const theirs = isInstalled('etcd') ? await measureServer(etcd) : undefined
  if (theirs === undefined) print('etcd is not installed: nothing to compare with')
  for (const [label, { value, digits, unit }] of Object.entries(ours)) {
    const etcdValue = theirs?.[label]?.value
    if (etcdValue === undefined) print(`${label.padEnd(44)} ${value.toFixed(digits)} ${unit}`)
    else {
      const tsctlSeries = { name: 'tsctl', samples: [value] }
      const etcdSeries = { name: 'etcd', samples: [etcdValue] }
      print(formatComparison(compareSamples(label, tsctlSeries, etcdSeries, { digits, unit })))
    }
  }
}

await (values.heap ? measureHeap() : compareServers())
