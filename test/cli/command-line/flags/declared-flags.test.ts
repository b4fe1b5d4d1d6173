// These tests check how the argument parser reads its flags from the commander `Command` that each
// command declares.
import { Command } from 'commander'
import { expect, test } from 'vitest'
import {
  type ArgsDeclarer,
  defaultFlagValues,
} from '../../../../src/cli/command-line/arguments/declaration.js'
import { declareProgramFlags } from '../../../../src/cli/command-line/flags/program-flags.js'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'
import { etcdutlRegistry } from '../../../../src/cli/commands/etcdutl-registry.js'
import { registry } from '../../../../src/cli/commands/registry.js'

function expectDistinctKeys(declareFlags: ArgsDeclarer): void {
  const keys = collectFlags(declareFlags).map(({ key }) => key)
  expect(keys).toEqual([...new Set(keys)])
}

test('reads flags that are declared on a real commander Command', () => {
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

test.each([...registry, ...etcdutlRegistry])(
  'the flags of $name have distinct keys',
  async ({ load }) => {
    const definition = await load()
    expectDistinctKeys(definition.declareArgs)
    if (definition.kind === 'command') return
    for (const { command } of Object.values(definition.commands))
      expectDistinctKeys(command.declareArgs)
  },
)

test('the top-level flags have distinct keys', () => {
  expectDistinctKeys(declareProgramFlags('tsctl'))
  expectDistinctKeys(declareProgramFlags('etcdutl'))
})

test('flags that are not given have the same defaults as in commander', () => {
  const declareFlags: ArgsDeclarer = (command) => {
    command
      .option('--dry-run', '', false)
      .option('--value <string>', '')
      .option('-l, --long', '', true)
    return command
  }
  expect(defaultFlagValues(collectFlags(declareFlags))).toEqual(declareFlags(new Command()).opts())
})

test('parses a value with the parser of its flag, or keeps it as a string', () => {
  const append = (text: string, before: unknown) => `${before}${text}`
  const [stringFlag, parsedFlag] = collectFlags((command) =>
    command.option('--a <string>', '').option('--b <string>', '', append, 'x'),
  )
  expect(stringFlag?.parse('0', undefined)).toBe('0')
  expect(parsedFlag?.parse('0', 'y')).toBe('y0')
})
