// This benchmark compares the processor time of reports with that of the etcdctl pipelines that
// they replace. The goals are for the executable's `get` and `watch` on small values. `find`,
// `history` and large values show whether the speed is general, and are held.
import { stringify as stringifyYaml } from 'yaml'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, type Goal } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import {
  clientEnv,
  etcdctl,
  isInstalled,
  measureRunExactly,
  type Program,
  type RunMetrics,
  runtimes,
} from '../harness/processes.js'
import { etcd, startServer } from '../harness/servers.js'
import { compareAllMetrics, findSides } from '../harness/turns.js'
import { serviceOf } from './fields.js'
import { loadEndMarker, measureJob } from './formats.js'

const rounds = 4
const timeoutFlag = '--command-timeout=60s'
const goals = budgets.reports

/** The values are shuffled, because sorting rows that are already in order takes linear time. */
const smallValueOf = (index: number): string => serviceOf((index * 104_729) % 200_000)

const containers = Array.from({ length: 10 }, (_, index) => ({
  name: `container-${index}`,
  image: 'registry.example.com/shop/cart:1.14.2',
  resources: { limits: { cpu: '500m', memory: '768Mi' } },
  ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
}))

const watchedPrefix = 'bench/small'
const small = { prefix: `${watchedPrefix}/`, count: 200_000, textOf: smallValueOf }
const nested = {
  prefix: 'bench/nested/',
  count: 20_000,
  textOf: (index: number) =>
    JSON.stringify({ spec: { containers }, ...JSON.parse(smallValueOf(index)) }),
}

const yamlValues = {
  prefix: 'bench/yaml/',
  count: 20_000,
  textOf: (index: number) => stringifyYaml(JSON.parse(smallValueOf(index))),
}

const readers = [
  { name: 'get', args: ['get', '--prefix'], prefix: small.prefix, hasGoals: true },
  { name: 'find', args: ['find'], prefix: small.prefix },
  { name: 'history', args: ['history'], prefix: small.prefix },
  { name: 'get of 2 kB', args: ['get', '--prefix'], prefix: nested.prefix },
]

interface Report {
  readonly flags: string
  /** The commands that receive etcdctl's values. The default peer is etcdctl's plain `get`. */
  readonly pipeline?: string
  readonly goal?: Goal
  readonly releaseGoal?: Goal
  readonly hasMemoryGoal?: true
  /** Whether the last release lacks one of the flags. */
  readonly isNew?: true
}

const jq = (fields: string): string => `jq -r '[${fields}] | @tsv'`

const whereFlags = '--where value.port>=8990 --columns value.name'

const reports: Readonly<Record<string, Report>> = {
  table: { flags: '-w table', goal: goals.format },
  csv: { flags: '-w csv', goal: goals.format },
  yaml: { flags: '-w yaml', goal: goals.format },
  'three fields': {
    flags: '-w table --columns value.host,value.port,value.meta.zone',
    pipeline: `${jq('.host, .port, .meta.zone')} | column -t`,
    goal: goals.fieldTable,
  },
  '--where': {
    flags: whereFlags,
    pipeline: "jq -r 'select(.port >= 8990) | .name'",
    goal: goals.fewRows,
    hasMemoryGoal: true,
  },
  'top ten': {
    flags: '--sort-by value.port --order descend --limit 10 --columns value.port,value.name',
    pipeline: `${jq('.port, .name')} | sort -rn | head`,
    goal: goals.fewRows,
    hasMemoryGoal: true,
  },
  'sort by a time': {
    flags: '--sort-by value.started --columns value.started,value.name',
    pipeline: `${jq('.started, .name')} | sort`,
    goal: goals.sort,
  },
  'sort of text': {
    flags: '--sort-by value.host --columns value.host,value.name',
    pipeline: `${jq('.host, .name')} | sort -V`,
    releaseGoal: budgets.textSortTime,
  },
  '--count-by': {
    flags: '--count-by value.name',
    pipeline: 'jq -r .name | sort | uniq -c',
    goal: goals.fewRows,
    hasMemoryGoal: true,
  },
}

function peerOf({ pipeline }: Report): Program {
  const get = `etcdctl get "$0" --prefix ${timeoutFlag}`
  if (pipeline === undefined) return { name: 'etcdctl', argv: ['sh', '-c', `exec ${get}`] }
  return { name: 'etcdctl | jq', argv: ['sh', '-c', `${get} --print-value-only | ${pipeline}`] }
}

const isSelected = (label: string): boolean => new RegExp(process.env.BENCH_LOADS ?? '').test(label)

export async function benchReports({ print }: BenchContext): Promise<void> {
  if (!['jq', 'column'].every(isInstalled))
    return print('reports: SKIPPED, jq or column is missing')
  await using server = await startServer(etcd)
  for (const dataset of [small, nested, yamlValues]) await loadDataset(server.port, dataset)
  // The marker is not JSON, so it is outside the prefix that jq reads.
  await loadEndMarker(server.port, watchedPrefix)
  const env = clientEnv(server.port)

  async function compare(
    label: string,
    { peer, hasGoals, ...report }: Partial<Report> & { peer: Program; hasGoals?: boolean },
    measure: (program: Program) => Promise<RunMetrics>,
  ): Promise<void> {
    for (const runtime of isSelected(label) ? runtimes : []) {
      const sides = { ...findSides(peer, runtime), ...(report.isNew && { release: undefined }) }
      const peaksMib: number[] = []
      const { printCpuRow } = await compareAllMetrics({ rounds, sides, print }, async (program) => {
        const run = await measure(program)
        if (program === sides.ours) peaksMib.push(run.peakBytes / 2 ** 20)
        return run
      })
      const appliesGoals = hasGoals && runtime === 'executable'
      const goal = (appliesGoals && report.goal) || 'held'
      const { releaseGoal } = report
      printCpuRow(label, ({ cpuMs }) => cpuMs, { digits: 0, unit: 'ms', goal, releaseGoal })
      if (!report.hasMemoryGoal) continue
      const ours = { name: sides.ours.name, samples: peaksMib }
      const budget = { name: 'budget', samples: [goals.fewRowsPeakMib] }
      const format = { digits: 0, unit: 'MiB', goal: appliesGoals ? { atMost: 1 } : undefined }
      print(compareSamples('  peak memory', ours, budget, format))
    }
  }

  print('processor time for 200,000 values of 190 bytes, or 20,000 nested values of 2 kB:')
  await compare('watch: table', { peer: etcdctl, goal: goals.watchTable, hasGoals: true }, (it) =>
    measureJob(it, { command: 'watch', format: 'table', prefix: watchedPrefix }, env),
  )
  for (const [name, report] of Object.entries(reports)) {
    const peer = peerOf(report)
    for (const { args, prefix, hasGoals = false, ...reader } of readers) {
      const ownArgs = [...args, prefix, timeoutFlag, ...report.flags.split(' ')]
      await compare(`${reader.name}: ${name}`, { ...report, peer, hasGoals }, (program) =>
        measureRunExactly(program, program === peer ? [prefix] : ownArgs, { env }),
      )
    }
  }

  print('processor time for 20,000 YAML values, beside a plain `get`, because jq reads no YAML:')
  const peer = peerOf({ flags: whereFlags })
  const { prefix } = yamlValues
  const ownArgs = ['get', '--prefix', prefix, timeoutFlag, ...whereFlags.split(' ')]
  await compare('get of YAML: --where', { peer, isNew: true }, (program) =>
    measureRunExactly(program, program === peer ? [prefix] : ownArgs, { env }),
  )
}
