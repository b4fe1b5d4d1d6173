// This module renders the right pane of the terminal UI. For a key it shows the value, or a diff
// between two revisions, above the history. For a directory it shows the entries.
import { formatCount, formatNumber } from '../../../platform/plural.js'
import { showDifferences } from '../../output/changes/differences.js'
import { fitColumns, shortenKey } from '../../output/tables/fitting.js'
import { humanSize } from '../../output/text/numbers.js'
import { wrapText } from '../../output/text/text-width.js'
import { formatTime } from '../model/format.js'
import { type DiffLine, describeHiddenChange, toDiffLines } from '../model/history/diff-lines.js'
import type {
  KeyChange,
  KeyHistory,
  Moment,
  ValueComparison,
  ValueDetails,
} from '../model/protocol.js'
import { historyHeight, type PaneSize } from './layout.js'
import { diffBounds, selectedChangeIndex } from './queries.js'
import {
  alignLeftAndRight,
  escapeToOneLine,
  fitKeys,
  lineWidth,
  type StyledLine,
  wrapWords,
} from './spans.js'
import { cachedResult, type State, selectedEntry, valueParams } from './state.js'

export function renderValuePane(state: State, pane: PaneSize): StyledLine[] {
  const entry = selectedEntry(state)
  if (entry === undefined) return []
  const { path, isDirectory } = entry
  return isDirectory ? renderDirectory(state, path, pane) : renderKey(state, path, pane)
}

/**
 * Wraps an error message instead of truncating it, because its end explains how to fix the problem.
 */
export const renderProblem = (problem: string, columns: number): StyledLine[] =>
  wrapWords(problem, columns).map((line) => [['bad', line]])

function renderDirectory(
  state: State,
  prefix: string,
  { columns, height }: PaneSize,
): StyledLine[] {
  const params = { prefix, after: undefined, at: state.at }
  const { result, problem } = cachedResult(state, 'names', params)
  if (problem !== undefined) return renderProblem(problem, columns)
  const entries = (result?.names ?? []).slice(0, height)
  const names = fitKeys(
    entries.map(({ path }) => path.slice(prefix.length)),
    columns,
  )
  return entries.map(({ isDirectory }, row) => {
    const name = names[row]?.trimEnd() ?? ''
    return [isDirectory ? ['heading', name] : name]
  })
}

function renderKey(state: State, key: string, { columns, height }: PaneSize): StyledLine[] {
  const { at, focus } = state
  const { result: value, problem } = cachedResult(state, 'value', valueParams(state, key))
  const { result: history } = cachedResult(state, 'history', { key })
  const lease = at === undefined ? value?.lease?.id : undefined
  const ttlSeconds = lease ? cachedResult(state, 'ttl', { lease }).result?.seconds : undefined
  const isHistoryFocused = focus === 'history'
  const historyRows = historyHeight(height, history?.changes.length ?? 0, isHistoryFocused)
  const availableRows = Math.max(0, height - historyRows - 2)
  const bounds = diffBounds(state)
  let lines: readonly StyledLine[]
  if (problem !== undefined) lines = renderProblem(problem, columns)
  else if (bounds !== undefined) lines = renderDiff(state, { key, ...bounds, columns })
  else lines = renderValue(value, columns)
  const top = Math.max(0, Math.min(state.scrollOffset, lines.length - availableRows))
  const visibleLines = lines.slice(top, top + availableRows)
  return [
    renderKeyHeader(key, { value, ttlSeconds }, columns),
    ...visibleLines,
    ...Array.from({ length: availableRows - visibleLines.length }, (): StyledLine => []),
    [],
    ...(history === undefined ? [] : renderHistory(state, history, historyRows)),
  ]
}

function renderKeyHeader(
  key: string,
  { value, ttlSeconds }: { value: ValueDetails | undefined; ttlSeconds: number | undefined },
  columns: number,
): StyledLine {
  const fields = value && {
    kind: value.kind,
    size: humanSize(value.size),
    revision: `revision ${value.revision}`,
    ...(value.lease && { lease: `lease ${value.lease.id}` }),
    ...(ttlSeconds !== undefined && { ttl: `TTL ${ttlSeconds}s` }),
  }
  const demands = [
    { name: 'key', text: key, width: lineWidth([key]), minWidth: 8 },
    ...Object.entries(fields ?? {}).map(([name, text]) => ({
      name,
      text,
      width: lineWidth([text]),
    })),
  ]
  const space = { width: columns, gap: 2, minorNames: ['lease', 'kind', 'ttl'] }
  const [keyColumn, ...shownFields] = fitColumns(demands, space).shown
  const title = shortenKey(escapeToOneLine(key), keyColumn?.width ?? columns)
  const metadata = shownFields.map(({ text }) => text).join('  ')
  return alignLeftAndRight([['heading', title]], [['faint', metadata]], columns)
}

/**
 * Caches wrapped lines, because wrapping a large value is slow and every scroll step needs the same
 * lines.
 */
const wrappedLinesCache = new WeakMap<object, { columns: number; lines: readonly StyledLine[] }>()

function cachedLines(
  result: ValueDetails | ValueComparison,
  columns: number,
  render: () => readonly StyledLine[],
): readonly StyledLine[] {
  const cached = wrappedLinesCache.get(result)
  if (cached?.columns === columns) return cached.lines
  const lines = render()
  wrappedLinesCache.set(result, { columns, lines })
  return lines
}

const renderValue = (value: ValueDetails | undefined, columns: number): readonly StyledLine[] =>
  value === undefined ? [] : cachedLines(value, columns, () => wrapValue(value, columns))

function wrapValue(value: ValueDetails, columns: number): readonly StyledLine[] {
  const { decoded, stored, isTruncated, isMasked } = value
  const text = isMasked
    ? 'This is a secret; press s to reveal it'
    : (decoded ?? stored).replace(/\n$/, '')
  const lines: StyledLine[] = text
    .split('\n')
    .flatMap((line) => wrapText(escapeToOneLine(line), columns))
    .map((line) => [line])
  if (isTruncated && decoded === undefined)
    lines.push([['faint', 'Truncated; the command below prints all of it']])
  return lines
}

function renderDiff(
  state: State,
  { columns, ...params }: { key: string; from: string; to: Moment; columns: number },
): readonly StyledLine[] {
  const { result, problem } = cachedResult(state, 'difference', params)
  if (problem !== undefined) return renderProblem(problem, columns)
  if (result === undefined) return []
  return cachedLines(result, columns, () => [
    [['faint', formatDiffHeading(result)]],
    ...renderDiffLines(result.lines, columns),
  ])
}

export const renderDiffLines = (lines: ValueComparison['lines'], columns: number): StyledLine[] =>
  toDiffLines(lines).flatMap((line) => renderDiffLine(line, columns))

function formatDiffHeading(comparison: ValueComparison): string {
  const { from, to } = comparison
  if (from === to)
    return from === 0 ? 'The key did not exist at either revision' : `No change: revision ${from}`
  const [older, newer] = [from, to].map((revision) =>
    revision === 0 ? 'did not exist' : `revision ${revision}`,
  )
  const note = from > 0 && to > 0 ? describeHiddenChange(comparison) : undefined
  return `${older} → ${newer}${note === undefined ? '' : `: ${note}`}`
}

/** A changed line that would take more rows than this shows only its differences, or its start. */
const changedRowsMax = 4

/** Wraps a changed line, because a cut could remove the change. Undefined is a collapsed run. */
function renderDiffLine(line: DiffLine | undefined, columns: number): StyledLine[] {
  if (line === undefined) return [[['faint', '  …']]]
  const { mark, text, pairedLine } = line
  if (mark === ' ') return [[`  ${text}`]]
  const width = Math.max(1, columns - 2)
  const maxLength = changedRowsMax * width
  let shown = text.length > maxLength ? `${text.slice(0, maxLength)}…` : text
  if (
    pairedLine &&
    text !== pairedLine.text &&
    Math.max(text.length, pairedLine.text.length) > maxLength
  ) {
    const texts = [Buffer.from(text), Buffer.from(pairedLine.text)] as const
    const limits = { maxBytes: width, maxParts: changedRowsMax }
    shown =
      mark === '-'
        ? showDifferences(texts, limits)[0]
        : showDifferences([texts[1], texts[0]], limits)[1]
  }
  return wrapText(escapeToOneLine(shown), width).map((row, index) => [
    [mark === '+' ? 'good' : 'bad', `${index === 0 ? mark : ' '} ${row}`],
  ])
}

function renderHistory(state: State, history: KeyHistory, height: number): StyledLine[] {
  if (height === 0) return []
  const { changes, isTruncated, isCompacted } = history
  const isHistoryFocused = state.focus === 'history'
  const availableRows = height - 1
  const selectedIndex = selectedChangeIndex(state, changes)
  const top = isHistoryFocused
    ? Math.max(0, Math.min(selectedIndex - (availableRows >> 1), changes.length - availableRows))
    : 0
  const olderNote = isTruncated
    ? ', older ones are not shown'
    : isCompacted
      ? ', older ones are compacted'
      : ''
  const heading: StyledLine = [
    ['heading', 'History'],
    ['faint', `  ${formatCount(changes.length, 'change')}${olderNote}`],
  ]
  const revisionWidth = String(changes[0]?.revision ?? 0).length
  const lines = changes.slice(top, top + availableRows).map((change, row): StyledLine => {
    const isSelected = isHistoryFocused && top + row === selectedIndex
    const fields = [
      isSelected ? '▸' : ' ',
      String(change.revision).padStart(revisionWidth),
      formatChangeTime(change, state.now),
    ]
    const text = [...fields.filter((field) => field !== ''), change.summary].join(' ')
    return [isSelected ? ['chosen', text] : text]
  })
  return [heading, ...lines]
}

/**
 * Formats the time of a change as `2 min ago` within the last hour, and otherwise as a time of day.
 * Returns '' if it is unknown.
 */
function formatChangeTime({ time }: KeyChange, now: number): string {
  if (time === undefined) return ''
  const minutes = Math.floor((now - time) / 60_000)
  if (minutes < 1) return 'just now'
  return minutes < 60 ? `${formatNumber(minutes)} min ago` : formatTime(time, now)
}
