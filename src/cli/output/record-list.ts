// This module prints a table that is wider than the terminal as a vertical list of records.
import { paintCell, type TableAppearance, type TableText } from './box.js'
import type { Terminal } from './terminal.js'

/**
 * `cellOverhead` is the width that padding and one border add to each cell. `endBorderWidth` is the
 * width of the border that ends the line.
 */
const [cellOverhead, endBorderWidth] = [3, 1]

/** Returns whether the table, drawn with borders, would be wider than the terminal. */
export function isWiderThanTerminal(
  { titles, rows }: TableText,
  { width: terminalWidth, textWidth }: Terminal,
): boolean {
  const widths = titles.map(({ length }) => length)
  for (const row of rows) {
    row.forEach((cell, columnIndex) => {
      const width = Math.max(...cell.split('\n').map(textWidth))
      if (width > (widths[columnIndex] ?? 0)) widths[columnIndex] = width
    })
  }
  return widths.reduce((sum, width) => sum + width + cellOverhead, endBorderWidth) > terminalWidth
}

/** The space between a title and its value. */
const gap = '   '

/** The minimum width of a value, however narrow the terminal is. */
const minValueWidth = 8

/**
 * Yields each row as a record of titles and values. As a table, the lines would wrap and the
 * columns would be unreadable.
 *
 *     ENDPOINT   127.0.0.1:2379
 *     VERSION    3.7.4
 *
 *     ENDPOINT   127.0.0.1:22379
 *
 * Empty cells are omitted. A long value wraps onto indented lines.
 */
export function* formatRecords(
  { titles, rows }: TableText,
  appearance: TableAppearance,
  { width: terminalWidth, wrapText }: Terminal,
): Generator<string> {
  const titleWidth = Math.max(...titles.map(({ length }) => length))
  const valueWidth = Math.max(minValueWidth, terminalWidth - titleWidth - gap.length)
  const blankTitle = ' '.repeat(titleWidth)
  let separator = ''
  for (const row of rows) {
    const lines = titles.flatMap((title, columnIndex) => {
      const cell = row[columnIndex] ?? ''
      if (cell === '') return []
      const valueLines = cell.split('\n').flatMap((line) => wrapText(line, valueWidth))
      return valueLines.map((valueLine, index) => {
        const label = (index === 0 ? title : blankTitle).padEnd(titleWidth)
        const paintedValue = paintCell(valueLine, title, appearance)
        return `${appearance.paint('heading', label)}${gap}${paintedValue}\n`
      })
    })
    yield separator + lines.join('')
    separator = '\n'
  }
}
