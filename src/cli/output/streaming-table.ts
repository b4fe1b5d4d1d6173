// This module prints a table to which rows are appended for as long as a watch runs. Lines that
// have been printed cannot change, so the column widths are fixed from the first rows and the
// terminal's width. Long cells are truncated, and columns that do not fit are omitted.

import { type BoxDrawer, createBoxDrawer, type TableAppearance } from './box.js'
import { type Column, cellText, columnTitle } from './column.js'
import { createTableCellRenderer } from './display-text.js'
import type { Terminal } from './terminal.js'

export interface StreamingTable {
  /** Returns the lines for these rows, preceded by the header on the first call. */
  add(rows: readonly unknown[]): string
  /** Whether any cell has been truncated or any column omitted. */
  readonly isTruncated: boolean
}

/**
 * The initial minimum width of a text column, because later keys may be longer than the first. A
 * column becomes narrower only if the table does not fit the terminal.
 */
const minTextWidth = 24
const minNumberWidth = 8
/** The widths of the columns whose cells have a known length. */
const knownWidths: Readonly<Record<string, number>> = { event: 6, time: 8 }

/**
 * `cellOverhead` is the width that padding and one border add to each cell. `endBorderWidth` is the
 * width of the border that ends the line.
 */
const [cellOverhead, endBorderWidth] = [3, 1]

interface FittedColumn {
  readonly column: Column<unknown>
  readonly title: string
  width: number
}

export function createStreamingTable(
  columns: readonly Column<unknown>[],
  { hex, appearance, terminal }: { hex: boolean; appearance: TableAppearance; terminal: Terminal },
): StreamingTable {
  const { width, textWidth, truncateText } = terminal
  const renderer = createTableCellRenderer({ hex })
  const singleLineCell = (column: Column<unknown>, row: unknown): string =>
    cellText(column, row, renderer).replaceAll('\n', ' ').trim()
  let layout: { fitted: readonly FittedColumn[]; drawer: BoxDrawer } | undefined
  let isTruncated = false

  function fitColumns(rows: readonly unknown[]): FittedColumn[] {
    const fitted = columns.map((column) => {
      const title = columnTitle(column)
      const widths = rows.map((row) => textWidth(singleLineCell(column, row)))
      const minWidth =
        knownWidths[column.name] ?? (column.isLeftAligned ? minTextWidth : minNumberWidth)
      return { column, title, width: Math.max(title.length, minWidth, ...widths) }
    })
    const totalWidth = (): number =>
      fitted.reduce((sum, entry) => sum + entry.width + cellOverhead, endBorderWidth)
    while (totalWidth() > width && fitted.length > 1) {
      const widest = fitted.reduce((entry, other) => (other.width > entry.width ? other : entry))
      if (widest.width > Math.max(widest.title.length, minNumberWidth)) widest.width--
      else fitted.pop()
    }
    isTruncated = fitted.length < columns.length
    return fitted
  }

  function createLayout(rows: readonly unknown[]) {
    const fitted = fitColumns(rows)
    const titles = fitted.map(({ title }) => title)
    const widths = fitted.map((entry) => entry.width)
    const isLeftAligned = fitted.map(({ column }) => column.isLeftAligned ?? false)
    return {
      fitted,
      drawer: createBoxDrawer({ titles, widths, isLeftAligned, widthOf: textWidth }, appearance),
    }
  }

  return {
    get isTruncated() {
      return isTruncated
    },
    add(rows) {
      const isFirst = layout === undefined
      layout ??= createLayout(rows)
      const { fitted, drawer } = layout
      const lines = rows.map((row) =>
        drawer.drawRow(
          fitted.map(({ column, width: columnWidth }) => {
            const fullText = singleLineCell(column, row)
            const cell = truncateText(fullText, columnWidth)
            isTruncated ||= cell !== fullText
            return cell
          }),
        ),
      )
      return (isFirst ? drawer.header + drawer.separator : '') + lines.join('')
    },
  }
}
