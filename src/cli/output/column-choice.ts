// column-choice.ts: the columns that --columns names.
import { type Column, titleOf } from './column.js'
import { UnsupportedFormatError } from './result.js'

/** In the order of the names, each once; all of them when there are no names. */
export function chosenColumns<Row>(
  columns: readonly Column<Row>[],
  names: readonly string[] = [],
): readonly Column<Row>[] {
  const chosen = new Set<Column<Row>>()
  for (const name of names.filter((one) => letters(one) !== '')) {
    const column = columns.find((one) => [one.name, titleOf(one)].some((word) => same(word, name)))
    const known = columns.map((one) => one.name)
    if (column === undefined) throw UnsupportedFormatError.unknownColumn(name, known)
    chosen.add(column)
  }
  // Who asks for a column sees it, too, when it is empty.
  return chosen.size === 0 ? columns : [...chosen].map((one) => ({ ...one, isOptional: false }))
}

/** `MOD REVISION` and `mod-revision` say the same as `modRevision`. */
const same = (a: string, b: string): boolean => letters(a) === letters(b)

const letters = (name: string): string => name.replace(/[\s_-]/g, '').toLowerCase()
