// These tests give each command one argument too many on a terminal. A new command joins by itself.
import { expect, test } from 'vitest'
import { kindOf } from '../../../../src/cli/command-line/arguments/declaration.js'
import { resolveCommand } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { lastLine, run } from '../../../support/cli/run.js'

const terminal = { columns: 300 }
const lines = []
for (const { name, load } of registry) {
  const { commands } = await load()
  for (const path of commands ? Object.keys(commands).map((it) => [name, it]) : [[name]]) {
    const { node, declaredArgs } = await resolveCommand(path, registry, 'tsctl')
    const isUnlimited = declaredArgs.some((it) => it.variadic || kindOf(it) === 'childCommand')
    if (isUnlimited || node.hasHiddenArgs || node.isServer) continue
    lines.push([...path, ...declaredArgs.map(() => '1'), 'surplus'].join(' '))
  }
}

test('the sweep finds commands and subcommands', () => {
  expect(lines).toEqual(expect.arrayContaining(['ls 1 surplus', 'member remove 1 surplus']))
})

// With --strict, the commands that would ignore the argument do not run.
test.each(lines)('%s', async (line) => {
  const { stderr } = await run(line.split(' '), { terminal, env: { TSCTL_STRICT: 'all' } })
  expect(stderr).toMatch(/1 argument too many|extra arguments ignored|takes no arguments/)
})

test.each([
  ['diff', '--from'],
  ['member add', '--peer-urls'],
  ['member replace', '--peer-urls'],
  ['member update', '--peer-urls'],
  ['snapshot restore', '--data-dir'],
  ['user add', '--new-user-password'],
  ['wait', '--value'],
])('%s names a flag that it has', async (name, flag) => {
  const path = name.split(' ')
  const { flags } = await resolveCommand(path, registry, 'tsctl')
  expect(flags.map((it) => `--${it.name}`)).toContain(flag)
  const args = name === 'diff' ? ['1', '2', '3'] : ['1', '2']
  expect((await run([...path, ...args], { terminal })).stderr).toContain(`with ${flag}`)
})

test("a password is not repeated, and a script gets only etcdctl's line", async () => {
  const args = ['user', 'add', 'ann', 's3cret']
  expect((await run(args, { terminal })).shown).not.toContain('s3cret')
  const result = await run(args)
  expect(result.stderr).toBe(`${lastLine(result)}\n`)
})
