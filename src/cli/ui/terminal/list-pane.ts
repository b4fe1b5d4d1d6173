// list-pane.ts: the names on a level, or what a search has found: how many keys are below a name,
// and how the value of a key begins.
import type { Name, Row } from '../model/protocol.js'
import { counted, number } from '../model/shown.js'
import { groupAt } from './needs.js'
import { oneLine, padded, type Spans, shortTo } from './spans.js'
import { answerTo, listed, type State } from './state.js'

interface Pane {
  readonly columns: number
  readonly height: number
}

export function listPane(state: State, { columns, height }: Pane): Spans[] {
  const { search, cursor, list, prefix, focus } = state
  const names = listed(state).slice(cursor.top, cursor.top + height)
  if (names.length === 0) return [[' ', ['faint', emptiness(state)]]]
  const from = search === undefined ? prefix.length : 0
  const shown = names.map(({ path }) => oneLine(path.slice(from)))
  const widest = Math.max(...shown.map((name) => name.length))
  const nameColumns = Math.min(widest, Math.max(12, Math.floor(columns * 0.6)))
  const lines = names.map((name, at): Spans => {
    const index = cursor.top + at
    const isChosen = index === cursor.at
    const text = padded(shown[at] ?? '', nameColumns)
    const room = columns - nameColumns - 5
    const glance = shortTo(glanceOf(state, name, index), room)
    const mark = isChosen ? '▸ ' : '  '
    if (isChosen && focus === 'list') {
      return [['chosen', padded(`${mark}${text}  ${glance}`, columns)]]
    }
    return [mark, name.isLevel ? ['door', text] : text, '  ', ['faint', glance]]
  })
  const isEnd = cursor.top + names.length >= list.names.length
  if (search === undefined && list.hasMore && isEnd && names.length < height) {
    lines.push([['faint', '  … more: / finds them']])
  }
  return lines
}

function emptiness({ search, list, start, at, prefix }: State): string {
  if (search !== undefined) {
    const { lookedAt, isDone } = search
    const below = prefix === '' ? '' : ` below ${prefix}`
    return isDone
      ? `Not found in ${counted(lookedAt, 'key')}${below}`
      : `Looked at ${number(lookedAt)}…`
  }
  if (list.problem !== undefined) return list.problem
  if (!list.isRead) return 'Reading…'
  return start.canWrite && at === undefined ? 'No keys here: press n to create one' : 'No keys here'
}

function glanceOf(state: State, { path, isLevel }: Name, index: number): string {
  const { search, at } = state
  if (search !== undefined) return previewOf(search.rows[index])
  const { levels, keys } = groupAt(state.list.names, index)
  if (isLevel) {
    const { answer } = answerTo(state, 'counts', { prefixes: levels, at })
    const count = answer?.counts[levels.indexOf(path)]
    return count === undefined ? '…' : counted(count, 'key')
  }
  const { answer } = answerTo(state, 'previews', { keys, at })
  return previewOf(answer?.rows[keys.indexOf(path)])
}

function previewOf(row: Row | null | undefined): string {
  const { text = '', isNote } = row?.value ?? {}
  return isNote ? `(${text})` : text
}
