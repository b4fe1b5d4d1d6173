// This test checks that the manual pages and the commands correspond one to one. The documentation
// tests check the content of the pages, together with docs/reference/commands.md.
import { expect, test } from 'vitest'
import { registry } from '../../../../src/cli/commands/registry.js'
import { pages } from '../../../../src/cli/framework/manual/pages.js'

test('every command has a manual page, and every page has a command', async () => {
  const names: string[] = []
  for (const { name, load } of registry) {
    const definition = await load()
    const subcommands = definition.kind === 'group' ? Object.keys(definition.commands) : []
    names.push(name, ...subcommands.map((subcommand) => `${name} ${subcommand}`))
  }
  expect(Object.keys(pages).sort()).toEqual(names.sort())
})
