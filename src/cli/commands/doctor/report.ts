// This module prints the findings of `doctor` and its verdict, and decides the exit code.

import { withoutScheme } from '../../../connection/reach-member.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../command.js'
import type { Column } from '../../output/columns/column.js'
import { wrapLine } from '../../output/notice.js'
import { condenseFindings, withConsistencyRow } from './brief-report.js'
import type { FindingRow } from './finding.js'
import { metricSteps } from './metrics.js'

interface ReportOptions {
  readonly strict: boolean
  readonly printsAll: boolean
  /** False for the checks of --from. */
  readonly isOfCluster: boolean
  /** Whether --for is given. */
  readonly isMeasured: boolean
  readonly hasMetricsEndpoints: boolean
}

/** @throws CommandError if a check has failed */
export async function reportFindings(
  ctx: CommandContext,
  checked: readonly FindingRow[],
  { strict, printsAll, isOfCluster, isMeasured, hasMetricsEndpoints }: ReportOptions,
): Promise<void> {
  const isForReader = ctx.out.terminalWidth !== undefined && ctx.out.format.isText
  const findings = isForReader && isOfCluster ? withConsistencyRow(checked) : checked
  // The checks of files describe them, so they are of interest even if they pass.
  const isBrief = isForReader && !printsAll && isOfCluster
  // Scripts from before the metrics and the other members were checked get no new rows and no new
  // exit code from a cluster that works, unless they ask for them.
  const isRequested = (row: FindingRow): boolean =>
    isMeasured || !(isFromMetrics(row) || row.otherMember !== undefined)
  const isListed = (row: FindingRow): boolean => {
    if (row.result !== 'ok' || row.step === 'backup' || printsAll) return true
    if (row.isIncomplete && (isForReader || hasMetricsEndpoints)) return true
    return isRequested(row) && row.step !== 'consistency'
  }
  const rows = isBrief ? condenseFindings(findings) : findings.filter(isListed)
  await printRows(ctx, rows, { isForReader, isOfCluster })
  const unmeasured = findings.filter(({ isIncomplete }) => isIncomplete)
  const unlisted = unmeasured.filter((row) => !rows.includes(row))
  for (const line of explainUnmeasured(unlisted)) ctx.warning(line)

  const failures = findings.filter(({ result }) => result === 'failure')
  const warnings = findings.filter(({ result }) => result === 'warning')
  const failsStrict = warnings.some(isRequested)
  if (failures.length > 0 || (strict && failsStrict)) {
    const parts = [
      formatNonZero(failures.length, 'failure'),
      formatNonZero(warnings.length, 'warning'),
    ]
    throw new CommandError(parts.filter((part) => part !== '').join(', '))
  }
  if (
    strict &&
    isMeasured &&
    unmeasured.some(({ step, lacksMetrics }) => step === 'disk' && lacksMetrics)
  ) {
    const remedy = "--metrics-endpoints must match the members' --listen-metrics-urls"
    const message = `a disk was not measured, because its member's metrics are missing`
    throw new CommandError(`${message}; ${remedy}`)
  }
  if (isForReader) await printVerdict(ctx, findings, { isBrief })
}

/** Returns lines in which every reason applies to every check of its line. */
export function explainUnmeasured(rows: readonly FindingRow[]): string[] {
  const reasonsOf = ({ incompleteReasons, seen }: FindingRow) => incompleteReasons ?? [seen]
  const reasonsBySteps = new Map<string, string[]>()
  for (const reason of new Set(rows.flatMap(reasonsOf))) {
    const steps = listSteps(rows.filter((row) => reasonsOf(row).includes(reason)))
    reasonsBySteps.set(steps, [...(reasonsBySteps.get(steps) ?? []), reason])
  }
  return [...reasonsBySteps].map(
    ([steps, reasons]) => `not measured: ${steps} (${reasons.join('; ')})`,
  )
}

const isFromMetrics = ({ step }: FindingRow): boolean => metricSteps.some((it) => it === step)

const resultStyles = { ok: 'good', warning: 'changed', failure: 'bad', unknown: 'past' } as const
const resultLabels = { ok: 'ok', warning: 'warning', failure: 'FAILURE', unknown: 'unknown' }

/** Narrower text would have a word on each line. */
const textWidthMin = 16

async function printRows(
  ctx: CommandContext,
  findings: readonly FindingRow[],
  { isForReader, isOfCluster }: { isForReader: boolean; isOfCluster: boolean },
): Promise<void> {
  const margin = ' '.repeat(24)
  const width = Math.max(textWidthMin, (ctx.out.terminalWidth ?? Infinity) - margin.length)
  const wrap = (text: string): string =>
    text
      .split('\n')
      .flatMap((line) => wrapLine(line, width))
      .join(`\n${margin}`)
  const rows = await ctx.out.filterRows(findingColumns, findings)
  await ctx.out.printRows(
    findingColumns,
    [rows],
    (out, row) => {
      const { step, endpoint = '', seen, remedy } = row
      // Scripts depend on the labels in a pipe.
      const result = isForReader && row.isIncomplete ? 'unknown' : row.result
      const mentionsEndpoint = seen.includes(withoutScheme(endpoint))
      const finding = mentionsEndpoint ? seen : `${endpoint}: ${seen}`
      out
        .styled([[resultStyles[result], resultLabels[result].padEnd(8)]])
        .text(` ${step.padEnd(14)} ${isForReader ? wrap(finding) : finding}\n`)
      // Several members or files often have one remedy, which then follows the last of them.
      const isRepeated =
        (isForReader || !isOfCluster) && rows[rows.indexOf(row) + 1]?.remedy === remedy
      if (remedy === undefined || isRepeated) return
      out.text(`${margin}${wrap(remedy)}\n`)
    },
    { isFiltered: true },
  )
}

/** Prints the verdict of a run without failures, with what it covers and what it does not. */
async function printVerdict(
  ctx: CommandContext,
  findings: readonly FindingRow[],
  { isBrief }: { isBrief: boolean },
): Promise<void> {
  const unmeasured = findings.filter(({ isIncomplete }) => isIncomplete)
  const examined = findings.filter(({ isIncomplete }) => !isIncomplete)
  const warningCount = examined.filter(({ result }) => result === 'warning').length
  const verdict = warningCount === 0 ? 'No problems' : formatNonZero(warningCount, 'warning')
  const passed = `${formatNonZero(examined.length - warningCount, 'check') || 'no check'} passed`
  const summary = `${verdict}; ${passed}${isBrief ? ' (--all lists them)' : ''}`
  const omissions = `Not measured: ${listUnmeasured(unmeasured)}`
  await ctx.out.writeStyled([
    unmeasured.length > 0 ? `${wrapLine(omissions, ctx.out.terminalWidth).join('\n')}\n` : '',
    [warningCount === 0 ? 'good' : 'changed', summary],
    '\n',
  ])
}

const listUnmeasured = (rows: readonly FindingRow[]): string =>
  listSteps(
    rows.map((row) =>
      row.otherMember === undefined ? row : { ...row, step: `${row.step} of ${row.otherMember}` },
    ),
  )

const listSteps = (rows: readonly FindingRow[]): string =>
  [...new Set(rows.map(({ step }) => step))].join(', ')

const formatNonZero = (count: number, noun: string): string =>
  count === 0 ? '' : formatCount(count, noun)

export const findingColumns: readonly Column<FindingRow>[] = [
  { name: 'step', isLeftAligned: true, value: ({ step }) => step },
  { name: 'endpoint', isLeftAligned: true, value: ({ endpoint }) => endpoint || undefined },
  {
    name: 'result',
    kind: { words: ['ok', 'warning', 'failure'] },
    isLeftAligned: true,
    value: ({ result }) => result,
  },
  {
    name: 'problem',
    fit: { minorRank: 1 },
    isLeftAligned: true,
    isOptional: true,
    value: ({ problem }) => problem,
  },
  { name: 'seen', isLeftAligned: true, value: ({ seen }) => seen },
  { name: 'remedy', isLeftAligned: true, isOptional: true, value: ({ remedy }) => remedy },
]
