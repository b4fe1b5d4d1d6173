// Compares the reading of `.env` files with `sh` and the library dotenv. Those two disagree on
// many files, so each value must be that of one of them.
import { spawnSync } from 'node:child_process'
import { parse as parseWithDotenv } from 'dotenv'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseEnv } from '../../../src/data/documents/env.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { joined, slightlyBroken } from '../../support/values/generated-text.js'
import { readSettings } from './read-settings.js'

// No token, even after a typing error, lets the shell redirect, substitute or find a command.
const tokens = (...list: string[]) => joined(fc.constantFrom('x', '1', 'é', '=', ':', ...list), 5)
const quoted = (quote: string, text: fc.Arbitrary<string>) => text.map((it) => quote + it + quote)
const fileOf = (value: fc.Arbitrary<string>): fc.Arbitrary<string> => {
  const line = fc.tuple(
    fc.constantFrom('', '', 'export ', '  ', '# note\n', '\n'),
    value,
    fc.constantFrom('', '', ' ', ' # note'),
  )
  return fc
    .array(line, { minLength: 1, maxLength: 3 })
    .map((lines) =>
      lines.map(([start, text, end], at) => `${start}V${at}=${text}${end}\n`).join(''),
    )
}

const shellFile = fileOf(
  fc.oneof(
    tokens('#'),
    quoted("'", tokens(' ', '#', '"', '\\', '\\n', '\n')),
    quoted('"', tokens(' ', '#', "'", '\n', '\\\n', '\\d', '\\.', "\\'", '\\\\', '\\"', '\\$%')),
  ),
)
const dotenvFile = fileOf(
  fc.oneof(
    tokens(' ', 'x\\d', 'x"x', '$x'),
    quoted('"', tokens(' ', '#', "'", '\n', '\\n', '\\r', '$x')),
  ),
)

/** Runs each file in a subshell, and returns the values of the names that it may assign. */
function readWithShell(files: readonly string[]): Record<string, string>[] {
  const names = files.map((file) =>
    [...new Set(file.match(/\w+(?==)/g))].filter((name) => /^\D/.test(name)),
  )
  const commands = files.map((file, index) => {
    const variables = names[index]?.map((name) => `"$${name}"`).join(' ')
    return `(eval '${file.replaceAll("'", "'\\''")}'; printf '%s\\1' ${variables}); printf '\\2'\n`
  })
  const input = `PATH=/dev/null\n${commands.join('')}`
  const results = `${spawnSync('sh', { input, maxBuffer: 2 ** 30 }).stdout}`.split('\x02')
  return files.map((_file, index) => {
    const values = results[index]?.split('\x01').slice(0, -1) ?? []
    return Object.fromEntries(values.map((value, at) => [names[index]?.[at], value]))
  })
}

const needsShell = 'Windows has no sh'

test('files for a shell give the values of sh', async ({ skip }) => {
  skip(process.platform === 'win32', needsShell)
  const files = fc.sample(shellFile, repetitions({ always: 40, all: 100 }))
  const results = readWithShell(files)
  for (const [index, file] of files.entries()) {
    const { values, problems } = await readSettings(file, '.env')
    expect(problems, file).toEqual([])
    const variables = Object.entries(results[index] ?? {}).filter(([name]) => /^V\d$/.test(name))
    expect(values, file).toEqual(Object.fromEntries(variables))
  }
})

test('files for dotenv give the values of dotenv', async () => {
  for (const file of fc.sample(dotenvFile, repetitions({ always: 40, all: 100 })))
    expect(await readSettings(file, '.env'), file).toEqual({
      values: parseWithDotenv(file),
      problems: [],
    })
})

test('broken files give the values of sh or dotenv, a warning or a refusal', async ({ skip }) => {
  skip(process.platform === 'win32', needsShell)
  const broken = slightlyBroken(fc.oneof(shellFile, dotenvFile), [...'\\"\'\n #=t'])
  const files = fc.sample(broken, repetitions({ always: 60, all: 200 }))
  const results = readWithShell(files)
  for (const [index, file] of files.entries()) {
    const { values = {}, problems } = await readSettings(file, '.env')
    if (problems.length > 0) continue
    const unquotedValues = file.match(/(?<=^[^=\n]*= *)[^'"\s].*/gm) ?? []
    for (const [name, value] of Object.entries(values)) {
      const shellValue = results[index]?.[name]
      // dotenv cuts an unquoted value at any `#`, whereas tsctl keeps it as written.
      if (value.includes('#') && unquotedValues.some((rest) => rest.startsWith(value))) continue
      // Neither program reads a file that has a shell's escape and also syntax of only dotenv.
      const needsDotenv = !shellValue || /(?<!\\)(\\\\)*\$|\\[nr]|['"]#/.test(file)
      if (needsDotenv && /\\["'$\\\n]/.test(file)) continue
      const candidates = [shellValue, parseWithDotenv(file)[name]]
      expect(candidates, JSON.stringify(file)).toContain(value)
    }
  }
})

test.each([
  ['A="^\\d+\\.\\d+$"', '^\\d+\\.\\d+$'],
  ['A="CORP\\svc"', 'CORP\\svc'],
  ['A=C:\\temp\\new\\\nB=1', 'C:\\temp\\new\\'],
  ['A="{\\"a\\":\\n\\`1\\`}"', '{"a":\n`1`}'],
])('reads %j without a warning', async (text, value) => {
  expect(await readSettings(text, '.env')).toMatchObject({ values: { A: value }, problems: [] })
})

test.each([
  ['A="CORP\\tom"', 'line 1: only some programs read \\t as a tab'],
  ['A="C:\\apps\\new"', 'line 1: inside double quotes, \\n and \\r become line breaks'],
  ['A=# note', 'line 1: the value looks like a comment'],
  ['A=`x`', 'line 1: the value starts with a backtick'],
  ['A=-Xmx1g \\\n  zone=north', 'line 1: a multi-line value must be quoted'],
])('%j is a likely mistake', async (text, cause) => {
  expect(await readSettings(text, '.env')).toEqual({
    values: expect.anything(),
    problems: [expect.stringContaining(cause)],
  })
})

test.each(['\u2028', '\u2029'])('a value and a comment may contain the separator %j', (it) => {
  const entries = parseEnv(`A='a${it}b' # c${it}d\nB=a${it}b # c${it}d\n`)
  expect(entries.map(({ value }) => `${value}`)).toEqual([`a${it}b`, `a${it}b`])
})
