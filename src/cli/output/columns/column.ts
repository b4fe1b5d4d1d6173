// `Column` describes one field of a row, once for all formats that print rows.
//
// A column provides a typed value, which the machine-readable formats (jsonl, yaml, csv) write. It
// may also provide a cell, a human-readable form that table and markdown write instead. For
// example, the value 20480 has the cell `20 kB`.
import { formatJson, isList, type Value } from './value.js'

export interface Column<Row> {
  /**
   * The camelCase name, which is the field name in jsonl and yaml, the header in csv, and the name
   * for --columns.
   */
  readonly name: string
  /** The header in tables. The default is the name in uppercase words, such as `MOD REVISION`. */
  readonly title?: string
  /**
   * The TITLE of `--columns TITLE:FIELD`, which formats print in place of `name` and `title`. It is
   * not escaped. Nothing else may depend on it: `name` still says which field this is.
   */
  readonly customTitle?: string
  /**
   * Whether tables align the column to the left, which suits text. By default it is right-aligned.
   */
  readonly isLeftAligned?: boolean
  /** Whether tables omit the column if no row has a value for it. */
  readonly isOptional?: boolean
  /** Whether the column is printed only if --columns names it. */
  readonly isNamedOnly?: boolean
  /** The kind of --from that the help names, if a live cluster does not offer the column. */
  readonly onlyFrom?: 'BACKUP' | 'SNAPSHOT'
  /** Whether the column's bytes are stored values, which are displayed less strictly than keys. */
  readonly isStoredValue?: boolean
  /** For one of the fields `key.N`: the separator of the segments. */
  readonly segmentSeparator?: Uint8Array
  readonly fit?: ColumnFit
  /** What the column can hold, if that is not any single text. --where follows it. */
  readonly kind?: ColumnKind
  value(row: Row): Value
  /** For a number that some sources lack: returns false if 0 or no value means "unknown". */
  isRecorded?(row: Row): boolean
  /** For a stored value or its field: returns why it is unknown, as in `is not valid JSON`. */
  describeUnreadable?(row: Row): string | undefined
  /** Returns the human-readable form of the value. Bytes are rendered like any key or value. */
  cell?(row: Row): Value
  /** Whether `cell` shortens the value, so that a format with complete values cannot use it. */
  readonly isCellPartial?: boolean
  /**
   * For the old or new value of a change: returns the rendered cell, which shows what differs and
   * is therefore never cut. Returns undefined if the row has nothing to compare.
   */
  comparedCell?(row: Row, renderer: CellRenderer): string | undefined
  /** For a column such as `value.*`: returns those that it stands for, given all rows. */
  expand?(rows: readonly Row[]): readonly Column<Row>[]
  /** For a column whose fields are the columns `NAME.PATH`: returns the value that has them. */
  fieldSource?(row: Row): StoredValue | undefined
  /** For a row without the column `key`: returns the key whose segments are the fields `key.N`. */
  wholeKey?(row: Row): Uint8Array
}

export interface ColumnKind {
  /** The only words that the column can have. They match in any letter case. */
  readonly words?: readonly string[]
  /** Maps other spellings, in lower case, to the text that the column has. */
  readonly synonyms?: Readonly<Record<string, string>>
  /** Whether the value is a hexadecimal ID. Leading zeros do not count, so 0 equals no ID. */
  readonly isId?: boolean
  /** Whether the value is a whole number that is never negative. */
  readonly isCount?: boolean
  /**
   * The unit of a number, so that a condition may compare it with a size or a duration. A table on
   * a terminal shows seconds as a duration.
   */
  readonly unit?: 'bytes' | 'seconds'
}

export const booleanKind = { words: ['true', 'false'] } satisfies ColumnKind

export const idKind: ColumnKind = { isId: true }

export const countKind: ColumnKind = { isCount: true }

export const bytesKind: ColumnKind = { isCount: true, unit: 'bytes' }

/** A number of seconds, which may have a fraction or a sign. */
export const secondsKind: ColumnKind = { unit: 'seconds' }

export interface StoredValue {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Adapts a column to rows that contain its row. The cell is empty if `partOf` finds none. */
export function columnOfPart<Row, Part>(
  { value, cell, fieldSource, isRecorded, ...rest }: Column<Part>,
  partOf: (row: Row) => Part | undefined,
): Column<Row> {
  const { comparedCell: _, describeUnreadable: __, expand: ___, wholeKey: ____, ...column } = rest
  const adapt =
    <T>(read: (part: Part) => T) =>
    (row: Row): T | undefined => {
      const part = partOf(row)
      return part === undefined ? undefined : read(part)
    }
  return {
    ...column,
    value: adapt(value),
    ...(cell && { cell: adapt(cell) }),
    ...(isRecorded && { isRecorded: (row: Row) => adapt(isRecorded)(row) ?? true }),
    ...(fieldSource && { fieldSource: adapt(fieldSource) }),
  }
}

/**
 * How a column gives way if its table is wider than the terminal. By default, left-aligned text is
 * wrapped and never hidden, and any other column is hidden rather than cut.
 */
export interface ColumnFit {
  /** Makes this a minor column. Those are hidden before text is narrowed, the lowest rank first. */
  readonly minorRank?: number
  /** Whether the table is useless without the column, so that records are printed instead. */
  readonly isRequired?: boolean
  /** Whether the user has requested the column, so that it is not hidden even if minor or empty. */
  readonly isRequested?: boolean
  /** The usual text of a cell. The column is hidden first if all cells have it or are empty. */
  readonly defaultCell?: string
  /**
   * `middle` keeps the parts of a key or URL that differ from the other rows, and is the default
   * for a column named `key`. `end` keeps the start of a value, except on a screen where other rows
   * share that start and the value is not JSON. `wrap` keeps everything.
   */
  readonly narrowing?: 'middle' | 'end' | 'wrap' | 'none'
  /**
   * Marks a column that tsctl has chosen from the data, so that `fitFieldTable()` fits its table.
   * Fewer than half of the rows have a `sparse` one, and a flag names a `compared` one.
   */
  readonly fieldUse?: 'sparse' | 'common' | 'compared'
}

/** Marks a column that a flag has requested, so that a narrow table never hides it. */
export const requestedColumn = <Row>(column: Column<Row>): Column<Row> => ({
  ...column,
  fit: { ...column.fit, isRequested: true },
})

/** Returns a column that is printed only if a flag asks for it, or if --columns names it. */
export const columnOfFlag = <Row>(column: Column<Row>, isSet = false): Column<Row> => ({
  ...requestedColumn(column),
  isNamedOnly: !isSet,
})

/** Returns the columns that are printed without --columns. */
export const defaultColumns = <Row>(columns: readonly Column<Row>[]): readonly Column<Row>[] =>
  columns.filter(({ isNamedOnly }) => !isNamedOnly)

/** Replaces each column that comes from the data. A column that is also named keeps that place. */
export const expandColumns = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]) =>
  columns.flatMap((column) => {
    const isNamed = ({ name }: Column<Row>): boolean =>
      columns.some((it) => it.name === name && !it.expand && it.customTitle === undefined)
    return column.expand?.(rows).filter((it) => !isNamed(it)) ?? column
  })

/** Returns the values of the default columns by name, for nesting a row in another value. */
export const toRowObject = <Row>(
  columns: readonly Column<Row>[],
  row: Row,
): Record<string, Value> =>
  Object.fromEntries(defaultColumns(columns).map(({ name, value }) => [name, value(row)]))

/** A column with the escaped text of all its cells. */
export interface TextColumn {
  readonly name: string
  readonly title: string
  /** The column's own title, if `title` is a custom one. */
  readonly defaultTitle?: string
  /** The title on as many lines as a narrowed column needs. */
  readonly wrappedTitle?: string
  readonly isLeftAligned: boolean
  /** Whether the column is a field of stored values, such as `value.port`. */
  readonly isField?: boolean
  readonly fit: ColumnFit
  readonly cells: readonly string[]
  /** The indexes of the cells that `Column.comparedCell` has rendered. */
  readonly comparedIndexes?: ReadonlySet<number> | undefined
}

export const toTextColumn = (column: Column<never>, cells: readonly string[]): TextColumn => ({
  name: column.name,
  title: columnTitle(column),
  isLeftAligned: column.isLeftAligned ?? false,
  isField: column.isStoredValue === true && column.name.includes('.'),
  fit: column.fit ?? {},
  cells,
})

/** Returns the header of a column in tables, unless it has a `customTitle`. */
export const columnTitle = ({ name, title }: Pick<Column<never>, 'name' | 'title'>): string =>
  title ?? name.replace(/(?=[A-Z])/g, ' ').toUpperCase()

/** The functions with which a format renders the bytes and strings in a cell. */
export interface CellRenderer {
  /** Renders a key or other bytes. */
  bytes(bytes: Uint8Array): string
  /** Renders a stored value. The default is `bytes`. */
  storedValue?(value: Uint8Array): string
  text(text: string): string
  /** Whether the cells must fit a terminal. */
  readonly isNarrow?: boolean
  readonly isHex?: boolean
}

/** Returns the text of a cell, which may have several lines. */
export const cellText = <Row>(column: Column<Row>, row: Row, renderer: CellRenderer): string =>
  column.comparedCell?.(row, renderer) ?? renderCell(column, cellValue(column, row), renderer)

export const cellValue = <Row>(column: Column<Row>, row: Row): Value =>
  column.cell === undefined ? column.value(row) : column.cell(row)

export const renderCell = (column: Column<never>, value: Value, renderer: CellRenderer): string =>
  column.isStoredValue ? renderStoredValue(value, renderer) : renderValue(value, renderer)

/** Renders a stored value, or its decoded form. */
export const renderStoredValue = (value: Value, renderer: CellRenderer): string =>
  (value instanceof Uint8Array ? renderer.storedValue?.(value) : undefined) ??
  renderValue(value, renderer)

/** Renders any value as the text of a cell. */
export function renderValue(value: Value, renderer: CellRenderer): string {
  if (value === undefined) return ''
  if (typeof value === 'string') return renderer.text(value)
  if (value instanceof Uint8Array) return renderer.bytes(value)
  if (isList(value)) {
    // Keys may contain commas and there may be many, so each gets its own line.
    const separator = value.some((item) => item instanceof Uint8Array) ? '\n' : ', '
    return value.map((item) => renderValue(item, renderer)).join(separator)
  }
  return typeof value === 'object' ? renderer.text(formatJson(value)) : String(value)
}

const renderer = { bytes: String, text: (text: string) => text }

/** Formats a row for the simple format: the cells of the default columns, separated by commas. */
export function formatRowLine<Row>(columns: readonly Column<Row>[], row: Row): string {
  const cells = defaultColumns(columns).map((column) => cellText(column, row, renderer))
  return `${cells.join(', ')}\n`
}
