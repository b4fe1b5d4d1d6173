// column-choice.ts: the columns that --columns names.
import { type Column, columnTitle } from './column.js'
import { UnsupportedFormatError } from './result.js'

/** In the order of the names, each once; all of them when there are no names. */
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
  // Who asks for a column sees it, too, when it is empty.
  return selected.size === 0
    ? columns
    : [...selected].map((candidate) => ({ ...candidate, isOptional: false }))
}

/** `MOD REVISION` and `mod-revision` say the same as `modRevision`. */
const isSameName = (a: string, b: string): boolean => normalizeName(a) === normalizeName(b)

const normalizeName = (name: string): string => name.replace(/[\s_-]/g, '').toLowerCase()
