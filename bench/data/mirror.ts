// This benchmark compares `mirror follow` with `etcdctl make-mirror` between two etcd servers: the
// rates of the first copy and of a backlog, also with a distant destination. It then measures the
// lag under a steady load, and the memory for a million keys.
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { prefixRange } from '../../src/protocol/etcd/key-range.js'
import { connected } from '../../test/support/clients/connecting.js'
import { startDelayingProxy } from '../../test/support/network/delaying-proxy.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, median, type Print } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import {
  clientEnv,
  etcdctl,
  type Program,
  peakResidentBytes,
  runTimeoutMs,
  startProgram,
  tsctl,
} from '../harness/processes.js'
import { etcd, startServer } from '../harness/servers.js'

const prefix = '/app/'
const positionKey = Buffer.from(`/.tsctl/mirror/${prefix}`)
const valueBytes = 100
const firstCopyKeys = 100_000
const backlogRevisions = 30_000
/** A rate is measured until the work is done, but at most for this time. */
const windowMs = 8000
const pollIntervalMs = 50
const roundTripsMs = [0, 50]

export async function benchMirror({ print }: BenchContext): Promise<void> {
  const rates = { 'first copy': measureFirstCopy, backlog: measureBacklog }
  if (!canResume(etcdctl)) {
    print('mirror: this etcdctl has no --rev, so it is suspended while its backlog is written')
  }
  for (const [name, measure] of Object.entries(rates)) {
    for (const roundTripMs of roundTripsMs) {
      const ours = { name: 'tsctl', samples: [await measure(tsctl, roundTripMs)] }
      const theirs = { name: 'etcdctl', samples: [await measure(etcdctl, roundTripMs)] }
      const format = { digits: 0, unit: 'keys/s', goal: budgets.mirror.rate }
      print(compareSamples(`mirror: ${name}, round trip ${roundTripMs} ms`, ours, theirs, format))
    }
  }
  for (const roundTripMs of roundTripsMs) await measureLag(print, roundTripMs)
  await measureMemory(print)
}

const canResume = (program: Program): boolean =>
  program === tsctl || spawnSync('etcdctl', ['make-mirror', '--help']).stdout.includes('--rev')

/** Starts a source and a destination. Only a mirror reaches the destination with the delay. */
async function startPair(roundTripMs: number) {
  const servers = await Promise.all([startServer(etcd), startServer(etcd)])
  const [{ port: sourcePort }, { port: destinationPort }] = servers
  const proxy = await startDelayingProxy(destinationPort, roundTripMs)
  const source = await connected(`127.0.0.1:${sourcePort}`)
  const destination = await connected(`127.0.0.1:${destinationPort}`)
  const keyOf = (index: number) => Buffer.from(prefix + String(index).padStart(9, '0'))
  return {
    destination,
    load: (count: number) => loadDataset(sourcePort, { prefix, count, valueBytes }),
    put: (index: number) => source.kv.put({ key: keyOf(index), value: Buffer.alloc(valueBytes) }),
    startMirror: (program: Program, flags: readonly string[] = []) =>
      startMirror(program, { sourcePort, url: `http://127.0.0.1:${proxy.port}`, flags }),
    /** Waits for the key with this index, and returns the seconds that have passed. */
    async waitForKey(index: number, limitMs = Number.POSITIVE_INFINITY): Promise<number> {
      const startMs = performance.now()
      for (;;) {
        const { count } = await destination.kv.range({ key: keyOf(index), count_only: true })
        const elapsedMs = performance.now() - startMs
        if (count !== '0' || elapsedMs > limitMs) return elapsedMs / 1000
        if (elapsedMs > runTimeoutMs) throw new Error(`the key ${keyOf(index)} was not copied`)
        await setTimeout(pollIntervalMs)
      }
    },
    async countKeys(): Promise<number> {
      const range = prefixRange(Buffer.from(prefix))
      return Number((await destination.kv.range({ ...range, count_only: true })).count)
    },
    async [Symbol.asyncDispose]() {
      proxy[Symbol.dispose]()
      for (const each of [source, destination, ...servers]) await each[Symbol.asyncDispose]()
    },
  }
}

function startMirror(
  program: Program,
  { sourcePort, url, flags }: { sourcePort: number; url: string; flags: readonly string[] },
) {
  const args =
    program === tsctl
      ? ['mirror', 'follow', prefix, '--to', url]
      : ['make-mirror', '--prefix', prefix, '--dest-prefix', prefix, url]
  const child = startProgram(program, [...args, ...flags], {
    env: clientEnv(sourcePort),
    stdout: 'ignore',
  })
  const exited = once(child, 'exit')
  child.stderr?.resume()
  const stop = async (): Promise<void> => {
    child.kill()
    child.kill('SIGCONT')
    await exited
  }
  const peakMib = () => peakResidentBytes(child.pid ?? 0) / 2 ** 20
  return { child, stop, peakMib, [Symbol.asyncDispose]: stop }
}

async function measureFirstCopy(program: Program, roundTripMs: number): Promise<number> {
  await using pair = await startPair(roundTripMs)
  await pair.load(firstCopyKeys)
  await using _mirror = pair.startMirror(program)
  const seconds = await pair.waitForKey(firstCopyKeys - 1, windowMs)
  return (await pair.countKeys()) / seconds
}

/** Each revision puts another key, so merging revisions saves no put. The start-up is included. */
async function measureBacklog(program: Program, roundTripMs: number): Promise<number> {
  await using pair = await startPair(roundTripMs)
  const { header } = await pair.put(0)
  await using first = pair.startMirror(program)
  await pair.waitForKey(0)
  const isRestarted = canResume(program)
  if (isRestarted) await first.stop()
  else first.child.kill('SIGSTOP')
  let nextIndex = 1
  const write = async (): Promise<void> => {
    while (nextIndex < backlogRevisions) await pair.put(nextIndex++)
  }
  await Promise.all(Array.from({ length: 200 }, write))
  await pair.put(backlogRevisions)
  const flags = program === tsctl ? [] : [`--rev=${Number(header?.revision) + 1}`]
  await using _second = isRestarted ? pair.startMirror(program, flags) : undefined
  if (!isRestarted) first.child.kill('SIGCONT')
  const seconds = await pair.waitForKey(backlogRevisions, windowMs)
  return ((await pair.countKeys()) - 1) / seconds
}

const formatGoal = (value: number, limit: number, unit: string): string =>
  `goal below ${limit} ${unit}: ${value < limit ? 'met' : 'MISSED'}`

/** Samples the lag that `mirror status` would print, which is an upper bound of the real one. */
async function measureLag(print: Print, roundTripMs: number): Promise<void> {
  await using pair = await startPair(roundTripMs)
  await pair.put(0)
  await using _mirror = pair.startMirror(tsctl)
  await pair.waitForKey(0)
  const startMs = performance.now()
  const puts: Promise<unknown>[] = []
  const timer = setInterval(() => {
    while (puts.length < performance.now() - startMs) puts.push(pair.put(puts.length))
  }, 5)
  const lagsMs: number[] = []
  try {
    while (performance.now() - startMs < windowMs) {
      await setTimeout(pollIntervalMs)
      const { kvs } = await pair.destination.kv.range({ key: positionKey })
      lagsMs.push(Date.now() - JSON.parse(String(kvs[0]?.value)).reachedMs)
    }
  } finally {
    clearInterval(timer)
  }
  await Promise.all(puts)
  const rate = Math.round((1000 * puts.length) / (performance.now() - startMs))
  const maxMs = Math.max(...lagsMs)
  print(
    `mirror: lag at ${rate} changes/s, round trip ${roundTripMs} ms: ` +
      `median ${median(lagsMs)} ms, at most ${maxMs} ms   ` +
      formatGoal(maxMs, budgets.mirror.lagMs, 'ms'),
  )
}

async function measureMemory(print: Print): Promise<void> {
  const count = 1_000_000
  await using pair = await startPair(0)
  await pair.load(count)
  for (const [index, phase] of ['first copy', 'restart'].entries()) {
    await pair.put(count + index)
    await using mirror = pair.startMirror(tsctl)
    const seconds = await pair.waitForKey(count + index)
    const mib = Math.round(mirror.peakMib())
    const goal = formatGoal(mib, budgets.mirror.peakMib, 'MiB')
    print(`mirror: ${phase} with a million keys: ${seconds.toFixed(1)} s, ${mib} MiB   ${goal}`)
  }
}
