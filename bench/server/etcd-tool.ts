// This benchmark runs etcd's own `benchmark` tool against both servers. The tool must be on the
// PATH; it is the Go package go.etcd.io/etcd/v3/tools/benchmark. On a small machine, the tool takes
// much of the processor time and limits both rates, so the servers' processor time is compared too.
//
// The loads run on one member, and on three members with TLS for clients and peers. There, the
// tool spreads its requests over all members.
//
// Every round starts new servers and runs the load three times. There is no warm-up, so the first
// run includes JIT compilation, and its rate is also printed separately. BENCH_LOADS=PATTERN
// selects the loads whose first label matches, such as `three` or `three.*keep-alives`.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import type { Goal, Print } from '../harness/comparison.js'
import {
  isInstalled,
  peakResidentBytes,
  type Runtime,
  runTimeoutMs,
  runtimes,
} from '../harness/processes.js'
import {
  etcd,
  type ServerKind,
  serverOf,
  startServer,
  tlsFlags,
  withTls,
} from '../harness/servers.js'
import { type MeasuredCluster, startCluster } from '../harness/three-members.js'
import { compareAllMetrics, findSides } from '../harness/turns.js'

const run = promisify(execFile)
const tool = 'benchmark'
const rounds = 2
const runsPerServer = 3

interface ToolLoad {
  /** One label for each rate that the tool prints. */
  readonly labels: readonly string[]
  readonly args: string
  readonly usesTls?: true
  readonly hasThreeMembers?: true
  /** The executable's goals relative to etcd. Every rate and processor time is also held. */
  readonly goals?: { readonly rate?: Goal; readonly cost: Goal }
}

interface ToolResult {
  readonly rates: readonly number[]
  /** The servers' processor time while the tool ran, which includes accepting its connections. */
  readonly cpuSeconds: number
  /** The peak resident memory of the largest member since its start. */
  readonly peakBytes: number
}

const smallPuts =
  '--conns 100 --clients 1000 put --key-size 8 --sequential-keys --key-space-size 50000 ' +
  '--total 50000 --val-size 256'
const reads = '--conns 100 --clients 1000 range foo --total 50000'

const transactions: ToolLoad = {
  labels: ['transactions of several puts'],
  args:
    '--conns 10 --clients 100 txn-put --txn-ops 8 --key-space-size 50000 ' +
    '--total 15000 --val-size 256',
}
const keepAlives: ToolLoad = {
  labels: ['lease keep-alives'],
  args: '--conns 10 --clients 100 lease-keepalive --total 30000',
}
/** 10,000 watches and 2,000 puts. `keyFlags` choose the keys of both. */
const watches = (keyFlags: string): ToolLoad => ({
  labels: ['watches created', 'events delivered'],
  args:
    '--conns 10 --clients 10 watch --streams 100 --watch-per-stream 100 ' +
    `${keyFlags} --put-total 2000 --put-rate 100000`,
})
const largePuts = ({ total, bytes }: { total: number; bytes: number }): string =>
  '--conns 10 --clients 50 put --key-size 8 --key-space-size 5000 ' +
  `--sequential-keys --total ${total} --val-size ${bytes}`

const oneMemberLoads: readonly ToolLoad[] = [
  { labels: ['small puts'], args: smallPuts },
  { labels: ['small puts over TLS'], args: smallPuts, usesTls: true },
  {
    labels: ['small puts, one at a time'],
    args: '--conns 1 --clients 1 put --key-size 8 --sequential-keys --total 3000 --val-size 256',
  },
  { labels: ['reads'], args: reads },
  { labels: ['reads over TLS'], args: reads, usesTls: true },
  { labels: ['STM transactions'], args: '--conns 10 --clients 50 stm --total 5000 --keys 1000' },
  transactions,
  keepAlives,
  watches('--watched-key-total 1000 --key-space-size 1000'),
  { labels: ['puts of 64 kB'], args: largePuts({ total: 3000, bytes: 65_536 }) },
]

const threeMemberLoads: readonly ToolLoad[] = [
  {
    labels: ['puts of 1 kB'],
    args:
      '--conns 30 --clients 300 put --key-size 8 --sequential-keys --key-space-size 50000 ' +
      '--total 20000 --val-size 1024',
  },
  { labels: ['reads'], args: '--conns 30 --clients 300 range foo --total 30000' },
  transactions,
  {
    ...watches('--watched-key-total 500 --key-space-size 500 --sequential-keys'),
    goals: budgets.threeMembers.streams,
  },
  { ...keepAlives, goals: budgets.threeMembers.streams },
  {
    labels: ['puts of 100 kB'],
    args: largePuts({ total: 2000, bytes: 100_000 }),
    goals: budgets.threeMembers.largePuts,
  },
]

const loads: readonly ToolLoad[] = [
  ...oneMemberLoads,
  ...threeMemberLoads.map((load): ToolLoad => {
    const labels = load.labels.map((label) => `three members: ${label}`)
    return {
      goals: budgets.threeMembers.requests,
      ...load,
      labels,
      usesTls: true,
      hasThreeMembers: true,
    }
  }),
]

export async function benchEtcdTool({ print }: BenchContext): Promise<void> {
  if (!isInstalled(tool)) {
    print(`etcd-tool: SKIPPED, etcd's ${tool} tool is not on the PATH`)
    return
  }
  const pattern = new RegExp(process.env.BENCH_LOADS ?? '')
  const selected = loads.filter(({ labels: [first = ''] }) => pattern.test(first))
  for (const runtime of runtimes) {
    for (const load of selected) await compareServers(load, runtime, print)
  }
}

async function compareServers(load: ToolLoad, runtime: Runtime, print: Print): Promise<void> {
  const sides = findSides(etcd.program, runtime)
  const goals = runtime === 'executable' ? load.goals : undefined
  const turns = { rounds, sides, print }
  const { printRow, printCpuRow } = await compareAllMetrics(turns, async (program) => {
    await using cluster = await startMembers(serverOf(program), load)
    const runs: ToolResult[] = []
    for (let i = 0; i < runsPerServer; i++) runs.push(await runTool(cluster, load))
    return runs
  })
  for (const [index, label] of load.labels.entries()) {
    const ratesOf = (runs: ToolResult[]) => runs.flatMap(({ rates }) => rates[index] ?? [])
    const format = { digits: 0, unit: '/s' }
    printRow(label, ratesOf, { ...format, goal: goals?.rate ?? 'held' })
    printRow('  first run', (runs) => ratesOf(runs.slice(0, 1)), format)
  }
  const costsOf = (runs: ToolResult[]) => runs.map((it) => it.cpuSeconds)
  const costFormat = { digits: 2, unit: 's', goal: goals?.cost ?? 'held' } as const
  printCpuRow('  processor time of the server', costsOf, costFormat)
  const peakOf = (runs: ToolResult[]) => (runs.at(-1)?.peakBytes ?? 0) / 2 ** 20
  printRow('  peak memory of a member', peakOf, { digits: 0, unit: 'MiB', goal: 'held' })
}

async function startMembers(kind: ServerKind, load: ToolLoad): Promise<MeasuredCluster> {
  const { usesTls = false, hasThreeMembers } = load
  if (hasThreeMembers) return await startCluster(kind, { usesTls })
  const server = await startServer(usesTls ? withTls(kind) : kind)
  return { ...server, members: [server] }
}

async function runTool(cluster: MeasuredCluster, load: ToolLoad): Promise<ToolResult> {
  const endpoints = cluster.members.map(({ port, tlsPort }) =>
    load.usesTls ? `https://127.0.0.1:${tlsPort}` : `127.0.0.1:${port}`,
  )
  const connectionFlags = [`--endpoints=${endpoints.join(',')}`, ...(load.usesTls ? tlsFlags : [])]
  const cpuSecondsBefore = cluster.cpuSeconds()
  const { stdout } = await run(tool, [...connectionFlags, ...load.args.split(' ')], {
    timeout: runTimeoutMs,
    // gRPC logs every change of a connection's state on standard error.
    maxBuffer: 64 * 1024 * 1024,
  })
  const rates = [...stdout.matchAll(/Requests\/sec:\s*([\d.]+)/g)].map(([, rate]) => Number(rate))
  // The tool exits with 0 even if requests have failed.
  if (stdout.includes('Error distribution') || rates.length !== load.labels.length) {
    throw new Error(`${tool} ${load.args} failed on ${cluster.members[0]?.name}:\n${stdout}`)
  }
  const peakBytes = Math.max(...cluster.members.map(({ pid }) => peakResidentBytes(pid)))
  return { rates, peakBytes, cpuSeconds: cluster.cpuSeconds() - cpuSecondsBefore }
}
