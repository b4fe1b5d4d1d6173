// This module applies --columns and --where to the columns that a command offers. Every format that
// prints rows uses it. Conditions and the fields of values need more code, which is loaded lazily
// as a `RowQuery`.
import { type Column, columnTitle, defaultColumns, type RowFilter } from '../columns/column.js'
import { type FormatSettings, UnsupportedFormatError } from '../result.js'

export interface RowSelection<Row> extends Pick<RowFilter<Row>, 'matches' | 'describeMismatch'> {
  /** The columns to print. */
  readonly columns: readonly Column<Row>[]
  readonly hasConditions: boolean
  /** Returns whether `columns` has a column or one of its fields. */
  prints(name: string): boolean
  /** Returns whether --where compares a column or one of its fields. */
  compares(name: string): boolean
  /** Returns whether a column is printed or compared. */
  uses(name: string): boolean
}

export type SelectionSettings = Pick<FormatSettings, 'columns' | 'query'>

/**
 * Selects the named columns in the order of their names, or the default columns if there are no
 * names. --where compares the `comparable` columns, and is not applied if that is `'none'`. Throws
 * `UnsupportedFormatError` for an unknown name or a malformed condition.
 */
export function selectRows<Row>(
  offered: readonly Column<Row>[],
  { columns: names = [], query }: SelectionSettings,
  comparable: readonly Column<Row>[] | 'none' = offered,
): RowSelection<Row> {
  const named = new Map<string, Column<Row>>()
  // A command that prints no rows has no columns, and ETCDCTL_COLUMNS is not meant for it.
  for (const name of offered.length === 0 ? [] : names) {
    if (normalizeName(name) === '') continue
    const column = query?.findField(offered, name) ?? findColumn(offered, name)
    // A column that was requested explicitly is shown even if it is empty.
    named.set(column.name, { ...column, isOptional: false })
  }
  const columns = named.size > 0 ? [...named.values()] : defaultColumns(offered)
  const filter = query?.createFilter(comparable) ?? noFilter
  const compares = (name: string): boolean => hasColumn(filter.columns, name)
  const prints = (name: string): boolean => hasColumn(columns, name)
  const uses = (name: string): boolean => prints(name) || compares(name)
  return { ...filter, columns, hasConditions: filter.columns.length > 0, prints, compares, uses }
}

const noFilter: RowFilter<unknown> = {
  columns: [],
  matches: () => true,
  describeMismatch: () => undefined,
}

const hasColumn = (columns: readonly Column<never>[], wanted: string): boolean =>
  columns.some(({ name }) => name === wanted || name.startsWith(`${wanted}.`))

/** Finds a column by its name or its title. Throws `UnsupportedFormatError` if there is none. */
export function findColumn<Row>(columns: readonly Column<Row>[], name: string): Column<Row> {
  const column =
    columns.find((candidate) => isSameName(candidate.name, name)) ??
    columns.find((candidate) => isSameName(columnTitle(candidate), name))
  if (column === undefined) throw UnsupportedFormatError.unknownColumn(name, validNames(columns))
  return column
}

export const validNames = (columns: readonly Column<never>[]): string[] =>
  columns.flatMap(({ name, fieldSource }) => (fieldSource ? [name, `${name}.PATH`] : name))

/**
 * Compares column names loosely, so that `MOD REVISION` and `mod-revision` both match
 * `modRevision`.
 */
export const isSameName = (a: string, b: string): boolean => normalizeName(a) === normalizeName(b)

const normalizeName = (name: string): string => name.replace(/[\s_-]/g, '').toLowerCase()
