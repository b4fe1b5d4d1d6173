// table.ts: rows as boxes for people. This module is loaded only when a table is asked for, chalk
// only for colour, and string-width only for a terminal.
//
// A table is drawn when its widest cells are known, so all of it is kept until then. Cells are not
// wrapped. One that is so long that nobody reads it is cut, as every row would be as wide.
import { getHeapStatistics } from 'node:v8'
import { emptyRangeResponse } from '../../protocol/etcd/range-summary.js'
import { drawTable } from './box.js'
import { loadPaint } from './colors.js'
import { cellText, columnTitle } from './column.js'
import { newTableCellRenderer, truncateCell } from './display-text.js'
import { newRowRangePrinter } from './key-value-columns.js'
import { OutputBuffer } from './output-buffer.js'
import { formatRecords, isWiderThanTerminal } from './record-list.js'
import { formatUserDetail, progressLine } from './response-text.js'
import {
  type Format,
  type FormatSettings,
  type RowFormat,
  UnsupportedFormatError,
} from './result.js'
import { resultTable } from './result-tables.js'
import { newStreamingTable, type StreamingTable } from './streaming-table.js'
import { loadTerminal } from './terminal.js'

export async function newTable(settings: FormatSettings): Promise<Format> {
  const newWriter = await newTableRowFormat(settings)
  const appearance = { tableStyle: settings.tableStyle, paint: await loadPaint(settings.color) }
  const terminal = await loadTerminal(settings.width)
  let watchTable: StreamingTable | undefined
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return formatUserDetail(result, print)
    if (result.kind === 'leaseKeepAliveEnd') return { stdout: '' }
    const table = resultTable(result, settings)
    if (table === undefined) throw UnsupportedFormatError.unsupportedResult('table')
    // A stream may bring many answers without events; a box without rows would only be noise.
    if (result.kind === 'watch' && result.response.events.length === 0) {
      return { stdout: progressLine(result.response) }
    }
    if (result.kind === 'watch' && terminal !== undefined) {
      const isFirst = watchTable === undefined
      watchTable ??= newStreamingTable(table.columns, { hex: settings.hex, appearance, terminal })
      const stdout = watchTable.add(table.rows)
      return isFirst && watchTable.isTruncated ? { stdout, stderr: truncationHint } : { stdout }
    }
    const out = new OutputBuffer({ hex: false })
    const writer = newWriter(table.columns)
    for (const row of table.rows) writer.row(out, row)
    writer.end(out)
    return { stdout: out.finish() }
  }
  return {
    print,
    range(options) {
      const table = resultTable({ kind: 'get', response: emptyRangeResponse, ...options }, settings)
      const writer = newWriter(table?.columns ?? [])
      return {
        add: newRowRangePrinter(writer).add,
        end() {
          const out = new OutputBuffer({ hex: false })
          writer.end(out)
          return [out.finish()]
        },
      }
    },
  }
}

const truncationHint = 'cut to fit the terminal; -w jsonl prints all\n'

/** What a table may have in all: nobody reads as much. */
const maxTableCharacters = 2 ** 27

/** Of the memory that Node may take: the cells are all there before the first line is drawn. */
const maxHeapFraction = 0.25

/** Part of that memory is for what is new, and never holds cells. */
const youngGenerationBytes = 48 * 1024 * 1024

/** So much has room in any memory: to ask how large it is takes time. */
const smallTableBytes = 2 ** 20

/** What a cell takes beside its characters. */
const cellOverheadBytes = 32

export async function newTableRowFormat(settings: FormatSettings): Promise<RowFormat> {
  const { hex, tableStyle, color, width } = settings
  const appearance = { tableStyle, paint: await loadPaint(color) }
  const terminal = await loadTerminal(width)
  const renderer = newTableCellRenderer({ hex })
  return (columns) => {
    const rows: string[][] = []
    let usedBytes = 0
    let maxBytes = smallTableBytes
    const isUsed = columns.map(({ isOptional = false }) => !isOptional)
    const widths = columns.map((column) => columnTitle(column).length)
    return {
      row(_out, row) {
        const cells = columns.map((column) =>
          trimLines(truncateCell(cellText(column, row, renderer))),
        )
        columns.forEach((column, index) => {
          isUsed[index] ||= column.value(row) !== undefined
          widths[index] = Math.max(widths[index] ?? 0, cells[index]?.length ?? 0)
        })
        rows.push(cells)
        usedBytes += cells.reduce((sum, cell) => sum + cell.length + cellOverheadBytes, 0)
        const lineWidth = widths.reduce((sum, width) => sum + width, 0)
        if (usedBytes > maxBytes && maxBytes === smallTableBytes) {
          maxBytes = (getHeapStatistics().heap_size_limit - youngGenerationBytes) * maxHeapFraction
        }
        if (rows.length * lineWidth > maxTableCharacters || usedBytes > maxBytes) {
          throw UnsupportedFormatError.tableTooLarge(rows.length)
        }
      },
      end(out) {
        const usedColumnsOnly = <T>(list: readonly T[]): readonly T[] =>
          list.filter((_, index) => isUsed[index])
        const tableText = {
          titles: usedColumnsOnly(columns.map(columnTitle)),
          isLeftAligned: usedColumnsOnly(columns.map(({ isLeftAligned = false }) => isLeftAligned)),
          rows: isUsed.every((isColumnUsed) => isColumnUsed) ? rows : rows.map(usedColumnsOnly),
        }
        const isTooWide = terminal !== undefined && isWiderThanTerminal(tableText, terminal)
        const chunks = isTooWide
          ? formatRecords(tableText, appearance, terminal)
          : drawTable(tableText, appearance)
        for (const chunk of chunks) out.text(chunk)
      },
    }
  }
}

const trimLines = (cell: string): string =>
  cell
    .split('\n')
    .map((line) => line.trim())
    .join('\n')
