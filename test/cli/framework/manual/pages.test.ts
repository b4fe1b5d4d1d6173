// These tests check that the manual pages and the commands correspond one to one, and how help lays
// them out. The documentation tests check their content, together with docs/reference/commands.md.
import { expect, test } from 'vitest'
import { registry } from '../../../../src/cli/commands/registry.js'
import { resolveCommand } from '../../../../src/cli/framework/arguments/resolve-command.js'
import { formatHelp } from '../../../../src/cli/framework/manual/help.js'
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

const helpOf = async (name: string): Promise<string> =>
  formatHelp(await resolveCommand(name.split(' '), registry, 'tsctl'), registry)

test('every help shows one example and the start of the next in 24 rows of 80 columns', async () => {
  const hidden: string[] = []
  for (const [name, { examples = [] }] of Object.entries(pages)) {
    const rows = (await helpOf(name)).match(/.{1,80}\n?|\n/g) ?? []
    const screen = rows.slice(0, 24).join('')
    const [first, second] = examples
    const expected = [first?.commands.join('\n  '), second?.title, second?.commands[0]]
    if (!expected.every((text = '') => screen.includes(text))) hidden.push(name)
  }
  expect(hidden).toEqual([])
})

test('every help has the rest of its description after the flags', async () => {
  const joinLines = (text: string): string => text.replace(/\s+/g, ' ')
  for (const [name, { description }] of Object.entries(pages)) {
    const [before = '', after = ''] = (await helpOf(name)).split('\nFlags:\n')
    const [first = '', ...rest] = description.split('\n\n')
    expect(joinLines(before)).toContain(joinLines(first))
    expect(joinLines(after)).toContain(joinLines(rest.join(' ')))
  }
})

test('the help of every group has examples of its subcommands', async () => {
  for (const { name, load } of registry) {
    if ((await load()).kind !== 'group') continue
    expect(await helpOf(name)).toMatch(new RegExp(`Examples:(\\s+# .+\\s+tsctl ${name} .+){2}`))
  }
})
