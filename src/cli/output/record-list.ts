// record-list.ts: prints a table that is wider than the terminal as one record below the other.
import { paintCell, type TableAppearance, type TableText } from './box.js'
import type { Terminal } from './terminal.js'

/** Beside each cell, and at the end of the line. */
const [cellOverhead, endBorderWidth] = [3, 1]

/** Whether the lines of the box are longer than that. */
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

/** Between a title and its value. */
const gap = '   '

/** However narrow the terminal is. */
const minValueWidth = 8

/**
 * A table that is wider than the terminal, as records one below the other. Its lines would wrap
 * otherwise, and nobody could tell the columns apart:
 *
 *     ENDPOINT   127.0.0.1:2379
 *     VERSION    3.7.4
 *
 *     ENDPOINT   127.0.0.1:22379
 *
 * What has no value is left out. A long value goes on below itself.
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
        return `${appearance.paint('door', label)}${gap}${paintCell(valueLine, title, appearance)}\n`
      })
    })
    yield separator + lines.join('')
    separator = '\n'
  }
}
