// This module defines the errors of the flags that select, sort and group rows and their fields.
import { OperatingError } from '../../../platform/operating-error.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'

/** A condition, field or order is malformed, or cannot be applied to the rows of the command. */
export class SelectionError extends OperatingError {
  readonly code = 'unsupportedValue'
}

export class UnknownColumnError extends SelectionError {
  readonly typedName: string
  readonly advice: string
  /** The columns that lack the name: those of --columns, or those of --where and --sort-by. */
  readonly use: 'printable' | 'comparable'
  /** The columns that were searched, from which the error report may suggest a path. */
  readonly columns: readonly Column<never>[]

  constructor(
    typedName: string,
    advice: string,
    { use = 'printable', columns = [] }: Partial<Pick<UnknownColumnError, 'use' | 'columns'>> = {},
  ) {
    super(`unknown column ${quoteGoString(typedName)}; ${advice}`)
    this.typedName = typedName
    this.advice = advice
    this.use = use
    this.columns = columns
  }
}

export class NoRowsError extends SelectionError {
  constructor() {
    super('--columns does not work here, because no rows are printed')
  }
}
