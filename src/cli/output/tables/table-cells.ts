// This module renders the cells of tables.
import { formatShortDuration } from '../../../platform/time/durations.js'
import {
  type CellRenderer,
  type Column,
  type TextColumn,
  toTextColumn,
  uncomparedCellText,
} from '../columns/column.js'
import {
  displayText,
  escapeControlCharacters,
  hexText,
  truncateCell,
} from '../text/display-text.js'
import { displayCellValue, displayValue } from '../text/value-text.js'

/** Returns the `CellRenderer` for tables. */
export const createTableCellRenderer = ({
  hex,
  isNarrow = false,
}: {
  hex: boolean
  isNarrow?: boolean
}): CellRenderer => ({
  bytes: hex ? hexText : displayText,
  storedValue: hex ? hexText : displayCellValue,
  text: escapeControlCharacters,
  isNarrow,
  isHex: hex,
})

/** Returns a column that shows its seconds as in `4m05s`. Any other column is unchanged. */
export function withDurationCells<Row>(column: Column<Row>): Column<Row> {
  if (column.kind?.unit !== 'seconds') return column
  const { value, cell = value } = column
  return {
    ...column,
    cell(row) {
      const seconds = cell(row)
      if (typeof seconds !== 'number') return seconds
      return formatShortDuration(seconds < 60 ? seconds : Math.round(seconds))
    },
  }
}

/** Collects the cells of one column. */
export class ColumnCells<Row> {
  readonly #column: Column<Row>
  readonly #renderer: CellRenderer
  readonly #cells: string[] = []
  readonly #comparedIndexes = new Set<number>()

  constructor(column: Column<Row>, renderer: CellRenderer) {
    this.#column = column
    this.#renderer = renderer
  }

  /** Adds the cell of a row, and returns its text. */
  add(row: Row): string {
    const column = this.#column
    const renderer = this.#renderer
    const compared = column.comparedCell?.(row, renderer)
    if (compared !== undefined) this.#comparedIndexes.add(this.#cells.length)
    const cell = trimLines(truncateCell(compared ?? uncomparedCellText(column, row, renderer)))
    this.#cells.push(cell)
    return cell
  }

  toTextColumn(): TextColumn {
    const { customTitle } = this.#column
    const column = {
      ...toTextColumn(this.#column, this.#cells),
      comparedIndexes: this.#comparedIndexes,
    }
    if (customTitle === undefined) return column
    const title = truncateCell(displayValue(Buffer.from(customTitle)))
    return { ...column, title, defaultTitle: column.title }
  }
}

const trimLines = (cell: string): string =>
  cell.includes('\n') ? cell.split('\n').map(trimLines).join('\n') : cell.trim()
