// These tests check under which heading the help lists each flag.
import { expect, test } from 'vitest'
import { resolveCommand } from '../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../src/cli/commands/registry.js'
import { pages } from '../../../src/cli/help/pages.js'
import { type RunOptions, run } from '../../support/cli/run.js'

async function helpOf(name: string, options: RunOptions = {}): Promise<string> {
  const args = ['help', ...name.split(' ').filter((arg) => arg !== '')]
  return `${(await run(args, { ...options, env: { PAGER: '' } })).stdout}`
}

/** Returns the names of the flags below all headings that match `title`. */
function flagsBelow(title: string, help: string): string[] {
  const sections = help.match(new RegExp(`^${title}:\n(?: .*\n)+`, 'gm')) ?? []
  return sections.join('').match(/(?<=^ {2}(?:-\w,| {3}) --)[\w-]+/gm) ?? []
}

const sortedList = 'sort-by order limit count-only exit-code'
const waysOut = 'literal allow-unjudged'

test.each([
  ['', 'write-out columns'],
  ['get', `write-out columns where count-by ${sortedList} expect-count require ${waysOut}`],
  ['member list', `write-out columns where ${sortedList} expect-count require ${waysOut}`],
  ['put', 'write-out columns'],
  ['watch', `write-out columns where ${waysOut}`],
  ['diff', `write-out columns where ${sortedList} ${waysOut}`],
  ['import', 'write-out columns exit-code'],
  // In these two, --where decides what the command does, and not what it prints.
  ['del', 'write-out columns'],
  ['wait', ''],
  ['member', ''],
  ['server', ''],
])('the report flags of help %s are "%s"', async (name, flags) => {
  const help = await helpOf(name)
  expect(flagsBelow('Report Flags', help).join(' ')).toBe(flags)
  expect(/help formatting|^ {2}formatting /m.test(help)).toBe(flags !== '')
})

test('--write-out is described as the command takes it', async () => {
  expect(await helpOf('get')).toMatch(/--write-out .*\bprotobuf\b/)
  expect(await helpOf('ls')).toMatch(/--write-out .*\(csv, json, jsonl, markdown, simple, table, /)
  expect(await helpOf('copy')).toMatch(/--write-out string +with --dry-run: /)
})

test.each(['', 'get', 'put', 'snapshot save'])('help %s says how to connect', async (name) => {
  const flags = flagsBelow('Connection Flags', await helpOf(name))
  expect(flags).toEqual(['endpoints', 'user', 'cacert', 'cert', 'key'])
})

test.each([
  ['server', 'tsctl'],
  ['context use', 'tsctl'],
  ['snapshot status', 'tsctl'],
  ['', 'etcdutl'],
  ['defrag', 'etcdutl'],
] as const)('help %s of %s has no connection flags', async (name, program) => {
  expect(await helpOf(name, { program })).not.toContain('Connection Flags')
})

test.each(['tsctl', 'etcdctl'] as const)(
  'the help of %s lists each declared flag once, and only flags that the command accepts',
  async (program) => {
    for (const name of Object.keys(pages)) {
      const { flags, declaredFlags } = await resolveCommand(name.split(' '), registry, program)
      const listed = flagsBelow('(?:\\w+ )?Flags', await helpOf(name, { program }))
      const declared = declaredFlags.filter(({ option }) => !option.hidden).map((it) => it.name)
      expect(listed, name).toEqual([...new Set(listed)])
      expect(listed, name).toEqual(expect.arrayContaining(declared))
      expect(flags.map((it) => it.name)).toEqual(expect.arrayContaining(listed))
    }
  },
)

test('the usage after an error of etcdctl has one list of flags', async () => {
  const { stderr } = await run(['get', '--nope'], { program: 'etcdctl' })
  expect(stderr.match(/^.*Flags:$/gm)).toEqual(['Flags:'])
  expect(flagsBelow('Flags', stderr)).toContain('sort-by')
})

test.each(['', 'get', 'put', 'member list'])('help %s fits in 80 columns', async (name) => {
  const help = await helpOf(name, { terminal: { columns: 80 } })
  expect(help.split('\n').filter((line) => line.length > 80)).toEqual([])
})
