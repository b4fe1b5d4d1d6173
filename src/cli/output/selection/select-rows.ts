// This module applies --columns, --where and --sort-by to the columns that a command offers. Every
// format that prints rows uses it. Conditions and the fields of values need more code, which is
// loaded lazily as a `RowQuery`.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { type Column, columnTitle, defaultColumns } from '../columns/column.js'
import type { RowFilter, RowQuery, UnjudgedRows } from '../columns/query-types.js'
import type { FormatSettings } from '../result.js'
import { findTitleProblem, splitTitle } from './column-titles.js'
import {
  hasSegments,
  isSameName,
  normalizeName,
  segmentNumberOf,
  splitFieldName,
} from './field-names.js'
import { SelectionError, UnknownColumnError } from './selection-error.js'

export interface RowOrder<Row> {
  /** Each field orders the rows that the fields before it leave equal. */
  readonly columns: readonly Column<Row>[]
  readonly isDescending: boolean
  /** They order the rows that `columns` leave equal, and always ascend. */
  readonly tieBreakers?: readonly Column<Row>[]
  keyOf?(row: Row): Uint8Array | undefined
  /** Receives the rows of another kind than the others. `isCut` is whether --limit dropped rows. */
  onMixedKinds?(rows: UnjudgedRows, options: { isCut: boolean }): void
}

export interface RowSelection<Row> extends Omit<RowFilter<Row>, 'columns'> {
  /** The columns to print. */
  readonly columns: readonly Column<Row>[]
  readonly hasConditions: boolean
  /** It is undefined unless --sort-by names a field. */
  readonly order: RowOrder<Row> | undefined
  /** Returns whether `columns` has a column or one of its fields. */
  prints(name: string): boolean
  /** Returns whether a condition or --sort-by compares a column or one of its fields. */
  compares(name: string): boolean
  /** Returns whether a column is printed or compared. */
  uses(name: string): boolean
}

export type SelectionSettings = Pick<
  FormatSettings,
  'columns' | 'query' | 'sort' | 'onNotice' | 'isGrouped'
>

/**
 * Selects the named columns in the order of their names, or the default columns if there are no
 * names. --where compares the `comparable` columns, and is not applied if that is `'none'`. Throws
 * `SelectionError` for an unknown name, an invalid title or a malformed condition.
 */
export function selectRows<Row>(
  offered: readonly Column<Row>[],
  settings: SelectionSettings,
  comparable: readonly Column<Row>[] | 'none' = offered,
): RowSelection<Row> {
  const { columns: names = [], query, isGrouped } = settings
  // With --count-by, the order is that of the groups.
  const sort = isGrouped ? undefined : settings.sort
  // A command that prints no rows has no columns, and ETCDCTL_COLUMNS is not meant for it.
  const named = offered.length === 0 ? [] : findNamedColumns(offered, names, query)
  const columns = named.length > 0 ? named : defaultColumns(offered)
  const filter = explainingTitles(columns, () => query?.createFilter(comparable)) ?? noFilter
  const sortable = comparable === 'none' ? offered : comparable
  const sorted = sort && explainingTitles(columns, () => findSortColumns(sortable, sort, query))
  const order = sort && sorted && { ...sort, columns: sorted, ...observeKinds(sortable, settings) }
  const compared = [...filter.columns, ...(sorted ?? [])]
  const compares = (name: string): boolean => hasColumn(compared, name)
  const prints = (name: string): boolean => hasColumn(columns, name)
  const uses = (name: string): boolean => prints(name) || compares(name)
  const hasConditions = filter.columns.length > 0
  return { ...filter, columns, hasConditions, order, prints, compares, uses }
}

/** Returns a function that copies the key of a row for a message, if the rows have keys. */
export function keyReaderOf<Row>(columns: readonly Column<Row>[]) {
  const column = columns.find(({ name }) => name === 'key')
  return (row: Row): Uint8Array | undefined => {
    const key = column?.value(row)
    return key instanceof Uint8Array ? Buffer.from(key) : undefined
  }
}

/** An order that is printed whole shows its kinds, but the reader cannot see a dropped row. */
const observeKinds = <Row>(
  columns: readonly Column<Row>[],
  { query, onNotice }: SelectionSettings,
): Pick<RowOrder<Row>, 'keyOf' | 'onMixedKinds'> => ({
  keyOf: keyReaderOf(columns),
  onMixedKinds(rows, { isCut }) {
    if (isCut) return query?.addUnjudged(rows)
    onNotice?.({
      kind: 'warning',
      text: `each kind of value is sorted apart: a row ${rows.reason}`,
    })
  },
})

function findSortColumns<Row>(
  columns: readonly Column<Row>[],
  { field, words }: NonNullable<FormatSettings['sort']>,
  query: RowQuery | undefined,
): readonly Column<Row>[] {
  const isPath = (name: string): boolean => columns.some((column) => isPathOf(column, name))
  const isField = (name: string): boolean =>
    isPath(name) || (segmentNumberOf(name) ?? lookUp(columns, name)) !== undefined
  const parts = field.split(',')
  // A name in a path may contain a comma, as in `value.a,b`.
  const names = isPath(field) && !parts.every(isField) ? [field] : parts
  return names.map((name) => {
    // Both would pass for a name, and silently give another order.
    const hasMinus = /^\s*-/.test(name)
    if (hasMinus || (!query?.isLiteral && /[: ](?:a|de)sc(?:end(?:ing)?)?$/i.test(name))) {
      const problem = hasMinus ? 'remove the minus sign' : 'remove the direction'
      const advice = `${problem}, and add --order descend, which applies to every field`
      throw new UnknownColumnError(name, advice)
    }
    try {
      return query?.findField(columns, name) ?? findColumn(columns, name)
    } catch (error) {
      // The parts of a list are never words.
      if (!(error instanceof UnknownColumnError) || words.length === 0 || names.length > 1)
        throw error
      const advice = `${error.advice}; --sort-by also takes ${words.join(', ')}`
      throw new UnknownColumnError(error.typedName, advice, { columns })
    }
  })
}

/** A field is printed once without a title, and once more for each of its titles. */
function findNamedColumns<Row>(
  offered: readonly Column<Row>[],
  items: readonly string[],
  query: RowQuery | undefined,
): readonly Column<Row>[] {
  const columns: Column<Row>[] = []
  for (const item of items) {
    if (normalizeName(item) === '') continue
    // In a path such as `value.a:b`, the colon is part of a name.
    const isPath = offered.some((column) => isPathOf(column, item))
    const { title, field } = isPath ? { field: item } : splitTitle(item)
    if (normalizeName(field) === '')
      throw new SelectionError(`${quoteGoString(item)} has no field; write TITLE:FIELD`)
    const found =
      query?.findField(offered, field, { expandsStar: true }) ?? findColumn(offered, field)
    if (found.expand && title !== undefined)
      throw new SelectionError(`${found.name} is many columns, so it takes no title`)
    // A column that was requested explicitly is shown even if it is empty.
    const column = { ...found, isOptional: false }
    if (title !== undefined) columns.push({ ...column, customTitle: title })
    else if (!columns.some((it) => it.name === column.name && it.customTitle === undefined))
      columns.push(column)
  }
  const problem = findTitleProblem(columns)
  if (problem !== undefined) throw new SelectionError(problem)
  return columns
}

/** Returns whether a name has the form `COLUMN.PATH` or `.PATH`, for a column that has fields. */
export const isPathOf = ({ name, fieldSource }: Column<never>, typedName: string): boolean =>
  fieldSource !== undefined && isSameName(name, splitFieldName(typedName)?.column ?? '')

/**
 * Calls `resolve`, which looks up the field of a flag such as --where. If it fails on the title of
 * a printed column, the error names the field of that column.
 */
function explainingTitles<T>(printed: readonly Column<never>[], resolve: () => T): T {
  try {
    return resolve()
  } catch (error) {
    if (!(error instanceof UnknownColumnError)) throw error
    const { typedName, columns } = error
    const use = 'comparable'
    const titled = printed.find(
      ({ customTitle }) => customTitle && isSameName(customTitle, typedName),
    )
    if (titled === undefined)
      throw new UnknownColumnError(typedName, error.advice, { use, columns })
    const advice = `that is a title, and other flags take the field, which is ${titled.name}`
    throw new UnknownColumnError(typedName, advice, { use })
  }
}

const noFilter: RowFilter<unknown> = {
  columns: [],
  hasComparison: () => false,
  matches: () => true,
  judge: () => true,
  describeMismatch: () => '',
}

const hasColumn = (columns: readonly Column<never>[], wanted: string): boolean =>
  columns.some(({ name }) => name === wanted || name.startsWith(`${wanted}.`))

const lookUp = <Row>(columns: readonly Column<Row>[], name: string): Column<Row> | undefined =>
  columns.find((candidate) => candidate.name === name) ??
  columns.find((candidate) => isSameName(candidate.name, name)) ??
  columns.find((candidate) => isSameName(columnTitle(candidate), name))

/** Finds a column by its name or its title. Throws `UnknownColumnError` if there is none. */
export function findColumn<Row>(columns: readonly Column<Row>[], name: string): Column<Row> {
  const column = lookUp(columns, name)
  if (column !== undefined) return column
  throw new UnknownColumnError(name, `use one of: ${validNames(columns).join(', ')}`, { columns })
}

export const validNames = (columns: readonly Column<never>[]): string[] =>
  columns.flatMap((column) => [
    column.name,
    ...(column.fieldSource ? [`${column.name}.PATH`] : []),
    ...(hasSegments(column) ? ['key.N'] : []),
  ])
