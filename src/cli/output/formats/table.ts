// This module implements the table format. It is loaded lazily. It loads the chalk library only if
// color is enabled, and the code that fits tables only if they have a width to fit.
//
// A table can be drawn only when its widest cells are known, so all rows are buffered until the
// end. An extremely long cell is truncated, because it would make every row equally wide.
//
// Output to a terminal differs in four ways: `watch` appends rows to one table with fixed column
// widths, every table is fitted to the terminal's width, seconds are shown as durations, and fields
// that are numbers are aligned to the right.
import { oldGenerationLimitBytes } from '../../../platform/memory/heap-limit.js'
import { type Column, columnTitle, type TextColumn } from '../columns/column.js'
import { tableOf } from '../columns/result-columns.js'
import { isSingleRowKind } from '../columns/single-row-columns.js'
import { OutputBuffer } from '../output-buffer.js'
import {
  type FormatSettings,
  type ResultRowsFormat,
  type ResultTable,
  type RowFormat,
  type RowResult,
  UnsupportedFormatError,
} from '../result.js'
import {
  drawRecords,
  drawTable,
  libraryWidth,
  spaceInBox,
  type TableAppearance,
  toTableText,
} from '../tables/box.js'
import { createStreamingTable, type StreamingTable } from '../tables/streaming-table.js'
import { ColumnCells, createTableCellRenderer, withDurationCells } from '../tables/table-cells.js'
import { loadTerminal, type Terminal } from '../terminal.js'
import { loadPaint } from '../text/colors.js'
import { textWidth } from '../text/text-width.js'
import { formatUserDetail, progressLine } from './response-text.js'

/** What decides how a table looks. `terminal` is set if the table must fit a width. */
interface Drawing {
  readonly appearance: TableAppearance
  readonly terminal: Terminal | undefined
  readonly settings: FormatSettings
}

const loadDrawing = async (settings: FormatSettings): Promise<Drawing> => ({
  appearance: { tableStyle: settings.tableStyle, paint: await loadPaint(settings.color) },
  terminal: await loadTerminal(settings.width, settings),
  settings,
})

export async function createTableFormat(settings: FormatSettings): Promise<ResultRowsFormat> {
  const drawing = await loadDrawing(settings)
  const { appearance, terminal } = drawing
  let watchTable: StreamingTable | undefined
  const hasNamedColumns = Boolean(settings.columns?.length)
  // etcdctl prints a user's details as text around its roles, which has no rows to select from.
  const needsRows = hasNamedColumns || Boolean(settings.query?.hasConditions)

  function draw(result: RowResult, table: ResultTable): Iterable<string | Buffer> {
    if (settings.imitatesEtcdctl && isSingleRowKind(result.kind))
      throw UnsupportedFormatError.unsupportedResult('table')
    // A watch may deliver many responses without events, and an empty table for each would be
    // noise.
    if (result.kind === 'watch' && result.response.events.length === 0) {
      return [progressLine(result.response)]
    }
    if (result.kind === 'watch' && terminal !== undefined) {
      watchTable ??= createStreamingTable(table.columns, {
        hex: settings.hex,
        hasNamedColumns,
        appearance,
        terminal,
        onNotice: settings.onNotice,
      })
      return [watchTable.add(table.rows)]
    }
    const rows = createTableBuffer(table.columns, drawing)
    for (const row of table.rows) rows.add(row)
    return rows.draw()
  }

  const out = new OutputBuffer({ hex: false })
  const printChunks = (result: RowResult, table: ResultTable) => out.stream(draw(result, table))
  // Each chunk is copied, because the next one reuses its memory.
  const print: ResultRowsFormat['print'] = (result, table) =>
    result.kind === 'userDetail' && !needsRows
      ? formatUserDetail(result, (role) => print(role, tableOf(role, settings)))
      : { stdout: Buffer.concat(Array.from(printChunks(result, table), (it) => Buffer.from(it))) }
  return { print, printChunks }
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

/** Returns the row format that buffers all rows and draws them as a table at the end. */
export async function createTableRowFormat(settings: FormatSettings): Promise<RowFormat> {
  const drawing = await loadDrawing(settings)
  return (columns) => {
    const rows = createTableBuffer(columns, drawing)
    return { writeRow: (_out, row) => rows.add(row), end() {}, drawBuffered: rows.draw }
  }
}

interface TableBuffer<Row> {
  /** Keeps the cells of a row. Throws `UnsupportedFormatError` if the table becomes too large. */
  add(row: Row): void
  /** Yields the table in chunks. */
  draw(): Iterable<string | Buffer>
}

function createTableBuffer<Row>(
  columns: readonly Column<Row>[],
  drawing: Drawing,
): TableBuffer<Row> {
  const { terminal, settings } = drawing
  const renderer = createTableCellRenderer({ hex: settings.hex, isNarrow: terminal !== undefined })
  // etcdctl's versions measure marks and emoji differently from each other, so no measure matches
  // them all. Under its name, scripts keep the bytes that they have always got.
  const widthOf = settings.imitatesEtcdctl ? libraryWidth : textWidth
  const isForPerson = settings.isTerminal && !settings.imitatesEtcdctl
  const buffers = columns.map((column) => ({
    column,
    cells: new ColumnCells(isForPerson ? withDurationCells(column) : column, renderer, widthOf),
    isUsed: !column.isOptional,
    width: columnTitle(column).length,
  }))
  let rowCount = 0
  let usedBytes = 0
  let maxBytes = smallTableBytes
  return {
    add(row) {
      let lineWidth = 0
      for (const buffer of buffers) {
        const length = buffer.cells.add(row)
        buffer.isUsed ||= buffer.column.value(row) !== undefined
        buffer.width = Math.max(buffer.width, length)
        lineWidth += buffer.width
        usedBytes += length + cellOverheadBytes
      }
      rowCount++
      if (usedBytes > maxBytes && maxBytes === smallTableBytes) {
        maxBytes = oldGenerationLimitBytes() * maxHeapFraction
      }
      if (rowCount * lineWidth > maxTableCharacters || usedBytes > maxBytes) {
        throw UnsupportedFormatError.tableTooLarge(rowCount)
      }
    },
    draw() {
      const used = buffers.flatMap(({ isUsed, cells }) => (isUsed ? cells : []))
      if (terminal !== undefined) {
        const texts = used.map((cells) => cells.toTextColumn())
        return drawFitted(isForPerson ? texts.map(alignNumbers) : texts, terminal, drawing)
      }
      const headers = used.map((cells) => cells.toTextColumn([]))
      const encoded = used.map((cells) => cells.encoded)
      return drawTable(toTableText(headers, encoded), drawing.appearance, widthOf)
    },
  }
}

const numberCellPattern = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[-+]?\d+)?|null|)$/i

/** Only the cells show whether a field of the values is a number. */
const alignNumbers = (column: TextColumn): TextColumn =>
  column.isField && column.cells.every((cell) => numberCellPattern.test(cell))
    ? { ...column, isLeftAligned: false }
    : column

function drawFitted(
  columns: readonly TextColumn[],
  terminal: Terminal,
  { appearance, settings }: Drawing,
): Iterable<string | Buffer> {
  const hasNamedColumns = Boolean(settings.columns?.length)
  const { isOnScreen } = terminal
  const space = spaceInBox(terminal.width)
  const options = { ...space, hasNamedColumns, isOnScreen }
  const [key, ...fields] = columns
  const hasChosenFields = fields.some(({ fit }) => fit.fieldUse)
  // A single row is better shown whole, as a record.
  const fitted =
    key !== undefined && key.cells.length > 1 && hasChosenFields
      ? terminal.fitFieldTable([key, ...fields], options)
      : terminal.fitTable(columns, options)
  if (fitted === undefined) return drawRecords(columns, appearance, terminal)
  const format = hasChosenFields ? 'yaml --decode' : 'yaml'
  const advice = { isOnScreen, format, suggestsColumns: !hasNamedColumns } as const
  const notice = terminal.describeOmissions(fitted.omissions, advice)
  if (notice !== undefined) settings.onNotice?.(notice)
  return drawTable(toTableText(fitted.columns), appearance)
}
