// This module declares --sort-by, --order and --limit. `output/plan.ts` reads their values.
import { directions, findDirection, type SortDeclaration } from '../../output/plan.js'
import type { ArgsDeclaration } from '../arguments/declaration.js'
import { parseChoice, parseWholeNumber, ValueError, withKind } from '../arguments/flag-values.js'

/** Adds the three flags to a command, except those that it has declared itself. */
export function declareSortFlags(
  command: ArgsDeclaration,
  { ownFlags = [] }: SortDeclaration,
): void {
  if (!ownFlags.includes('sort-by')) command.option(...sortByFlag('sort the rows by this field'))
  if (!ownFlags.includes('order')) command.option(...orderFlag)
  if (!ownFlags.includes('limit')) command.option(...limitFlag)
}

const parseField = withKind('sortField', (text: string): string => {
  if (text === '') throw new ValueError('must name a field; is a shell variable unset?')
  return text
})

export const sortByFlag = (help: string) => ['--sort-by <field>', help, parseField] as const

const orderFlag = [
  '--order <direction>',
  'sort order: ascend (asc) or descend (desc)',
  withKind(directions, (text: string) => findDirection(text) ?? parseChoice(directions)(text)),
] as const

export function parseRowCount(text: string): number {
  const count = parseWholeNumber(text)
  if (count < 0) throw new ValueError('must not be negative')
  return count
}

const limitFlag = [
  '--limit <int>',
  'print only the first rows, after sorting (0 means all)',
  parseRowCount,
  0,
] as const
