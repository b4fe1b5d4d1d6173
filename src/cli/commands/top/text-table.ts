// This module lays out a table of `top` as lines without borders, for the report and the screen.

import { type Column, cellText, columnTitle } from '../../output/column.js'
import { createTableCellRenderer } from '../../output/display-text.js'
import { textWidth } from '../../output/text-width.js'
import { fitToWidth } from '../../ui/terminal/spans.js'

interface TableOptions {
  /** Without a width, nothing is cut. */
  readonly width: number | undefined
  readonly hex: boolean
}

const gap = '  '

/** The first column is cut to this width before other columns are dropped. */
const nameWidthMin = 14

/**
 * Returns the header and one line for each row, all of the same width. If they are too wide, the
 * first column is cut, and then columns are dropped from the right.
 */
export function layOutTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  { width = Number.POSITIVE_INFINITY, hex }: TableOptions,
): string[] {
  const renderer = createTableCellRenderer({ hex })
  const lines = [
    columns.map(columnTitle),
    ...rows.map((row) => columns.map((column) => cellText(column, row, renderer) || '-')),
  ]
  const [nameWidth = 0, ...widths] = columns.map((_, index) =>
    lines.reduce((widest, cells) => Math.max(widest, textWidth(cells[index] ?? '')), 0),
  )
  const freeWidth = (): number => widths.reduce((free, used) => free - used - gap.length, width)
  while (widths.length > 1 && freeWidth() < Math.min(nameWidth, nameWidthMin)) widths.pop()
  const firstWidth = Math.max(1, Math.min(nameWidth, freeWidth()))
  return lines.map(([name = '', ...cells]) =>
    [
      fitToWidth(name, firstWidth),
      ...widths.map((cellWidth, index) => (cells[index] ?? '').padStart(cellWidth)),
    ].join(gap),
  )
}
