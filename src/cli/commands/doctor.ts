// doctor: why does it not work? Follows a call step by step, from the name of the endpoint to what
// the cluster keeps, and says what it saw at each; what is wrong with its cause and what helps. It
// changes nothing. With --from it looks at files, which nobody has to serve, or at the objects that
// a cluster stores.

import { mixOf } from '../../connection/diagnosis/cluster-view.js'
import { steps } from '../../connection/diagnosis/diagnosis.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../framework/context.js'
import { withCommands } from '../framework/explanation.js'
import { sourceWord, withContexts, withSource } from '../framework/sources.js'
import { shortDurationMs } from '../framework/values.js'
import type { Column } from '../output/column.js'
import { clusterFindings } from './doctor/cluster.js'
import { examined } from './doctor/endpoint.js'
import { fileFindings } from './doctor/files.js'
import { type Finding, seen, wrong } from './doctor/finding.js'
import { beforeUpgrade, memberFindings } from './doctor/member.js'
import { storedTypes } from './doctor/stored-types.js'

/** A finding about either. */
type Row = Pick<Finding, 'result' | 'seen'> & {
  readonly step: string
  readonly endpoint?: string
  readonly problem?: string
  readonly remedy?: string
}

export const doctorCommand = defineCommand({
  words: (command) =>
    command
      .option(
        '--from <source>',
        'check a data directory, a snapshot, a backup, or the objects in a cluster',
      )
      .option('--strict', 'also end with exit code 1 for a warning', false)
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'how long each question to a member may take')
          .default(usualLimitMs, '1s')
          .argParser(shortDurationMs),
      ),
  options(flags, args) {
    if (args.length > 0) throw new UsageError('doctor takes no arguments')
    if (flags.from === '') throw new UsageError('--from needs a directory, a file or a cluster')
    const { strict, from, timeout: limitMs } = flags
    return from === undefined ? { strict, limitMs } : { strict, limitMs, from }
  },
  async run(ctx, options) {
    const { strict, from, limitMs } = options
    const asked = from === undefined ? allFindings(ctx, limitMs) : storedFindings(ctx, from)
    const findings = (await asked).map((finding: Row): Row => {
      const { remedy } = finding
      return remedy === undefined ? finding : { ...finding, remedy: withCommands(remedy, ctx) }
    })
    const paint = await ctx.loadPaint()
    await ctx.printRows(columns, [findings], (out, row) => {
      const { step, endpoint = '', result, seen, remedy } = row
      const isNamed = seen.includes(endpoint.replace(/^https?:\/\//, ''))
      const where = isNamed ? '' : `${endpoint}: `
      out.text(
        `${paint(inks[result], marks[result].padEnd(8))} ${step.padEnd(14)} ${where}${seen}\n`,
      )
      if (remedy !== undefined) out.text(`${' '.repeat(24)}${remedy}\n`)
    })
    const count = (result: Finding['result']): number =>
      findings.filter((finding) => finding.result === result).length
    const [failureCount, warningCount] = [count('failure'), count('warning')]
    if (failureCount === 0 && (!strict || warningCount === 0)) return
    const parts = [counted(failureCount, 'failure'), counted(warningCount, 'warning')]
    throw new CommandError(parts.filter((part) => part !== '').join(', '), { exitCode: 1 })
  },
})

/** Of each question. All endpoints are asked at once, so a dead one takes no longer than this. */
const usualLimitMs = 1000

async function storedFindings(ctx: CommandContext, from: string): Promise<readonly Row[]> {
  const word = await withContexts(ctx, sourceWord(from))
  if (word?.kind !== 'cluster') return fileFindings(ctx, from)
  const found = await withSource(ctx, word, (source) => storedTypes(ctx, source))
  return found.length > 0 ? found : [seen('kubernetes', 'no objects of Kubernetes')]
}

const inks = { ok: 'good', warning: 'changed', failure: 'bad' } as const
const marks = { ok: 'ok', warning: 'warning', failure: 'FAILURE' }

const counted = (count: number, what: string): string =>
  count === 0 ? '' : `${count} ${what}${count === 1 ? '' : 's'}`

export async function allFindings(
  ctx: CommandContext,
  limitMs = usualLimitMs,
): Promise<readonly Finding[]> {
  const looker = { open: ctx.connect, clock: ctx.clock, limitMs }
  const endpoints = await ctx.endpoints()
  const reports = await Promise.all(endpoints.map((endpoint) => examined(ctx, endpoint, looker)))
  const reached = reports.filter(({ isReached }) => isReached)
  const first = reports.flatMap(({ findings }) => findings)
  if (reached.length === 0) return inOrder(first)
  // What follows is about one cluster.
  const mix = mixOf(reports.map(({ view }) => view))
  if (mix !== undefined) return inOrder([...first, wrong(mix)])
  // Commands go to the endpoints that answer.
  const spared = first.map((finding) =>
    finding.result === 'failure' ? { ...finding, result: 'warning' as const } : finding,
  )
  const cluster = await clusterFindings(ctx, reached, looker)
  const upgrades = reached.flatMap(({ endpoint, view }) =>
    beforeUpgrade(endpoint, view.answer?.status.version ?? ''),
  )
  return inOrder([...spared, ...upgrades, ...cluster, ...reached.flatMap(memberFindings)])
}

const inOrder = (findings: readonly Finding[]): readonly Finding[] =>
  [...findings].sort((a, b) => steps.indexOf(a.step) - steps.indexOf(b.step))

const columns: readonly Column<Row>[] = [
  { name: 'step', isLeft: true, value: ({ step }) => step },
  { name: 'endpoint', isLeft: true, value: ({ endpoint }) => endpoint || undefined },
  { name: 'result', isLeft: true, value: ({ result }) => result },
  { name: 'problem', isLeft: true, isOptional: true, value: ({ problem }) => problem },
  { name: 'seen', isLeft: true, value: ({ seen }) => seen },
  { name: 'remedy', isLeft: true, isOptional: true, value: ({ remedy }) => remedy },
]
