// This module renders the live screen of `top` as a frame. It does no I/O.

import type { WriteOrder } from '../../../data/keyspace/writes/write-tally.js'
import type { Column } from '../../output/columns/column.js'
import { fitColumns, shortenKey } from '../../output/tables/fitting.js'
import type { Paint } from '../../output/text/colors.js'
import { displayText } from '../../output/text/display-text.js'
import { humanSize } from '../../output/text/numbers.js'
import { textWidth } from '../../output/text/text-width.js'
import { formatRate } from '../../ui/model/format.js'
import { formatHints, renderShortcuts, type Shortcut } from '../../ui/terminal/hints.js'
import {
  alignLeftAndRight,
  escapeToOneLine,
  lineWidth,
  renderLine,
  type StyledLine,
  truncateToWidth,
  wrapWords,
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
  /** The name of the context, or else the endpoints. */
  readonly clusterName: string
  readonly prefix: Buffer
  readonly order: WriteOrder
  readonly hex: boolean
  /** The periods that `report` sums up, oldest first. */
  readonly activities: readonly Activity[]
  /** It is undefined until the first period has ended. */
  readonly report: Report | undefined
  /** The index of the row in `report.prefixes` that Enter opens. */
  readonly cursor: number
  /** The findings with their remedies, or the help, can take the place of the tables. */
  readonly page: 'tables' | 'findings' | 'help'
  /** The text that the listed prefixes contain. */
  readonly filter: string
  readonly isEditingFilter: boolean
  readonly isPaused: boolean
}

export function renderScreen(state: ScreenState, paint: Paint): Frame {
  const { columns, rows } = state.size
  const height = Math.max(0, rows - 2)
  const body = renderBody(state, height).slice(0, height)
  const padding = Array.from({ length: height - body.length }, (): StyledLine => [])
  const lines = [renderHeader(state), ...body, ...padding, renderFooter(state)].slice(0, rows)
  return {
    lines: lines.map((line) => [{ column: 0, columns, text: renderLine(line, columns, paint) }]),
    caret: state.isEditingFilter ? filterCaret(state) : undefined,
  }
}

const title = 'tsctl top'

/** The cluster and the prefix come first. The period follows in the longest form that fits. */
function renderHeader(state: ScreenState): StyledLine {
  const { clusterName, prefix, report, order, isPaused, size } = state
  const status = isPaused ? '  PAUSED' : ''
  const freeWidth = size.columns - title.length - status.length - 4
  const name = truncateToWidth(escapeToOneLine(clusterName), Math.floor(freeWidth / 2))
  const keys = prefix.length === 0 ? 'all keys' : displayText(prefix)
  const left: StyledLine = [
    ['heading', `${title}  ${name}`],
    `  ${shortenKey(keys, freeWidth - textWidth(name))}`,
    ['past', status],
  ]
  const seconds = Math.round((report?.durationMs ?? 0) / 1000)
  const period = `last ${seconds} s`
  const forms = [`${period}, by ${order}; latencies are p99`, `${period}, by ${order}`, period]
  const form = forms.find(({ length }) => lineWidth(left) + 2 + length <= size.columns)
  if (seconds === 0 || form === undefined) return left
  return alignLeftAndRight(left, [['faint', form]], size.columns)
}

const shortcuts: readonly Shortcut[] = [
  ['j k ↓ ↑', 'move down, up'],
  ['Enter →', 'open the selected prefix'],
  ['← Esc', 'go back; Esc clears the filter first'],
  ['/', 'list only the prefixes that contain a text'],
  ['s', 'sort by bytes or by writes'],
  ['f', 'show all findings with their remedies'],
  ['p Space', 'pause or resume the display; measuring continues'],
  ['Ctrl-Z', 'suspend'],
  ['q', 'quit'],
  ['', ''],
  ['FSYNC', '99th percentile of the time to sync the write-ahead log'],
  ['COMMIT', '99th percentile of the time to commit to the database'],
  ['KEYS', 'number of different keys that were written'],
  ['UNCHANGED', 'share of the writes that stored the same value again'],
  ['GROWTH/S', 'change in the size of the current keys and values'],
  ['▁▃▇', 'one bar for each second, the newest on the right'],
  ['', 'Columns that do not fit the terminal are hidden.'],
]

const filterLabel = 'Filter: '

/** Returns the end of the filter, so that what is being typed stays visible. */
const visibleFilter = ({ filter, size }: ScreenState): string =>
  shortenKey(escapeToOneLine(filter), Math.floor(size.columns / 2))

const filterCaret = (state: ScreenState): Frame['caret'] => ({
  column: Math.min(state.size.columns - 1, filterLabel.length + textWidth(visibleFilter(state))),
  row: state.size.rows - 1,
})

function renderFooter(state: ScreenState): StyledLine {
  const { page, filter, isEditingFilter, size } = state
  if (isEditingFilter) return [filterLabel, visibleFilter(state)]
  const isFiltered = page === 'tables' && filter !== ''
  const start: StyledLine = isFiltered ? [['past', `${filterLabel}${visibleFilter(state)}  `]] : []
  const hints = { minor: pageHints(state), essential: ['? help', 'q quit'] }
  return [...start, ['faint', formatHints(hints, size.columns - lineWidth(start))]]
}

function pageHints({ page, filter, isPaused }: ScreenState): string[] {
  const pause = isPaused ? 'p resume' : 'p pause'
  if (page === 'help') return ['Esc back']
  if (page === 'findings') return ['f tables', pause]
  const filterHint = filter === '' ? '/ filter' : 'Esc clear'
  return [filterHint, pause, 'f findings', 's sort', 'Enter open', '← back', '↑↓ select']
}

function renderBody(state: ScreenState, height: number): StyledLine[] {
  const { report, size } = state
  if (state.page === 'help') return [[], ...renderShortcuts(shortcuts)]
  if (report === undefined) return [[], ['Measuring…']]
  const findings = renderFindings(report, {
    width: size.columns,
    withRemedies: state.page === 'findings',
  })
  if (state.page === 'findings') return [[], ...findings]
  const members = [...renderMembers(state, report.members), ...renderCalls(report, size.columns)]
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
  const [header = '', ...lines] = layOutTable(shortMemberColumns, rows, options).lines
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
function renderCalls({ members, calls }: Report, width: number): StyledLine[] {
  if (calls.length === 0) return []
  const sent = members.reduce((sum, { sentBytesPerSecond = 0 }) => sum + sentBytesPerSecond, 0)
  const start: StyledLine = [
    ['heading', 'SENT/S'],
    ` ${formatByteRate(sent)}  `,
    ['heading', 'CALLS/S'],
    ' ',
  ]
  const rates = calls.map(({ call, callsPerSecond }) => {
    const name = `${call} ${formatRate(callsPerSecond)}`
    return { name, width: lineWidth([name]) }
  })
  const more = ', …'
  const space = { width: width - lineWidth(start) - more.length, gap: 2, minorNames: [] }
  const { shown, dropped } = fitColumns(rates, space)
  return [[...start, shown.map(({ name }) => name).join(', '), dropped.length > 0 ? more : '']]
}

function renderPrefixes(
  state: ScreenState,
  rows: readonly PrefixRow[],
  height: number,
): StyledLine[] {
  if (state.report?.durationMs === 0) return [['Measuring…']]
  if (rows.length === 0) {
    const scope = state.filter === '' ? '' : ' to a prefix that matches the filter'
    return [[['faint', `No writes${scope} were seen.`]]]
  }
  const { cursor, order, activities } = state
  const first = Math.max(0, cursor - (height - 2))
  const shown = rows.slice(first, first + Math.max(1, height - 1))
  const options = { width: state.size.columns - liveSampleCount - 4, hex: state.hex }
  const [header = '', ...lines] = layOutTable(prefixColumns, shown, options).lines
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
      ...remedy
        .split('\n')
        .flatMap((line) => wrapWords(line, width - 2))
        .map((line): StyledLine => [`  ${line}`]),
    ]
  })
  return withRemedies ? [...lines, [], ...coverage] : lines
}
