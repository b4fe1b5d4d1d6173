// This module defines the context that all benchmarks share, and the benchmarks of the server's
// start and of large outputs. CLI tools are compared on the bundled server, with the same data.
import path from 'node:path'
import type { Print } from './harness/comparison.js'
import { loadDataset } from './harness/dataset.js'
import {
  clientEnv,
  etcdctl,
  measureRun,
  measureRunExactly,
  measureUntilOutput,
  type Program,
  type RunMetrics,
} from './harness/processes.js'
import { etcd, type MeasuredServer, serverOf, startServer } from './harness/servers.js'
import { compareAllMetrics, findSides, takeTurns } from './harness/turns.js'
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

const heldMs = { digits: 0, unit: 'ms', goal: 'held' } as const

/**
 * Many rounds are needed, because etcd waits a random time of up to a second before it elects
 * itself.
 */
const startRounds = 16

/**
 * Measures the time from spawning a server with an empty data directory to its first response to a
 * put.
 */
export async function benchServerStart({ print }: BenchContext): Promise<void> {
  const turns = { rounds: startRounds, sides: findSides(etcd.program), print }
  const printRow = await takeTurns(turns, async (program) => {
    await using server = await startServer(serverOf(program))
    return server.startMs
  })
  printRow('server start to first completed put', (ms) => ms, heldMs)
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
    measure: (program) => {
      const file = path.join(dir, `${program.name}.txt`)
      const args = ['get', '--prefix', largeKeys.prefix]
      return measureRunExactly(program, args, { env: clientEnv(server.port), file })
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
    measure: (program) => {
      const args = ['snapshot', 'save', path.join(dir, `${program.name}.db`)]
      return measureRunExactly(program, args, { env: clientEnv(server.port) })
    },
  })
}

/** The number of runs per tool. Single runs vary by about 20%. */
const processRounds = 8

/** Prints the times and the peak memory of tsctl, its last release and a tool of etcd. */
export async function compareTools(
  label: string,
  print: Print,
  {
    theirs = etcdctl,
    measure,
  }: { theirs?: Program; measure(program: Program): Promise<RunMetrics> },
): Promise<void> {
  const turns = { rounds: processRounds, sides: findSides(theirs), print }
  const { printRow, printCpuRow } = await compareAllMetrics(turns, measure)
  printRow(label, ({ wallMs }) => wallMs, heldMs)
  printCpuRow('  processor time', ({ cpuMs }) => cpuMs, heldMs)
  printRow('  peak memory', ({ peakBytes }) => peakBytes / 2 ** 20, { ...heldMs, unit: 'MiB' })
}

const watchedEvents = 200_000
/** Each event prints three lines: PUT, the key and the value. */
const linesPerEvent = 3

/** Measures replaying past events to a pipe, from the spawn to the last line. */
export async function benchReplay({ server, ensureLargeKeys, print }: BenchContext): Promise<void> {
  await ensureLargeKeys()
  const args = ['watch', '--prefix', largeKeys.prefix, '--rev=1']
  await compareTools('replay of 200,000 events to a pipe', print, {
    measure: (program) => {
      let lines = 0
      const isLast = (chunk: Buffer): boolean => {
        lines += lineCount(chunk)
        return lines >= watchedEvents * linesPerEvent
      }
      return measureUntilOutput(program, args, { env: clientEnv(server.port), isLast })
    },
  })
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
