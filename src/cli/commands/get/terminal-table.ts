// This module adapts the columns of `get -w table` to a person at a terminal, and derives the
// table's hint from the values that it shows.

import { classifyValue } from '../../../data/values/value-kind.js'
import { RangeRequest_SortTarget as SortTarget } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import {
  type Column,
  cellValue,
  defaultColumns,
  requestedColumn,
} from '../../output/columns/column.js'
import type { KeyValueRow } from '../../output/columns/key-value-columns.js'
import { readValue } from '../../output/selection/ordered-value.js'
import { FieldReader } from '../../output/selection/value-fields.js'
import { displayText } from '../../output/text/display-text.js'
import type { Request } from './read.js'

type KeyColumn = Column<KeyValueRow>

interface TableRequest extends Pick<Request, 'keys_only' | 'sort_target'> {
  /** Returns whether --sort-by or a condition names a column. It is called after the last row. */
  isCompared(name: string): boolean
}

/** Returns the columns to print, and a function to call after the table. */
export function adaptToTerminal(
  ctx: CommandContext,
  columns: readonly KeyColumn[],
  { keys_only, sort_target, isCompared }: TableRequest,
): { columns: readonly KeyColumn[]; printHint?(): void } {
  /** The kinds of the values, if they are sorted by their bytes. */
  const kinds = new Set<string | undefined>()

  const observeValues = (column: KeyColumn): KeyColumn => ({
    ...column,
    cell(row) {
      if (sort_target === SortTarget.VALUE) kinds.add(readValue(row.value, column)?.kind)
      return column.value(row)
    },
  })

  const adapted = columns.map((column) => {
    if (column.name !== 'value') return column
    return keys_only ? { ...column, isNamedOnly: true } : observeValues(column)
  })
  const mayShowFields = !keys_only && !ctx.globals.hex && ctx.out.plan.columns.length === 0
  return {
    columns: mayShowFields ? withFieldsOfObjects(adapted, isCompared) : adapted,
    printHint() {
      const kind = ['number', 'duration', 'size'].find((it) => kinds.has(it) && kinds.size === 1)
      if (kind !== undefined && ctx.audience.gets('hint'))
        ctx.hint(`\`--sort-by value\` compares bytes; \`--sort-by value,key\` compares ${kind}s`)
    },
  }
}

/** If most values are JSON objects, their fields replace the value and the revisions. */
function withFieldsOfObjects(
  columns: readonly KeyColumn[],
  isCompared: TableRequest['isCompared'],
): readonly KeyColumn[] {
  const fields = new FieldReader({ decode: parseJson }).findColumn(columns, 'value.*', {
    expandsStar: true,
  })

  const named = (name: string) => columns.filter((column) => column.name === name)

  function chooseColumns(rows: readonly KeyValueRow[]): readonly KeyColumn[] {
    const { records, fieldCounts } = findRecords(rows)
    if (records.size * 2 <= rows.length || fieldCounts.length === 0) return defaultColumns(columns)
    function withUse(column: KeyColumn, rowCount = 0): KeyColumn {
      const isSparse = rowCount * 2 < rows.length
      const fieldUse = isCompared(column.name) ? 'compared' : isSparse ? 'sparse' : 'common'
      return requestedColumn({ ...column, fit: { ...column.fit, fieldUse } })
    }
    const fieldColumns = (fields?.expand?.([...records]) ?? []).map((column, index) => {
      const title = displayText(Buffer.from(column.name.slice('value'.length)))
      return withUse({ ...onlyFor(column, (row) => records.has(row)), title }, fieldCounts[index])
    })
    const leaseCount = rows.filter(({ lease }) => lease !== 0n).length
    const otherValues = named('value').map(
      (column): KeyColumn => ({
        ...onlyFor(column, (row) => !records.has(row)),
        fit: { ...column.fit, fieldUse: 'common' },
      }),
    )
    return [
      ...named('key'),
      ...fieldColumns,
      ...(leaseCount > 0 ? named('lease').map((column) => withUse(column, leaseCount)) : []),
      ...(records.size < rows.length ? otherValues : []),
    ]
  }

  // The first column stands for all, because the rows also decide their order.
  return columns.map((column, index) => ({
    ...column,
    expand: index === 0 ? chooseColumns : () => [],
  }))
}

/** Returns a column that is empty in the other rows. */
const onlyFor = (column: KeyColumn, isShown: (row: KeyValueRow) => boolean): KeyColumn => ({
  ...column,
  value: (row) => (isShown(row) ? column.value(row) : undefined),
  cell: (row) => (isShown(row) ? cellValue(column, row) : undefined),
})

function parseJson(value: Uint8Array) {
  const classified = classifyValue(value)
  return classified.kind === 'json' ? classified.json : undefined
}

/** More columns than this hardly fit a screen. */
const fieldCountMax = 12

/**
 * Returns the rows that are JSON objects, and how many of them have each field, in the order in
 * which the fields first appear. Both are empty if there are too many fields.
 */
function findRecords(rows: readonly KeyValueRow[]) {
  const records = new Set<KeyValueRow>()
  const counts = new Map<string, number>()
  for (const row of rows) {
    const json = parseJson(row.value)
    if (json?.type !== 'object') continue
    const members = json.children()
    // The top-level fields of a Kubernetes object, such as `spec`, say nothing in a cell.
    if (['apiVersion', 'kind', 'metadata'].every((name) => members.has(name))) continue
    records.add(row)
    for (const name of members.keys()) counts.set(name, (counts.get(name) ?? 0) + 1)
    if (counts.size > fieldCountMax) return { records: new Set<KeyValueRow>(), fieldCounts: [] }
  }
  return { records, fieldCounts: [...counts.values()] }
}
