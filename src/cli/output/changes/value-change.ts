// This module defines a change of a value, and the ways in which it is shown.
import type { CellRenderer } from '../columns/column.js'

/**
 * A key with its value before and after a change. `before` is undefined if the key was created, and
 * `after` if it was deleted.
 */
export interface ValueChange {
  key: Uint8Array
  before: Uint8Array | undefined
  after: Uint8Array | undefined
}

/** Shows a change in three lengths. All text is escaped for display in a terminal. */
export interface ValueComparer {
  /** Returns the lines of a diff, without newlines. */
  lines(change: ValueChange): readonly string[]
  /**
   * Returns the cell for one side of a change, or undefined without a pair of different values.
   * It has the whole value if both have at most `maxBytes`, and otherwise the parts that differ.
   */
  cell(change: ValueChange, options: CellOptions): string | undefined
  /** Like `cell`, for one line of about `maxWidth` columns that has both sides. */
  summary(change: ValueChange, maxWidth: number): string | undefined
}

export interface CellOptions {
  readonly side: 'before' | 'after'
  readonly maxBytes: number
  readonly renderer: CellRenderer
  /** Returns the cell of a value that is not shortened. */
  whole(value: Uint8Array): string
}

/** The number of bytes of a value that a cell or a row shows if space is limited. */
export const previewBytes = 60
