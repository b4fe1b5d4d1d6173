// This module renders the state of the terminal UI as a frame of lines. It is pure: the same state
// always gives the same frame, and `Terminal` writes only the parts that have changed.

import { formatCount, formatNumber } from '../../../platform/plural.js'
import { shortenKey } from '../../output/tables/fitting.js'
import type { Paint } from '../../output/text/colors.js'
import { textWidth } from '../../output/text/text-width.js'
import { equivalentCommand } from '../model/equivalent-command.js'
import type { Plan } from '../model/protocol.js'
import { describeLiveness } from '../model/session/liveness.js'
import { shortcutHelp } from './actions.js'
import { formatHints, renderShortcuts } from './hints.js'
import { computeLayout } from './layout.js'
import { renderListPane } from './list-pane.js'
import { healthStyles, renderOtherView, renderParagraph, renderSourceList } from './other-views.js'
import { selectedChangeBounds } from './queries.js'
import {
  changeSymbols,
  isRestoreView,
  recentDeletionsNote,
  renderRestoreOptions,
  renderRestoreView,
} from './restore-views.js'
import {
  alignLeftAndRight,
  escapeToOneLine,
  fitKeys,
  lineWidth,
  renderLine,
  type StyledLine,
  truncateToWidth,
  widestText,
  wrapWords,
} from './spans.js'
import { cachedResult, type Prompt, type State, selectedKey, showsPanes } from './state.js'
import { renderDiffLines, renderValuePane } from './value-pane.js'

/**
 * A part of a line that is redrawn independently, so that a small change produces little output.
 */
export interface LineSegment {
  /** The zero-based column at which the segment starts. */
  readonly column: number
  /** The width of the segment in terminal columns. */
  readonly columns: number
  readonly text: string
}

export interface Frame {
  readonly lines: readonly (readonly LineSegment[])[]
  /** The position of the text caret, or undefined if no prompt is open. */
  readonly caret: { readonly column: number; readonly row: number } | undefined
}

export function renderFrame(state: State, paint: Paint): Frame {
  const { columns, rows } = state.size
  const fullWidth = (line: StyledLine): LineSegment[] => [
    { column: 0, columns, text: renderLine(line, columns, paint) },
  ]
  const footer = renderFooter(state)
  const lines = [
    fullWidth(renderHeader(state)),
    fullWidth(renderLocation(state)),
    ...renderBody(state, paint),
    fullWidth(renderRule(state)),
    fullWidth([['faint', ` ${currentCommand(state)}`]]),
    fullWidth(footer.line),
  ]
  const caret = footer.caret === undefined ? undefined : { column: footer.caret, row: rows - 1 }
  return { lines: lines.slice(-rows), caret }
}

function renderBody(state: State, paint: Paint): LineSegment[][] {
  const { columns } = state.size
  const { height, isSplit, listWidth, valueStartColumn, valueWidth } = computeLayout(state.size)
  const pane = (lines: readonly StyledLine[], column: number, width: number): LineSegment[] =>
    Array.from({ length: height }, (_, row) => {
      return { column, columns: width, text: renderLine(lines[row] ?? [], width, paint) }
    })
  const overlayLines = renderOverlay(state)
  if (overlayLines !== undefined) {
    const top = Math.max(0, Math.min(state.scrollOffset, overlayLines.length - height))
    return pane(overlayLines.slice(top), 0, columns).map((segment) => [segment])
  }
  const list = () => pane(renderListPane(state, { columns: listWidth, height }), 0, listWidth)
  const value = () =>
    pane(renderValuePane(state, { columns: valueWidth, height }), valueStartColumn, valueWidth)
  if (!isSplit) return (state.focus === 'list' ? list() : value()).map((segment) => [segment])
  const divider = { column: listWidth, columns: 2, text: paint('faint', '│') }
  const right = value()
  return list().map((segment, row) => [segment, divider, ...right.slice(row, row + 1)])
}

/**
 * Returns the lines that replace both panes, if any: the help, the preview of a change (a plan),
 * the list of clusters and backups, or a view other than the keys view.
 */
function renderOverlay(state: State): readonly StyledLine[] | undefined {
  if (state.isHelpOpen) return renderShortcuts(shortcutHelp)
  if (state.plan !== undefined) return renderPlan(state, state.plan)
  if (state.sourceCursor !== undefined) return renderSourceList(state, state.sourceCursor)
  if (isRestoreView(state)) return renderRestoreView(state)
  return state.view === 'keys' ? undefined : renderOtherView(state)
}

function renderPlan(state: State, plan: Plan): StyledLine[] {
  const { title, items, writtenCount, deletedCount, notes, refusal } = plan
  const omittedCount = writtenCount + deletedCount - items.length
  const { columns } = state.size
  const keys = items.map(({ key }) => key)
  const labels = fitKeys(keys, Math.min(widestText(keys), columns - 3))
  return [
    ...renderParagraph(state, title, 'heading'),
    [],
    ...renderRestoreOptions(plan),
    ...items.map(({ mark, summary }, row): StyledLine => {
      return [' ', changeSymbols[mark], ` ${labels[row]?.trimEnd()}`, ['faint', `  ${summary}`]]
    }),
    ...(omittedCount > 0 ? [[`   and ${formatNumber(omittedCount)} more`]] : []),
    ...(items.length === 0 ? [[' Nothing would change.']] : []),
    [],
    ...notes.flatMap((note) => wrapWords(note, columns - 1)).map((line) => [` ${line}`]),
    ...(refusal === undefined ? [] : renderParagraph(state, `Refused: ${refusal}`, 'bad')),
    // The diff comes last, because a long one would push the notes off the screen.
    ...renderDiffLines(plan.lines, columns - 1).map((line): StyledLine => [' ', ...line]),
  ]
}

/** Renders the health and the revision of a live cluster, or else how old the screen is. */
function renderStatus(state: State): StyledLine {
  const { sessionInfo, revision, outage, now } = state
  const liveness = describeLiveness({ kind: sessionInfo.kind, revision, outage }, now)
  if (liveness.state === 'outdated') return ['   ', ['bad', liveness.label]]
  if (liveness.state === 'fixed') return [`   ${liveness.label}`]
  const { result: cluster } = cachedResult(state, 'cluster', {})
  const backupWarning = cachedResult(state, 'backup', {}).result?.warning
  return [
    cluster === undefined
      ? []
      : ['   ', [healthStyles[cluster.state], cluster.verdict.split(',')[0]] as const],
    backupWarning === undefined ? [] : ['   ', ['bad', backupWarning] as const],
    revision > 0 ? [`   revision ${revision}`] : [],
  ].flat() as StyledLine
}

function renderHeader(state: State): StyledLine {
  const { sessionInfo, at, size } = state
  const moment: StyledLine = at === undefined ? [] : ['   ', ['past', `AT ${at}`]]
  const status = [...renderStatus(state), ...moment]
  const canChange = sessionInfo.canWrite && sessionInfo.refusal === undefined
  const formatGuards = (paths: readonly string[]): string => {
    const guards = [...(canChange ? [] : ['READ ONLY']), ...paths.map((it) => `PROTECTED ${it}`)]
    return `${guards.join('  ')} `
  }
  // Long prefixes or a long list of endpoints must not push the guards off the screen.
  const freeWidth = size.columns - lineWidth(status) - 3
  const minNameWidth = Math.min(12, lineWidth([sessionInfo.name]))
  const prefixes = sessionInfo.protected.map(escapeToOneLine)
  const labelsWidth = formatGuards(prefixes.map(() => '')).length
  const prefixWidth = Math.floor((freeWidth - minNameWidth - labelsWidth) / prefixes.length)
  const right = [formatGuards(prefixes.map((it) => shortenKey(it, Math.max(8, prefixWidth))))]
  const nameWidth = Math.max(minNameWidth, freeWidth - lineWidth(right))
  const name = truncateToWidth(escapeToOneLine(sessionInfo.name), nameWidth)
  return alignLeftAndRight([' ', ['heading', name], ...status], right, size.columns)
}

/** Renders the line above the panes, which names the view and the current prefix. */
function renderLocation(state: State): StyledLine {
  const [label, prefix] = describeLocation(state)
  const path = shortenKey(escapeToOneLine(prefix), state.size.columns - label.length - 4)
  const start: StyledLine = [
    ['faint', '─'],
    ['heading', ` ${label}${path} `],
  ]
  return [...start, ['faint', horizontalRule(state, '┬').slice(lineWidth(start))]]
}

function describeLocation(state: State): [label: string, prefix: string] {
  const { view, prefix, search } = state
  if (state.isHelpOpen) return ['Shortcuts', '']
  if (state.plan !== undefined) return ['Preview', '']
  if (state.sourceCursor !== undefined) return ['Clusters and backups', '']
  if (view === 'cluster') return ['Cluster', '']
  if (view === 'access') return ['Access', '']
  const isOutdated = state.at === undefined && (search?.revision ?? Infinity) < state.revision
  const age = isOutdated ? ` as of revision ${search?.revision}` : ''
  const labels = {
    keys: search?.text === undefined ? '' : `Search results${age}: `,
    space: 'Space: ',
    deleted: 'Deleted keys: ',
    changes: 'Changed keys: ',
  }
  return [labels[view], prefix || (labels[view] === '' ? 'All keys' : 'all prefixes')]
}

/** Renders the line below the panes, which also mentions recently deleted keys. */
function renderRule(state: State): StyledLine {
  const rule = horizontalRule(state, '┴')
  const note = state.view === 'keys' && state.plan === undefined && recentDeletionsNote(state)
  if (!note) return [['faint', rule]]
  const start: StyledLine = [
    ['faint', '─'],
    ['changed', ` ${note} `],
  ]
  return [...start, ['faint', rule.slice(lineWidth(start))]]
}

function horizontalRule(state: State, junction: string): string {
  const { isSplit, listWidth } = computeLayout(state.size)
  const rule = '─'.repeat(state.size.columns)
  if (!isSplit || !showsPanes(state)) return rule
  return `${rule.slice(0, listWidth)}${junction}${rule.slice(listWidth + 1)}`
}

/** Returns the tsctl command that prints what the UI currently shows. */
export function currentCommand(state: State): string {
  const { view: currentView, prefix, at, search, focus, comparedMoment, sessionInfo, plan } = state
  if (plan !== undefined) return plan.command
  if (currentView === 'deleted' || currentView === 'changes') {
    const showsDeleted = currentView === 'deleted'
    return equivalentCommand({ view: 'keys', in: prefix, at, showsDeleted }, sessionInfo)
  }
  const key = selectedKey(state)
  const isSearchFocused = focus === 'list' && search !== undefined
  const diffBounds =
    selectedChangeBounds(state) ?? (comparedMoment === undefined ? {} : { from: comparedMoment })
  const location = {
    view: currentView,
    in: prefix,
    at,
    isPointInTime: true,
    find: search?.text,
    matches: search?.rows,
    ...(isSearchFocused ? {} : { key, ...(key === undefined ? {} : diffBounds) }),
  }
  return equivalentCommand(location, sessionInfo)
}

const promptLabels: Readonly<Record<Prompt['what'], string>> = {
  find: 'Search text or /path:',
  moment: 'Go to revision or time (14:05, 20m; empty for now):',
  compare: 'Compare with revision or time (14:05, 20m):',
  newKey: 'New key:',
  newValue: 'Value:',
}

/** The hints of each view, the most important first. */
const viewHints: Readonly<Record<State['view'], readonly string[]>> = {
  keys: [
    ...['/ find', 'x deleted', 'h history', 'e edit', 'n new', 'd delete'],
    ...['u undo', 'D diff', '@ revision'],
  ],
  deleted: [
    'Space select',
    'b restore',
    'B restore all',
    'Esc back',
    'S restore since',
    'Enter history',
    'u undo',
  ],
  changes: ['b restore', 'B restore all', 'Esc back to now', 'Enter open', 'u undo'],
  space: ['↑↓ scroll', 'Esc back', 'c switch cluster'],
  cluster: ['↑↓ scroll', 'Esc back', 'c switch cluster'],
  access: ['↑↓ scroll', 'Esc back', 'c switch cluster'],
}

function hintLine({ view, isHelpOpen, sourceCursor, size }: State): string {
  if (isHelpOpen) return 'Press any key to close the help'
  if (sourceCursor !== undefined) return '↑↓ select  Enter open  Esc back'
  const hints = { minor: viewHints[view], essential: ['1-4 views', '? help', 'q quit'] }
  return formatHints(hints, size.columns - 1)
}

function renderFooter(state: State): { line: StyledLine; caret?: number } {
  const { input, plan, message } = state
  if (input !== undefined) return renderPrompt(input, state.size.columns)
  if (plan !== undefined) return { line: [' ', ['heading', confirmationPrompt(plan)]] }
  return {
    line: [message === undefined ? ['faint', ` ${hintLine(state)}`] : ` ${message}`],
  }
}

function confirmationPrompt({ writtenCount, deletedCount, refusal }: Plan): string {
  const count = writtenCount + deletedCount
  if (refusal !== undefined || count === 0) return 'Press Esc to go back'
  return `${deletedCount === count ? 'Delete' : 'Write'} ${formatCount(count, 'key')}? [y/N]`
}

function renderPrompt(
  { what: kind, text, caret: caretOffset }: Prompt,
  columns: number,
): { line: StyledLine; caret: number } {
  const label = ` ${promptLabels[kind]} `
  const before = escapeToOneLine(text.slice(0, caretOffset))
  // Scroll a long line horizontally, so that the caret stays visible.
  const scrolledColumns = Math.max(0, label.length + textWidth(before) + 1 - columns)
  const visibleText = (before + escapeToOneLine(text.slice(caretOffset))).slice(scrolledColumns)
  return { line: [label, visibleText], caret: label.length + textWidth(before) - scrolledColumns }
}
