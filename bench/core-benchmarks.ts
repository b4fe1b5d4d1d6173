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
  isFollower,
  type LoadTarget,
  type MeasuredServer,
  type ServerKind,
  startFollower,
  startServer,
} from './harness/servers.js'
import type { LoadKind, LoadResult } from './load/load.js'
import type { MixedLoadOptions } from './load/mixed-load.js'
import { takeTurns } from './server/turns.js'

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
const inFlight = 128
const connections = 8
/** The measured runs of each load on each server, which follow one run as a warm-up. */
const runsPerServer = 2

/**
 * Measures the throughput, latency and CPU cost with 128 requests in flight. Both servers sync
 * their writes.
 */
export async function benchServerLoad({ print }: BenchContext): Promise<void> {
  const loads = (['put', 'range', 'txn'] as const).map((kind) => ({
    kind,
    ...budgets.server[kind],
  }))
  await compareLoads(loads, print, { rounds: 6, start: startServer })
}

/** Runs the same loads and keep-alives through a follower of three members, all with TLS. */
export async function benchFollowerLoad({ print }: BenchContext): Promise<void> {
  const loads: Load[] = [
    { kind: 'put' },
    { kind: 'range' },
    { kind: 'txn' },
    { kind: 'keepalive', rate: budgets.followerKeepAlives },
  ]
  print('through a follower of three members with TLS; the processor time is that of all three')
  await compareLoads(loads, print, {
    rounds: 2,
    start: startFollower,
    async check(target) {
      if (!(await isFollower(target))) throw new Error('the member is no longer a follower')
    },
  })
}

interface Load {
  kind: LoadKind
  rate?: Goal
  cost?: Goal
}

interface LoadProcedure {
  rounds: number
  start(kind: ServerKind): Promise<LoadTarget>
  /** Throws if the run that has just ended is invalid. */
  check?(target: LoadTarget): Promise<void>
}

/**
 * Every round starts new servers, and only one side runs at a time, so that no server waits for its
 * turn. V8 may shrink the young generation of an idle process from 16 MB to 1 MB, and reads keep
 * too few objects alive to grow it back soon. An idle server also writes its checkpoint, which
 * would slow down the other side.
 */
async function compareLoads(
  loads: readonly Load[],
  print: Print,
  { rounds, start, check }: LoadProcedure,
): Promise<void> {
  const servers = { ours: bundledServer, theirs: baselineServer() }
  const results = await takeTurns(rounds, servers, async (server) => {
    await using target = await start(server)
    const runs: (LoadMetrics & { kind: LoadKind })[] = []
    for (const { kind } of loads) {
      await runLoadGenerator(target, kind)
      for (let i = 0; i < runsPerServer; i++) {
        runs.push({ kind, ...(await runLoadGenerator(target, kind)) })
        await check?.(target)
      }
    }
    return runs
  })
  for (const { kind, rate, cost } of loads) {
    const side = (name: keyof typeof servers, metric: keyof LoadMetrics) => ({
      name: servers[name].program.name,
      samples: results[name].flat().flatMap((run) => (run.kind === kind ? [run[metric]] : [])),
    })
    const printRow = (
      label: string,
      metric: keyof LoadMetrics,
      format: Parameters<typeof compareSamples>[3],
    ) => print(compareSamples(label, side('ours', metric), side('theirs', metric), format))
    printRow(`${kind}, ${inFlight} in flight`, 'rate', { digits: 0, unit: '/s', goal: rate })
    printRow(`${kind} latency, median`, 'p50Ms', { digits: 2, unit: 'ms' })
    printRow(`${kind} latency, p99`, 'p99Ms', { digits: 2, unit: 'ms' })
    printRow(`${kind} processor time of the server`, 'costUs', {
      digits: 1,
      unit: 'us',
      goal: cost,
    })
    const busyPercent = (name: keyof typeof servers) =>
      (median(side(name, 'generatorUtilization').samples) * 100).toFixed(0)
    const shares = `${busyPercent('ours')} % and ${busyPercent('theirs')} %`
    print(`  (the load generator itself was busy ${shares} of the time)`)
  }
}

export interface LoadMetrics extends LoadResult {
  rate: number
  /** The server's CPU time per request, in microseconds. */
  costUs: number
  /** The fraction of the time that the load generator was busy. */
  generatorUtilization: number
}

/** Runs the load generator against `target` for one round. */
export async function runLoadGenerator(target: LoadTarget, kind: LoadKind): Promise<LoadMetrics> {
  const generator = path.join(import.meta.dirname, 'load/load.ts')
  const args = [target.port, kind, loadSeconds, inFlight, connections].map(String)
  if (target.loadTlsPort !== undefined) args.push(String(target.loadTlsPort))
  const cpuSecondsBefore = target.cpuSeconds()
  const { stdout } = await run(process.execPath, ['--import', 'tsx', generator, ...args])
  const result = JSON.parse(stdout) as LoadResult
  return {
    ...result,
    rate: result.calls / result.seconds,
    costUs: ((target.cpuSeconds() - cpuSecondsBefore) * 1e6) / result.calls,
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
