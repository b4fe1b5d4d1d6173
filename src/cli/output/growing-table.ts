// growing-table.ts: one table that rows are added to for as long as somebody watches. What comes
// later cannot change the widths, so they are settled with the first rows and the terminal: long
// cells are cut, and columns that have no room at all are left out.

import { type BoxDrawer, type Look, newBoxDrawer } from './box.js'
import { type Column, cellText, titleOf } from './column.js'
import { newTableShow } from './shown-text.js'
import type { Terminal } from './terminal.js'

export interface GrowingTable {
  /** The lines that these rows add; before the first ones the header. */
  add(rows: readonly unknown[]): string
  /** Whether something of the last rows is not shown. */
  readonly isCut: boolean
}

/** A key that comes later may be longer than the first one. */
const textWidthMin = 24
const numberWidthMin = 8
/** What is as long in every row. */
const leastOf: Readonly<Record<string, number>> = { event: 6, time: 8 }

/** Beside each cell, and at the end of the line. */
const [cellBorders, endBorder] = [3, 1]

interface FittedColumn {
  readonly column: Column<unknown>
  readonly title: string
  width: number
}

export function newGrowingTable(
  columns: readonly Column<unknown>[],
  { hex, look, terminal }: { hex: boolean; look: Look; terminal: Terminal },
): GrowingTable {
  const { width, textWidth, cutTo } = terminal
  const show = newTableShow({ hex })
  const cellOf = (column: Column<unknown>, row: unknown): string =>
    cellText(column, row, show).replaceAll('\n', ' ').trim()
  let layout: { fitted: readonly FittedColumn[]; drawer: BoxDrawer } | undefined
  let isCut = false

  function settled(rows: readonly unknown[]): FittedColumn[] {
    const all = columns.map((column) => {
      const title = titleOf(column)
      const widths = rows.map((row) => textWidth(cellOf(column, row)))
      const least = leastOf[column.name] ?? (column.isLeft ? textWidthMin : numberWidthMin)
      return { column, title, width: Math.max(title.length, least, ...widths) }
    })
    const total = (): number =>
      all.reduce((sum, place) => sum + place.width + cellBorders, endBorder)
    while (total() > width && all.length > 1) {
      const widest = all.reduce((one, other) => (other.width > one.width ? other : one))
      if (widest.width > Math.max(widest.title.length, numberWidthMin)) widest.width--
      else all.pop()
    }
    isCut = all.length < columns.length
    return all
  }

  function layOut(rows: readonly unknown[]) {
    const fitted = settled(rows)
    const titles = fitted.map(({ title }) => title)
    const widths = fitted.map((one) => one.width)
    const isLeft = fitted.map(({ column }) => column.isLeft ?? false)
    return { fitted, drawer: newBoxDrawer({ titles, widths, isLeft, widthOf: textWidth }, look) }
  }

  return {
    get isCut() {
      return isCut
    },
    add(rows) {
      const isFirst = layout === undefined
      layout ??= layOut(rows)
      const { fitted, drawer } = layout
      const lines = rows.map((row) =>
        drawer.row(
          fitted.map(({ column, width: columnWidth }) => {
            const whole = cellOf(column, row)
            const cell = cutTo(whole, columnWidth)
            isCut ||= cell !== whole
            return cell
          }),
        ),
      )
      return (isFirst ? drawer.header + drawer.separator : '') + lines.join('')
    },
  }
}
