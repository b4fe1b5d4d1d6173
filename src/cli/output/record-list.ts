// record-list.ts: prints a table that is wider than the terminal as one record below the other.
import { type Box, type Look, painted } from './box.js'
import type { Terminal } from './terminal.js'

/** Beside each cell, and at the end of the line. */
const [cellBorders, endBorder] = [3, 1]

/** Whether the lines of the box are longer than that. */
export function isWider({ titles, rows }: Box, { width: columns, textWidth }: Terminal): boolean {
  const widths = titles.map(({ length }) => length)
  for (const row of rows) {
    row.forEach((cell, at) => {
      const width = Math.max(...cell.split('\n').map(textWidth))
      if (width > (widths[at] ?? 0)) widths[at] = width
    })
  }
  return widths.reduce((sum, width) => sum + width + cellBorders, endBorder) > columns
}

/** Between a title and its value. */
const gap = '   '

/** However narrow the terminal is. */
const valueWidthMin = 8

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
export function* recordTexts(
  { titles, rows }: Box,
  look: Look,
  { width: columns, folded }: Terminal,
): Generator<string> {
  const titleWidth = Math.max(...titles.map(({ length }) => length))
  const room = Math.max(valueWidthMin, columns - titleWidth - gap.length)
  const below = ' '.repeat(titleWidth)
  let between = ''
  for (const row of rows) {
    const lines = titles.flatMap((title, at) => {
      const cell = row[at] ?? ''
      if (cell === '') return []
      const parts = cell.split('\n').flatMap((line) => folded(line, room))
      return parts.map((part, index) => {
        const name = (index === 0 ? title : below).padEnd(titleWidth)
        return `${look.paint('door', name)}${gap}${painted(part, title, look)}\n`
      })
    })
    yield between + lines.join('')
    between = '\n'
  }
}
