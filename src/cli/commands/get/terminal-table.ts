// This module adapts the columns of `get -w table` to a person at a terminal, and derives the
// table's hint from the values that it shows.

import { classifyValue } from '../../../data/values/value-kind.js'
import { RangeRequest_SortTarget as SortTarget } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../framework/command.js'
import { type Column, requestedColumn } from '../../output/columns/column.js'
import type { KeyValueRow } from '../../output/columns/key-value-columns.js'
import { readValue } from '../../output/selection/ordered-value.js'
import { FieldReader } from '../../output/selection/value-fields.js'
import type { Request } from './read.js'

type KeyColumn = Column<KeyValueRow>

/** Returns the columns to print, and a function to call after the table. */
export function adaptToTerminal(
  ctx: CommandContext,
  columns: readonly KeyColumn[],
  { keys_only, sort_target }: Request,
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
    columns: mayShowFields ? withFieldsOfObjects(adapted) : adapted,
    printHint() {
      const kind = ['number', 'duration', 'size'].find((it) => kinds.has(it) && kinds.size === 1)
      if (kind !== undefined && ctx.audience.gets('hint'))
        ctx.hint(`\`--sort-by value\` compares bytes; \`--sort-by value,key\` compares ${kind}s`)
    },
  }
}

/** If the values `areRecords()`, their fields replace the value and the revisions. */
function withFieldsOfObjects(columns: readonly KeyColumn[]): readonly KeyColumn[] {
  const fields = new FieldReader(parseJson).findColumn(columns, 'value.*', { expandsStar: true })
  let hasRecords: boolean | undefined
  return columns.map((column) => ({
    ...column,
    expand(rows) {
      hasRecords ??= areRecords(rows)
      if (!hasRecords || column.name === 'key') return [column]
      if (column.name === 'value') return fields?.expand?.(rows) ?? []
      const isShown = column.name === 'lease' && rows.some(({ lease }) => lease !== 0n)
      return isShown ? [requestedColumn(column)] : []
    },
  }))
}

function parseJson(value: Uint8Array) {
  const classified = classifyValue(value)
  return classified.kind === 'json' ? classified.json : undefined
}

/** More columns than this hardly fit a screen. */
const fieldCountMax = 12

/** Returns whether all values are JSON objects with a shared field, and with few fields in all. */
function areRecords(rows: readonly KeyValueRow[]): boolean {
  const counts = new Map<string, number>()
  for (const { value } of rows) {
    const json = parseJson(value)
    if (json?.type !== 'object') return false
    const members = json.children()
    // The top-level fields of a Kubernetes object, such as `spec`, say nothing in a cell.
    if (['apiVersion', 'kind', 'metadata'].every((name) => members.has(name))) return false
    for (const name of members.keys()) counts.set(name, (counts.get(name) ?? 0) + 1)
    if (counts.size > fieldCountMax) return false
  }
  return [...counts.values()].includes(rows.length)
}
