// This module defines how a command declares its rows, and loads their columns.
import type { Column } from '../../output/columns/column.js'
import type { RowResultKind } from '../../output/columns/result-columns.js'
import type { DeclaredColumns } from '../../output/plan.js'

/**
 * The rows that a command prints, as far as its flags tell: those of a kind of `Result`, or those
 * with the given columns. --columns and --where are checked against them, and completed from them.
 */
export type DeclaredRows = (
  | { readonly kind: RowResultKind; readonly isDisarmed?: boolean }
  | { readonly columns: readonly Column<never>[] }
) & {
  /** The columns that --where may compare, if they are not those that are printed. */
  readonly comparable?: readonly Column<never>[]
  /** Whether the simple format is a text, from which --where cannot remove rows. */
  readonly isSimpleText?: boolean
  /** Whether -w json prints a document, and not an array of the declared columns. */
  readonly hasJsonDocument?: boolean
  /** See `DeclaredColumns` for these two. */
  readonly followsChanges?: boolean
  readonly isCheck?: boolean
}

export async function loadDeclaredColumns(rows: DeclaredRows): Promise<DeclaredColumns> {
  if ('columns' in rows) {
    const { columns: printable, comparable = printable } = rows
    const isJsonArray = !rows.hasJsonDocument && !rows.followsChanges
    return { ...rows, printable, comparable, isJsonArray }
  }
  const { resultColumns, printsAllColumns } = await import('../../output/columns/result-columns.js')
  const printable = resultColumns(rows.kind)
  return { comparable: printable, ...rows, printable, printsAllColumns: printsAllColumns(rows) }
}
