// This module renders the left pane of the terminal UI: the entries of a directory or the results
// of a search. A subdirectory is shown with its key count, and a key with a preview of its value.

import { formatCount } from '../../../platform/plural.js'
import { fitColumns } from '../../output/tables/fitting.js'
import type { DirectoryEntry, Preview } from '../model/protocol.js'
import type { PaneSize } from './layout.js'
import { entryGroupAt } from './queries.js'
import { fitKeys, fitToWidth, type StyledLine, truncateToWidth, widestText } from './spans.js'
import { cachedResult, listedEntries, type State } from './state.js'
import { renderProblem } from './value-pane.js'

/** The width of a summary that is worth showing, such as `120 keys`. */
const summaryWidthMin = 9

export function renderListPane(state: State, { columns, height }: PaneSize): StyledLine[] {
  const { search, cursor, list, prefix, focus, at } = state
  const entries = listedEntries(state).slice(cursor.top, cursor.top + height)
  if (entries.length === 0 && search === undefined && list.problem !== undefined)
    return renderProblem(list.problem, columns - 2).map((line) => [' ', ...line])
  if (entries.length === 0) return [[' ', ['faint', emptyMessage(state)]]]
  const nameOffset = search === undefined ? prefix.length : 0
  const names = entries.map(({ path }) => path.slice(nameOffset))
  const demands = [
    { name: 'name', width: widestText(names), minWidth: 1 },
    { name: 'summary', width: summaryWidthMin },
  ]
  // Only the summary shows that a search result has been deleted.
  const hasDeleted = at === undefined && search?.rows.some(({ mark }) => mark === 'deleted')
  const minorNames = hasDeleted ? [] : ['summary']
  // The cursor takes two columns, and one stays free before the divider.
  const { shown } = fitColumns(demands, { width: columns - 3, gap: 2, minorNames })
  const nameColumns = shown[0]?.width ?? 0
  const labels = fitKeys(names, nameColumns)
  const lines = entries.map((name, row): StyledLine => {
    const index = cursor.top + row
    const isSelected = index === cursor.index
    const text = labels[row] ?? ''
    const summaryColumns = columns - nameColumns - 5
    const summary =
      shown.length > 1 ? truncateToWidth(entrySummary(state, name, index), summaryColumns) : ''
    const cursorMark = isSelected ? '▸ ' : '  '
    if (isSelected && focus === 'list') {
      return [['chosen', fitToWidth(`${cursorMark}${text}  ${summary}`.trimEnd(), columns)]]
    }
    return [
      cursorMark,
      name.isDirectory ? ['heading', text] : text,
      ['faint', summary && `  ${summary}`],
    ]
  })
  const isAtEnd = cursor.top + entries.length >= list.names.length
  if (search === undefined && list.hasMore && isAtEnd && entries.length < height) {
    lines.push([['faint', '  … more keys; press / to search']])
  }
  return lines
}

function emptyMessage({ search, list, sessionInfo, at, prefix }: State): string {
  if (search !== undefined) {
    const { scannedCount, isDone } = search
    const scopeText = prefix === '' ? '' : ` below ${prefix}`
    return isDone
      ? `Not found in ${formatCount(scannedCount, 'key')}${scopeText}`
      : `Searched ${formatCount(scannedCount, 'key')}…`
  }
  if (!list.isLoaded) return 'Reading…'
  return sessionInfo.canWrite && at === undefined
    ? 'No keys here: press n to create one'
    : 'No keys here'
}

function entrySummary(state: State, { path, isDirectory }: DirectoryEntry, index: number): string {
  const { search, at } = state
  if (search !== undefined) {
    const { mark, value, oldValue } = search.rows[index] ?? {}
    if (at !== undefined) return formatPreview(oldValue)
    return mark === 'deleted' ? `(deleted) ${formatPreview(oldValue)}` : formatPreview(value)
  }
  const { directories, keys } = entryGroupAt(state.list.names, index)
  if (isDirectory) {
    const { result } = cachedResult(state, 'counts', { prefixes: directories, at })
    const count = result?.counts[directories.indexOf(path)]
    return count === undefined ? '…' : formatCount(count, 'key')
  }
  const { result } = cachedResult(state, 'previews', { keys, at })
  return formatPreview(result?.rows[keys.indexOf(path)]?.value)
}

export function formatPreview(preview: Preview | undefined): string {
  const { text = '', isDescription } = preview ?? {}
  return isDescription ? `(${text})` : text
}
