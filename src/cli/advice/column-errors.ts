// This module completes the error for an unknown column. It names the flag that the column needs,
// as `history --columns who` needs --who, or the path that a name in another syntax means.

import { type Program, resolveCommand } from '../command-line/resolve-command.js'
import { type FieldList, listFields } from '../help/fields.js'
import { type Column, columnTitle } from '../output/columns/column.js'
import { hasSegments, isSameName, segmentNumberOf } from '../output/selection/field-names.js'
import { suggestField } from '../output/selection/foreign-paths.js'
import { isPathOf } from '../output/selection/select-rows.js'
import { NoRowsError, UnknownColumnError } from '../output/selection/selection-error.js'

/** Returns the message of `error`, with the flags or the path that lead to the missing column. */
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
  const { typedName, use } = error
  const lists = await listFields(resolved, use)
  const listsWith = (field: string) => lists.filter(({ columns }) => hasColumn(columns, field))
  // `previous.value` is about the column `previous`, and not a path within the column `value`.
  const firstStep = /^[\w-]+(?=\.)/.exec(typedName)?.[0] ?? ''
  const lacksPaths = listsWith(typedName).length === 0 && listsWith(firstStep).length > 0
  const flags = formatFlags(listsWith(lacksPaths ? firstStep : typedName))
  // The error for `--sort-by=-FIELD` is about the minus sign, which `isSameName` ignores.
  const isOffered = lacksPaths && hasColumn(error.columns, firstStep)
  const needsFlags = flags !== undefined && !typedName.startsWith('-') && !isOffered
  const segments = isSameName(firstStep, 'key') ? ', only segments such as key.1 and key.-1' : ''
  const pathRule = lacksPaths ? `the column ${firstStep} has no paths${segments}; ` : ''
  const condition = needsFlags ? `it exists only with ${flags}; otherwise ` : ''
  const advice = lacksPaths ? error.advice : adviseOnName(error)
  return new UnknownColumnError(typedName, pathRule + condition + advice).message
}

function adviseOnName({ typedName, advice, columns }: UnknownColumnError): string {
  const suggestion = suggestField(typedName, {
    find: (step) => columns.find(({ name }) => isSameName(name, step))?.name,
    parent: columns.find(({ fieldSource }) => fieldSource)?.name,
  })
  if (suggestion === undefined) return advice
  // Without a leading dot, the name may as well be a misspelled column.
  return /^\w/.test(typedName) ? `${advice}; for a path, ${suggestion}` : suggestion
}

const hasColumn = (columns: readonly Column<never>[], name: string): boolean =>
  columns.some(
    (it) =>
      isSameName(it.name, name) ||
      isSameName(columnTitle(it), name) ||
      isPathOf(it, name) ||
      (hasSegments(it) && segmentNumberOf(name) !== undefined),
  )

/** Returns undefined if no flag helps. One of `lists` may need none, if a flag has replaced it. */
function formatFlags(lists: readonly FieldList[]): string | undefined {
  if (lists.length === 0 || lists.some(({ flags }) => flags.length === 0)) return undefined
  return lists.flatMap(({ flags }) => flags).join(' or ')
}
