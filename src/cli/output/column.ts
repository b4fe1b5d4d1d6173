// column.ts: what a row says, described once for every format that prints rows.
//
// A column gives a typed value. Formats for programs (jsonl, yaml, csv) write the value; formats
// for people (table, markdown) write the cell, where there is one: 20480 bytes are `20 kB` there.
import { formatJson, isList, type Value } from './value.js'

export interface Column<Row> {
  /** In camelCase: the field in jsonl and yaml, the header in csv, the word of --columns. */
  readonly name: string
  /** The header in tables, where it is not the name in capitals: `MOD REVISION`. */
  readonly title?: string
  /** Aligned left in tables, as text is read best; the others stand right. */
  readonly isLeftAligned?: boolean
  /** Tables leave the column out when no row has a value for it. */
  readonly isOptional?: boolean
  value(row: Row): Value
  /** What a person reads instead of the value. Bytes are shown as every key and value is. */
  cell?(row: Row): Value
}

export const columnTitle = ({ name, title }: Pick<Column<never>, 'name' | 'title'>): string =>
  title ?? name.replace(/(?=[A-Z])/g, ' ').toUpperCase()

/** How a format writes the parts of a cell. */
export interface CellRenderer {
  /** A key or value. */
  bytes(bytes: Uint8Array): string
  text(text: string): string
}

/** The text of a cell, which may have several lines. */
export const cellText = <Row>(column: Column<Row>, row: Row, renderer: CellRenderer): string =>
  renderValue(column.cell === undefined ? column.value(row) : column.cell(row), renderer)

export function renderValue(value: Value, renderer: CellRenderer): string {
  if (value === undefined) return ''
  if (typeof value === 'string') return renderer.text(value)
  if (value instanceof Uint8Array) return renderer.bytes(value)
  if (isList(value)) {
    // Keys may hold commas, and there may be many.
    const separator = value.some((item) => item instanceof Uint8Array) ? '\n' : ', '
    return value.map((item) => renderValue(item, renderer)).join(separator)
  }
  return typeof value === 'object' ? renderer.text(formatJson(value)) : String(value)
}

const renderer = { bytes: String, text: (text: string) => text }

export const formatRowLine = <Row>(columns: readonly Column<Row>[], row: Row): string =>
  `${columns.map((column) => cellText(column, row, renderer)).join(', ')}\n`
