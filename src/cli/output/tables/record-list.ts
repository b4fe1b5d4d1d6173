// This module prints a table as a vertical list of records, if even its required columns are wider
// than the terminal.

import type { TextColumn } from '../columns/column.js'
import type { Span, StyledText, TextStyle } from '../text/colors.js'
import { textWidth, wrapAtSpaces } from '../text/text-width.js'
import { minTextWidth } from './table-fitting.js'

/** The width between a title and its value. */
const gap = 3

interface RecordOptions {
  readonly width: number
  readonly styleOf?: ((column: TextColumn, cell: string) => TextStyle | undefined) | undefined
}

/**
 * Yields each row as a record of titles and values.
 *
 *     ENDPOINT   127.0.0.1:2379
 *     VERSION    3.7.4
 *
 *     ENDPOINT   127.0.0.1:22379
 *
 * Empty cells are omitted. A long value wraps onto indented lines. If there is too little space
 * beside the titles, each value is below its title.
 */
export function* formatRecords(
  columns: readonly TextColumn[],
  { width, styleOf }: RecordOptions,
): Generator<StyledText> {
  const indent = Math.max(...columns.map(({ title }) => textWidth(title))) + gap
  const isStacked = width - indent < minTextWidth
  const formatField = (column: TextColumn, cell: string): StyledText => {
    const { title } = column
    const style = styleOf?.(column, cell)
    const values = cell
      .split('\n')
      .flatMap((line) => wrapAtSpaces(line, isStacked ? width : width - indent))
      .map((line): Span => (style === undefined ? line : [style, line]))
    if (isStacked) {
      const titles = wrapAtSpaces(title, width).map((line): Span => ['heading', line])
      return [...titles, ...values].flatMap((line) => [line, '\n'])
    }
    const label: StyledText = [['heading', title], ' '.repeat(indent - textWidth(title))]
    return values.flatMap((line, index) => [
      ...(index === 0 ? label : [' '.repeat(indent)]),
      line,
      '\n',
    ])
  }
  for (let row = 0; row < (columns[0]?.cells.length ?? 0); row++) {
    const fields = columns.flatMap((column) => {
      const cell = column.cells[row]
      return cell ? formatField(column, cell) : []
    })
    yield row === 0 ? fields : ['\n', ...fields]
  }
}
