// This module implements --count-by, which replaces rows with one for each distinct combination of
// some fields. It holds only those combinations.
import { JsonText } from '../../../data/values/json-text.js'
import { type Column, countKind } from '../columns/column.js'
import type { RowQuery, UnjudgedRows } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { findTitleProblem } from './column-titles.js'
import { fieldText, isEmptyField } from './field-text.js'
import { keyReaderOf, type SelectionSettings, selectRows } from './select-rows.js'
import { SelectionError } from './selection-error.js'
import { RowSorter } from './sort-rows.js'

export interface RowGroup {
  /** Each of these has one item for each field. */
  readonly values: readonly Value[]
  readonly cells: readonly Value[]
  count: number
}

export const groupColumns = (fields: readonly Column<never>[]): readonly Column<RowGroup>[] => [
  ...fields.map(
    ({ name, title, customTitle, isLeftAligned, isStoredValue, kind, fit }, index) =>
      ({
        ...{ name, title, customTitle, isLeftAligned, isStoredValue, kind },
        fit: { narrowing: fit?.narrowing },
        value: ({ values }) => values[index],
        cell: ({ cells }) => cells[index],
      }) as Column<RowGroup>,
  ),
  { name: 'count', kind: countKind, value: ({ count }) => count },
]

/** Throws for a title or an order that the groups cannot have. */
export function checkGroups(fields: readonly Column<never>[], { sort }: SelectionSettings): void {
  const problem = findTitleProblem(selectRows(groupColumns(fields), { sort }).columns)
  if (problem !== undefined) throw new SelectionError(problem)
}

export class RowGrouper<Row> {
  readonly #fields: readonly Column<Row>[]
  readonly #query: RowQuery | undefined
  readonly #keyOf: (row: Row) => Uint8Array | undefined
  readonly #groups = new Map<string, RowGroup>()
  #firstUnjudged: Omit<UnjudgedRows, 'count'> | undefined
  #unjudgedCount = 0

  constructor(
    fields: readonly Column<Row>[],
    { offered, query }: { offered: readonly Column<Row>[]; query: RowQuery | undefined },
  ) {
    this.#fields = fields.map((field) => query?.observeEncryption(field) ?? field)
    this.#query = query
    this.#keyOf = keyReaderOf(offered)
  }

  add(row: Row): void {
    let id = ''
    for (const field of this.#fields) {
      const reason = field.describeUnreadable?.(row)
      if (reason !== undefined) {
        this.#firstUnjudged ??= { key: this.#keyOf(row), reason }
        this.#unjudgedCount++
        return
      }
      const value = field.value(row)
      const text = value === null ? '' : fieldText(value)
      id += `${text.length}:${typeof text === 'string' ? text : text.toString('latin1')}`
    }
    const group = this.#groups.get(id)
    if (group !== undefined) group.count++
    else this.#groups.set(structuredClone(id), this.#createGroup(row))
  }

  /** Returns the groups, the most frequent first, and equally frequent ones in sorted order. */
  finish(): RowGroup[] {
    const counts = { count: this.#unjudgedCount, areOthersJudged: this.#groups.size > 0 }
    if (this.#firstUnjudged) this.#query?.addUnjudged({ ...this.#firstUnjudged, ...counts })
    const columns = groupColumns(this.#fields).slice(0, -1)
    const sorter = new RowSorter({ columns, isDescending: false }, { limit: 0 })
    sorter.addBatch(this.#groups.values(), () => true)
    return sorter.finish().sort((a, b) => b.count - a.count)
  }

  #createGroup(row: Row): RowGroup {
    const values = this.#fields.map((field) => copyValue(field.value(row)))
    const cells = this.#fields.map(({ cell }, index) =>
      cell && values[index] !== undefined ? copyValue(cell(row)) : values[index],
    )
    return { values, cells, count: 1 }
  }
}

/** A substring keeps its whole document in memory, and a source reuses its buffers. */
function copyValue(value: Value): Value {
  if (isEmptyField(value)) return undefined
  if (value instanceof JsonText) return new JsonText(structuredClone(value.text))
  if (value instanceof Uint8Array) return Buffer.from(value)
  return typeof value === 'string' ? structuredClone(value) : value
}
