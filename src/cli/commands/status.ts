// `tsctl status` summarizes the whole cluster from any one endpoint: the leader, each member's
// database size and Raft lag, a line with the overall health, and the state of its backup.

import { assessHealth, isLeader } from '../../connection/diagnosis/cluster-health.js'
import type { MemberView } from '../../connection/diagnosis/cluster-view.js'
import { pause } from '../../connection/retry.js'
import type { BackupHealth } from '../../data/keyspace/backups/backup-health.js'
import { ExitCode } from '../../platform/exit-codes.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { parseShortDurationMs } from '../framework/arguments/flag-values.js'
import { surveyMembers } from '../framework/cluster/member-survey.js'
import { type CommandContext, CommandError, defineCommand } from '../framework/command.js'
import { readContextBackupHealth } from '../framework/sources/context-backup.js'
import type { Paint } from '../output/colors.js'
import { type Column, cellText, columnTitle, hiddenColumnsNote } from '../output/column.js'
import { createTableCellRenderer } from '../output/display-text.js'
import { loadTerminal, type Terminal } from '../output/terminal.js'
import { buildStatusRows, type StatusRow, statusColumns } from './status/rows.js'

export const statusCommand = defineCommand({
  declareArgs: (command) =>
    command
      .option('--watch', 'refresh every 2 seconds until interrupted', false)
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'time to wait for each member to respond')
          .default(defaultTimeoutMs, '800ms')
          .argParser(parseShortDurationMs),
      ),
  options: ({ watch: isWatch, timeout: timeoutMs }) => ({ isWatch, timeoutMs }),
  formats: 'rows',
  async run(ctx, { isWatch, timeoutMs }) {
    if (isWatch) return watchStatus(ctx, timeoutMs)
    const reports = await surveyMembers(ctx, { timeoutMs })
    await printStatus(ctx, reports)
    await printBackupHealth(ctx, await readBackup(ctx, reports))
    const { problem, isHealthy } = assessHealth(reports)
    if (!isHealthy)
      throw new CommandError(printsHealthSummary(ctx) ? '' : problem, {
        exitCode: ExitCode.failure,
      })
  },
})

/** The default timeout per member. Even a member on another continent responds within this time. */
const defaultTimeoutMs = 800

/** The interval between refreshes with --watch. */
const refreshIntervalMs = 2000

/** Reading a backup costs more than polling the members, so --watch does it less often. */
const refreshesPerBackupRead = 15

async function watchStatus(ctx: CommandContext, timeoutMs: number): Promise<void> {
  ctx.catchInterrupts()
  let knownMembers: readonly Member[] | undefined
  let backup: BackupHealth | undefined
  for (let refresh = 0; !ctx.signal.aborted; refresh++) {
    const reports = await surveyMembers(ctx, { timeoutMs, fallbackMembers: knownMembers })
    if (ctx.signal.aborted) return
    if (ctx.isInteractive) await ctx.write(clearScreen)
    else if (knownMembers !== undefined && printsHealthSummary(ctx)) await ctx.write('\n')
    await printStatus(ctx, reports)
    if (refresh % refreshesPerBackupRead === 0) backup = await readBackup(ctx, reports)
    await printBackupHealth(ctx, backup)
    knownMembers = reports.map(({ member }) => member)
    await pause(ctx, refreshIntervalMs, { signal: ctx.signal }).catch(() => {})
  }
}

const readBackup = (ctx: CommandContext, reports: readonly MemberView[]) =>
  readContextBackupHealth(ctx, { isClusterUp: reports.some(isLeader) })

/** A problem is always a warning. Only a terminal learns of a current backup. */
async function printBackupHealth(ctx: CommandContext, health: BackupHealth | undefined) {
  if (health === undefined) return
  if (health.state !== 'current') ctx.warn(`warning: ${health.summary}\n`)
  else if (ctx.stderr.isTTY) ctx.warn(`${health.summary}\n`)
}

const clearScreen = '\x1b[H\x1b[2J'

/**
 * Returns whether the output format ends with the health summary. The human-readable formats do;
 * the others contain only rows.
 */
const printsHealthSummary = ({ globals: { writeOut } }: CommandContext): boolean =>
  ['simple', 'table', 'markdown'].includes(writeOut)

async function printStatus(ctx: CommandContext, reports: readonly MemberView[]): Promise<void> {
  const rows = buildStatusRows(reports)
  const paint = await ctx.loadPaint()
  if (ctx.globals.writeOut === 'simple') {
    const terminal = await loadTerminal(ctx.terminalWidth)
    const { text, omittedTitles } = renderStatusTable(rows, { terminal, paint })
    await ctx.write(text)
    if (omittedTitles.length > 0) ctx.warn(hiddenColumnsNote(omittedTitles, 'table'))
  } else await ctx.printRows(statusColumns, [rows], () => undefined)
  if (!printsHealthSummary(ctx)) return
  // In Markdown, a line directly below a table would become a row of that table.
  const gap = ctx.globals.writeOut === 'markdown' ? '\n' : ''
  const { text, isHealthy } = assessHealth(reports)
  const isColored = ctx.globals.writeOut !== 'markdown'
  await ctx.write(`${gap}${isColored ? paint(isHealthy ? 'good' : 'bad', text) : text}\n`)
}

/** The columns to drop when the terminal is too narrow, in the order in which they are dropped. */
const minorNames = ['roundTripMs', 'quota', 'dbSizeInUse', 'raftLag', 'version', 'dbSize', 'role']

const textColumns = statusColumns.filter(({ name }) => name !== 'id')

const cellFormatter = createTableCellRenderer({ hex: false })

interface StatusText {
  readonly text: string
  /** The titles of the columns that did not fit. */
  readonly omittedTitles: readonly string[]
}

interface RenderOptions {
  /** The terminal to fit the table to. If undefined, lines can have any length. */
  readonly terminal: Terminal | undefined
  readonly paint: Paint
}

/**
 * Renders the status table to fit the terminal. Optional columns without any value are omitted. If
 * the table is still too wide, the problems move to lines below it, and then `minorNames` are
 * dropped.
 */
function renderStatusTable(
  rows: readonly StatusRow[],
  { terminal, paint }: RenderOptions,
): StatusText {
  const visibleColumns = textColumns.filter(
    ({ isOptional, value }) => !isOptional || rows.some((row) => value(row) !== undefined),
  )
  const allColumnsFit = fitsTerminal(padCells(visibleColumns, rows), terminal)
  const candidates = visibleColumns.filter(({ name }) => allColumnsFit || name !== 'problem')
  const [paddedTitles = []] = padCells(candidates, rows)
  const demands = candidates.map((column, index) => {
    return { column, name: column.name, width: paddedTitles[index]?.length ?? 0 }
  })
  const { shown, dropped } = terminal?.fitColumns(demands, {
    width: terminal.width,
    gap: 2,
    minorNames,
    keyName: 'name',
  }) ?? { shown: demands, dropped: [] }
  const columns = shown.map(({ column }) => column)
  const omittedTitles = dropped.map(({ column }) => columnTitle(column))
  const lines = padCells(columns, rows).map((cells, position) => {
    const styledCells = cells.map((cell, index) =>
      position > 0 && columns[index]?.name === 'health' ? colorHealthCell(cell, paint) : cell,
    )
    return joinCells(styledCells)
  })
  const problems =
    allColumnsFit || !terminal ? [] : rows.flatMap((row) => problemLines(row, terminal))
  return { text: [...lines, ...problems].map((line) => `${line}\n`).join(''), omittedTitles }
}

const colorHealthCell = (cell: string, paint: Paint): string => {
  const label = cell.trimEnd()
  return paint(label === 'healthy' ? 'good' : 'bad', label) + cell.slice(label.length)
}

const joinCells = (cells: readonly string[]): string => cells.join('  ').trimEnd()

const fitsTerminal = (
  lines: readonly (readonly string[])[],
  terminal: Terminal | undefined,
): boolean =>
  !terminal || lines.every((cells) => terminal.textWidth(joinCells(cells)) <= terminal.width)

/** Returns the header and the rows, with each cell padded to the width of its column. */
function padCells(columns: readonly Column<StatusRow>[], rows: readonly StatusRow[]): string[][] {
  const cells = [
    columns.map(columnTitle),
    ...rows.map((row) => columns.map((column) => cellText(column, row, cellFormatter) || '-')),
  ]
  const widths = columns.map((_, position) =>
    Math.max(...cells.map((line) => line[position]?.length ?? 0)),
  )
  return cells.map((line) =>
    line.map((cell, position) => {
      const width = widths[position] ?? 0
      return columns[position]?.isLeftAligned ? cell.padEnd(width) : cell.padStart(width)
    }),
  )
}

function problemLines({ member, problem }: StatusRow, { wrapText, width }: Terminal): string[] {
  if (problem === undefined) return []
  const name = member.name || BigInt(member.ID).toString(16)
  return wrapText(cellFormatter.text(`${name}: ${problem}`), width)
}
