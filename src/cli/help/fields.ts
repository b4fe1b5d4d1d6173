// This module lists the fields of a command, for its help and for the manual. A command declares
// its rows as a function of its flags, so the lists come from calling that with each boolean flag.

import { type DeclaredFlag, defaultFlagValues } from '../command-line/arguments/declaration.js'
import { loadDeclaredColumns } from '../command-line/flags/row-flags.js'
import type { ResolvedCommand } from '../command-line/resolve-command.js'
import type { Column } from '../output/columns/column.js'
import { validNames } from '../output/selection/select-rows.js'

type Columns = readonly Column<never>[]

export interface FieldList {
  /** Each entry has the flags that give the command these fields. The basic list has no entry. */
  readonly flags: readonly string[]
  /** Whether the fields come in addition to the others, and not in their place. */
  readonly isAdditional: boolean
  readonly columns: Columns
}

/** Returns the fields that --columns can print, or those that --where can compare. */
export async function listFields(
  { node, declaredFlags }: ResolvedCommand,
  use: 'printable' | 'comparable',
): Promise<FieldList[]> {
  if (node?.kind !== 'command') return []
  const columnsWith = async (flags: readonly DeclaredFlag[]): Promise<Columns> => {
    const values = Object.fromEntries(flags.map(({ key }) => [key, true]))
    const rows = await node.loadRows({ ...defaultFlagValues(declaredFlags), ...values })
    return rows === undefined ? [] : (await loadDeclaredColumns(rows))[use]
  }
  const switches = declaredFlags.filter(({ isBoolean, option }) => isBoolean && !option.hidden)

  // The recursion ends, because a flag that is already in `given` changes no column and is skipped.
  // Each level therefore adds another of the `switches`.
  async function listVariants(given: readonly DeclaredFlag[]): Promise<FieldList[]> {
    const before = await columnsWith(given)
    const lists: FieldList[] = []
    for (const flag of switches) {
      const flags = [...given, flag]
      const change = compareColumns(before, await columnsWith(flags))
      if (change.columns.length === 0) continue
      lists.push({ ...change, flags: [flags.map(({ name }) => `--${name}`).join(' ')] })
      // A second flag may extend the rows that only the first one prints, as in --dry-run --diff.
      if (!change.isAdditional) lists.push(...(await listVariants(flags)))
    }
    return lists
  }

  return mergeEqualLists([...splitBySource(await columnsWith([])), ...(await listVariants([]))])
}

function compareColumns(before: Columns, after: Columns): Omit<FieldList, 'flags'> {
  const added = after.filter(({ name }) => !before.some((it) => it.name === name))
  const isAdditional = before.length > 0 && after.length === before.length + added.length
  return { isAdditional, columns: isAdditional ? added : after }
}

const splitBySource = (columns: Columns): FieldList[] =>
  [...new Set(columns.map(({ onlyFrom }) => onlyFrom))].map((source) => ({
    flags: source === undefined ? [] : [`--from ${source}`],
    isAdditional: source !== undefined,
    columns: columns.filter(({ onlyFrom }) => onlyFrom === source),
  }))

function mergeEqualLists(lists: readonly FieldList[]): FieldList[] {
  const merged = new Map<string, FieldList>()
  for (const list of lists) {
    const key = `${list.isAdditional} ${validNames(list.columns)}`
    merged.set(key, { ...list, flags: [...(merged.get(key)?.flags ?? []), ...list.flags] })
  }
  return [...merged.values()]
}

/** Returns a line such as `with --long, also: keys [size]`. `quote` marks flags and names. */
export function formatFieldList(
  { flags, isAdditional, columns }: FieldList,
  quote: (text: string) => string = String,
): string {
  const defaults = columns.filter(({ isNamedOnly }) => !isNamedOnly).map(({ name }) => name)
  const others = validNames(columns).filter((name) => !defaults.includes(name))
  const bracketed = others.length === 0 ? [] : [`[${others.map(quote).join(' ')}]`]
  const names = [...defaults.map(quote), ...bracketed].join(' ')
  if (flags.length === 0) return names
  return `with ${flags.map(quote).join(' or ')}${isAdditional ? ', also' : ''}: ${names}`
}
