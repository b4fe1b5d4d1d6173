// value-pane.ts: what is under the cursor: a value with its history, two moments of it side by
// side, or the names below a level.
import { folded } from '../../output/text-width.js'
import type { Change, Difference, History, Moment, Value } from '../model/protocol.js'
import { clock, counted, number, size } from '../model/shown.js'
import { historyHeight } from './layout.js'
import { changeAt, comparedEnds } from './needs.js'
import { oneLine, type Spans, spread } from './spans.js'
import { answerTo, chosen, type State } from './state.js'

interface Pane {
  readonly columns: number
  readonly height: number
}

export function valuePane(state: State, pane: Pane): Spans[] {
  const name = chosen(state)
  if (name === undefined) return []
  const { path, isLevel } = name
  return isLevel ? levelLines(state, path, pane) : keyLines(state, path, pane)
}

/** Whole: it says what helps. */
const problemLines = (problem: string, columns: number): Spans[] =>
  folded(oneLine(problem), columns).map((line) => [['bad', line]])

function levelLines(state: State, prefix: string, { columns }: Pane): Spans[] {
  const asked = { prefix, after: undefined, at: state.at }
  const { answer, problem } = answerTo(state, 'names', asked)
  if (problem !== undefined) return problemLines(problem, columns)
  return (answer?.names ?? []).map(({ path, isLevel }) => {
    const name = path.slice(prefix.length)
    return [isLevel ? ['door', name] : name]
  })
}

function keyLines(state: State, key: string, { columns, height }: Pane): Spans[] {
  const { at, uncovered, focus, compared } = state
  const asked = { key, at, isUncovered: uncovered === key }
  const { answer: value, problem } = answerTo(state, 'value', asked)
  const { answer: history } = answerTo(state, 'history', { key })
  const isRead = focus === 'history'
  const pastHeight = historyHeight(height, history?.changes.length ?? 0, isRead)
  const room = Math.max(0, height - pastHeight - 2)
  const ends =
    comparedEnds(state) ?? (compared === undefined ? undefined : { from: compared, to: at })
  const lines =
    problem !== undefined
      ? problemLines(problem, columns)
      : ends === undefined
        ? valueLines(value, columns)
        : differenceLines(state, { key, ...ends, columns })
  const top = Math.max(0, Math.min(state.scroll, lines.length - room))
  const shown = lines.slice(top, top + room)
  return [
    headOf(key, value, columns),
    ...shown,
    ...Array.from({ length: room - shown.length }, (): Spans => []),
    [],
    ...(history === undefined ? [] : historyLines(state, history, pastHeight)),
  ]
}

function headOf(key: string, value: Value | undefined, columns: number): Spans {
  const facts =
    value === undefined
      ? ''
      : [value.kind, size(value.size), `revision ${value.revision}`]
          .concat(value.lease === undefined ? [] : [`lease ${value.lease.id}`])
          .join('  ')
  return spread([['door', key]], [['faint', facts]], columns)
}

/** Folding a large value takes a while, and scrolling asks for the same lines again. */
const foldedValues = new WeakMap<Value, { columns: number; lines: readonly Spans[] }>()

function valueLines(value: Value | undefined, columns: number): readonly Spans[] {
  if (value === undefined) return []
  const known = foldedValues.get(value)
  if (known?.columns === columns) return known.lines
  const { decoded, stored, isCut, isCovered } = value
  const text = isCovered ? 'This is a secret: s shows it' : (decoded ?? stored).replace(/\n$/, '')
  const lines: Spans[] = text
    .split('\n')
    .flatMap((line) => folded(oneLine(line), columns))
    .map((line) => [line])
  if (isCut) lines.push([['faint', 'The rest is not shown: the command below prints it']])
  foldedValues.set(value, { columns, lines })
  return lines
}

function differenceLines(
  state: State,
  { columns, ...asked }: { key: string; from: string; to: Moment; columns: number },
): readonly Spans[] {
  const { answer, problem } = answerTo(state, 'difference', asked)
  if (problem !== undefined) return problemLines(problem, columns)
  if (answer === undefined) return []
  return [[['faint', endsOf(answer)]], ...answer.lines.map(changedLine)]
}

function endsOf({ from, to }: Difference): string {
  if (from === to)
    return from === 0 ? 'It did not exist at either moment' : `No change: revision ${from}`
  const [older, newer] = [from, to].map((one) => (one === 0 ? 'not there' : `revision ${one}`))
  return `${older} → ${newer}`
}

function changedLine({ mark, text }: Difference['lines'][number]): Spans {
  const line = `${mark} ${text}`
  return [mark === ' ' ? line : [mark === '+' ? 'good' : 'bad', line]]
}

function historyLines(state: State, history: History, height: number): Spans[] {
  if (height === 0) return []
  const { changes, isCut, isCompacted } = history
  const isRead = state.focus === 'history'
  const room = height - 1
  const chosenAt = changeAt(state, changes)
  const top = isRead ? Math.max(0, Math.min(chosenAt - (room >> 1), changes.length - room)) : 0
  const older = isCut
    ? ', older ones are not shown'
    : isCompacted
      ? ', older ones are compacted'
      : ''
  const head: Spans = [
    ['door', 'History'],
    ['faint', `  ${counted(changes.length, 'change')}${older}`],
  ]
  const widest = String(changes[0]?.revision ?? 0).length
  const lines = changes.slice(top, top + room).map((change, at): Spans => {
    const isChosen = isRead && top + at === chosenAt
    const line = [
      isChosen ? '▸' : ' ',
      String(change.revision).padStart(widest),
      whenOf(change, state.now),
    ]
    const text = [...line.filter((one) => one !== ''), change.words].join(' ')
    return [isChosen ? ['chosen', text] : text]
  })
  return [head, ...lines]
}

/** `2 min ago`, then the time of day; empty where nobody knows. */
function whenOf({ time }: Change, now: number): string {
  if (time === undefined) return ''
  const minutes = Math.floor((now - time) / 60_000)
  if (minutes < 1) return 'just now'
  return minutes < 60 ? `${number(minutes)} min ago` : clock(time, now)
}
