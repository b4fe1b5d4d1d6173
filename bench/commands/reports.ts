// This benchmark compares the processor time of reports with that of the etcdctl pipelines that
// they replace. The goals are for the executable. Node is compared only with the last release.
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, type Goal } from '../harness/comparison.js'
import { type Dataset, loadDataset } from '../harness/dataset.js'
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
import { atOnce, compareCpuTimes, findSides } from '../harness/turns.js'
import { loadEndMarker, measureJob } from './formats.js'
import * as data from './report-data.js'

const timeoutFlag = '--command-timeout=60s'
const goals = budgets.reports
const { small, nested, japanese, watchedPrefix } = data

const get = ['get', '--prefix']

/** Each of these prints each of `reports`. */
const readers = [
  { name: 'get', command: get, dataset: small },
  { name: 'find', command: ['find'], dataset: small },
  { name: 'history', command: ['history'], dataset: small },
  { name: 'get of 2 kB', command: get, dataset: nested },
]

interface Report {
  readonly flags: string
  /** The commands that receive etcdctl's values. The default peer is etcdctl's plain `get`. */
  readonly pipeline?: string
  /** The goal for each reader. The other readers are held. */
  readonly goals?: Readonly<Record<string, Goal>>
  readonly releaseGoal?: Goal
  readonly hasMemoryGoal?: true
}

const jq = (fields: string): string => `jq -r '[${fields}] | @tsv'`

const whereFlags = '--where value.port>=8990 --columns value.name'

const reports: Readonly<Record<string, Report>> = {
  table: {
    flags: '-w table',
    goals: { get: goals.table, history: goals.historyTable, 'get of 2 kB': goals.largeValues },
  },
  csv: { flags: '-w csv', goals: { get: goals.lines } },
  yaml: { flags: '-w yaml', goals: { get: goals.yaml } },
  'three fields': {
    flags: '-w table --columns value.host,value.port,value.meta.zone',
    pipeline: `${jq('.host, .port, .meta.zone')} | column -t`,
    goals: { get: goals.fieldTable },
  },
  '--where': {
    flags: whereFlags,
    pipeline: "jq -r 'select(.port >= 8990) | .name'",
    goals: { get: goals.fewRows },
    hasMemoryGoal: true,
  },
  'top ten': {
    flags: '--sort-by value.port --order descend --limit 10 --columns value.port,value.name',
    pipeline: `${jq('.port, .name')} | sort -rn | head`,
    goals: { get: goals.fewRows },
    hasMemoryGoal: true,
  },
  'sort by a time': {
    flags: '--sort-by value.started --columns value.started,value.name',
    pipeline: `${jq('.started, .name')} | sort`,
    goals: { get: goals.sort },
  },
  'sort of text': {
    flags: '--sort-by value.host --columns value.host,value.name',
    pipeline: `${jq('.host, .name')} | sort -V`,
    releaseGoal: budgets.textSortTime,
  },
  '--count-by': {
    flags: '--count-by value.name',
    pipeline: 'jq -r .name | sort | uniq -c',
    goals: { get: goals.fewRows },
    hasMemoryGoal: true,
  },
}

/** One command on one data set. */
interface Row extends Omit<Report, 'goals'> {
  readonly label: string
  readonly command: readonly string[]
  readonly dataset: Dataset
  readonly goal?: Goal | undefined
  readonly maxPeakMib?: number | undefined
  /** Whether the last release lacks one of the flags. */
  readonly isNew?: true
}

const peakGoals: Readonly<Record<string, number>> = goals.fewRowsPeakMib

const reportRows = Object.entries(reports).flatMap(([title, { goals, ...report }]) =>
  readers.map(({ name, ...reader }): Row => {
    const limits = { goal: goals?.[name], maxPeakMib: peakGoals[name] }
    return { label: `${name}: ${title}`, ...report, ...reader, ...limits }
  }),
)

const formatRow = (dataset: Dataset, format: string, goal?: Goal): Row => ({
  label: `get of ${dataset.prefix.split('/')[1]}: ${format}`,
  command: get,
  flags: `-w ${format}`,
  dataset,
  goal,
})

const exportRow = (dataset: Dataset, goal: Goal): Row => ({
  label: `export of ${dataset.prefix.split('/')[1]}`,
  command: ['export'],
  flags: '',
  dataset,
  goal,
})

const rows: readonly Row[] = [
  ...reportRows,
  formatRow(small, 'jsonl', goals.lines),
  formatRow(small, 'markdown'),
  formatRow(japanese, 'table', goals.table),
  formatRow(japanese, 'yaml', goals.yaml),
  formatRow(japanese, 'jsonl', goals.lines),
  formatRow(japanese, 'csv', goals.lines),
  exportRow(small, goals.lines),
  exportRow(japanese, goals.lines),
  exportRow(nested, goals.largeValues),
  formatRow(data.arabic, 'table', goals.rightToLeftTable),
  formatRow(data.hebrew, 'table', goals.rightToLeftTable),
  formatRow(data.hindi, 'table', goals.markedTextTable),
  formatRow(data.thai, 'table', goals.markedTextTable),
  formatRow(data.emoji, 'table', goals.emojiTable),
  { label: 'history', command: ['history'], flags: '', dataset: small, goal: goals.history },
  // jq reads no YAML, so the peer is the plain `get`.
  {
    label: 'get of YAML: --where',
    command: get,
    flags: whereFlags,
    dataset: data.yamlValues,
    isNew: true,
  },
]

function peerOf({ pipeline }: Row): Program {
  const get = `etcdctl get "$0" --prefix ${timeoutFlag}`
  if (pipeline === undefined) return { name: 'etcdctl', argv: ['sh', '-c', `exec ${get}`] }
  return { name: 'etcdctl | jq', argv: ['sh', '-c', `${get} --print-value-only | ${pipeline}`] }
}

const isSelected = (label: string): boolean => new RegExp(process.env.BENCH_LOADS ?? '').test(label)

/** A short command needs more rounds, because its time varies more. */
const roundsFor = ({ count }: Dataset): number => (count > 10_000 ? 4 : 20)

export async function benchReports({ print }: BenchContext): Promise<void> {
  if (!['jq', 'column'].every(isInstalled))
    return print('reports: SKIPPED, jq or column is missing')
  await using server = await startServer(etcd)
  for (const dataset of new Set(rows.map(({ dataset }) => dataset)))
    await loadDataset(server.port, dataset)
  // The marker is not JSON, so it is outside the prefix that jq reads.
  await loadEndMarker(server.port, watchedPrefix)
  const env = clientEnv(server.port)

  async function compare(
    { label, peer, ...row }: Omit<Row, 'command' | 'flags'> & { peer: Program },
    measure: (program: Program) => Promise<RunMetrics>,
  ): Promise<void> {
    for (const runtime of isSelected(label) ? runtimes : []) {
      const isExecutable = runtime === 'executable'
      const sides = {
        ...findSides(isExecutable ? peer : undefined, runtime),
        ...(row.isNew && { release: undefined }),
      }
      const peaksMib: number[] = []
      const measureAtOnce = atOnce(async (program) => {
        const run = await measure(program)
        if (program === sides.ours) peaksMib.push(run.peakBytes / 2 ** 20)
        return run
      })
      const rounds = roundsFor(row.dataset)
      const printRow = await compareCpuTimes({ rounds, sides, print }, measureAtOnce)
      const { goal = 'held', releaseGoal, maxPeakMib } = row
      printRow(label, ({ cpuMs }) => cpuMs, { digits: 0, unit: 'ms', goal, releaseGoal })
      if (!row.hasMemoryGoal || maxPeakMib === undefined || peaksMib.length === 0) continue
      const ours = { name: sides.ours.name, samples: peaksMib }
      const budget = { name: 'budget', samples: [maxPeakMib] }
      const format = { digits: 0, unit: 'MiB', goal: isExecutable ? { atMost: 1 } : undefined }
      print(compareSamples('  peak memory', ours, budget, format))
    }
  }

  print('processor time of reports; report-data.ts has the number and the size of the values:')
  await compare(
    { label: 'watch: table', peer: etcdctl, dataset: small, goal: goals.watchTable },
    (it) => measureJob(it, { command: 'watch', format: 'table', prefix: watchedPrefix }, env),
  )
  for (const row of rows) {
    const peer = peerOf(row)
    const { prefix } = row.dataset
    const ownArgs = [...row.command, prefix, timeoutFlag, ...row.flags.split(' ').filter(Boolean)]
    await compare({ ...row, peer }, (program) =>
      measureRunExactly(program, program === peer ? [prefix] : ownArgs, { env }),
    )
  }
}
