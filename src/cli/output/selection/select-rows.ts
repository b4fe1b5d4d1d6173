// This module selects the columns that the --columns flag names.
import { type Column, columnTitle } from './column.js'
import { UnsupportedFormatError } from './result.js'

/**
 * Returns the named columns in the order of `names`, without duplicates, or all columns if there
 * are no names. Throws `UnsupportedFormatError` for an unknown name.
 */
export function selectColumns<Row>(
  columns: readonly Column<Row>[],
  names: readonly string[] = [],
): readonly Column<Row>[] {
  const selected = new Set<Column<Row>>()
  for (const name of names.filter((candidate) => normalizeName(candidate) !== '')) {
    const column = columns.find((candidate) =>
      [candidate.name, columnTitle(candidate)].some((label) => isSameName(label, name)),
    )
    const knownNames = columns.map((candidate) => candidate.name)
    if (column === undefined) throw UnsupportedFormatError.unknownColumn(name, knownNames)
    selected.add(column)
  }
  // A column that was requested explicitly is shown even if it is empty.
  return selected.size === 0
    ? columns
    : [...selected].map((candidate) => ({ ...candidate, isOptional: false }))
}

/**
 * Compares column names loosely, so that `MOD REVISION` and `mod-revision` both match
 * `modRevision`.
 */
const isSameName = (a: string, b: string): boolean => normalizeName(a) === normalizeName(b)

const normalizeName = (name: string): string => name.replace(/[\s_-]/g, '').toLowerCase()
