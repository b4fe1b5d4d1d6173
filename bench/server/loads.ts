// These benchmarks send a load to one member of three, which they choose by its role. The loads of
// `etcd-tool.ts` are spread over all members instead. All servers sync their writes.
import type { BenchContext } from '../core-benchmarks.js'
import type { Print } from '../harness/comparison.js'
import { etcd, type LoadTarget, type ServerKind, serverOf } from '../harness/servers.js'
import { startThreeMembers } from '../harness/three-members.js'
import { compareRounds, findSides, type RowFormat } from '../harness/turns.js'
import { type Load, LoadGenerator, type LoadMetrics } from '../load/load.js'

/** Three members share the cores with their compiler threads, so they warm up slowly. */
const warmUpSeconds = 5
const runSeconds = 4
const rounds = 4

/**
 * The servers take turns of this length, because the speed of a shared machine changes within
 * seconds. No server may wait for a whole second: it would write its checkpoint, and V8 may shrink
 * the young generation of an idle process, which slows down its reads for a long time.
 */
const turnSeconds = 0.2

export async function benchFollowerLoad({ print }: BenchContext): Promise<void> {
  const kinds = ['put', 'range', 'txn', 'keepalive'] as const
  const loads = kinds.map((kind): Load => ({ kind, inFlight: 128 }))
  print('through a follower of three members with TLS; the processor time is that of all three')
  await compareLoads(loads, {
    print,
    start: (kind) => startThreeMembers(kind, { role: 'follower', usesTls: true }),
  })
}

export async function benchCluster({ print }: BenchContext): Promise<void> {
  const loads: Load[] = [{ kind: 'put', inFlight: 1 }]
  print('to the leader of three members; the processor time is that of all three')
  await compareLoads(loads, {
    print,
    start: (kind) => startThreeMembers(kind, { role: 'leader', usesTls: false }),
  })
}

interface LoadProcedure {
  print: Print
  start(kind: ServerKind): Promise<LoadTarget>
}

/** Every round starts new servers for all sides, and runs one load after the other on them. */
async function compareLoads(
  loads: readonly Load[],
  { print, start }: LoadProcedure,
): Promise<void> {
  const sides = findSides(etcd.program)
  const printRow = await compareRounds({ rounds, sides, print }, async (programs) => {
    const targets: LoadTarget[] = []
    try {
      for (const program of programs) targets.push(await start(serverOf(program)))
      const metrics: LoadMetrics[][] = []
      for (const load of loads) metrics.push(await measureInTurns(targets, load))
      return targets.map((_, side) => metrics.map((ofLoad) => ofLoad[side]))
    } finally {
      for (const target of targets) await target[Symbol.asyncDispose]()
    }
  })
  for (const [index, load] of loads.entries()) {
    const printMetric = (label: string, metric: keyof LoadMetrics, format: RowFormat) =>
      printRow(label, (runs) => runs[index]?.[metric] ?? [], format)
    const { kind, inFlight } = load
    printMetric(`${kind}, ${inFlight} in flight`, 'rate', { digits: 0, unit: '/s', goal: 'held' })
    printMetric('  latency, median', 'p50Ms', { digits: 2, unit: 'ms' })
    printMetric('  latency, p99', 'p99Ms', { digits: 2, unit: 'ms' })
    printMetric('  processor time of the server', 'costUs', { digits: 1, unit: 'us', goal: 'held' })
    printMetric('  the load generator was busy', 'generatorPercent', { digits: 0, unit: '%' })
  }
}

/** Returns the metrics of each target. */
async function measureInTurns(targets: readonly LoadTarget[], load: Load): Promise<LoadMetrics[]> {
  const generators: LoadGenerator[] = []
  const runAll = async (seconds: number): Promise<LoadMetrics[]> => {
    const isUnfinished = (generator: LoadGenerator) => generator.elapsedSeconds < seconds
    while (generators.some(isUnfinished)) {
      for (const generator of generators.filter(isUnfinished)) await generator.run(turnSeconds)
    }
    return generators.map((generator) => generator.takeMetrics())
  }
  try {
    for (const target of targets) generators.push(await LoadGenerator.open(target, load))
    await runAll(warmUpSeconds)
    const metrics = await runAll(runSeconds)
    for (const target of targets) await target.check?.()
    return metrics
  } finally {
    for (const generator of generators) generator[Symbol.dispose]()
  }
}
