// This module renders the live screen of `top` as a frame. It does no I/O.

import type { WriteOrder } from '../../../data/keyspace/writes/write-tally.js'
import type { Paint } from '../../output/colors.js'
import type { Column } from '../../output/column.js'
import { displayText } from '../../output/display-text.js'
import { humanSize } from '../../output/numbers.js'
import { textWidth, wrapText } from '../../output/text-width.js'
import { formatRate } from '../../ui/model/format.js'
import {
  alignLeftAndRight,
  escapeToOneLine,
  renderLine,
  type StyledLine,
} from '../../ui/terminal/spans.js'
import type { TerminalSize } from '../../ui/terminal/state.js'
import type { Frame } from '../../ui/terminal/view.js'
import { formatByteRate, memberColumns, prefixColumns } from './columns.js'
import { capitalize, describeCoverage, toSentence } from './findings/finding.js'
import { type Activity, liveSampleCount } from './monitor.js'
import { buildMemberRow, type MemberRow, type PrefixRow, type Report } from './report.js'
import { layOutTable } from './text-table.js'

export interface ScreenState {
  readonly size: TerminalSize
  readonly prefix: Buffer
  readonly order: WriteOrder
  readonly hex: boolean
  /** The periods that `report` sums up, oldest first. */
  readonly activities: readonly Activity[]
  /** It is undefined until the first period has ended. */
  readonly report: Report | undefined
  /** The index of the row in `report.prefixes` that Enter opens. */
  readonly cursor: number
  /** Whether the findings and their remedies take the place of the tables. */
  readonly showsFindings: boolean
}

export function renderScreen(state: ScreenState, paint: Paint): Frame {
  const { columns, rows } = state.size
  const height = Math.max(0, rows - 2)
  const body = renderBody(state, height).slice(0, height)
  const padding = Array.from({ length: height - body.length }, (): StyledLine => [])
  const lines = [renderHeader(state), ...body, ...padding, renderFooter(state)].slice(0, rows)
  return {
    lines: lines.map((line) => [{ column: 0, columns, text: renderLine(line, columns, paint) }]),
    caret: undefined,
  }
}

function renderHeader({ prefix, report, order, size }: ScreenState): StyledLine {
  const title: StyledLine = [
    ['heading', 'tsctl top'],
    `  ${prefix.length === 0 ? 'all keys' : displayText(prefix)}`,
  ]
  const seconds = Math.round((report?.durationMs ?? 0) / 1000)
  const period = seconds === 0 ? '' : `last ${seconds} s, by ${order}; latencies are p99`
  return alignLeftAndRight(title, [['faint', period]], size.columns)
}

function renderFooter({ order, showsFindings }: ScreenState): StyledLine {
  const otherOrder = order === 'bytes' ? 'writes' : 'bytes'
  const keys = showsFindings
    ? 'f tables  q quit'
    : `↑↓ select  Enter open  ← back  s sort by ${otherOrder}  f findings  q quit`
  return [['faint', keys]]
}

function renderBody(state: ScreenState, height: number): StyledLine[] {
  const { report, size } = state
  if (report === undefined) return [[], ['Measuring…']]
  const findings = renderFindings(report, {
    width: size.columns,
    withRemedies: state.showsFindings,
  })
  if (state.showsFindings) return [[], ...findings]
  const members = [...renderMembers(state, report.members), ...renderCalls(report)]
  // The findings get half of the remaining lines, and those that the prefixes do not need.
  const freeHeight = height - members.length - 3
  const unusedHeight = freeHeight - report.prefixes.length - 1
  const findingsHeight = Math.max(1, Math.floor(freeHeight / 2), unusedHeight)
  const shownFindings: StyledLine[] =
    findings.length <= findingsHeight
      ? findings
      : [...findings.slice(0, findingsHeight - 1), [['faint', 'Press f for all findings.']]]
  const prefixesHeight = height - members.length - shownFindings.length - 3
  const prefixes = renderPrefixes(state, report.prefixes, prefixesHeight)
  const padding = Array.from({ length: prefixesHeight - prefixes.length }, (): StyledLine => [])
  return [[], ...members, [], ...prefixes, ...padding, [], ...shownFindings]
}

/** The width that a table leaves for the sparklines, with the gap before them. */
const sparklineWidthMin = 7

/** On a narrower screen, the growth would leave too little space for the prefixes. */
const wideColumnsMin = 100
const narrowPrefixColumns = prefixColumns.filter(({ name }) => name !== 'growthBytesPerSecond')

/** Shorter titles and cells leave space for a sparkline in 80 columns. */
const shortMemberColumns = memberColumns.map((column): Column<MemberRow> => {
  if (column.name !== 'dbSize') {
    return column.title ? { ...column, title: column.title.replace(' P99', '') } : column
  }
  const cell = ({ sizeBytes, quotaBytes }: MemberRow): string | undefined => {
    if (sizeBytes === undefined) return undefined
    const usage = quotaBytes === undefined ? '' : ` ${Math.round((100 * sizeBytes) / quotaBytes)}%`
    return humanSize(sizeBytes) + usage
  }
  return { ...column, cell }
})

function renderMembers(state: ScreenState, rows: readonly MemberRow[]): StyledLine[] {
  const options = { width: state.size.columns - sparklineWidthMin, hex: state.hex }
  const [header = '', ...lines] = layOutTable(shortMemberColumns, rows, options)
  const writeRates = (row: MemberRow | undefined): (number | undefined)[] =>
    state.activities.map(({ members }) => {
      const period = members.find(({ id }) => id === row?.id)
      return period && buildMemberRow(period).writesPerSecond
    })
  return [
    [['heading', header]],
    ...lines.map((line, index) => withSparkline([line], writeRates(rows[index]), state)),
  ]
}

/** Returns one line with the bytes that all members send, and their calls, the most first. */
function renderCalls({ members, calls }: Report): StyledLine[] {
  if (calls.length === 0) return []
  const sent = members.reduce((sum, { sentBytesPerSecond = 0 }) => sum + sentBytesPerSecond, 0)
  const rates = calls.map(({ call, callsPerSecond }) => `${call} ${formatRate(callsPerSecond)}`)
  const line: StyledLine = [
    ['heading', 'SENT/S'],
    ` ${formatByteRate(sent)}  `,
    ['heading', 'CALLS/S'],
    ` ${escapeToOneLine(rates.join(', '))}`,
  ]
  return [line]
}

function renderPrefixes(
  state: ScreenState,
  rows: readonly PrefixRow[],
  height: number,
): StyledLine[] {
  if (state.report?.durationMs === 0) return [['Measuring…']]
  if (rows.length === 0) return [[['faint', 'No writes were seen.']]]
  const { cursor, order, activities } = state
  const first = Math.max(0, cursor - (height - 2))
  const shown = rows.slice(first, first + Math.max(1, height - 1))
  const options = { width: state.size.columns - liveSampleCount - 4, hex: state.hex }
  const columns = state.size.columns < wideColumnsMin ? narrowPrefixColumns : prefixColumns
  const [header = '', ...lines] = layOutTable(columns, shown, options)
  const rates = (prefix: Buffer | undefined): (number | undefined)[] =>
    activities.map(({ writes: { tally, durationMs } }) =>
      prefix === undefined || durationMs === 0
        ? undefined
        : (tally.get(prefix.toString('latin1'))?.[order] ?? 0) / durationMs,
    )
  return [
    [['heading', `  ${header}`]],
    ...lines.map((line, index) => {
      const text: StyledLine = first + index === cursor ? [['chosen', `> ${line}`]] : [`  ${line}`]
      return withSparkline(text, rates(shown[index]?.prefix), state)
    }),
  ]
}

/** The full block is left out, so that the bars of two rows do not touch. */
const bars = '▁▂▃▄▅▆▇'

/** Appends one bar for each of the newest values that fit, scaled to the highest. */
function withSparkline(
  line: StyledLine,
  values: readonly (number | undefined)[],
  { size }: ScreenState,
): StyledLine {
  const text = line.map((span) => (typeof span === 'string' ? span : span[1])).join('')
  const shown = values.slice(Math.max(0, values.length - (size.columns - textWidth(text) - 2)))
  const highest = Math.max(0, ...shown.map((value) => value ?? 0))
  const bar = (value: number | undefined): string =>
    value === undefined
      ? ' '
      : bars.charAt(value && Math.ceil((value / highest) * (bars.length - 1)))
  return [...line, '  ', ['changed', shown.map(bar).join('')]]
}

function renderFindings(
  report: Report,
  { width, withRemedies }: { width: number; withRemedies: boolean },
): StyledLine[] {
  const coverage = describeCoverage(report)
    .flatMap((sentence) => wrapWords(sentence, width))
    .map((line): StyledLine => [['faint', line]])
  if (report.findings.length === 0) return [[['good', 'No findings.']], ...coverage]
  const lines = report.findings.flatMap((finding) => {
    const style = finding.kind === 'warning' ? 'bad' : 'past'
    const remedy = withRemedies ? capitalize(finding.remedy ?? '') : ''
    return [
      ...wrapWords(toSentence(finding), width).map((line): StyledLine => [[style, line]]),
      ...wrapWords(remedy, width - 2).map((line): StyledLine => [`  ${line}`]),
    ]
  })
  return withRemedies ? [...lines, [], ...coverage] : lines
}

/** Wraps text between words, and inside a word only if it is wider than a line. */
function wrapWords(text: string, width: number): string[] {
  const lines: string[] = []
  for (const word of text === '' ? [] : escapeToOneLine(text).split(' ')) {
    const joined = `${lines.at(-1)} ${word}`
    if (lines.length > 0 && textWidth(joined) <= width) lines[lines.length - 1] = joined
    else lines.push(...wrapText(word, width))
  }
  return lines
}
