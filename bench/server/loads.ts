// These benchmarks measure the rate, latency and processor time of puts, reads and transactions, on
// one member and on three. All servers sync their writes.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import type { Print } from '../harness/comparison.js'
import {
  etcd,
  type LoadTarget,
  type ServerKind,
  serverOf,
  startServer,
} from '../harness/servers.js'
import { startThreeMembers } from '../harness/three-members.js'
import { findSides, type RowFormat, takeTurns } from '../harness/turns.js'
import type { LoadKind, LoadResult } from '../load/load.js'

const run = promisify(execFile)

const connectionsMax = 8

/** The speed of a shared machine changes within seconds, so many short rounds are more exact. */
const oneMemberSchedule = { rounds: 20, warmUpSeconds: 1, runSeconds: 1 }
/** Three members share the cores with their compiler threads, so they warm up slowly. */
const threeMemberSchedule = { rounds: 4, warmUpSeconds: 5, runSeconds: 2 }

export interface Load {
  readonly kind: LoadKind
  readonly inFlight: number
  /** The goal for the rate, if it is not held. */
  readonly rate?: RowFormat['goal']
}

const basicLoads = (['put', 'range', 'txn'] as const).map((kind) => ({ kind, inFlight: 128 }))

export const benchServerLoad = ({ print }: BenchContext): Promise<void> =>
  compareLoads(basicLoads, { print, ...oneMemberSchedule, start: startServer })

export async function benchFollowerLoad({ print }: BenchContext): Promise<void> {
  const keepAlives: Load = { kind: 'keepalive', inFlight: 128, rate: budgets.followerKeepAlives }
  print('through a follower of three members with TLS; the processor time is that of all three')
  await compareLoads([...basicLoads, keepAlives], {
    print,
    ...threeMemberSchedule,
    start: (kind) => startThreeMembers(kind, { role: 'follower', usesTls: true }),
  })
}

export async function benchCluster({ print }: BenchContext): Promise<void> {
  const loads = [128, 1].map((inFlight): Load => ({ kind: 'put', inFlight }))
  print('to the leader of three members; the processor time is that of all three')
  await compareLoads(loads, {
    print,
    ...threeMemberSchedule,
    start: (kind) => startThreeMembers(kind, { role: 'leader', usesTls: false }),
  })
}

interface LoadProcedure {
  print: Print
  rounds: number
  warmUpSeconds: number
  runSeconds: number
  start(kind: ServerKind): Promise<LoadTarget>
}

/**
 * Every round starts new servers, and only one side runs at a time, so that no server waits for its
 * turn. V8 may shrink the young generation of an idle process from 16 MB to 1 MB, and reads keep
 * too few objects alive to grow it back soon. An idle server also writes its checkpoint, which
 * would slow down the other side.
 */
async function compareLoads(
  loads: readonly Load[],
  { print, rounds, warmUpSeconds, runSeconds, start }: LoadProcedure,
): Promise<void> {
  const sides = findSides(etcd.program)
  const printRow = await takeTurns({ rounds, sides, print }, async (program) => {
    await using target = await start(serverOf(program))
    const runs: (LoadMetrics & { load: Load })[] = []
    for (const load of loads) {
      await runLoadGenerator(target, load, warmUpSeconds)
      runs.push({ load, ...(await runLoadGenerator(target, load, runSeconds)) })
      await target.check?.()
    }
    return runs
  })
  for (const load of loads) {
    const printMetric = (label: string, metric: keyof LoadMetrics, format: RowFormat) =>
      printRow(label, (runs) => runs.flatMap((it) => (it.load === load ? it[metric] : [])), format)
    const { kind, inFlight, rate: goal = 'held' } = load
    printMetric(`${kind}, ${inFlight} in flight`, 'rate', { digits: 0, unit: '/s', goal })
    printMetric('  latency, median', 'p50Ms', { digits: 2, unit: 'ms' })
    printMetric('  latency, p99', 'p99Ms', { digits: 2, unit: 'ms' })
    printMetric('  processor time of the server', 'costUs', { digits: 1, unit: 'us', goal: 'held' })
    printMetric('  the load generator was busy', 'generatorPercent', { digits: 0, unit: '%' })
  }
}

export interface LoadMetrics extends LoadResult {
  rate: number
  /** The server's CPU time per request, in microseconds. */
  costUs: number
  /** The share of the time in which the load generator was busy. */
  generatorPercent: number
}

export async function runLoadGenerator(
  target: LoadTarget,
  { kind, inFlight }: Load,
  seconds = 2,
): Promise<LoadMetrics> {
  const generator = path.join(import.meta.dirname, '../load/load.ts')
  const connections = Math.min(inFlight, connectionsMax)
  const args = [target.port, kind, seconds, inFlight, connections].map(String)
  if (target.loadTlsPort !== undefined) args.push(String(target.loadTlsPort))
  const cpuSecondsBefore = target.cpuSeconds()
  const { stdout } = await run(process.execPath, ['--import', 'tsx', generator, ...args])
  const result = JSON.parse(stdout) as LoadResult
  return {
    ...result,
    rate: result.calls / result.seconds,
    costUs: ((target.cpuSeconds() - cpuSecondsBefore) * 1e6) / result.calls,
    generatorPercent: (100 * result.cpuSeconds) / result.seconds,
  }
}
