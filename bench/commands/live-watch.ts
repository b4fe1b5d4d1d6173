// This benchmark measures the processor time of programs that follow changes while they happen. It
// counts the whole process, from its start until it has handled the last change.
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, constants, mkdtempSync, openSync } from 'node:fs'
import { Socket } from 'node:net'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import type { Goal } from '../harness/comparison.js'
import {
  clientEnv,
  etcdctl,
  type Program,
  type Runtime,
  runTimeoutMs,
  runtimes,
  tsctl,
} from '../harness/processes.js'
import { etcd, type MeasuredServer, startServer } from '../harness/servers.js'
import { startTimedProcess, type TimedProcess } from '../harness/timed-process.js'
import { compareCpuTimes, findSides } from '../harness/turns.js'
import { burst, type LiveLoad, livePrefix, steady } from '../load/live-load.js'
import { RpcClient } from '../load/rpc-client.js'

/** What a program uses in one run. */
interface Run {
  readonly folder: string
  /** The port of a second etcd. */
  readonly destinationPort: number
  /** The end of what the program has printed. */
  output: string
}

interface Consumer {
  readonly name: string
  args(run: Run): readonly string[]
  /** Returns whether the program has handled the put of `marker` to `markerKey`. */
  hasHandled?(marker: string, run: Run): boolean
  /** Whether etcdctl does the same with these arguments. */
  readonly isEtcdctlCommand?: true
  /** Returns the program to run in place of a build's command line. */
  replace?(program: Program): Program
}

const markerKey = `${livePrefix}marker`

const watchWith = (...flags: readonly string[]): Consumer => ({
  name: ['watch', ...flags].join(' '),
  args: () => ['watch', livePrefix, '--prefix', ...flags],
})

const hasPrinted = (marker: string, { output }: Run): boolean =>
  output.includes(marker) || output.includes(Buffer.from(marker).toString('base64'))

function readMarker(port: number, flags: readonly string[] = []): string {
  const [command = '', ...args] = [...tsctl.argv, 'get', markerKey, '--print-value-only', ...flags]
  return spawnSync(command, args, { env: clientEnv(port), encoding: 'utf8' }).stdout.trim()
}

const simple: Consumer = { ...watchWith(), isEtcdctlCommand: true }
const json: Consumer = { ...watchWith('-w', 'json'), isEtcdctlCommand: true }

const otherConsumers: readonly Consumer[] = [
  watchWith('-w', 'table'),
  watchWith('--columns', 'key,value'),
  {
    name: 'watch --state',
    args: (run) => [...simple.args(run), `--state=${path.join(run.folder, 'state')}`],
  },
  {
    name: 'make-mirror',
    isEtcdctlCommand: true,
    args: ({ destinationPort }) => [
      ...['make-mirror', `--prefix=${livePrefix}`, `--dest-prefix=${livePrefix}`],
      `127.0.0.1:${destinationPort}`,
    ],
    hasHandled: (marker, { destinationPort }) => readMarker(destinationPort) === marker,
  },
  {
    name: 'backup follow',
    args: ({ folder }) => ['backup', 'follow', path.join(folder, 'backup')],
    hasHandled: (marker, { folder, destinationPort }) =>
      readMarker(destinationPort, [`--from=${path.join(folder, 'backup')}`]) === marker,
  },
]

const libraryScript = path.join(import.meta.dirname, '../client/client-watch.mjs')

const library: Consumer = {
  name: "the library's watch()",
  args: () => [livePrefix],
  replace: ({ name, argv: [node = '', script = ''] }) => ({
    name,
    argv: [node, libraryScript, path.join(script, '../..')],
  }),
}

interface Row {
  readonly consumer: Consumer
  readonly load: LiveLoad
  readonly runtime: Runtime
  /** The goal relative to etcdctl. Every row is also held. */
  readonly goal?: Goal | undefined
}

const rounds = 4

export async function benchLiveWatch(bench: BenchContext): Promise<void> {
  for (const runtime of runtimes) {
    const goals = budgets.liveWatch[runtime]
    for (const consumer of [simple, json]) {
      await printRow(bench, { consumer, load: burst, runtime, goal: goals.burst })
      await printRow(bench, { consumer, load: steady, runtime, goal: goals.steady })
    }
  }
}

export const benchLiveWatchSample = (bench: BenchContext): Promise<void> =>
  printRow(bench, {
    consumer: simple,
    load: burst,
    runtime: 'executable',
    goal: budgets.liveWatch.executable.burst,
  })

/** Measures the other consumers of a watch stream. */
export async function benchLiveStreams(bench: BenchContext): Promise<void> {
  for (const runtime of runtimes) {
    for (const consumer of runtime === 'node' ? [...otherConsumers, library] : otherConsumers)
      await printRow(bench, { consumer, load: steady, runtime })
  }
}

async function printRow({ dir, print }: BenchContext, row: Row): Promise<void> {
  const { consumer, load, runtime, goal = 'held' } = row
  const sides = findSides(consumer.isEtcdctlCommand && etcdctl, runtime)
  const printMetric = await compareCpuTimes({ rounds, sides, print }, (programs) =>
    measureCpuMs(programs, row, dir),
  )
  printMetric(`live ${consumer.name}, ${load.name}`, (ms) => ms, { digits: 0, unit: 'ms', goal })
}

const pollIntervalMs = 100

interface Subscriber {
  readonly name: string
  readonly run: Run
  readonly child: TimedProcess
}

/**
 * Returns the processor time of each program. They all receive the same changes from one server.
 * Each call has new servers, so that none has more history to copy than another.
 */
async function measureCpuMs(
  programs: readonly Program[],
  row: Row,
  dir: string,
): Promise<number[]> {
  const { consumer, load } = row
  const { hasHandled = hasPrinted } = consumer
  await using source = await startServer(etcd)
  const destinations: MeasuredServer[] = []
  const subscribers: Subscriber[] = []
  const client = new RpcClient(source.port)
  const deadlineMs = performance.now() + runTimeoutMs
  async function subscribe(program: Program): Promise<void> {
    const destination = consumer.hasHandled && (await startServer(etcd))
    if (destination) destinations.push(destination)
    const folder = mkdtempSync(path.join(dir, 'live-'))
    const run: Run = { folder, destinationPort: destination?.port ?? 0, output: '' }
    const stdout = openPipe(run)
    const argv = [...program.argv, ...consumer.args(run)]
    const child = await startTimedProcess(argv, { env: clientEnv(source.port), stdout })
    closeSync(stdout)
    subscribers.push({ name: program.name, run, child })
  }
  // The put is repeated, because a program misses those that precede its watch.
  async function passMarker(marker: string): Promise<void> {
    let waiting = subscribers
    while (waiting.length > 0) {
      const failed = waiting.find(({ child }) => child.hasEnded() || performance.now() > deadlineMs)
      if (failed) throw new Error(`${consumer.name} of ${failed.name} has not handled a change`)
      await client.put({ key: Buffer.from(markerKey), value: Buffer.from(marker) })
      await setTimeout(pollIntervalMs)
      waiting = waiting.filter(({ run }) => !hasHandled(marker, run))
    }
  }
  try {
    for (const program of programs) await subscribe(consumer.replace?.(program) ?? program)
    await passMarker('the start')
    await load.run(client)
    await passMarker('the end')
  } finally {
    for (const { child } of subscribers) child.kill()
    await Promise.all([client.close(), ...destinations.map((it) => it[Symbol.asyncDispose]())])
  }
  return Promise.all(subscribers.map(async ({ child }) => (await child.ended).cpuMs))
}

/** More than the output for a marker in any format. */
const keptOutputBytes = 2048

/**
 * Returns the writing end of a pipe, whose data goes to `run.output`. A shell connects programs
 * with a pipe, whereas Node would give its child a socket.
 */
function openPipe(run: Run): number {
  const file = path.join(run.folder, 'pipe')
  execFileSync('mkfifo', [file])
  const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK)
  const writingEnd = openSync(file, 'w')
  new Socket({ fd, writable: false }).on('data', (chunk: Buffer) => {
    const end = chunk.subarray(-keptOutputBytes).toString('latin1')
    run.output = (run.output + end).slice(-keptOutputBytes)
  })
  return writingEnd
}
