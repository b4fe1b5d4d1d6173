// These tests check that real shells read back what tsctl quotes: the arguments of printed
// commands, and the assignments of `export --format env`.
import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import fc from 'fast-check'
import { expect, type TestContext, test } from 'vitest'
import { argToBytes } from '../../../../src/cli/command-line/arguments/argument.js'
import { shellQuote } from '../../../../src/cli/command-line/arguments/shell-quote.js'
import { formatAssignment } from '../../../../src/data/keyspace/export/env-variables.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { repetitions } from '../../../support/runner/repetitions.js'

test.each([
  ['/app/a=b', '/app/a=b', '/app/a=b'],
  ['', "''", '""'],
  ['=ls', "'=ls'", '"=ls"'],
  ["it's $HOME", "'it'\\''s $HOME'", '"it\'s `$HOME"'],
  ['a"&b', `'a"&b'`, '"a""&b"'],
  ['a\x1b', `"$(printf 'a\\033')"`, '"a$([char]27)"'],
])('quotes %j for POSIX shells and for Windows', (argument, posix, windows) => {
  expect([shellQuote(argument), shellQuote(argument, 'windows')]).toEqual([posix, windows])
})

const tokens = [
  ...'!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~ \t\n\r\x1b\x7f\u009b\u00a0‘’“”„–é😀a1',
  ...[
    '=sh',
    ':=sh',
    '%self',
    '--',
    '--%',
    '$HOME',
    '$(echo x)',
    "\\'",
    '{a,b}',
    '1kb',
    '0x10',
    '-a',
  ],
]
const generatedText = fc
  .array(fc.constantFrom(...tokens), { maxLength: 6 })
  .map((all) => all.join(''))
const numRuns = repetitions({ always: 60, all: 400 })
const texts = [...tokens, '-a.b', '-a:b', ...fc.sample(generatedText, { seed: 1, numRuns })]

/** Runs a script in a shell, and returns the parts of its output that end with a NUL. */
async function runScript({ skip }: TestContext, shell: string, script: string): Promise<string[]> {
  await using dir = temporaryDir()
  const file = dir.file('script.ps1') // Only PowerShell cares about the extension.
  await writeFile(file, script)
  const env = { PATH: process.env.PATH, HOME: dir.dir, LC_ALL: 'C.UTF-8' }
  const { error, stdout, stderr } = spawnSync(shell, [file], { cwd: dir.dir, env })
  const isRequired = process.env.INTEROP === 'required' && shell !== 'pwsh'
  skip(error !== undefined && !isRequired, `${shell} is not installed`)
  expect({ error, stderr: `${stderr}` }).toEqual({ error: undefined, stderr: '' })
  return stdout.toString('latin1').split('\0').slice(0, -1)
}

const asLatin1 = (text: string): string => argToBytes(text).toString('latin1')

test.for(['sh', 'bash', 'zsh', 'fish'])('%s reads back every argument', async (shell, context) => {
  const args = [...texts, 'a\udcff\udc80']
  const script = `printf '%s\\0' ${args.map((arg) => shellQuote(arg)).join(' ')}`
  expect(await runScript(context, shell, script)).toEqual(args.map(asLatin1))
})

test('PowerShell passes every argument to a program and to a script', async (context) => {
  // No quoting keeps PowerShell from taking the argument `--%` for its stop-parsing token.
  const passable = texts.filter((text) => text !== '--%')
  const args = passable.map((text) => shellQuote(text, 'windows')).join(' ')
  const script = `function Show { foreach ($arg in $args) { [Console]::Write("$arg\`0") } }
    printf '%s\\0' ${args}
    Show ${args}`
  expect(await runScript(context, 'pwsh', script)).toEqual([...passable, ...passable].map(asLatin1))
})

test.for(['sh', 'bash', 'zsh'])('%s reads back every assignment', async (shell, context) => {
  const lines = texts.map((value) => `${formatAssignment({ name: 'A', value })}printf '%s\\0' "$A"`)
  expect(await runScript(context, shell, lines.join('\n'))).toEqual(texts.map(asLatin1))
})
