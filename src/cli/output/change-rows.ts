// change-rows.ts: how keys differ, as rows: for `diff`, and for commands that say what they would
// change. In the format simple a mark and the key, and below them how the value changes:
//
//     + app/new        ~ app/mode        - app/old
//         +1               -live             -7
//                          +test

import { type Paint, paintDiffLine } from './colors.js'
import type { Column } from './column.js'
import { previewText } from './display-text.js'
import type { OutputBuffer } from './output-buffer.js'
import type { Decode } from './value.js'
import type { ValueChange, ValueDiff } from './value-diff.js'

export type ChangeMark = '+' | '-' | '~'

/** `+`: the key is new, `-`: it is gone, `~`: it has another value. */
export const changeMark = ({ before, after }: ValueChange): ChangeMark =>
  before === undefined ? '+' : after === undefined ? '-' : '~'

interface ChangeColumnOptions {
  /** What each mark is called in the column `change`. */
  readonly names: Readonly<Record<ChangeMark, string>>
  /** Whether there are columns for the values, too. */
  readonly hasValues: boolean
  readonly decode?: Decode | undefined
}

export function changeColumns({
  names,
  hasValues,
  decode,
}: ChangeColumnOptions): readonly Column<ValueChange>[] {
  const keyColumns: Column<ValueChange>[] = [
    { name: 'change', isLeftAligned: true, value: (change) => names[changeMark(change)] },
    { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  ]
  return hasValues
    ? [...keyColumns, valueColumn('before', decode), valueColumn('after', decode)]
    : keyColumns
}

/** Of a value in a table. */
const maxPreviewBytes = 60

const valueColumn = (name: 'before' | 'after', decode?: Decode): Column<ValueChange> => ({
  name,
  isLeftAligned: true,
  value: ({ key, [name]: value }) => value && (decode?.(value, key) ?? value),
  cell: ({ [name]: value }) => value && previewText(value, maxPreviewBytes),
})

/** The row in the format simple. */
export const newChangeWriter =
  (diff: ValueDiff | undefined, paint: Paint) =>
  (out: OutputBuffer, change: ValueChange): void => {
    out.text(`${paintDiffLine(paint, changeMark(change))} `).line(change.key)
    for (const line of diff?.(change) ?? []) out.text(`    ${paintDiffLine(paint, line)}\n`)
  }
