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
import type { Value } from '../columns/value.js'
import {
  displayText,
  escapeControlCharacters,
  hexText,
  maxCellLength,
  truncateCell,
} from '../text/display-text.js'
import { notPlain, TextScanner } from '../text/text-scanner.js'
import { isSimpleText, textWidth } from '../text/text-width.js'
import { displayCellValue, displayValue, hasQuotedEdge } from '../text/value-text.js'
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
  readonly #widthOf: (line: string) => number
  readonly #scanner: TextScanner
  #comparedIndexes = new Set<number>()
  #encoded: EncodedCells

  constructor(column: Column<Row>, renderer: CellRenderer, widthOf = textWidth) {
    this.#column = column
    this.#renderer = renderer
    this.#widthOf = widthOf
    this.#encoded = new EncodedCells(widthOf)
    const isPlain = (character: string): boolean =>
      isSimpleText(character) && renderCell(column, Buffer.from(character), renderer) === character
    this.#scanner = new TextScanner({ isPlain, widthOf })
  }

  get encoded(): EncodedCells {
    return this.#encoded
  }

  /** Adds the cell of a row, and returns the length of its text. */
  add(row: Row): number {
    const column = this.#column
    const renderer = this.#renderer
    const encoded = this.#encoded
    let text = column.comparedCell?.(row, renderer)
    if (text !== undefined) this.#comparedIndexes.add(encoded.count)
    else {
      const value = cellValue(column, row)
      const length = this.#addPlain(value)
      if (length !== notPlain) return length
      text = renderCell(column, value, renderer)
    }
    const cell = trimLines(truncateCell(text))
    encoded.addText(cell)
    return cell.length
  }

  /** Adds a cell that needs no rendering, as most do, and returns its length or `notPlain`. */
  #addPlain(value: Value): number {
    if (value === undefined || typeof value === 'number') {
      const text = String(value ?? '')
      this.#encoded.addAscii(text)
      return text.length
    }
    if (this.#renderer.isHex || !(value instanceof Uint8Array)) return notPlain
    if (value.length > maxCellLength || hasQuotedEdge(value)) return notPlain
    const width = this.#scanner.measure(value)
    if (width === notPlain) return notPlain
    this.#encoded.addBytes(value, width)
    return this.#scanner.lastLength
  }

  /** Removes all cells. */
  clear(): void {
    this.#comparedIndexes = new Set()
    this.#encoded = new EncodedCells(this.#widthOf)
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

const trimLines = (cell: string): string =>
  cell.includes('\n') ? cell.split('\n').map(trimLines).join('\n') : cell.trim()
