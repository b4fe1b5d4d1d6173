// This module formats changes to keys as rows, for `diff` and for commands that preview their
// changes. The simple format prints a mark and the key, optionally followed by a diff of the value:
//
//     added key        changed key       deleted key
//     + app/new        ~ app/mode        - app/old
//         +1               -live             -7
//                          +test

import type { Column } from '../columns/column.js'
import { type Decode, formatJson } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import { diffLineSpan } from '../text/colors.js'
import { hexText } from '../text/display-text.js'
import { displayValue, previewValue } from '../text/value-text.js'
import { previewBytes, type ValueChange, type ValueComparer } from './value-change.js'

export type ChangeMark = '+' | '-' | '~'

/** Returns `+` for an added key, `-` for a deleted key and `~` for a key whose value changed. */
export const changeMark = ({ before, after }: ValueChange): ChangeMark =>
  before === undefined ? '+' : after === undefined ? '-' : '~'

/** What a report in Markdown says in place of an empty table of changes. */
export const noChanges = { emptyReport: 'Nothing changes.' }

interface ChangeColumnOptions {
  /** The text for each mark in the `change` column. */
  readonly names: Readonly<Record<ChangeMark, string>>
  /** Without it, the `before` and `after` columns are left out. */
  readonly comparer: ValueComparer | undefined
  readonly decode?: Decode | undefined
}

/** Returns the columns `change` and `key`, and optionally `before` and `after`. */
export function changeColumns({
  names,
  comparer,
  decode,
}: ChangeColumnOptions): readonly Column<ValueChange>[] {
  const keyColumns: Column<ValueChange>[] = [
    {
      name: 'change',
      kind: { words: Object.values(names) },
      isLeftAligned: true,
      value: (change) => names[changeMark(change)],
    },
    { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  ]
  if (comparer === undefined) return keyColumns
  const valueColumn = (side: 'before' | 'after'): Column<ValueChange> => ({
    name: side,
    isLeftAligned: true,
    fit: { narrowing: 'end' },
    value: ({ key, [side]: value }) => value && (decode?.(value, key) ?? value),
    isCellPartial: true,
    cell({ key, [side]: value }) {
      const decoded = value && decode?.(value, key)
      if (decoded === undefined) return value && previewValue(value, previewBytes)
      const text = typeof decoded === 'string' ? decoded : formatJson(decoded)
      return previewValue(Buffer.from(text), previewBytes)
    },
    comparedCell(change, renderer) {
      const display = renderer.isHex ? hexText : displayValue
      const whole = (value: Uint8Array): string => renderer.text(display(value))
      const value = change[side]
      if (renderer.isHex && value && changeMark(change) !== '~') {
        const start = hexText(value.subarray(0, previewBytes))
        return renderer.text(value.length > previewBytes ? `${start}…` : start)
      }
      return comparer.cell(change, { side, maxBytes: previewBytes, renderer, whole })
    },
  })
  return [...keyColumns, valueColumn('before'), valueColumn('after')]
}

/** Returns a function that writes a change in the simple format. */
export const createChangeWriter =
  (comparer: ValueComparer | undefined) =>
  (out: OutputBuffer, change: ValueChange): void => {
    out.styled([diffLineSpan(changeMark(change)), ' ']).line(change.key)
    writeDiff(out, comparer?.lines(change) ?? [])
  }

/** Writes the lines of a diff below the line of their key. */
export function writeDiff(out: OutputBuffer, lines: readonly string[]): void {
  for (const line of lines) out.styled(['    ', diffLineSpan(line), '\n'])
}
