// This module prints a table of events to which rows are appended for as long as a watch runs.
// Lines that have been printed cannot change, so `fitTable()` fixes the column widths from the
// first rows and the terminal's width.

import type { Column, TextColumn } from '../columns/column.js'
import type { FormatSettings } from '../result.js'
import type { Terminal } from '../terminal.js'
import {
  createBoxDrawer,
  drawRecords,
  spaceInBox,
  type TableAppearance,
  toTableText,
} from './box.js'
import { ColumnCells, createTableCellRenderer } from './table-cells.js'
import type { FittedTable, Omissions } from './table-fitting.js'

export interface StreamingTable {
  /** Returns the lines for these rows, preceded by the header on the first call. */
  add(rows: readonly unknown[]): string
}

interface StreamingOptions extends Pick<FormatSettings, 'hex' | 'onNotice'> {
  /** Whether the user has named the columns, so that none may be hidden. */
  readonly hasNamedColumns: boolean
  readonly appearance: TableAppearance
  readonly terminal: Terminal
}

/** The width that a column reserves for later rows, whose cells may be longer than the first. */
const reservedWidths: Readonly<Record<string, number>> = {
  event: 6,
  key: 24,
  value: 20,
  previous: 20,
  lease: 16,
}
const reservedNumberWidth = 8

/** On a screen, a value reserves enough for a small JSON object. */
const reservedScreenWidths: typeof reservedWidths = { ...reservedWidths, value: 80, previous: 80 }

type RowDrawer = (columns: readonly TextColumn[]) => string

export function createStreamingTable(
  columns: readonly Column<unknown>[],
  options: StreamingOptions,
): StreamingTable {
  const { hex } = options
  const renderer = createTableCellRenderer({ hex, isNarrow: true })
  const cellsByColumn = columns.map((column) => new ColumnCells(column, renderer))
  let drawRows: RowDrawer | undefined
  return {
    add(rows) {
      for (const cells of cellsByColumn) cells.clear()
      for (const row of rows) for (const cells of cellsByColumn) cells.add(row)
      const textColumns = cellsByColumn.map((cells) => cells.toTextColumn())
      if (drawRows === undefined) {
        const fitted = fitFirstRows(textColumns, options)
        drawRows = fitted ? createBoxRowDrawer(fitted, options) : createRecordDrawer(options)
      }
      return drawRows(textColumns)
    },
  }
}

function fitFirstRows(
  columns: readonly TextColumn[],
  { terminal, hasNamedColumns }: StreamingOptions,
): FittedTable | undefined {
  const { isOnScreen } = terminal
  const widths = isOnScreen ? reservedScreenWidths : reservedWidths
  const reservedWidth = ({ name }: TextColumn): number => widths[name] ?? reservedNumberWidth
  const options = { ...spaceInBox(terminal.width), hasNamedColumns, isOnScreen, reservedWidth }
  const fitted = terminal.fitTable(columns, options)
  const valueWidth = fitted?.columns.find(({ name }) => name === 'value')?.width ?? Infinity
  if (!isOnScreen || valueWidth >= terminal.readableTextWidth) return fitted
  // The revision identifies an event, so it gives way only to a value that is hard to read.
  const withMinorRevision = columns.map((column) =>
    column.name === 'modRevision' ? { ...column, fit: { minorRank: Infinity } } : column,
  )
  return terminal.fitTable(withMinorRevision, options)
}

function createRecordDrawer({ appearance, terminal }: StreamingOptions): RowDrawer {
  return (columns) => `${[...drawRecords(columns, appearance, terminal)].join('')}\n`
}

function createBoxRowDrawer(
  { columns: shown, omissions }: FittedTable,
  { appearance, terminal, onNotice }: StreamingOptions,
): RowDrawer {
  // Later keys and values may need the width that is left.
  const { width, gap } = spaceInBox(terminal.width)
  const freeWidth = shown.reduce((free, column) => free - column.width - gap, width + gap)
  const texts = shown.filter(
    ({ name, fit }) => ['key', 'name'].includes(name) || fit.narrowing === 'end',
  )
  const widths = shown.map(
    (column) => column.width + (texts.includes(column) ? Math.floor(freeWidth / texts.length) : 0),
  )
  const drawer = createBoxDrawer(
    { ...toTableText(shown), widths, widthOf: terminal.textWidth },
    appearance,
  )
  const report = (found: Partial<Omissions>): void => {
    const notice = terminal.describeOmissions(found, {
      isOnScreen: terminal.isOnScreen,
      format: 'jsonl',
    })
    if (notice !== undefined) onNotice?.(notice)
  }
  const shortenedTitles = new Set<string>()
  let isFirst = true

  // Any part of a key may tell it from a later row, so only values lose text.
  const narrowCell = ({ title, fit }: TextColumn, cell: string, cellWidth: number): string => {
    if (fit.narrowing !== 'end') return terminal.wrapKey(cell, cellWidth).join('\n')
    const truncated = terminal.truncateText(cell, cellWidth)
    if (truncated !== cell) shortenedTitles.add(title)
    return truncated
  }

  return (columns) => {
    const reportedCount = shortenedTitles.size
    const narrowed = shown.map((column, index) => {
      const { cells = [], comparedIndexes } = columns.find(({ name }) => name === column.name) ?? {}
      const cellWidth = widths[index] ?? 0
      const narrowedCells = cells.map((cell, row) =>
        comparedIndexes?.has(row)
          ? terminal.wrapComparedCell(cell, cellWidth)
          : narrowCell(column, cell.replaceAll('\n', ' '), cellWidth),
      )
      return { ...column, cells: narrowedCells }
    })
    const header = isFirst ? drawer.header + drawer.separator : ''
    const shortened = [...shortenedTitles].slice(reportedCount)
    if (isFirst) report({ hidden: omissions.hidden, shortened })
    // On a screen, a later hint would stand between two rows. The ellipsis marks what is cut.
    else if (!terminal.isOnScreen) report({ shortened })
    isFirst = false
    return header + Array.from(drawer.drawRows(toTableText(narrowed).columns), String).join('')
  }
}
