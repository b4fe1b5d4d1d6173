// This module names the flag that a column needs, as `watch --columns time` needs --time.
import { type Column, columnTitle } from '../../output/columns/column.js'
import { NoRowsError, UnknownColumnError } from '../../output/result.js'
import { isPathOf, isSameName } from '../../output/selection/select-rows.js'
import { type Program, resolveCommand } from '../arguments/resolve-command.js'
import { type FieldList, listFields } from '../manual/fields.js'

/** Returns the message of `error`, with the flags that give the command the missing columns. */
export async function describeColumnError(
  error: UnknownColumnError | NoRowsError,
  argv: readonly string[],
  { registry, name }: Program,
): Promise<string> {
  const resolved = await resolveCommand(argv, registry, name)
  if (error instanceof NoRowsError) {
    const lists = await listFields(resolved, 'printable')
    const flags = formatFlags(lists.filter(({ isAdditional }) => !isAdditional))
    return flags === undefined ? error.message : `${error.message} without ${flags}`
  }
  const { typedName, advice, use } = error
  const lists = await listFields(resolved, use)
  const flags = formatFlags(lists.filter(({ columns }) => hasColumn(columns, typedName)))
  // The error for `--sort-by=-FIELD` is about the minus sign, which `isSameName` ignores.
  if (flags === undefined || typedName.startsWith('-')) return error.message
  return new UnknownColumnError(typedName, `it exists only with ${flags}; otherwise ${advice}`)
    .message
}

const hasColumn = (columns: readonly Column<never>[], name: string): boolean =>
  columns.some(
    (it) => isSameName(it.name, name) || isSameName(columnTitle(it), name) || isPathOf(it, name),
  )

/** Returns undefined if no flag helps. One of `lists` may need none, if a flag has replaced it. */
function formatFlags(lists: readonly FieldList[]): string | undefined {
  if (lists.length === 0 || lists.some(({ flags }) => flags.length === 0)) return undefined
  return lists.flatMap(({ flags }) => flags).join(' or ')
}
