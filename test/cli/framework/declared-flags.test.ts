// The tokenizer reads its flags from the commander Command that each command declares.
import { Command } from 'commander'
import { expect, test } from 'vitest'
import { etcdutlTable } from '../../../src/cli/commands/etcdutl-table.js'
import { table } from '../../../src/cli/commands/table.js'
import {
  type ArgsDeclarer,
  collectFlags,
  defaultFlagValues,
} from '../../../src/cli/framework/parse.js'
import { declareProgramFlags } from '../../../src/cli/framework/program.js'

function expectDistinctKeys(words: ArgsDeclarer): void {
  const keys = collectFlags(words).map(({ key }) => key)
  expect(keys).toEqual([...new Set(keys)])
}

test('a command is declared on a real Command', () => {
  const flags = collectFlags((command) => {
    expect(command).toBeInstanceOf(Command)
    return command.option('-s, --sort-by <string>', '', 'KEY').option('--no-password', '', false)
  })
  expect(flags).toMatchObject([
    { name: 'sort-by', short: 's', key: 'sortBy', isBoolean: false, defaultValue: 'KEY' },
    {
      name: 'no-password',
      short: undefined,
      key: 'noPassword',
      isBoolean: true,
      defaultValue: false,
    },
  ])
})

test.each([...table, ...etcdutlTable])('$name', async ({ load }) => {
  const defined = await load()
  expectDistinctKeys(defined.declareArgs)
  if (defined.kind === 'command') return
  for (const { command } of Object.values(defined.commands)) expectDistinctKeys(command.declareArgs)
})

test('the tool itself', () => {
  expectDistinctKeys(declareProgramFlags('tsctl'))
  expectDistinctKeys(declareProgramFlags('etcdutl'))
})

test('what is not given holds what commander says', () => {
  const words: ArgsDeclarer = (command) => {
    command
      .option('--dry-run', '', false)
      .option('--value <string>', '')
      .option('-l, --long', '', true)
    return command
  }
  expect(defaultFlagValues(collectFlags(words))).toEqual(words(new Command()).opts())
})

test('a value is read by the parser of its flag, or stays a text', () => {
  const more = (text: string, before: unknown) => `${before}${text}`
  const [plain, parsed] = collectFlags((command) =>
    command.option('--a <string>', '').option('--b <string>', '', more, 'x'),
  )
  expect(plain?.parse('0', undefined)).toBe('0')
  expect(parsed?.parse('0', 'y')).toBe('y0')
})
