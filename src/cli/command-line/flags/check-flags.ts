// This module declares the flags that select, count and check rows. `output/plan.ts` reads them.
import type { CountFlag } from '../../output/plan.js'
import type { ArgsDeclaration } from '../arguments/declaration.js'
import { ValueError, withKind } from '../arguments/flag-values.js'
import { parseColumns } from './global-flags.js'
import { parseRowCount } from './sort-flags.js'

export const allCountFlags: readonly CountFlag[] = ['count-only', 'exit-code', 'expect-count']

const addCondition = withKind('condition', (text: string, previous: readonly string[] = []) => [
  ...previous,
  text,
])

export const declareWhereFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option(
      '--where <condition>',
      'select by FIELD=TEXT, or with !=, <, <=, >, >=, in or matches; ' +
        'repeat it for several conditions',
      addCondition,
    )
    .option('--literal', 'accept a field or a text that looks like a mistake', false)
    .option('--allow-unjudged', 'only warn of the rows that cannot be judged', false)

/** The flags that check the rows. Both need all rows, so they conflict with --limit. */
export const declareCheckFlags = <Flags>(command: ArgsDeclaration<Flags>, limit = ['limit']) =>
  command
    .option(
      '--expect-count <int>',
      'exit with code 7 unless exactly this many rows match',
      parseRowCount,
    )
    .conflicts('expect-count', [...limit, 'exit-code'])
    .acceptsNoKeys('expect-count')
    .option(
      '--require <condition>',
      'exit with code 7 unless there are rows and all meet this; print those that do not',
      addCondition,
    )
    .conflicts('require', [...limit, 'exit-code', 'expect-count'])

export function declareCountFlags(
  command: ArgsDeclaration,
  { names, hasLimit }: { names: readonly CountFlag[]; hasLimit: boolean },
): void {
  if (names.includes('count-only')) {
    command.option('--count-only', 'print only the number of rows', false)
    command.conflicts('count-only', ['columns']).acceptsNoKeys('count-only')
  }
  if (names.includes('exit-code'))
    command.option('--exit-code', 'exit with code 7 if there is no row', false)
  if (names.includes('expect-count')) declareCheckFlags(command, hasLimit ? ['limit'] : [])
}

const parseGroupFields = withKind('columns', (text: string, previous?: readonly string[]) => {
  const fields = parseColumns(text, previous).filter((it) => it.trim() !== '')
  if (fields.length === 0) throw new ValueError('must name a field; is a shell variable unset?')
  return fields
})

export const declareCountBy = (command: ArgsDeclaration, others: readonly string[]) =>
  command
    .option(
      '--count-by <fields>',
      'print each combination of these fields with its number of rows: FIELD,TITLE:FIELD,...',
      parseGroupFields,
    )
    .conflicts('count-by', ['columns', 'count-only', ...others])
