// box.ts: draws tables in boxes.
//
// ASCII is the look of etcdctl 3.4 to 3.6, and the default; Unicode is that of 3.7. Both have the
// columns of 3.7, and cells are not wrapped, whatever the terminal's width.
//
// cli-table3 draws tables of up to libraryRowsMax rows. It needs all rows at once, and its time
// grows with their square, so newBoxDrawer() streams the same bytes for larger and endless tables.
import CliTable3 from 'cli-table3'
import { type Ink, noPaint, type Paint } from './ink.js'
import type { TableStyle } from './result.js'

type Row = readonly string[]

export interface Box {
  titles: readonly string[]
  rows: readonly Row[]
  /** Of each column: whether it is aligned left; the others stand right, as in etcdctl. */
  isLeft: readonly boolean[]
}

export interface Look {
  tableStyle: TableStyle
  paint: Paint
}

/** cli-table3 takes 0.4 s for 1,000 rows. */
const libraryRowsMax = 50

/** Rows per chunk of a large table, which would take much memory as one string. */
const chunkRows = 200

/** One space on each side of a cell. */
const padding = 2

/** The bars left and right of a table with one cell. */
const borders = 2

/** Each border has a left end, what stands between two columns, and a right end. */
const frames = {
  ascii: { line: '-', bar: '|', top: '+++', middle: '+++', bottom: '+++' },
  unicode: { line: '─', bar: '│', top: '┌┬┐', middle: '├┼┤', bottom: '└┴┘' },
}

/** Draws a table whose rows are all known, in chunks of whole lines. */
export function boxTexts(box: Box, look: Look): Iterable<string> {
  // cli-table3 cannot draw a table without columns.
  const isSmall = box.rows.length <= libraryRowsMax && box.titles.length > 0
  return isSmall ? [libraryBox(box, look)] : streamedBox(box, look)
}

export function libraryBox({ titles, rows, isLeft }: Box, look: Look): string {
  const table = new CliTable3({
    head: titles.map((title) => look.paint('door', title)),
    colAligns: titles.map(() => 'center'),
    chars: libraryChars(look.tableStyle),
    style: { head: [], border: [], compact: true },
  })
  for (const row of rows) {
    table.push(
      row.map((cell, at) => ({
        content: painted(cell, titles[at] ?? '', look),
        hAlign: isLeft[at] ? 'left' : 'right',
      })),
    )
  }
  const text = `${table.toString()}\n`
  // etcdctl's ASCII table has the line below the header even when no row follows.
  const hasTwoLastLines = rows.length === 0 && look.tableStyle === 'ascii'
  return hasTwoLastLines ? text + text.slice(0, text.indexOf('\n') + 1) : text
}

function libraryChars(tableStyle: TableStyle): Record<CliTable3.CharName, string> {
  const { line, bar, top, middle, bottom } = frames[tableStyle]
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

export function* streamedBox({ titles, rows, isLeft }: Box, look: Look): Generator<string> {
  const widths = titles.map((title, at) =>
    rows.reduce((width, row) => Math.max(width, cellWidth(row[at] ?? '')), title.length),
  )
  const drawer = newBoxDrawer({ titles, widths, isLeft, widthOf: cellWidth }, look)
  yield drawer.header
  // Without rows the Unicode form goes from the header to the bottom; ASCII draws both lines.
  if (rows.length > 0 || look.tableStyle === 'ascii') yield drawer.separator
  for (let from = 0; from < rows.length; from += chunkRows) {
    yield rows
      .slice(from, from + chunkRows)
      .map(drawer.row)
      .join('')
  }
  yield drawer.bottom
}

/** The columns that the longest line of a cell takes. */
function cellWidth(cell: string): number {
  if (/^[\x20-\x7e]*$/.test(cell)) return cell.length
  // cli-table3 has its own version of string-width, and both drawers must measure alike.
  const table = new CliTable3({ style: { head: [], border: [] } })
  table.push([cell])
  return table.width - borders - padding
}

interface Layout extends Pick<Box, 'titles' | 'isLeft'> {
  /** No line of a cell may be wider than its column. */
  widths: readonly number[]
  widthOf(line: string): number
}

/** The parts of a box; each is one or more whole lines. */
export interface BoxDrawer {
  readonly header: string
  readonly separator: string
  row(cells: Row): string
  readonly bottom: string
}

/** The streaming drawer: with fixed column widths, it draws each row without knowing the others. */
export function newBoxDrawer({ titles, widths, isLeft, widthOf }: Layout, look: Look): BoxDrawer {
  const { line, bar, top, middle, bottom } = frames[look.tableStyle]
  const border = ([left, between, right]: string): string =>
    `${left}${widths.map((width) => line.repeat(width + padding)).join(between)}${right}\n`
  const joined = (cells: Row): string => `${bar} ${cells.join(` ${bar} `)} ${bar}\n`
  const centered = titles.map((title, at) => {
    const free = (widths[at] ?? 0) - title.length
    const [before, after] = [Math.floor(free / 2), Math.ceil(free / 2)]
    return ' '.repeat(before) + look.paint('door', title) + ' '.repeat(after)
  })
  const aligned = (plain: string, shown: string, at: number): string => {
    const space = ' '.repeat((widths[at] ?? 0) - widthOf(plain))
    return isLeft[at] ? shown + space : space + shown
  }
  function row(cells: Row): string {
    const shown = cells.map((cell, at) => painted(cell, titles[at] ?? '', look))
    if (!cells.some((cell) => cell.includes('\n'))) {
      return joined(cells.map((cell, at) => aligned(cell, shown[at] ?? '', at)))
    }
    const columns = cells.map((cell, at) => {
      const shownLines = (shown[at] ?? '').split('\n')
      return cell.split('\n').map((plain, index) => aligned(plain, shownLines[index] ?? '', at))
    })
    const height = Math.max(...columns.map(({ length }) => length))
    return Array.from({ length: height }, (_, index) =>
      joined(columns.map((lines, at) => lines[index] ?? aligned('', '', at))),
    ).join('')
  }
  return {
    header: border(top) + joined(centered),
    separator: border(middle),
    row,
    bottom: border(bottom),
  }
}

/** Colour for what a person looks for in a report: what is well, what is not. */
export function painted(text: string, title: string, { paint }: Look): string {
  if (paint === noPaint) return text
  const ink = inks[`${title} ${text}`] ?? inks[title]
  return ink === undefined ? text : paint(ink, text)
}

const inks: Readonly<Record<string, Ink>> = {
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
