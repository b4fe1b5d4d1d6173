// This module lays out a table of `top` as lines without borders, for the report and the screen.

import { type Column, cellText, columnTitle, defaultColumns } from '../../output/columns/column.js'
import { fitColumns, shortenKeys } from '../../output/tables/fitting.js'
import { createTableCellRenderer } from '../../output/tables/table-cells.js'
import { minorNamesOf, type Omissions } from '../../output/tables/table-fitting.js'
import { textWidth } from '../../output/text/text-width.js'
import { escapeToOneLine, fitToWidth } from '../../ui/terminal/spans.js'

interface TableOptions {
  /** Without a width, nothing is cut. */
  readonly width: number | undefined
  readonly hex: boolean
}

const gap = '  '

/** The first column, which names the row, is not narrowed below this width. */
const nameWidthMin = 14

/**
 * Returns the header and one line for each row, all of the same width, and what they do not
 * show. A screen cannot scroll, so the table never becomes records.
 */
export function layOutTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  { width = Number.POSITIVE_INFINITY, hex }: TableOptions,
): { lines: string[]; omissions: Partial<Omissions> } {
  const renderer = createTableCellRenderer({ hex })
  const demands = defaultColumns(columns).map((column, index) => {
    const title = columnTitle(column)
    const cells = rows.map((row) => cellText(column, row, renderer) || '-')
    return {
      name: column.name,
      title,
      cells,
      width: cells.reduce((widest, cell) => Math.max(widest, textWidth(cell)), title.length),
      minWidth: index === 0 ? nameWidthMin : undefined,
      isRequired: index === 0,
    }
  })
  const space = { width, gap: gap.length, minorNames: minorNamesOf(columns) }
  const { shown, dropped } = fitColumns(demands, space)
  const paddedColumns = shown.map(({ title, cells, width: columnWidth }, index) => {
    if (index > 0) return [title, ...cells].map((cell) => cell.padStart(columnWidth))
    const names = Number.isFinite(width)
      ? shortenKeys(cells.map(escapeToOneLine), columnWidth)
      : cells
    return [title, ...names].map((name) => fitToWidth(name, columnWidth))
  })
  return {
    lines: Array.from({ length: rows.length + 1 }, (_, line) =>
      paddedColumns.map((cells) => cells[line]).join(gap),
    ),
    omissions: {
      hidden: dropped.map(({ title }) => title),
      shortened: shown
        .filter(({ cells, width: columnWidth }) =>
          cells.some((cell) => textWidth(cell) > columnWidth),
        )
        .map(({ title }) => title),
    },
  }
}
