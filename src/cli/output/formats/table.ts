// This module implements the table format. It is loaded lazily. It loads the chalk library only if
// color is enabled, and the string-width library only if the output goes to a terminal.
//
// A table can be drawn only when its widest cells are known, so all rows are buffered until the
// end. An extremely long cell is truncated, because it would make every row equally wide.
//
// Output to a terminal differs in two ways: `watch` appends rows to one table with fixed column
// widths, and every table is fitted to the terminal's width.
import { oldGenerationLimitBytes } from '../../../platform/memory/heap-limit.js'
import { columnTitle, type TextColumn } from '../columns/column.js'
import { buildResultTable } from '../columns/result-columns.js'
import { isSingleRowKind } from '../columns/single-row-columns.js'
import { OutputBuffer } from '../output-buffer.js'
import {
  type Format,
  type FormatSettings,
  type RowFormat,
  UnsupportedFormatError,
} from '../result.js'
import {
  drawRecords,
  drawTable,
  spaceInBox,
  type TableAppearance,
  toTableText,
} from '../tables/box.js'
import { createStreamingTable, type StreamingTable } from '../tables/streaming-table.js'
import { ColumnCells, createTableCellRenderer } from '../tables/table-cells.js'
import { loadTerminal, type Terminal } from '../terminal.js'
import { loadPaint } from '../text/colors.js'
import { formatUserDetail, progressLine } from './response-text.js'

export async function createTableFormat(settings: FormatSettings): Promise<Format> {
  const createWriter = await createTableRowFormat(settings)
  const appearance = { tableStyle: settings.tableStyle, paint: await loadPaint(settings.color) }
  const terminal = await loadTerminal(settings.width)
  let watchTable: StreamingTable | undefined
  const print: Format['print'] = (result) => {
    const isSelection = Boolean(settings.columns?.length || settings.query?.hasConditions)
    if (result.kind === 'userDetail' && !isSelection) return formatUserDetail(result, print)
    if (result.kind === 'leaseKeepAliveEnd') return { stdout: '' }
    if (settings.rejectsWrites && isSingleRowKind(result.kind))
      throw UnsupportedFormatError.unsupportedResult('table')
    const table = buildResultTable(result, { ...settings, formatName: 'table' })
    // A watch may deliver many responses without events, and an empty table for each would be
    // noise.
    if (result.kind === 'watch' && result.response.events.length === 0) {
      return { stdout: progressLine(result.response) }
    }
    if (result.kind === 'watch' && terminal !== undefined) {
      watchTable ??= createStreamingTable(table.columns, {
        hex: settings.hex,
        isSelection: Boolean(settings.columns?.length),
        appearance,
        terminal,
        onNotice: settings.onNotice,
      })
      return { stdout: watchTable.add(table.rows) }
    }
    const out = new OutputBuffer({ hex: false })
    const writer = createWriter(table.columns)
    for (const row of table.rows) writer.writeRow(out, row)
    writer.end(out)
    return { stdout: out.finish() }
  }
  return { print }
}

/** The limit on the total size of a table, which is far more than a user can read. */
const maxTableCharacters = 2 ** 27

/**
 * The fraction of Node's heap limit that the cells may use. All cells are in memory before the
 * first line is drawn.
 */
const maxHeapFraction = 0.25

/**
 * A table of up to this size fits in any heap. The heap limit is queried only for larger tables,
 * because the query takes time.
 */
const smallTableBytes = 2 ** 20

/** The memory that a cell uses in addition to its characters. */
const cellOverheadBytes = 32

/**
 * Returns the row format that buffers all rows and draws them as a table at the end. Its writer
 * throws `UnsupportedFormatError` if the table becomes too large.
 */
export async function createTableRowFormat(settings: FormatSettings): Promise<RowFormat> {
  const { hex, tableStyle, color, width } = settings
  const appearance = { tableStyle, paint: await loadPaint(color) }
  const terminal = await loadTerminal(width)
  const renderer = createTableCellRenderer({ hex, isNarrow: terminal !== undefined })
  return (columns) => {
    const cellsByColumn = columns.map((column) => new ColumnCells(column, renderer))
    let rowCount = 0
    let usedBytes = 0
    let maxBytes = smallTableBytes
    const isUsed = columns.map(({ isOptional = false }) => !isOptional)
    const widths = columns.map((column) => columnTitle(column).length)
    return {
      writeRow(_out, row) {
        const cells = cellsByColumn.map((columnCells) => columnCells.add(row))
        columns.forEach((column, index) => {
          isUsed[index] ||= column.value(row) !== undefined
          widths[index] = Math.max(widths[index] ?? 0, cells[index]?.length ?? 0)
        })
        rowCount++
        usedBytes += cells.reduce((sum, cell) => sum + cell.length + cellOverheadBytes, 0)
        const lineWidth = widths.reduce((sum, width) => sum + width, 0)
        if (usedBytes > maxBytes && maxBytes === smallTableBytes) {
          maxBytes = oldGenerationLimitBytes() * maxHeapFraction
        }
        if (rowCount * lineWidth > maxTableCharacters || usedBytes > maxBytes) {
          throw UnsupportedFormatError.tableTooLarge(rowCount)
        }
      },
      end(out) {
        const textColumns = cellsByColumn
          .map((columnCells) => columnCells.toTextColumn())
          .filter((_, index) => isUsed[index])
        const chunks =
          terminal === undefined
            ? drawTable(toTableText(textColumns), appearance)
            : drawFitted(textColumns, { appearance, terminal, settings })
        for (const chunk of chunks) out.rendered(chunk)
      },
    }
  }
}

interface FittedDrawing {
  readonly appearance: TableAppearance
  readonly terminal: Terminal
  readonly settings: FormatSettings
}

function drawFitted(
  columns: readonly TextColumn[],
  { appearance, terminal, settings }: FittedDrawing,
): Iterable<string> {
  const isSelection = Boolean(settings.columns?.length)
  const fitted = terminal.fitTable(columns, { ...spaceInBox(terminal.width), isSelection })
  if (fitted === undefined) return drawRecords(columns, appearance, terminal)
  const flags = isSelection ? ['-w yaml'] : ['--columns', '-w yaml']
  const notice = terminal.describeOmissions(fitted.omissions, flags)
  if (notice !== undefined) settings.onNotice?.(notice)
  return drawTable(toTableText(fitted.columns), appearance, terminal.textWidth)
}
