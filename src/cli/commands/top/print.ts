// This module prints a report of `top` in the --write-out format:
//
//     simple, table, markdown    a table of members, a table of prefixes, and the findings
//     json, yaml                 one object with a list for each of the three
//     jsonl, csv, --columns      one list of rows, whose column `kind` says which they are

import { formatLocalTime } from '../../../data/keyspace/time-spec.js'
import type { CommandContext } from '../../framework/command.js'
import type { Column } from '../../output/column.js'
import { selectColumns } from '../../output/column-selection.js'
import { escapeControlCharacters } from '../../output/display-text.js'
import { hasColumns, UnsupportedFormatError } from '../../output/result.js'
import { formatJson, type Value } from '../../output/value.js'
import { formatYaml } from '../../output/yaml.js'
import {
  findingColumns,
  memberColumns,
  memberDataColumns,
  prefixColumns,
  prefixDataColumns,
} from './columns.js'
import { capitalize, type TopFinding, toSentence } from './findings.js'
import type { Report } from './report.js'

/** Throws for a format or a column that a report does not have, before any time is spent. */
export async function checkReportFormat(ctx: CommandContext): Promise<void> {
  const { writeOut, columns } = ctx.globals
  if (columns.length > 0 && !hasColumns(writeOut)) {
    throw UnsupportedFormatError.columnsUnsupported(writeOut)
  }
  if (!hasColumns(writeOut) && writeOut !== 'simple' && writeOut !== 'json') {
    throw UnsupportedFormatError.unsupportedResult(writeOut)
  }
  selectColumns(flatColumns, columns)
}

export async function printReport(ctx: CommandContext, report: Report): Promise<void> {
  const { writeOut, columns } = ctx.globals
  if (columns.length > 0 || writeOut === 'jsonl' || writeOut === 'csv') {
    return ctx.printRows(flatColumns, [toFlatRows(report)], noSimpleFormat)
  }
  if (writeOut === 'json') return ctx.write(`${formatJson(toDocument(report))}\n`)
  if (writeOut === 'yaml') return ctx.write(formatYaml(toDocument(report)))
  const { members, prefixes, findings } = report
  await ctx.write(`${describePeriod(report)}\n\n`)
  if (members.length > 0) await printTable(ctx, memberColumns, members)
  if (prefixes.length > 0) await printTable(ctx, prefixColumns, prefixes)
  else if (
    !findings.some(({ problem }) => problem === 'noWatch' || problem === 'watchInterrupted')
  ) {
    await ctx.write('No writes were seen.\n\n')
  }
  if (findings.length === 0) return ctx.write('No findings.\n')
  // A finding may contain a key, which only the table's cells keep from being read as Markdown.
  if (writeOut === 'markdown') return ctx.printRows(findingColumns, [findings], noSimpleFormat)
  await printFindings(ctx, findings)
}

const noSimpleFormat = (): void => undefined

function describePeriod({ endTime, durationMs }: Report): string {
  const [from, to] = [formatLocalTime(endTime - durationMs), formatLocalTime(endTime)]
  return `From ${from} to ${to} (${Number((durationMs / 1000).toFixed(1))} s)`
}

async function printTable<Row>(
  ctx: CommandContext,
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): Promise<void> {
  if (ctx.globals.writeOut === 'simple') {
    const { layOutTable } = await import('./text-table.js')
    const lines = layOutTable(columns, rows, { width: ctx.terminalWidth, hex: ctx.globals.hex })
    await ctx.write(`${lines.join('\n')}\n`)
  } else await ctx.printRows(columns, [rows], noSimpleFormat)
  await ctx.write('\n')
}

async function printFindings(ctx: CommandContext, findings: readonly TopFinding[]): Promise<void> {
  const paint = await ctx.loadPaint()
  for (const finding of findings) {
    const sentence = escapeControlCharacters(toSentence(finding))
    await ctx.write(`${paint(finding.kind === 'warning' ? 'bad' : 'past', sentence)}\n`)
    if (finding.remedy === undefined) continue
    await ctx.write(`  ${escapeControlCharacters(capitalize(finding.remedy))}\n`)
  }
}

const toRecord = <Row>(columns: readonly Column<Row>[], row: Row): Record<string, Value> =>
  Object.fromEntries(columns.map(({ name, value }) => [name, value(row)]))

/** Public format: the report in json and yaml. */
const toDocument = ({ endTime, durationMs, members, prefixes, findings }: Report): Value => ({
  from: new Date(endTime - durationMs).toISOString(),
  to: new Date(endTime).toISOString(),
  seconds: Math.round(durationMs) / 1000,
  members: members.map((row) => toRecord(memberDataColumns, row)),
  prefixes: prefixes.map((row) => toRecord(prefixDataColumns, row)),
  findings: findings.map((row) => ({ kind: row.kind, ...toRecord(findingColumns, row) })),
})

type FlatRow = Readonly<Record<string, Value>>

const toFlatRows = ({ members, prefixes, findings }: Report): FlatRow[] => [
  ...members.map((row) => ({ kind: 'member', ...toRecord(memberDataColumns, row) })),
  ...prefixes.map((row) => ({
    kind: row.prefix === undefined ? 'others' : 'prefix',
    ...toRecord(prefixDataColumns, row),
  })),
  ...findings.map((row) => ({ kind: row.kind, ...toRecord(findingColumns, row) })),
]

const flatColumns: readonly Column<FlatRow>[] = [
  ...new Set(
    [[{ name: 'kind' }], memberDataColumns, prefixDataColumns, findingColumns]
      .flat()
      .map(({ name }) => name),
  ),
].map((name) => ({ name, isLeftAligned: true, value: (row) => row[name] }))
