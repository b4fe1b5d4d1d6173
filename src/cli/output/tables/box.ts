// This module draws tables with borders.
//
// The default ASCII style is that of etcdctl 3.4 to 3.6, and the Unicode style is that of etcdctl
// 3.7. The style affects only the borders. Cells are drawn as they are given; `table-fitting.ts`
// narrows them for a terminal.
//
// The library cli-table3 draws tables of up to `maxLibraryRows` rows. It needs all rows at once and
// takes quadratic time, so `createBoxDrawer()` streams identical output for larger and unbounded
// tables, and for those with long cells.
import CliTable3 from 'cli-table3'
import { strlen } from 'cli-table3/src/utils.js'
import type { TextColumn } from '../columns/column.js'
import { OutputBuffer } from '../output-buffer.js'
import type { TableStyle } from '../result.js'
import type { Terminal } from '../terminal.js'
import { noPaint, type Paint, renderSpans, type TextStyle } from '../text/colors.js'
import { isAscii, textWidth } from '../text/text-width.js'
import { type CellCursor, EncodedCells, multilineWidth } from './encoded-cells.js'

type Row = readonly string[]

/** The text of a table: its column titles and its cells. */
export interface TableText {
  titles: readonly string[]
  /** The titles that select the colors of the cells, which a custom title must not change. */
  defaultTitles?: readonly string[]
  columns: readonly EncodedCells[]
  /** For each column, whether it is left-aligned. The others are right-aligned, as in etcdctl. */
  isLeftAligned: readonly boolean[]
}

export const toTableText = (
  columns: readonly TextColumn[],
  encoded = columns.map(({ cells }) => new EncodedCells(textWidth, cells)),
): TableText => ({
  titles: columns.map(({ title, wrappedTitle = title }) => wrappedTitle),
  defaultTitles: columns.map(({ title, defaultTitle = title }) => defaultTitle),
  isLeftAligned: columns.map(({ isLeftAligned }) => isLeftAligned),
  columns: encoded,
})

/** Returns the space for cells: ` | ` is between two of them, and `| ` and ` |` around a row. */
export const spaceInBox = (terminalWidth: number): { width: number; gap: number } => ({
  width: terminalWidth - outerBordersWidth - cellPadding,
  gap: cellPadding + 1,
})

/** The border style and the colors of a table. */
export interface TableAppearance {
  tableStyle: TableStyle
  paint: Paint
}

/** The maximum number of rows for which cli-table3 is used. It takes 0.4 s for 1,000 rows. */
const maxLibraryRows = 50

/** cli-table3 takes quadratic time for a cell with wide characters: 8 s for 10,000 of them. */
const maxLibraryCellLength = 200

/** The padding of a cell: one space on each side. */
const cellPadding = 2

/** The combined width of the left and right borders. */
const outerBordersWidth = 2

/**
 * The border characters of each style. `top`, `middle` and `bottom` are the three horizontal
 * borders, each given as three characters: the left end, the junction between columns and the right
 * end.
 */
const borderChars = {
  ascii: { line: '-', bar: '|', top: '+++', middle: '+++', bottom: '+++' },
  unicode: { line: '─', bar: '│', top: '┌┬┐', middle: '├┼┤', bottom: '└┴┘' },
}

/**
 * Draws a table whose rows are all known, in chunks. cli-table3 is not used if it measures a line
 * differently from `widthOf`, as it does for most combining marks and newer emoji.
 */
export function drawTable(
  table: TableText,
  appearance: TableAppearance,
  widthOf = textWidth,
): Iterable<string | Buffer> {
  const { columns, titles } = table
  // cli-table3 cannot draw a table without columns.
  const isSmall = rowCountOf(columns) <= maxLibraryRows && titles.length > 0
  const suitsLibrary = (cell: string): boolean =>
    cell.length <= maxLibraryCellLength &&
    cell.split('\n').every((line) => widthOf(line) === libraryWidth(line))
  return isSmall && [...titles, ...columns.flatMap((cells) => cells.texts())].every(suitsLibrary)
    ? [drawWithLibrary(table, appearance)]
    : drawStreaming(table, appearance, widthOf)
}

const rowCountOf = (columns: TableText['columns']): number => columns[0]?.count ?? 0

/** Draws a table with cli-table3. */
export function drawWithLibrary(
  { titles, defaultTitles = titles, columns, isLeftAligned }: TableText,
  appearance: TableAppearance,
): string {
  const table = new CliTable3({
    head: titles.map((title) => appearance.paint('heading', title)),
    colAligns: titles.map(() => 'center'),
    chars: libraryChars(appearance.tableStyle),
    style: { head: [], border: [], compact: true },
    // No cell is truncated, but the library measures this text, which is faster for ASCII.
    truncate: '.',
  })
  const cursors = columns.map((cells) => cells.cursor())
  const rowCount = rowCountOf(columns)
  for (let row = 0; row < rowCount; row++) {
    table.push(
      cursors.map((cursor, columnIndex) => ({
        content: paintCell(cursor.advance().text(), defaultTitles[columnIndex] ?? '', appearance),
        hAlign: isLeftAligned[columnIndex] ? 'left' : 'right',
      })),
    )
  }
  const text = `${table.toString()}\n`
  // etcdctl's ASCII table has the line below the header even if there are no rows. cli-table3 omits
  // it, so repeat the first border line.
  const needsExtraBorder = rowCount === 0 && appearance.tableStyle === 'ascii'
  return needsExtraBorder ? text + text.slice(0, text.indexOf('\n') + 1) : text
}

function libraryChars(tableStyle: TableStyle): Record<CliTable3.CharName, string> {
  const { line, bar, top, middle, bottom } = borderChars[tableStyle]
  return {
    top: line,
    'top-left': top.charAt(0),
    'top-mid': top.charAt(1),
    'top-right': top.charAt(2),
    mid: line,
    'left-mid': middle.charAt(0),
    'mid-mid': middle.charAt(1),
    'right-mid': middle.charAt(2),
    bottom: line,
    'bottom-left': bottom.charAt(0),
    'bottom-mid': bottom.charAt(1),
    'bottom-right': bottom.charAt(2),
    left: bar,
    middle: bar,
    right: bar,
  }
}

/** Draws the same table as `drawWithLibrary()`, in chunks and in linear time. */
export function* drawStreaming(
  { titles, defaultTitles = titles, columns, isLeftAligned }: TableText,
  appearance: TableAppearance,
  widthOf = textWidth,
): Generator<string | Buffer> {
  const widths = titles.map((title, index) =>
    Math.max(columns[index]?.maxWidth ?? 0, ...title.split('\n').map((line) => widthOf(line))),
  )
  const drawer = createBoxDrawer(
    { titles, defaultTitles, widths, isLeftAligned, widthOf },
    appearance,
  )
  yield drawer.header
  // Without rows, the Unicode style omits the line below the header, whereas the ASCII style draws
  // it.
  if (rowCountOf(columns) > 0 || appearance.tableStyle === 'ascii') yield drawer.separator
  yield* drawer.drawRows(columns)
  yield drawer.bottom
}

/** Returns the width of a line as cli-table3 measures it, with an old version of string-width. */
export const libraryWidth = (line: string): number => (isAscii(line) ? line.length : strlen(line))

interface Layout extends Pick<TableText, 'titles' | 'defaultTitles' | 'isLeftAligned'> {
  /** The width of each column. No line of a cell may be wider. */
  widths: readonly number[]
  widthOf(line: string): number
}

/** The parts of a table. Each ends with a line feed. */
export interface BoxDrawer {
  readonly header: string
  readonly separator: string
  /** Yields the rows in chunks. A chunk is valid until the next is requested. */
  drawRows(columns: TableText['columns']): Generator<Buffer>
  readonly bottom: string
}

/**
 * Returns a streaming drawer. The column widths are fixed, so each row is drawn independently of
 * the others.
 */
export function createBoxDrawer(
  { titles, defaultTitles = titles, widths, isLeftAligned, widthOf }: Layout,
  appearance: TableAppearance,
): BoxDrawer {
  const { line, bar, top, middle, bottom } = borderChars[appearance.tableStyle]
  const border = ([left, junction, right]: string): string =>
    `${left}${widths.map((width) => line.repeat(width + cellPadding)).join(junction)}${right}\n`
  const lineStart = `${bar} `
  const cellGap = ` ${bar} `
  const lineEnd = ` ${bar}\n`
  const joinCells = (cells: Row): string => lineStart + cells.join(cellGap) + lineEnd
  const paddingFor = (width: number, columnIndex: number): string =>
    ' '.repeat((widths[columnIndex] ?? 0) - width)
  const centerTitle = (title: string, columnIndex: number): string => {
    const space = paddingFor(widthOf(title), columnIndex)
    const half = Math.floor(space.length / 2)
    return space.slice(0, half) + appearance.paint('heading', title) + space.slice(half)
  }
  const titleLines = titles.map((title) => title.split('\n'))
  const headerHeight = Math.max(1, ...titleLines.map(({ length }) => length))
  const headerLines = Array.from({ length: headerHeight }, (_, lineIndex) =>
    joinCells(titleLines.map((lines, index) => centerTitle(lines[lineIndex] ?? '', index))),
  )
  const alignLine = (styled: string, width: number, columnIndex: number): string => {
    const space = paddingFor(width, columnIndex)
    return isLeftAligned[columnIndex] ? styled + space : space + styled
  }
  function drawMultilineRow(cells: Row): string {
    const columns = cells.map((cell, columnIndex) => {
      const styledLines = paintCell(cell, defaultTitles[columnIndex] ?? '', appearance).split('\n')
      return cell
        .split('\n')
        .map((plain, lineIndex) =>
          alignLine(styledLines[lineIndex] ?? '', widthOf(plain), columnIndex),
        )
    })
    const height = Math.max(...columns.map(({ length }) => length))
    return Array.from({ length: height }, (_, lineIndex) =>
      joinCells(
        columns.map((lines, columnIndex) => lines[lineIndex] ?? alignLine('', 0, columnIndex)),
      ),
    ).join('')
  }
  // These have one character for each byte, which is what `ascii()` copies.
  const [startBytes = '', gapBytes = '', endBytes = ''] = [lineStart, cellGap, lineEnd].map((it) =>
    Buffer.from(it).toString('latin1'),
  )
  const isPainted = defaultTitles.map((it) => appearance.paint !== noPaint && hasCellStyles(it))
  const out = new OutputBuffer({ hex: false })
  function writeRow(cells: readonly CellCursor[]): void {
    let isMultiline = false
    for (const cell of cells) if (cell.advance().width === multilineWidth) isMultiline = true
    if (isMultiline) {
      out.rendered(drawMultilineRow(cells.map((cell) => cell.text())))
      return
    }
    let columnIndex = 0
    for (const cell of cells) {
      const padding = (widths[columnIndex] ?? 0) - cell.width
      out.ascii(columnIndex === 0 ? startBytes : gapBytes)
      if (!isLeftAligned[columnIndex]) out.spaces(padding)
      if (!isPainted[columnIndex]) cell.writeTo(out)
      else out.rendered(paintCell(cell.text(), defaultTitles[columnIndex] ?? '', appearance))
      if (isLeftAligned[columnIndex++]) out.spaces(padding)
    }
    out.ascii(endBytes)
  }
  function* drawRows(columns: TableText['columns']): Generator<Buffer> {
    const cells = columns.map((column) => column.cursor())
    for (let count = rowCountOf(columns); count > 0; count--) {
      writeRow(cells)
      if (out.hasChunk || count === 1) yield out.take()
    }
  }
  return {
    header: border(top) + headerLines.join(''),
    separator: border(middle),
    drawRows,
    bottom: border(bottom),
  }
}

/** Returns the style of a cell that indicates success or failure. */
const cellStyle = (
  { title, defaultTitle = title }: Pick<TextColumn, 'title' | 'defaultTitle'>,
  text: string,
): TextStyle | undefined => cellStyles[`${defaultTitle} ${text}`] ?? cellStyles[defaultTitle]

const hasCellStyles = (title: string): boolean =>
  Object.keys(cellStyles).some((key) => `${key} `.startsWith(`${title} `))

function paintCell(text: string, title: string, { paint }: TableAppearance): string {
  const style = paint === noPaint ? undefined : cellStyle({ title }, text)
  return style === undefined ? text : paint(style, text)
}

/** Draws the records that replace a table for which the terminal is too narrow. */
export function* drawRecords(
  columns: readonly TextColumn[],
  { paint }: TableAppearance,
  { width, formatRecords }: Terminal,
): Generator<string> {
  for (const record of formatRecords(columns, { width, styleOf: cellStyle })) {
    yield renderSpans(record, paint)
  }
}

/**
 * The style of a cell, keyed by its column title and its text, or by the title alone for any text.
 */
const cellStyles: Readonly<Record<string, TextStyle>> = {
  'HEALTH true': 'good',
  'HEALTH false': 'bad',
  'STATUS started': 'good',
  'STATUS unstarted': 'past',
  'EVENT PUT': 'good',
  'EVENT DELETE': 'bad',
  ERROR: 'bad',
  ERRORS: 'bad',
  ALARM: 'bad',
}
