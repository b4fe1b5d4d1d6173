// This module implements the two views of the terminal UI from which keys are restored: the deleted
// keys of a directory, and the keys that differ between a past moment and now.
import { formatCount } from '../../../platform/plural.js'
import { fitColumns, shortenKey } from '../../output/tables/fitting.js'
import {
  formatOptionLabel,
  includesKind,
  listOptionalKeys,
} from '../model/editing/restore-options.js'
import {
  describeDeletedList,
  formatDeletionMoment,
  hasDeletedKeys,
  keepChoice,
  restoreSelected,
  restoreSince,
  selectedRows,
  toggleKey,
} from '../model/history/deleted-view.js'
import { formatMoment } from '../model/history/timeline-scale.js'
import type { ChangeIntent, Plan, Preview } from '../model/protocol.js'
import { computeLayout } from './layout.js'
import { formatPreview } from './list-pane.js'
import { renderBackupLosses, renderParagraph, renderResult } from './other-views.js'
import { escapeToOneLine, fitKeys, fitToWidth, type StyledLine, widestText } from './spans.js'
import { cachedResult, type State } from './state.js'

export const changeSymbols = {
  added: ['good', '+'],
  changed: ['changed', '~'],
  deleted: ['bad', '-'],
} as const

export const isRestoreView = ({ view }: State): boolean => view === 'deleted' || view === 'changes'

const deletedList = (state: State) =>
  cachedResult(state, 'deleted', { prefix: state.prefix, isRecent: false })

const changedRows = (state: State) =>
  cachedResult(state, 'changedRows', { prefix: state.prefix, at: state.at ?? '' })

const listedRows = (state: State): readonly { key: string }[] =>
  (state.view === 'deleted' ? deletedList(state) : changedRows(state)).result?.rows ?? []

/** Limits an index to the listed rows, which become fewer when keys are restored. */
const clampRowIndex = (state: State, index: number): number =>
  Math.max(0, Math.min(listedRows(state).length - 1, index))

const cursorIndex = (state: State): number => clampRowIndex(state, state.rowIndex)

export const keyUnderCursor = (state: State): string | undefined =>
  listedRows(state)[cursorIndex(state)]?.key

export const moveRowCursor = (state: State, step: number): State => ({
  ...state,
  rowIndex: clampRowIndex(state, cursorIndex(state) + step),
})

/** Keeps the cursor and the selection on their keys when `next` has reloaded the rows. */
export function keepRowSelection(previous: State, next: State): State {
  const key = keyUnderCursor(previous)
  const index = listedRows(next).findIndex((row) => row.key === key)
  const deletedChoice = keepChoice(next.deletedChoice, deletedList(next).result?.rows ?? [])
  return { ...next, rowIndex: index < 0 ? next.rowIndex : index, deletedChoice }
}

const selectedKeys = (state: State): string[] =>
  selectedRows(deletedList(state).result?.rows ?? [], state.deletedChoice).map(({ key }) => key)

export function toggleDeletedKey(state: State): State {
  const key = keyUnderCursor(state)
  if (key === undefined) return state
  return { ...state, deletedChoice: toggleKey(selectedKeys(state), key) }
}

/**
 * Returns the intent that restores the selection, all keys, or the keys that were deleted since the
 * row under the cursor. Returns undefined if there are no such keys.
 */
export function restoreIntent(
  state: State,
  scope: 'selection' | 'all' | 'since',
): ChangeIntent | undefined {
  const { prefix, at } = state
  const key = keyUnderCursor(state)
  if (at !== undefined)
    return key === undefined
      ? undefined
      : { what: 'restore', key: scope === 'all' ? undefined : key, prefix, at }
  const list = deletedList(state).result
  if (list === undefined || !hasDeletedKeys(list)) return undefined
  if (scope === 'all') return { what: 'undelete', prefix, keys: undefined }
  const { rows } = list
  const row = rows[cursorIndex(state)]
  const { intent, count } =
    scope === 'since' && row !== undefined
      ? restoreSince(prefix, row)
      : restoreSelected(prefix, rows, state.deletedChoice)
  return count === 0 ? undefined : intent
}

/** The key that toggles each option in the preview of a restore. */
export const optionKeys = { added: 'a', leased: 'L' } as const

/** The number of keys that are listed for an option, so that the changes stay on the screen. */
const maxOptionKeys = 5

export function renderRestoreOptions({ restore }: Plan): StyledLine[] {
  if (restore === undefined) return []
  return restore.options.flatMap((option): StyledLine[] => {
    const box = includesKind(restore.intent, option.kind) ? '[x]' : '[ ]'
    const firstKeys = option.firstKeys.slice(0, maxOptionKeys)
    return [
      [` ${box} ${formatOptionLabel(option)}`, ['faint', `  press ${optionKeys[option.kind]}`]],
      ...listOptionalKeys({ ...option, firstKeys }).map(
        (line): StyledLine => [['faint', `     ${line}`]],
      ),
      [],
    ]
  })
}

export function renderRestoreView(state: State): StyledLine[] {
  return state.view === 'deleted' ? renderDeletedKeys(state) : renderChangedKeys(state)
}

function renderDeletedKeys(state: State): StyledLine[] {
  return renderResult(deletedList(state), (list) => {
    const [summary, ...warnings] = describeDeletedList(list)
    const selected = new Set(selectedKeys(state))
    return renderTable(state, {
      heading: [
        [' ', ['heading', summary ?? '']],
        ...warnings.flatMap((warning) => renderParagraph(state, warning, 'changed')),
      ],
      titles: ['Deleted', 'Last value'],
      rows: list.rows.map((row) => ({
        mark: selected.has(row.key) ? '[x]' : '[ ]',
        key: row.key,
        cells: [formatDeletionMoment(row, state.now), formatPreview(row.value)],
      })),
    })
  })
}

function renderChangedKeys(state: State): StyledLine[] {
  const { at = '', now } = state
  const { result: timeline = { observations: [] } } = cachedResult(state, 'timeline', {})
  const describe = (value: Preview | undefined, absence: string): string =>
    value === undefined ? absence : formatPreview(value)
  return renderResult(changedRows(state), ({ rows, hasMore }) => {
    const count = `${hasMore ? 'more than ' : ''}${formatCount(rows.length, 'key')}`
    const summary = `${count} changed since ${formatMoment(at, timeline, now)}`
    return renderTable(state, {
      heading: [[' ', ['heading', summary]], ...renderBackupLosses(state)],
      titles: ['Then', 'Now'],
      rows: rows.map(({ key, mark = 'changed', oldValue, value }) => ({
        mark: ` ${changeSymbols[mark][1]} `,
        key,
        cells: [describe(oldValue, '(did not exist)'), describe(value, '(deleted)')],
      })),
    })
  })
}

interface Table {
  readonly heading: readonly StyledLine[]
  readonly titles: readonly [string, string]
  /** Each mark is three columns wide. */
  readonly rows: readonly { mark: string; key: string; cells: readonly [string, string] }[]
}

/** Renders the heading and the page of rows that contains the cursor. */
function renderTable(state: State, { heading, titles, rows }: Table): StyledLine[] {
  if (rows.length === 0) return [...heading]
  const { columns } = state.size
  const pageRows = Math.max(1, computeLayout(state.size).height - heading.length - 1)
  const index = cursorIndex(state)
  const top = index - (index % pageRows)
  const page = rows.slice(top, top + pageRows)
  const names = page.map(({ key }) => key.slice(state.prefix.length))
  const texts = [
    ['Key', ...names],
    [titles[0], ...page.map(({ cells }) => cells[0])],
    [titles[1], ...page.map(({ cells }) => cells[1])],
  ]
  const demands = texts.map((cells, position) => {
    return { name: String(position), cells, width: widestText(cells), minWidth: 12 }
  })
  // The cursor and the mark take six columns.
  const { shown } = fitColumns(demands, { width: columns - 6, gap: 2, minorNames: [] })
  const fitted = shown.map(({ cells, width }, position) =>
    position === 0
      ? [fitToWidth('Key', width), ...fitKeys(names, width)]
      : cells.map((cell) => fitToWidth(cell, width)),
  )
  const format = (line: number): string =>
    fitted
      .map((cells) => cells[line])
      .join('  ')
      .trimEnd()
  const lines = page.map(({ mark }, offset): StyledLine => {
    const text = `${mark} ${format(offset + 1)}`
    return [top + offset === index ? ['chosen', fitToWidth(`▸ ${text}`, columns)] : `  ${text}`]
  })
  return [...heading, [['faint', `      ${format(0)}`]], ...lines]
}

/** Returns a note about the keys that were recently deleted below the directory, if any were. */
export function recentDeletionsNote(state: State): string | undefined {
  if (state.at !== undefined) return undefined
  const { result } = cachedResult(state, 'deleted', { prefix: state.prefix, isRecent: true })
  const newest = result?.rows[0]
  if (result === undefined || newest === undefined) return undefined
  const start = `press x for ${formatCount(result.count, 'deleted key')}, last `
  const moment = ` (${formatDeletionMoment(newest, state.now)})`
  // The note stands in a horizontal line, which takes two columns at each end.
  const keyWidth = state.size.columns - 4 - start.length - moment.length
  return start + shortenKey(escapeToOneLine(newest.key), Math.max(12, keyWidth)) + moment
}
