// This module prints a report of `top` in the --write-out format:
//
//     simple, table, markdown    tables of members, calls, prefixes and keys, and the findings
//     json, yaml                 one object with a list for each of these
//     other formats              one list of rows, whose column `kind` says which they are
//
// With --columns, --where or a field in --sort-by, every format prints that list.

import { formatLocalTime } from '../../../data/keyspace/sources/time-spec.js'
import type { CommandContext } from '../../command.js'
import { requireFormat } from '../../command-line/flags/supported-formats.js'
import { booleanKind, bytesKind, type Column, toRowObject } from '../../output/columns/column.js'
import { formatJson, type Value } from '../../output/columns/value.js'
import { formatYaml } from '../../output/formats/yaml.js'
import { loadSorting } from '../../output/stages.js'
import { loadTerminal } from '../../output/terminal.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import {
  callColumns,
  callDataColumns,
  findingColumns,
  keyColumns,
  keyDataColumns,
  memberColumns,
  memberDataColumns,
  prefixColumns,
  prefixDataColumns,
} from './columns.js'
import { capitalize, describeCoverage, type TopFinding, toSentence } from './findings/finding.js'
import type { PrefixRow, Ranking, Report } from './report.js'

/** Throws for a format or a column that a report does not have, before any time is spent. */
export async function checkReportFormat(ctx: CommandContext): Promise<void> {
  requireFormat(ctx.out.format, 'rows')
  await ctx.out.selectRows(flatColumns)
}

/** Returns how --where, --sort-by and --order rank the prefixes, before --limit applies to them. */
export async function loadPrefixOrder(
  ctx: CommandContext,
): Promise<Pick<Ranking, 'compare' | 'isAscending'>> {
  const { order, hasConditions, judge } = await ctx.out.selectRows(flatColumns)
  const isAscending = order === undefined && ctx.out.plan.direction === 'ascend'
  if (order === undefined && !hasConditions) return { isAscending }
  const compareFields = order && (await loadSorting()).compareRows(order)
  // The other prefixes are only ranked last, so that `--where kind=others` keeps its sum.
  function compare(first: PrefixRow, second: PrefixRow): number {
    const [a, b] = [toFlatPrefixRow(first), toFlatPrefixRow(second)]
    return Number(judge(b) === true) - Number(judge(a) === true) || (compareFields?.(a, b) ?? 0)
  }
  return { isAscending, compare }
}

/** `clusterName` is undefined for a report on a backup. The formats for programs omit it. */
export async function printReport(
  ctx: CommandContext,
  report: Report,
  clusterName?: string,
): Promise<void> {
  const { isForPeople, isForTerminal, documentSyntax } = ctx.out.format
  if ((await ctx.out.namedColumns()).size > 0 || !(isForPeople || documentSyntax)) {
    await ctx.out.printRows(flatColumns, [toFlatRows(report)])
    return
  }
  if (documentSyntax === 'json') return ctx.out.write(`${formatJson(toDocument(report))}\n`)
  if (documentSyntax === 'yaml') return ctx.out.write(formatYaml(toDocument(report)))
  const { members, calls, prefixes, dominantKeys, findings } = report
  const cluster = clusterName === undefined ? '' : ` on ${escapeControlCharacters(clusterName)}`
  await ctx.out.write(`${describePeriod(report)}${cluster}\n\n`)
  if (members.length > 0) await printTable(ctx, memberColumns, members)
  if (calls.length > 0) await printTable(ctx, callColumns, calls)
  if (prefixes.length > 0) await printTable(ctx, prefixColumns, prefixes)
  else if (
    !findings.some(({ problem }) => problem === 'noWatch' || problem === 'watchInterrupted')
  ) {
    await ctx.out.write('No writes were seen.\n\n')
  }
  if (dominantKeys.length > 0) {
    const hasManagers = dominantKeys.some(({ manager }) => manager !== undefined)
    const shown = keyColumns.filter(({ name }) => hasManagers || name !== 'manager')
    await printTable(ctx, shown, dominantKeys)
  }
  if (findings.length === 0) await ctx.out.write('No findings.\n\n')
  // A finding may contain a key, which only the table's cells keep from being read as Markdown.
  else if (!isForTerminal) await ctx.out.printRows(findingColumns, [findings])
  else {
    await printFindings(ctx, findings)
    await ctx.out.write('\n')
  }
  await ctx.out.write(`${describeCoverage(report).map(escapeControlCharacters).join('\n')}\n`)
}

function describePeriod({ endTime, durationMs }: Report): string {
  const [from, to] = [formatLocalTime(endTime - durationMs), formatLocalTime(endTime)]
  return `From ${from} to ${to} (${Number((durationMs / 1000).toFixed(1))} s)`
}

async function printTable<Row>(
  ctx: CommandContext,
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): Promise<void> {
  if (ctx.out.format.isText) {
    const { layOutTable } = await import('./text-table.js')
    const options = { width: ctx.out.tableWidth, hex: ctx.globals.hex }
    const { lines, omissions } = layOutTable(columns, rows, options)
    await ctx.out.write(`${lines.join('\n')}\n`)
    const terminal = await loadTerminal(options.width, {
      isOnScreen: ctx.audience.gets('screenDetail'),
    })
    const notice = terminal?.describeOmissions(omissions, terminal)
    if (notice !== undefined) ctx.hint(notice.text)
  } else await ctx.out.printRows(columns, [rows])
  // A Markdown table ends with a blank line of its own.
  if (ctx.out.format.isForTerminal) await ctx.out.write('\n')
}

async function printFindings(ctx: CommandContext, findings: readonly TopFinding[]): Promise<void> {
  for (const finding of findings) {
    const sentence = escapeControlCharacters(toSentence(finding))
    await ctx.out.writeStyled([[finding.kind === 'warning' ? 'bad' : 'past', sentence], '\n'])
    if (finding.remedy === undefined) continue
    for (const line of capitalize(finding.remedy).split('\n')) {
      await ctx.out.write(`  ${escapeControlCharacters(line)}\n`)
    }
  }
}

/** Public format: the report in json and yaml. */
const toDocument = (report: Report): Value => ({
  from: new Date(report.endTime - report.durationMs).toISOString(),
  to: new Date(report.endTime).toISOString(),
  seconds: Math.round(report.durationMs) / 1000,
  members: report.members.map((row) => toRowObject(memberDataColumns, row)),
  calls: report.calls.map((row) => toRowObject(callDataColumns, row)),
  prefixes: report.prefixes.map((row) => toRowObject(prefixDataColumns, row)),
  dominantKeys: report.dominantKeys.map((row) => toRowObject(keyDataColumns, row)),
  findings: report.findings.map((row) => ({ kind: row.kind, ...toRowObject(findingColumns, row) })),
  examined: report.examined,
  notMeasured: report.notMeasured,
})

type FlatRow = Readonly<Record<string, Value>>

/** Includes the named-only columns, because `flatColumns` decides what is printed. */
const toRecord = <Row>(columns: readonly Column<Row>[], row: Row): Record<string, Value> =>
  Object.fromEntries(columns.map(({ name, value }) => [name, value(row)]))

const toFlatPrefixRow = (row: PrefixRow): FlatRow => ({
  kind: row.prefix === undefined ? 'others' : 'prefix',
  ...toRecord(prefixDataColumns, row),
})

const toFlatRows = (report: Report): FlatRow[] => [
  ...report.members.map((row) => ({ kind: 'member', ...toRecord(memberDataColumns, row) })),
  ...report.prefixes.map(toFlatPrefixRow),
  ...report.dominantKeys.map((row) => ({ kind: 'key', ...toRecord(keyDataColumns, row) })),
  ...report.calls.map((row) => ({ kind: 'call', ...toRecord(callDataColumns, row) })),
  ...report.findings.map((row) => ({ kind: row.kind, ...toRecord(findingColumns, row) })),
  { kind: 'coverage', message: describeCoverage(report).join(' ') },
]

const flatKinds: Readonly<Record<string, Pick<Column<never>, 'kind'>>> = {
  kind: {
    kind: {
      words: ['member', 'prefix', 'others', 'key', 'call', 'warning', 'missing', 'coverage'],
    },
  },
  isLeader: { kind: booleanKind },
  dbSize: { kind: bytesKind },
  quota: { kind: bytesKind },
  bytesPerSecond: { kind: { unit: 'bytes' } },
  sentBytesPerSecond: { kind: { unit: 'bytes' } },
  growthBytesPerSecond: { kind: { unit: 'bytes' } },
}

/** Public format: scripts may read csv by position, so a new column goes at the end. */
export const flatColumns: readonly Column<FlatRow>[] = [
  ...['kind', 'member', 'readsPerSecond', 'writesPerSecond', 'fsyncP99Ms', 'commitP99Ms'],
  ...['watchers', 'dbSize', 'quota', 'id', 'isLeader', 'prefix', 'bytesPerSecond', 'keys'],
  ...['unchangedPercent', 'writes', 'deletions', 'problem', 'message', 'remedy'],
  ...['sentBytesPerSecond', 'growthBytesPerSecond', 'key', 'object', 'manager'],
  ...['call', 'callsPerSecond', 'busiestMember', 'busiestPercent'],
].map((name) => ({ name, isLeftAligned: true, value: (row) => row[name], ...flatKinds[name] }))
