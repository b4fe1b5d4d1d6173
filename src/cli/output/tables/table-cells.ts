// This module renders the cells of tables.
import { formatShortDuration } from '../../../platform/time/durations.js'
import {
  type CellRenderer,
  type Column,
  cellValue,
  renderCell,
  type TextColumn,
  toTextColumn,
} from '../columns/column.js'
import { isPrintableAscii, type Value } from '../columns/value.js'
import {
  displayText,
  escapeControlCharacters,
  hexText,
  maxCellLength,
  truncateCell,
} from '../text/display-text.js'
import { textWidth } from '../text/text-width.js'
import { displayCellValue, displayValue } from '../text/value-text.js'
import { EncodedCells } from './encoded-cells.js'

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
  readonly #comparedIndexes = new Set<number>()
  readonly encoded: EncodedCells

  constructor(column: Column<Row>, renderer: CellRenderer, widthOf = textWidth) {
    this.#column = column
    this.#renderer = renderer
    this.encoded = new EncodedCells(widthOf)
  }

  /** Adds the cell of a row, and returns the length of its text. */
  add(row: Row): number {
    const column = this.#column
    const renderer = this.#renderer
    let text = column.comparedCell?.(row, renderer)
    if (text !== undefined) this.#comparedIndexes.add(this.encoded.count)
    else {
      const value = cellValue(column, row)
      const ascii = toPlainAscii(value, renderer)
      if (ascii !== undefined) {
        this.encoded.addAscii(ascii)
        return ascii.length
      }
      text = renderCell(column, value, renderer)
    }
    const cell = trimLines(truncateCell(text))
    this.encoded.addText(cell)
    return cell.length
  }

  toTextColumn(cells = this.encoded.texts()): TextColumn {
    const { customTitle } = this.#column
    const column = {
      ...toTextColumn(this.#column, cells),
      comparedIndexes: this.#comparedIndexes,
    }
    if (customTitle === undefined) return column
    const title = truncateCell(displayValue(Buffer.from(customTitle)))
    return { ...column, title, defaultTitle: column.title }
  }
}

const space = 0x20
const quote = 0x22

/** Returns a cell that needs no rendering, as most do, and otherwise undefined. */
function toPlainAscii(value: Value, { isHex }: CellRenderer): string | Uint8Array | undefined {
  if (value === undefined) return ''
  if (typeof value === 'number') return String(value)
  if (isHex || !(value instanceof Uint8Array)) return undefined
  const { length } = value
  if (length > maxCellLength || value[0] === quote) return undefined
  if (value[0] === space || value[length - 1] === space) return undefined
  return isPrintableAscii(value) ? value : undefined
}

const trimLines = (cell: string): string =>
  cell.includes('\n') ? cell.split('\n').map(trimLines).join('\n') : cell.trim()
