// This module renders the left pane of the terminal UI: the entries of a directory or the results
// of a search. A subdirectory is shown with its key count, and a key with a preview of its value.

import { formatCount, formatNumber } from '../model/format.js'
import type { DirectoryEntry, Preview } from '../model/protocol.js'
import { entryGroupAt } from './queries.js'
import { escapeToOneLine, fitToWidth, type StyledLine, truncateToWidth } from './spans.js'
import { cachedResult, listedEntries, type State } from './state.js'

interface PaneSize {
  readonly columns: number
  readonly height: number
}

export function renderListPane(state: State, { columns, height }: PaneSize): StyledLine[] {
  const { search, cursor, list, prefix, focus } = state
  const entries = listedEntries(state).slice(cursor.top, cursor.top + height)
  if (entries.length === 0) return [[' ', ['faint', emptyMessage(state)]]]
  const nameOffset = search === undefined ? prefix.length : 0
  const labels = entries.map(({ path }) => escapeToOneLine(path.slice(nameOffset)))
  const widest = Math.max(...labels.map((name) => name.length))
  const nameColumns = Math.min(widest, Math.max(12, Math.floor(columns * 0.6)))
  const lines = entries.map((name, row): StyledLine => {
    const index = cursor.top + row
    const isSelected = index === cursor.index
    const text = fitToWidth(labels[row] ?? '', nameColumns)
    const summaryColumns = columns - nameColumns - 5
    const summary = truncateToWidth(entrySummary(state, name, index), summaryColumns)
    const cursorMark = isSelected ? '▸ ' : '  '
    if (isSelected && focus === 'list') {
      return [['chosen', fitToWidth(`${cursorMark}${text}  ${summary}`, columns)]]
    }
    return [cursorMark, name.isDirectory ? ['heading', text] : text, '  ', ['faint', summary]]
  })
  const isAtEnd = cursor.top + entries.length >= list.names.length
  if (search === undefined && list.hasMore && isAtEnd && entries.length < height) {
    lines.push([['faint', '  … more: / finds them']])
  }
  return lines
}

function emptyMessage({ search, list, sessionInfo, at, prefix }: State): string {
  if (search !== undefined) {
    const { scannedCount, isDone } = search
    const scopeText = prefix === '' ? '' : ` below ${prefix}`
    return isDone
      ? `Not found in ${formatCount(scannedCount, 'key')}${scopeText}`
      : `Looked at ${formatNumber(scannedCount)}…`
  }
  if (list.problem !== undefined) return list.problem
  if (!list.isLoaded) return 'Reading…'
  return sessionInfo.canWrite && at === undefined
    ? 'No keys here: press n to create one'
    : 'No keys here'
}

function entrySummary(state: State, { path, isDirectory }: DirectoryEntry, index: number): string {
  const { search, at } = state
  if (search !== undefined) {
    const { mark, value, oldValue } = search.rows[index] ?? {}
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
