// watchers.ts: holds a thousand watchers and ten thousand leases while a hundred thousand writes
// pass, checks that every watcher was told everything, once and in order, and prints what it cost:
// for the bundled server as a process of its own, beside a real etcd where one is installed.
//
//     npx tsx bench/watchers.ts [--watchers 1000] [--leases 10000] [--writes 100000] [--heap]
//
// Processor time is the server's alone. What a phase leaves behind is compacted, and the memory
// that is resident then is held against that after a small store was compacted at the start. With
// --heap the server runs in this process and its memory is counted in objects that are reachable:
// what is resident also holds what no collection has looked at yet.
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { startEmbedded } from '../test/support/embedded.js'
import { type Figures, type Load, measureLoad } from '../test/support/load-phases.js'
import { compareSamples, formatComparison } from './comparison.js'
import { isInstalled, residentBytes } from './processes.js'
import { bundledServer, etcd, startServer } from './servers.js'

/** As long as a server gets to give memory back: V8 looks for garbage after 8 idle seconds. */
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
const load: Load = {
  watchers: Number(values.watchers),
  leases: Number(values.leases),
  writes: Number(values.writes),
}

async function measureServer(kind: typeof etcd): Promise<Figures> {
  await using server = await startServer(kind)
  const { name, port, pid } = server
  const memoryBytes = async () => {
    await setTimeout(idleMs)
    return residentBytes(pid)
  }
  return await measureLoad({ port, pid, memoryBytes }, load, (line) => print(`${name}: ${line}`))
}

/** Here the processor time is that of both ends, so that only the memory says anything. */
async function measureHeap(): Promise<void> {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  await using server = await startEmbedded()
  const memoryBytes = async () => {
    collectGarbage()
    await setTimeout(100) // what was collected may have handles, which go a little later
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
