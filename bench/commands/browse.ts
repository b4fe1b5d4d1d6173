// This benchmark measures browsing a store of a million keys, on the bundled server and on etcd. It
// compares `find` and `du` with a `get` that reads the same data, `ls` with an `ls` that finds
// nothing, and the history of a key with 500,000 changes with that of a key with ten.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { writeRecords } from '../../scripts/generate/big-snapshot.js'
import type { BenchContext } from '../core-benchmarks.js'
import { type Comparison, compareSamples } from '../harness/comparison.js'
import {
  clientEnv,
  measureRun,
  type RunMetrics,
  runTimeoutMs,
  startProgram,
  tsctl,
} from '../harness/processes.js'
import { bundledServer, etcd, type MeasuredServer, startServer } from '../harness/servers.js'
import { browsedStore, keyCount, seldomCount } from './browsed-store.js'

const rounds = 3

/**
 * The pause between runs. etcd keeps working on a watch for a while after its client has exited.
 */
const settleMs = 2000

export async function benchBrowse({ dir, hasEtcd, print }: BenchContext): Promise<void> {
  const file = path.join(dir, 'browsed.db')
  await writeRecords(file, browsedStore)
  for (const kind of hasEtcd ? [bundledServer, etcd] : [bundledServer]) {
    const dataDir = path.join(dir, `browsed-${kind.program.name}`)
    const args = ['snapshot', 'restore', file, `--data-dir=${dataDir}`]
    await measureRun(tsctl, args, { env: clientEnv(0) })
    type ServerLocation = Parameters<typeof kind.args>[0]
    const restoredServer = {
      ...kind,
      args: (location: ServerLocation) => kind.args({ ...location, dataDir }),
    }
    {
      await using server = await startServer(restoredServer)
      print(`${keyCount.toLocaleString('en')} keys on ${server.name}`)
      for (const addComparison of await measureListings(server)) print(addComparison)
      print(await measureHistory(server))
    }
    rmSync(dataDir, { recursive: true })
  }
  rmSync(file)
}

const getAllKeysArgs = ['get', '--prefix', '/reg/', '--keys-only']
const getAllValuesArgs = ['get', '--prefix', '/reg/']

/** Each command, its baseline command, and the maximum allowed ratio of their times. */
const cases: readonly [words: readonly string[], than: readonly string[], atMost?: number][] = [
  [['find', '/reg', '--name', 'zzz'], getAllKeysArgs, 1.2],
  [['find', '/reg', '--regex', 'zzz'], getAllKeysArgs, 1.2],
  [['find', '/reg'], getAllKeysArgs, 1.2],
  [['find', '/reg', '--value', 'zzz'], getAllValuesArgs, 1.2],
  [['du', '/reg'], getAllValuesArgs, 1.2],
  [
    ['ls', '/reg'],
    ['ls', '/none'],
  ],
]

async function measureListings({ port }: MeasuredServer): Promise<Comparison[]> {
  const env = { ...clientEnv(port), ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const lines: Comparison[] = []
  for (const [args, baselineArgs, atMost] of cases) {
    const runs: { ours: RunMetrics; theirs: RunMetrics }[] = []
    for (let i = 0; i < rounds; i++) {
      const theirs = await measureRun(tsctl, baselineArgs, { env })
      runs.push({ theirs, ours: await measureRun(tsctl, args, { env }) })
    }
    const addComparison = (
      label: string,
      metric: (run: RunMetrics) => number,
      unit: string,
    ): void => {
      const ours = { name: args[0] ?? '', samples: runs.map((run) => metric(run.ours)) }
      const theirs = { name: baselineArgs[0] ?? '', samples: runs.map((run) => metric(run.theirs)) }
      const goal = atMost === undefined || unit !== 'ms' ? {} : { goal: { atMost } }
      lines.push(
        compareSamples(`${args.join(' ')}: ${label}`, ours, theirs, { digits: 0, unit, ...goal }),
      )
    }
    addComparison('time', ({ wallMs }) => wallMs, 'ms')
    addComparison('processor time', ({ cpuMs }) => cpuMs, 'ms')
    addComparison('peak memory', ({ peakBytes }) => peakBytes / 2 ** 20, 'MiB')
  }
  return lines
}

/**
 * Measures the time to the first line of `history`, for a key with very many changes and for one
 * with ten.
 */
async function measureHistory({ port, name }: MeasuredServer): Promise<Comparison> {
  const manyChangesMs: number[] = []
  const fewChangesMs: number[] = []
  for (let i = 0; i < rounds; i++) {
    manyChangesMs.push(await firstLineMs(port, '/often'))
    await setTimeout(settleMs)
    fewChangesMs.push(await firstLineMs(port, '/seldom'))
    await setTimeout(settleMs)
  }
  const sides = [
    { name: 'many changes', samples: manyChangesMs },
    { name: `${seldomCount} changes`, samples: fewChangesMs },
  ] as const
  return compareSamples(`history on ${name}, to the first line`, ...sides, {
    digits: 0,
    unit: 'ms',
  })
}

async function firstLineMs(port: number, key: string): Promise<number> {
  const env = { ...clientEnv(port), ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const startMs = performance.now()
  const child = startProgram(tsctl, ['history', key], { env, stdout: 'pipe' })
  const exited = once(child, 'exit')
  const timeout = AbortSignal.timeout(runTimeoutMs)
  timeout.addEventListener('abort', () => child.kill('SIGKILL'))
  if (child.stdout === null) throw new Error('history has no output')
  const hasOutput = await Promise.race([once(child.stdout, 'data').then(() => true), exited])
  const wallMs = performance.now() - startMs
  child.kill('SIGKILL')
  await exited
  if (hasOutput !== true) throw new Error(`history ${key} ended without a line`)
  return wallMs
}
