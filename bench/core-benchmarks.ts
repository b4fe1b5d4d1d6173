// This module defines the context that all benchmarks share, and the core server and CLI
// benchmarks. The two sides of a comparison alternate within one run, so that background load on
// the machine affects both. CLI tools are compared on the bundled server, with the same data.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { promisify } from 'node:util'
import { budgets } from './budgets.js'
import { compareSamples, type Goal, median, type Print } from './harness/comparison.js'
import { loadDataset } from './harness/dataset.js'
import {
  clientEnv,
  cpuSeconds,
  etcdctl,
  measureRun,
  type Program,
  runTimeoutMs,
  startProgram,
  tsctl,
} from './harness/processes.js'
import {
  baselineServer,
  bundledServer,
  etcd,
  type MeasuredServer,
  startServer,
} from './harness/servers.js'
import type { LoadKind, LoadResult } from './load/load.js'
import type { MixedLoadOptions } from './load/mixed-load.js'

export interface BenchContext {
  /**
   * Whether etcd and etcdctl are installed. Benchmarks that have no other baseline are skipped
   * without them.
   */
  hasEtcd: boolean
  /** A temporary directory that is removed at the end. */
  dir: string
  /** The bundled server that CLI tools are measured against. */
  server: MeasuredServer
  /** Loads the large data set into `server`, unless that was already done. */
  ensureLargeKeys(): Promise<void>
  /** The options of the mixed load that the command line sets. */
  mixedLoad: Partial<MixedLoadOptions>
  print: Print
}

const run = promisify(execFile)

const loadSeconds = 2
const loadRounds = 5
const inFlight = 128
const connections = 8

/**
 * Measures the throughput, latency and CPU cost with 128 requests in flight. Both servers sync
 * their writes.
 */
export async function benchServerLoad({ print }: BenchContext): Promise<void> {
  await using ours = await startServer(bundledServer)
  await using theirs = await startServer(baselineServer())
  for (const kind of ['put', 'range', 'txn'] as const) {
    const rounds: { ours: LoadMetrics; theirs: LoadMetrics }[] = []
    for (const server of [ours, theirs]) await runLoadGenerator(server, kind) // warm-up
    for (let i = 0; i < loadRounds; i++) {
      rounds.push({
        ours: await runLoadGenerator(ours, kind),
        theirs: await runLoadGenerator(theirs, kind),
      })
    }
    const sides = (metric: (metrics: LoadMetrics) => number) =>
      [
        { name: 'tsctl', samples: rounds.map((round) => metric(round.ours)) },
        { name: theirs.name, samples: rounds.map((round) => metric(round.theirs)) },
      ] as const
    const rate = { digits: 0, unit: '/s', goal: budgets.server[kind].rate }
    const time = { digits: 2, unit: 'ms' }
    print(compareSamples(`${kind}, ${inFlight} in flight`, ...sides(({ rate }) => rate), rate))
    print(compareSamples(`${kind} latency, median`, ...sides(({ p50Ms }) => p50Ms), time))
    print(compareSamples(`${kind} latency, p99`, ...sides(({ p99Ms }) => p99Ms), time))
    const cost = { digits: 1, unit: 'us', goal: budgets.server[kind].cost }
    print(
      compareSamples(
        `${kind} processor time of the server`,
        ...sides(({ costUs }) => costUs),
        cost,
      ),
    )
    const generatorUtilization = median(
      rounds.flatMap(({ ours, theirs }) => [
        ours.generatorUtilization,
        theirs.generatorUtilization,
      ]),
    )
    const busyPercent = (generatorUtilization * 100).toFixed(0)
    print(`  (the load generator itself was busy ${busyPercent} % of the time)`)
  }
}

export interface LoadMetrics extends LoadResult {
  rate: number
  /** The server's CPU time per request, in microseconds. */
  costUs: number
  /** The fraction of the time that the load generator was busy. */
  generatorUtilization: number
}

/** Runs the load generator against `server` for one round. */
export async function runLoadGenerator(
  { port, pid }: MeasuredServer,
  kind: LoadKind,
): Promise<LoadMetrics> {
  const generator = path.join(import.meta.dirname, 'load/load.ts')
  const args = [port, kind, loadSeconds, inFlight, connections].map(String)
  const cpuSecondsBefore = cpuSeconds(pid)
  const { stdout } = await run(process.execPath, ['--import', 'tsx', generator, ...args])
  const result = JSON.parse(stdout) as LoadResult
  return {
    ...result,
    rate: result.calls / result.seconds,
    costUs: ((cpuSeconds(pid) - cpuSecondsBefore) * 1e6) / result.calls,
    generatorUtilization: result.cpuSeconds / result.seconds,
  }
}

/**
 * Many rounds are needed, because etcd waits a random time of up to a second before it elects
 * itself.
 */
const startRounds = 15

/**
 * Measures the time from spawning a server with an empty data directory to its first response to a
 * put.
 */
export async function benchServerStart({ print }: BenchContext): Promise<void> {
  const ours: number[] = []
  const theirs: number[] = []
  for (let i = 0; i < startRounds; i++) {
    {
      await using server = await startServer(bundledServer)
      ours.push(server.startMs)
    }
    await using server = await startServer(etcd)
    theirs.push(server.startMs)
  }
  const reportOptions = { digits: 0, unit: 'ms', goal: budgets.serverStart }
  const sides = [
    { name: 'tsctl', samples: ours },
    { name: 'etcd', samples: theirs },
  ] as const
  print(compareSamples('server start to first completed put', ...sides, reportOptions))
}

/** 300,000 keys with values of 200 bytes. */
export const largeKeys = { prefix: 'bench/large/', count: 300_000, valueBytes: 200 }

/** Measures the time and memory that it takes to write all keys of `largeKeys` to a file. */
export async function benchLargeGet({
  server,
  dir,
  ensureLargeKeys,
  print,
}: BenchContext): Promise<void> {
  await ensureLargeKeys()
  await compareTools('get of 300,000 keys to a file', print, {
    goals: budgets.largeGet,
    measure: (program) => {
      const file = path.join(dir, `${program.name}.txt`)
      const args = ['get', '--prefix', largeKeys.prefix]
      return measureRun(program, args, { env: clientEnv(server.port), file })
    },
  })
}

/** Measures saving the whole database, about 200 MB, to a file. */
export async function benchSnapshotSave({
  server,
  dir,
  ensureLargeKeys,
  print,
}: BenchContext): Promise<void> {
  await ensureLargeKeys()
  await loadDataset(server.port, { prefix: 'bench/thick/', count: 24_000, valueBytes: 5_000 })
  await compareTools('snapshot save of 200 MB', print, {
    goals: budgets.snapshotSave,
    measure: (program) => {
      const args = ['snapshot', 'save', path.join(dir, `${program.name}.db`)]
      return measureRun(program, args, { env: clientEnv(server.port) })
    },
  })
}

/** The number of runs per tool. Single runs vary by about 20%. */
const processRounds = 7

/** Runs tsctl and the baseline tool alternately, and prints their times and peak memory. */
export async function compareTools(
  label: string,
  print: Print,
  {
    goals,
    theirs: baseline = etcdctl,
    measure,
  }: {
    goals: { wall: Goal; peak?: Goal }
    theirs?: Program
    measure(program: Program): ReturnType<typeof measureRun>
  },
): Promise<void> {
  const ours = { walls: [] as number[], peaks: [] as number[] }
  const theirs = { walls: [] as number[], peaks: [] as number[] }
  for (let i = 0; i < processRounds; i++) {
    for (const [side, program] of [[ours, tsctl] as const, [theirs, baseline] as const]) {
      const { wallMs, peakBytes } = await measure(program)
      side.walls.push(wallMs)
      side.peaks.push(peakBytes / 2 ** 20)
    }
  }
  const sides = (metric: 'walls' | 'peaks') =>
    [
      { name: 'tsctl', samples: ours[metric] },
      { name: baseline.name, samples: theirs[metric] },
    ] as const
  const wall = { digits: 0, unit: 'ms', goal: goals.wall }
  print(compareSamples(label, ...sides('walls'), wall))
  const peak = { digits: 0, unit: 'MiB', goal: goals.peak }
  print(compareSamples(`${label}: peak memory`, ...sides('peaks'), peak))
}

const watchedEvents = 200_000
/** Each event prints three lines: PUT, the key and the value. */
const linesPerEvent = 3

/** Measures replaying past events to a pipe, from the spawn to the last line. */
export async function benchWatch({ server, ensureLargeKeys, print }: BenchContext): Promise<void> {
  await ensureLargeKeys()
  const env = clientEnv(server.port)
  const ours: number[] = []
  const theirs: number[] = []
  for (let i = 0; i < processRounds; i++) {
    ours.push(await timeWatchReplay(tsctl, env))
    theirs.push(await timeWatchReplay(etcdctl, env))
  }
  const sides = [
    { name: 'tsctl', samples: ours },
    { name: 'etcdctl', samples: theirs },
  ] as const
  const reportOptions = { digits: 0, unit: 'ms', goal: budgets.watch }
  print(compareSamples('watch of 200,000 events to a pipe', ...sides, reportOptions))
}

async function timeWatchReplay(program: Program, env: NodeJS.ProcessEnv): Promise<number> {
  const startMs = performance.now()
  const args = ['watch', '--prefix', largeKeys.prefix, '--rev=1']
  const child = startProgram(program, args, { env, stdout: 'pipe' })
  const exited = once(child, 'exit')
  const killTimer = setTimeout(() => child.kill('SIGKILL'), runTimeoutMs)
  let lines = 0
  for await (const chunk of child.stdout ?? []) {
    lines += lineCount(chunk as Buffer)
    if (lines >= watchedEvents * linesPerEvent) break
  }
  const wallMs = performance.now() - startMs
  clearTimeout(killTimer)
  child.kill('SIGKILL')
  await exited
  if (lines < watchedEvents * linesPerEvent) throw new Error(`${program.name} watch ended early`)
  return wallMs
}

function lineCount(chunk: Buffer): number {
  let count = 0
  for (let offset = chunk.indexOf(10); offset >= 0; offset = chunk.indexOf(10, offset + 1)) count++
  return count
}

const putCount = 10_000
const etcdctlRuns = 200

/** Compares many puts from one process over one connection with one etcdctl process per put. */
export async function benchManyPuts({ server, print }: BenchContext): Promise<void> {
  const env = clientEnv(server.port)
  const program = {
    name: 'tsctl',
    argv: [process.execPath, path.join(import.meta.dirname, 'load/puts.mjs')],
  }
  const ours = [await measureRun(program, [String(putCount)], { env })]
  const startMs = performance.now()
  for (let i = 0; i < etcdctlRuns; i++)
    await measureRun(etcdctl, ['put', `bench/run/${i}`, 'v'], { env })
  const theirs = ((performance.now() - startMs) * putCount) / etcdctlRuns
  print({
    label: '10,000 puts: one process vs. one each',
    ours: { name: 'tsctl', text: `${((ours[0]?.wallMs ?? 0) / 1000).toFixed(2)} s` },
    theirs: {
      name: 'etcdctl',
      text: `${(theirs / 1000).toFixed(0)} s (scaled from ${etcdctlRuns} runs)`,
    },
    ratio: (ours[0]?.wallMs ?? 0) / theirs,
    goal: { atMost: 1 / 50 },
  })
}
