// table.ts: rows as boxes for people. This module is loaded only when a table is asked for, chalk
// only for colour, and string-width only for a terminal.
//
// A table is drawn when its widest cells are known, so all of it is kept until then. Cells are not
// wrapped. One that is so long that nobody reads it is cut, as every row would be as wide.
import { getHeapStatistics } from 'node:v8'
import { noRange } from '../../protocol/etcd/range-rest.js'
import { progressLine, userDetail } from './answer-parts.js'
import { boxTexts } from './box.js'
import { ByteText } from './byte-text.js'
import { cellText, titleOf } from './column.js'
import { type GrowingTable, newGrowingTable } from './growing-table.js'
import { loadPaint } from './ink.js'
import { pairRows } from './pair-columns.js'
import { isWider, recordTexts } from './record-list.js'
import {
  type Format,
  type FormatSettings,
  type RowFormat,
  UnsupportedFormatError,
} from './result.js'
import { sheetOf } from './sheets.js'
import { newTableShow, shortened } from './shown-text.js'
import { loadTerminal } from './terminal.js'

export async function newTable(settings: FormatSettings): Promise<Format> {
  const newWriter = await newTableRows(settings)
  const look = { tableStyle: settings.tableStyle, paint: await loadPaint(settings.color) }
  const terminal = await loadTerminal(settings.width)
  let growing: GrowingTable | undefined
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return userDetail(result, print)
    if (result.kind === 'leaseKeepAliveEnd') return { stdout: '' }
    const sheet = sheetOf(result, settings)
    if (sheet === undefined) throw UnsupportedFormatError.combination('table')
    // A stream may bring many answers without events; a box without rows would only be noise.
    if (result.kind === 'watch' && result.response.events.length === 0) {
      return { stdout: progressLine(result.response) }
    }
    if (result.kind === 'watch' && terminal !== undefined) {
      const isFirst = growing === undefined
      growing ??= newGrowingTable(sheet.columns, { hex: settings.hex, look, terminal })
      const stdout = growing.add(sheet.rows)
      return isFirst && growing.isCut ? { stdout, stderr: cutHint } : { stdout }
    }
    const out = new ByteText({ hex: false })
    const writer = newWriter(sheet.columns)
    for (const row of sheet.rows) writer.row(out, row)
    writer.end(out)
    return { stdout: out.done() }
  }
  return {
    print,
    range(options) {
      const sheet = sheetOf({ kind: 'get', response: noRange, ...options }, settings)
      const writer = newWriter(sheet?.columns ?? [])
      return {
        add: pairRows(writer).add,
        end() {
          const out = new ByteText({ hex: false })
          writer.end(out)
          return [out.done()]
        },
      }
    },
  }
}

const cutHint = 'cut to fit the terminal; -w jsonl prints all\n'

/** What a table may have in all: nobody reads as much. */
const charactersMax = 2 ** 27

/** Of the memory that Node may take: the cells are all there before the first line is drawn. */
const heapShareMax = 0.25

/** Part of that memory is for what is new, and never holds cells. */
const youngBytes = 48 * 1024 * 1024

/** So much has room in any memory: to ask how large it is takes time. */
const smallBytes = 2 ** 20

/** What a cell takes beside its characters. */
const cellBytes = 32

export async function newTableRows(settings: FormatSettings): Promise<RowFormat> {
  const { hex, tableStyle, color, width } = settings
  const look = { tableStyle, paint: await loadPaint(color) }
  const terminal = await loadTerminal(width)
  const show = newTableShow({ hex })
  return (columns) => {
    const rows: string[][] = []
    let bytes = 0
    let bytesMax = smallBytes
    const isUsed = columns.map(({ isOptional = false }) => !isOptional)
    const widths = columns.map((column) => titleOf(column).length)
    return {
      row(_out, row) {
        const cells = columns.map((column) => trimmed(shortened(cellText(column, row, show))))
        columns.forEach((column, at) => {
          isUsed[at] ||= column.value(row) !== undefined
          widths[at] = Math.max(widths[at] ?? 0, cells[at]?.length ?? 0)
        })
        rows.push(cells)
        bytes += cells.reduce((sum, cell) => sum + cell.length + cellBytes, 0)
        const lineWidth = widths.reduce((sum, width) => sum + width, 0)
        if (bytes > bytesMax && bytesMax === smallBytes) {
          bytesMax = (getHeapStatistics().heap_size_limit - youngBytes) * heapShareMax
        }
        if (rows.length * lineWidth > charactersMax || bytes > bytesMax) {
          throw UnsupportedFormatError.largeTable(rows.length)
        }
      },
      end(out) {
        const used = <T>(list: readonly T[]): readonly T[] => list.filter((_, at) => isUsed[at])
        const box = {
          titles: used(columns.map(titleOf)),
          isLeft: used(columns.map(({ isLeft = false }) => isLeft)),
          rows: isUsed.every((one) => one) ? rows : rows.map(used),
        }
        const isTooWide = terminal !== undefined && isWider(box, terminal)
        const texts = isTooWide ? recordTexts(box, look, terminal) : boxTexts(box, look)
        for (const lines of texts) out.text(lines)
      },
    }
  }
}

const trimmed = (cell: string): string =>
  cell
    .split('\n')
    .map((line) => line.trim())
    .join('\n')
