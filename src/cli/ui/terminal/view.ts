// view.ts: the lines of the screen. Pure: the same state gives the same lines, and the driver
// writes those that have changed.
import type { Paint } from '../../output/ink.js'
import { textWidth } from '../../output/text-width.js'
import type { Plan } from '../model/protocol.js'
import { sameCommand } from '../model/same-command.js'
import { counted, number } from '../model/shown.js'
import { keyTexts } from './actions.js'
import { layoutOf } from './layout.js'
import { listPane } from './list-pane.js'
import { comparedEnds } from './needs.js'
import { otherView, sourceLines } from './other-views.js'
import { oneLine, padded, painted, type Spans, spread } from './spans.js'
import { answerTo, chosenKey, type Input, type State } from './state.js'
import { valuePane } from './value-pane.js'

/** A part of a line that is written by itself, so that little is sent when little has changed. */
export interface Piece {
  /** From zero. */
  readonly column: number
  readonly columns: number
  readonly text: string
}

export interface Drawing {
  readonly lines: readonly (readonly Piece[])[]
  /** Where somebody types; undefined: nowhere. */
  readonly caret: { readonly column: number; readonly row: number } | undefined
}

export function view(state: State, paint: Paint): Drawing {
  const { columns, rows } = state.size
  const whole = (line: Spans): Piece[] => [
    { column: 0, columns, text: painted(line, columns, paint) },
  ]
  const foot = footOf(state)
  const lines = [
    whole(headOf(state)),
    ...middle(state, paint),
    whole([['faint', ruleOf(state)]]),
    whole([['faint', ` ${commandOf(state)}`]]),
    whole(foot.line),
  ]
  const caret = foot.caret === undefined ? undefined : { column: foot.caret, row: rows - 1 }
  return { lines: lines.slice(-rows), caret }
}

function middle(state: State, paint: Paint): Piece[][] {
  const { columns } = state.size
  const { height, isSplit, listColumns, valueAt, valueColumns } = layoutOf(state.size)
  const pane = (lines: readonly Spans[], column: number, width: number): Piece[] =>
    Array.from({ length: height }, (_, at) => {
      return { column, columns: width, text: painted(lines[at] ?? [], width, paint) }
    })
  const text = overlay(state)
  if (text !== undefined) {
    const top = Math.max(0, Math.min(state.scroll, text.length - height))
    return pane(text.slice(top), 0, columns).map((piece) => [piece])
  }
  const list = () => pane(listPane(state, { columns: listColumns, height }), 0, listColumns)
  const value = () =>
    pane(valuePane(state, { columns: valueColumns, height }), valueAt, valueColumns)
  if (!isSplit) return (state.focus === 'list' ? list() : value()).map((piece) => [piece])
  const bar = { column: listColumns, columns: 2, text: paint('faint', '│') }
  const right = value()
  return list().map((piece, at) => [piece, bar, ...right.slice(at, at + 1)])
}

/** What takes the place of both panes. */
function overlay(state: State): readonly Spans[] | undefined {
  if (state.isHelp) return keyTexts.map(([keys, what]) => [` ${padded(keys, 13)} ${what}`])
  if (state.plan !== undefined) return planLines(state.plan)
  if (state.source !== undefined) return sourceLines(state, state.source)
  return state.view === 'keys' ? undefined : otherView(state)
}

const marks = { added: ['good', '+'], changed: ['changed', '~'], deleted: ['bad', '-'] } as const

function planLines(plan: Plan): Spans[] {
  const { title, items, written, deleted, notes, refusal } = plan
  const rest = written + deleted - items.length
  return [
    [' ', ['door', title]],
    [],
    ...items.map(({ key, mark, words }): Spans => {
      return [' ', marks[mark], ` ${key}  `, ['faint', words]]
    }),
    ...(rest > 0 ? [[`   and ${number(rest)} more`]] : []),
    ...(items.length === 0 ? [[' Nothing would change.']] : []),
    [],
    ...notes.map((note) => [` ${note}`]),
    ...(refusal === undefined ? [] : [[' ', ['bad', `Refused: ${refusal}`]] as const]),
  ]
}

const inks = { good: 'good', worse: 'changed', bad: 'bad' } as const

function headOf(state: State): Spans {
  const { start, at, revision, size } = state
  const { answer: cluster } = answerTo(state, 'cluster', {})
  const left: Spans = [
    [' ', ['door', start.name]],
    cluster === undefined
      ? []
      : ['   ', [inks[cluster.state], cluster.verdict.split(',')[0]] as const],
    revision > 0 ? [`   revision ${revision}`] : [],
    at === undefined ? [] : ['   ', ['past', `AT ${at}`] as const],
  ].flat() as Spans
  const canChange = start.canWrite && start.refusal === undefined
  const guards = [
    ...(canChange ? [] : ['READ ONLY']),
    ...start.protected.map((prefix) => `PROTECTED ${prefix}`),
  ]
  return spread(left, [`${guards.join('  ')} `], size.columns)
}

function ruleOf({ size, view, plan, isHelp, source }: State): string {
  const { isSplit, listColumns } = layoutOf(size)
  const rule = '─'.repeat(size.columns)
  if (!isSplit || view !== 'keys' || plan !== undefined || isHelp || source !== undefined) {
    return rule
  }
  return `${rule.slice(0, listColumns)}┴${rule.slice(listColumns + 1)}`
}

/** What does in a shell what is on the screen. */
export function commandOf(state: State): string {
  const { view, prefix, at, search, focus, compared, start, plan } = state
  if (plan !== undefined) return plan.command
  const key = chosenKey(state)
  const isFound = focus === 'list' && search !== undefined
  const ends = comparedEnds(state) ?? (compared === undefined ? {} : { from: compared })
  const looking = {
    ...{ view, in: prefix, at, isThen: true, find: search?.text },
    ...(isFound ? {} : { key, ...(key === undefined ? {} : ends) }),
  }
  return sameCommand(looking, start)
}

const labels: Readonly<Record<Input['what'], string>> = {
  find: 'Find, or /path:',
  moment: 'Moment (a revision, 14:05, 20m; empty: now):',
  compare: 'Compare with (a revision, 14:05, 20m):',
  newKey: 'New key:',
  newValue: 'Value:',
}

const hints = '? help  / find  h history  e edit  n new  d delete  u undo  D diff  @ moment  q quit'

function footOf(state: State): { line: Spans; caret?: number } {
  const { input, plan, message } = state
  if (input !== undefined) return typedLine(input, state.size.columns)
  if (plan !== undefined) return { line: [' ', ['door', questionOf(plan)]] }
  return { line: [message === undefined ? ['faint', ` ${hints}`] : ` ${message}`] }
}

function questionOf({ written, deleted, refusal }: Plan): string {
  const count = written + deleted
  if (refusal !== undefined || count === 0) return 'Esc goes back'
  return `${deleted === count ? 'Delete' : 'Write'} ${counted(count, 'key')}? [y/N]`
}

function typedLine({ what, text, at }: Input, columns: number): { line: Spans; caret: number } {
  const label = ` ${labels[what]} `
  const before = oneLine(text.slice(0, at))
  // The end of a long line is where somebody types.
  const hidden = Math.max(0, label.length + textWidth(before) + 1 - columns)
  const shown = (before + oneLine(text.slice(at))).slice(hidden)
  return { line: [label, shown], caret: label.length + textWidth(before) - hidden }
}
