// These tests check that the manual pages and the commands correspond one to one, and how help lays
// them out. The documentation tests check their content, together with docs/reference/commands.md.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { resolveCommand } from '../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../src/cli/commands/registry.js'
import { formatHelp } from '../../../src/cli/help/help.js'
import { pages } from '../../../src/cli/help/pages.js'

test('every command has a manual page, and every page has a command', async () => {
  const names: string[] = []
  for (const { name, load } of registry) {
    const definition = await load()
    const subcommands = definition.kind === 'group' ? Object.keys(definition.commands) : []
    names.push(name, ...subcommands.map((subcommand) => `${name} ${subcommand}`))
  }
  const remedy = 'each command needs a page, `# NAME`, in a file of src/cli/help/pages/'
  expect(Object.keys(pages).sort(), remedy).toEqual(names.sort())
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

test.each([
  ['get', ['--print-value-only', '--prefix', '--keys-only', '--count-only']],
  ['put', ['put greeting hello', '< settings.ini', '--ttl', '--if-absent']],
  ['del', ['del a', '--prefix --dry-run', '--where']],
  ['watch', ['--prefix', '--rev', '--diff', ' -- ']],
  ['txn', ['--if', '--then', '<<END', '\n  END\n']],
  ['lease', ['lease grant', '--lease', 'lease keep-alive', 'lease revoke']],
])('the examples on the first screen of help %s show %j', async (name, uses) => {
  const rows = (await helpOf(name)).match(/.{1,80}\n?|\n/g) ?? []
  const [, examples = ''] = rows.slice(0, 24).join('').split('Examples:')
  expect(uses.filter((use) => !examples.includes(use))).toEqual([])
})

test('special cases are only in the reference, and help says where', async () => {
  const file = new URL('../../../docs/reference/commands.md', import.meta.url)
  const reference = readFileSync(file, 'utf8')
  expect(pages.watch?.specialCases).toBeDefined()
  for (const [name, { specialCases = [] }] of Object.entries(pages)) {
    const help = (await helpOf(name)).replace(/\s+/g, ' ')
    expect(help.includes(`commands.md, in the section "${name}"`)).toBe(specialCases.length > 0)
    expect(specialCases.filter((text) => help.includes(text))).toEqual([])
    const missing = specialCases.filter((text) => !reference.includes(`- ${text}\n`))
    expect(missing, `run \`npm run manual -- ${name.split(' ')[0]}\``).toEqual([])
  }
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

test('the help of get shows the table that an example prints', async () => {
  expect(await helpOf('get')).toMatch(/^ {2}tsctl get .*-w table.*\n {2}\+-+\+.*\n {2}\| +KEY /m)
})
