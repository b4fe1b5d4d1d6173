// status: the whole cluster on one screen, from any endpoint: who leads, what each member holds and
// how far behind it is, and in the last line whether the cluster is well.

import type { MemberView } from '../../connection/diagnosis/cluster-view.js'
import { verdictOf } from '../../connection/diagnosis/majority.js'
import { pause } from '../../connection/retry.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError, defineCommand } from '../framework/context.js'
import { surveyed } from '../framework/endpoints.js'
import { shortDurationMs } from '../framework/values.js'
import { type Column, cellText, titleOf } from '../output/column.js'
import type { Paint } from '../output/ink.js'
import { newTableShow } from '../output/shown-text.js'
import { loadTerminal, type Terminal } from '../output/terminal.js'
import { rowsOf, type StatusRow, statusColumns } from './status/rows.js'

export const statusCommand = defineCommand({
  words: (command) =>
    command
      .option('--watch', 'repeat every 2 seconds, until Ctrl-C', false)
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'how long each member may take')
          .default(limitMs, '800ms')
          .argParser(shortDurationMs),
      ),
  options: ({ watch: isWatch, timeout: limitMs }) => ({ isWatch, limitMs }),
  async run(ctx, { isWatch, limitMs }) {
    if (isWatch) return watchStatus(ctx, limitMs)
    const reports = await surveyed(ctx, { limitMs })
    await show(ctx, reports)
    const { text, isWell } = verdictOf(reports)
    if (!isWell) throw new CommandError(endsWithVerdict(ctx) ? '' : text, { exitCode: 1 })
  },
})

/** A member on the other side of the world answers sooner. */
const limitMs = 800

/** Between two looks of --watch. */
const pauseMs = 2000

async function watchStatus(ctx: CommandContext, limitMs: number): Promise<void> {
  ctx.catchInterrupts()
  let known: readonly Member[] | undefined
  while (!ctx.signal.aborted) {
    const reports = await surveyed(ctx, { limitMs, known })
    if (ctx.signal.aborted) return
    if (ctx.isWatched) await ctx.write(clearScreen)
    else if (known !== undefined && endsWithVerdict(ctx)) await ctx.write('\n')
    await show(ctx, reports)
    known = reports.map(({ member }) => member)
    await pause(ctx, pauseMs, { signal: ctx.signal }).catch(() => {})
  }
}

const clearScreen = '\x1b[H\x1b[2J'

/** As those for people do; the others hold nothing but rows. */
const endsWithVerdict = ({ globals: { writeOut } }: CommandContext): boolean =>
  ['simple', 'table', 'markdown'].includes(writeOut)

async function show(ctx: CommandContext, reports: readonly MemberView[]): Promise<void> {
  const rows = rowsOf(reports)
  const paint = await ctx.loadPaint()
  if (ctx.globals.writeOut === 'simple') {
    const terminal = await loadTerminal(ctx.width)
    const { text, omitted } = statusText(rows, { terminal, paint })
    await ctx.write(text)
    if (omitted.length > 0) ctx.warn(`no room for ${omitted.join(', ')}: -w table has all\n`)
  } else await ctx.printRows(statusColumns, [rows], () => undefined)
  if (!endsWithVerdict(ctx)) return
  // A line right below a table of Markdown would be a row of it.
  const gap = ctx.globals.writeOut === 'markdown' ? '\n' : ''
  const { text, isWell } = verdictOf(reports)
  const isColored = ctx.globals.writeOut !== 'markdown'
  await ctx.write(`${gap}${isColored ? paint(isWell ? 'good' : 'bad', text) : text}\n`)
}

/** The first to go comes first. */
const spared = ['roundTripMs', 'quota', 'dbSizeInUse', 'raftLag', 'version', 'dbSize', 'role']

const textColumns = statusColumns.filter(({ name }) => name !== 'id')

const shownCells = newTableShow({ hex: false })

interface StatusText {
  readonly text: string
  /** Titles of the columns that had no room. */
  readonly omitted: readonly string[]
}

interface Look {
  /** Without a terminal the lines are as long as they get. */
  readonly terminal: Terminal | undefined
  readonly paint: Paint
}

/** Columns without a value are left out. */
function statusText(rows: readonly StatusRow[], { terminal, paint }: Look): StatusText {
  const used = textColumns.filter(
    ({ isOptional, value }) => !isOptional || rows.some((row) => value(row) !== undefined),
  )
  const isWhole = isFitting(linesOf(used, rows), terminal)
  let columns = isWhole ? used : used.filter(({ name }) => name !== 'problem')
  const omitted: string[] = []
  for (const name of spared) {
    if (isFitting(linesOf(columns, rows), terminal)) break
    omitted.push(...columns.filter((column) => column.name === name).map(titleOf))
    columns = columns.filter((column) => column.name !== name)
  }
  const lines = linesOf(columns, rows).map((cells, at) => {
    const inked = cells.map((cell, index) =>
      at > 0 && columns[index]?.name === 'health' ? paintedHealth(cell, paint) : cell,
    )
    return lineOf(inked)
  })
  const problems = isWhole || !terminal ? [] : rows.flatMap((row) => problemLines(row, terminal))
  return { text: [...lines, ...problems].map((line) => `${line}\n`).join(''), omitted }
}

const paintedHealth = (cell: string, paint: Paint): string => {
  const word = cell.trimEnd()
  return paint(word === 'healthy' ? 'good' : 'bad', word) + cell.slice(word.length)
}

const lineOf = (cells: readonly string[]): string => cells.join('  ').trimEnd()

const isFitting = (
  lines: readonly (readonly string[])[],
  terminal: Terminal | undefined,
): boolean =>
  !terminal || lines.every((cells) => terminal.textWidth(lineOf(cells)) <= terminal.width)

/** The titles, and the rows; each cell as wide as its column. */
function linesOf(columns: readonly Column<StatusRow>[], rows: readonly StatusRow[]): string[][] {
  const cells = [
    columns.map(titleOf),
    ...rows.map((row) => columns.map((column) => cellText(column, row, shownCells) || '-')),
  ]
  const widths = columns.map((_, at) => Math.max(...cells.map((line) => line[at]?.length ?? 0)))
  return cells.map((line) =>
    line.map((cell, at) => {
      const width = widths[at] ?? 0
      return columns[at]?.isLeft ? cell.padEnd(width) : cell.padStart(width)
    }),
  )
}

function problemLines({ member, problem }: StatusRow, { folded, width }: Terminal): string[] {
  if (problem === undefined) return []
  const name = member.name || BigInt(member.ID).toString(16)
  return folded(shownCells.text(`${name}: ${problem}`), width)
}
