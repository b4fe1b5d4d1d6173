// change-rows.ts: how keys differ, as rows: for `diff`, and for commands that say what they would
// change. In the format simple a mark and the key, and below them how the value changes:
//
//     + app/new        ~ app/mode        - app/old
//         +1               -live             -7
//                          +test
import type { ByteText } from './byte-text.js'
import type { Column } from './column.js'
import { type Paint, paintedLine } from './ink.js'
import { shownStart } from './shown-text.js'
import type { Decode } from './value.js'
import type { ValueDiff, Versions } from './value-diff.js'

export type Mark = '+' | '-' | '~'

/** `+`: the key is new, `-`: it is gone, `~`: it has another value. */
export const markOf = ({ before, after }: Versions): Mark =>
  before === undefined ? '+' : after === undefined ? '-' : '~'

interface ChangeColumns {
  /** What each mark is called in the column `change`. */
  readonly names: Readonly<Record<Mark, string>>
  /** Whether there are columns for the values, too. */
  readonly hasValues: boolean
  readonly decode?: Decode | undefined
}

export function changeColumns({
  names,
  hasValues,
  decode,
}: ChangeColumns): readonly Column<Versions>[] {
  const keys: Column<Versions>[] = [
    { name: 'change', isLeft: true, value: (versions) => names[markOf(versions)] },
    { name: 'key', isLeft: true, value: ({ key }) => key },
  ]
  return hasValues ? [...keys, valueColumn('before', decode), valueColumn('after', decode)] : keys
}

/** Of a value in a table. */
const shownBytesMax = 60

const valueColumn = (name: 'before' | 'after', decode?: Decode): Column<Versions> => ({
  name,
  isLeft: true,
  value: ({ key, [name]: value }) => value && (decode?.(value, key) ?? value),
  cell: ({ [name]: value }) => value && shownStart(value, shownBytesMax),
})

/** The row in the format simple. */
export const writeChange =
  (diff: ValueDiff | undefined, paint: Paint) =>
  (out: ByteText, versions: Versions): void => {
    out.text(`${paintedLine(paint, markOf(versions))} `).line(versions.key)
    for (const line of diff?.(versions) ?? []) out.text(`    ${paintedLine(paint, line)}\n`)
  }
