// This benchmark compares a local three-member tsctl cluster with an etcd cluster. It sends puts to
// the leader, both concurrently and one at a time. A put completes once two of the three members
// have written it to disk.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import {
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../../test/support/cluster.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import type { LoadResult } from '../load/load.js'

const run = promisify(execFile)
const seconds = 2
const rounds = 7

const loads = [
  { name: 'put to three members, 128 in flight', inFlight: 128, connections: 8 },
  { name: 'put to three members, one at a time', inFlight: 1, connections: 1 },
] as const

export async function benchCluster({ print }: BenchContext): Promise<void> {
  await using ours = await startCluster('tsctl')
  await using theirs = await startCluster('etcd')
  for (const { name, ...load } of loads) {
    const results: { ours: LoadResult; theirs: LoadResult }[] = []
    for (const cluster of [ours, theirs]) await runPutLoad(cluster, load) // warm-up
    for (let i = 0; i < rounds; i++) {
      results.push({ ours: await runPutLoad(ours, load), theirs: await runPutLoad(theirs, load) })
    }
    const sides = (metric: (result: LoadResult) => number) =>
      [
        { name: 'tsctl', samples: results.map((round) => metric(round.ours)) },
        { name: 'etcd', samples: results.map((round) => metric(round.theirs)) },
      ] as const
    const goals = load.inFlight > 1 ? budgets.cluster : undefined
    const latencyOptions = { digits: 2, unit: 'ms' }
    const p99Options = { ...latencyOptions, goal: goals?.p99 }
    print(compareSamples(name, ...sides(rateOf), { digits: 0, unit: '/s', goal: goals?.rate }))
    print(
      compareSamples(`${name}: latency, median`, ...sides(({ p50Ms }) => p50Ms), latencyOptions),
    )
    print(compareSamples(`${name}: latency, p99`, ...sides(({ p99Ms }) => p99Ms), p99Options))
  }
}

const rateOf = ({ calls, seconds }: LoadResult): number => calls / seconds

/** Starts a cluster with default settings, under which every member syncs its log. */
function startCluster(program: Program): Promise<ProcessCluster> {
  return startProcessCluster({
    programs: [program, program, program],
    bundledFlags: ['--log-level=warn'],
  })
}

async function runPutLoad(
  cluster: ProcessCluster,
  { inFlight, connections }: { inFlight: number; connections: number },
): Promise<LoadResult> {
  const leader = await waitForLeader(cluster.members)
  const generator = path.join(import.meta.dirname, '../load/load.ts')
  const port = new URL(leader.clientUrl).port
  const args = [port, 'put', seconds, inFlight, connections].map(String)
  const { stdout } = await run(process.execPath, ['--import', 'tsx', generator, ...args])
  return JSON.parse(stdout) as LoadResult
}
