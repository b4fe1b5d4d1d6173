// This benchmark measures what it costs the client to print 200,000 JSON values of 500 bytes, as
// events and as a table. The baseline is etcdctl.
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import type { Goal, Print } from '../harness/comparison.js'
import { loadDataset, serviceJson } from '../harness/dataset.js'
import {
  clientEnv,
  etcdctl,
  measureRunExactly,
  measureUntilOutput,
  type Program,
  type RunMetrics,
  runtimes,
} from '../harness/processes.js'
import { bundledServer, etcd, type ServerKind, startServer } from '../harness/servers.js'
import { atOnce, compareAllMetrics, compareCpuTimes, findSides } from '../harness/turns.js'

const prefix = 'bench/json/'
const count = 200_000
const rounds = 4

/** A `get` is much shorter than a replay, so its processor time varies more. */
const sampleRounds = { get: 12, watch: 6 } as const

/** The value of the last event. */
const endMarker = 'the end of the benchmark'

interface Job {
  readonly command: 'watch' | 'get'
  readonly format: 'simple' | 'json' | 'table'
  readonly prefix?: string
  /** These goals are for the executable. On Node, the same figures are held. */
  readonly cost?: Goal
  readonly memory?: Goal
}

const jsonWatch: Job = { command: 'watch', format: 'json', cost: budgets.formats.watchCost }

const allJobs: readonly Job[] = [
  { command: 'watch', format: 'simple', cost: budgets.formats.watchCost },
  jsonWatch,
  { command: 'watch', format: 'table', cost: budgets.formats.watchTableCost },
  { command: 'get', format: 'table', memory: budgets.formats.getTableMemory },
]

const sampleJobs: readonly Job[] = [
  { command: 'get', format: 'simple' },
  { command: 'watch', format: 'json' },
]

export async function benchFormats({ print }: BenchContext): Promise<void> {
  await compareJobs(allJobs, { kind: etcd, keysPerTransaction: 100, print })
  // Both servers send the events of 1,000 revisions in one response. etcd reads all remaining
  // revisions for each response, and would need a minute and a half for every run.
  print('with a revision for each value, so that the responses are small:')
  await compareJobs([jsonWatch], { kind: bundledServer, keysPerTransaction: 1, print })
}

async function compareJobs(
  jobs: readonly Job[],
  {
    kind,
    keysPerTransaction,
    print,
  }: { kind: ServerKind; keysPerTransaction: number; print: Print },
): Promise<void> {
  await using server = await startServer(kind)
  await loadServices(server.port, keysPerTransaction)
  const env = clientEnv(server.port)
  for (const job of jobs) {
    for (const runtime of runtimes) {
      const { cost = 'held', memory = 'held' } = runtime === 'executable' ? job : {}
      const turns = { rounds, sides: findSides(etcdctl, runtime), print }
      const measure = (program: Program) => measureJob(program, job, env)
      const { printRow, printCpuRow } = await compareAllMetrics(turns, measure)
      const ms = { digits: 0, unit: 'ms' }
      const mebibytes = { digits: 0, unit: 'MiB', goal: memory } as const
      printRow(`${job.command} -w ${job.format} of 200,000 values`, ({ wallMs }) => wallMs, ms)
      printCpuRow('  processor time', ({ cpuMs }) => cpuMs, { ...ms, goal: cost })
      printRow('  peak memory', ({ peakBytes }) => peakBytes / 2 ** 20, mebibytes)
    }
  }
}

/** Compares the executable's processor time with that of etcdctl and of the last release. */
export async function benchFormatsSample({ print }: BenchContext): Promise<void> {
  const sides = findSides(etcdctl, 'executable')
  await using server = await startServer(etcd)
  await loadServices(server.port)
  const env = clientEnv(server.port)
  for (const job of sampleJobs) {
    const turns = { rounds: sampleRounds[job.command], sides, print }
    const measure = (program: Program) => measureJob(program, job, env)
    const printRow = await compareCpuTimes(turns, atOnce(measure))
    const label = `${job.command} -w ${job.format} in bulk, processor time`
    printRow(label, ({ cpuMs }) => cpuMs, { digits: 0, unit: 'ms', goal: 'held' })
  }
}

async function loadServices(port: number, keysPerTransaction = 100): Promise<void> {
  await loadDataset(port, { prefix, count, keysPerTransaction, textOf: serviceJson })
  await loadEndMarker(port, prefix)
}

/** Writes the event at which `measureJob` ends a watch of the prefix. */
export const loadEndMarker = (port: number, watchedPrefix: string): Promise<void> =>
  loadDataset(port, { prefix: `${watchedPrefix}z`, count: 1, textOf: () => endMarker })

export function measureJob(
  program: Program,
  job: Job,
  env: NodeJS.ProcessEnv,
): Promise<RunMetrics> {
  // etcdctl has no table for keys or events.
  const format = program === etcdctl && job.format === 'table' ? 'simple' : job.format
  const args = [job.command, job.prefix ?? prefix, '--prefix', `--write-out=${format}`]
  if (job.command === 'get')
    return measureRunExactly(program, [...args, '--command-timeout=60s'], { env })
  const marker = format === 'json' ? Buffer.from(endMarker).toString('base64') : endMarker
  return measureUntilOutput(program, [...args, '--rev=1'], { env, isLast: createSearch(marker) })
}

/** Returns a function that finds ASCII text in a series of chunks, even if it is split. */
function createSearch(text: string): (chunk: Buffer) => boolean {
  let tail = ''
  return (chunk) => {
    const boundary = tail + chunk.toString('latin1', 0, text.length)
    tail = (tail + chunk.subarray(-text.length).toString('latin1')).slice(-text.length)
    return boundary.includes(text) || chunk.includes(text)
  }
}
