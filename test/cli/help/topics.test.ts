// These tests cover the help topics: that users can find them, and that they are complete.
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { envVariableName, globalFlags } from '../../../src/cli/command-line/flags/global-flags.js'
import { registry } from '../../../src/cli/commands/registry.js'
import { findCompletions } from '../../../src/cli/help/completion/completion-candidates.js'
import { ExitCode } from '../../../src/platform/process/exit-codes.js'
import { run } from '../../support/cli/run.js'

const topics = ['environment', 'exit-codes', 'formatting', 'sources']

const outputOf = async (...args: string[]): Promise<string> => `${(await run(args)).stdout}`

test.each(topics)('help %s prints plain text within 80 columns', async (topic) => {
  const { code, stdout, stderr } = await run(['help', topic])
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout.length).toBeGreaterThan(0)
  expect(`${stdout}`, 'a Markdown link').not.toContain('](')
  expect(`${stdout}`.split('\n').filter((line) => line.length > 80)).toEqual([])
})

test('the overview lists the topics, but the help of a command does not', async () => {
  const [, list = ''] = /^Help topics.*\n((?: .*\n)*)/m.exec(await outputOf('--help')) ?? []
  expect(list.match(/(?<=^ {2})\S+/gm)).toEqual(topics)
  expect(await outputOf('lease', '--help')).not.toContain('Help topics')
  expect(`${(await run(['--help'], { program: 'etcdutl' })).stdout}`).not.toContain('Help topics')
})

test('completion offers the topics after help, and not as commands', async () => {
  const offeredTopics = async (...args: string[]): Promise<string[]> => {
    const { candidates } = await findCompletions(args, registry, 'tsctl')
    const values = typeof candidates === 'string' ? [] : candidates.map(({ value }) => value)
    return values.filter((value) => topics.includes(value))
  }
  expect(await offeredTopics('help', '')).toEqual(topics)
  expect(await offeredTopics('')).toEqual([])
})

test('a topic does not take over the abbreviation of a command or an unknown name', async () => {
  expect(await outputOf('help', 'env')).toContain('Usage:\n  tsctl env ')
  expect((await run(['help', 'exit'])).stderr).toMatch(/^Unknown help topic \[`exit`\]\n/)
})

test('help exit-codes describes every code, with its cases', async () => {
  const text = await outputOf('help', 'exit-codes')
  const codes = text.match(/(?<=^ {2})\d+/gm)?.map(Number)
  expect(codes).toEqual([...new Set(Object.values(ExitCode))])
  expect(text).toContain('- `diff --exit-code` found a difference.')
})

/** These names occur in the source, but are not settings for users. */
const otherNames = [
  // tsctl passes these to its own child processes.
  ...['TSCTL_ASKS_PASSWORD', 'COMP_LINE', 'PATH'],
  // Comments use these as examples.
  ...['ETCDCTL_ENDPOINT', 'ETCD_URL'],
]

/** Matches `env.NAME`, any name with one of tsctl's prefixes, and the names in `{ NAME } = env`. */
const variablePattern = new RegExp(
  [
    /(?<=\benv\??\.)(?:[A-Z][A-Z\d_]+|\w+_proxy)\b/,
    /\b(?:ETCDCTL|TSCTL)_[A-Z\d_]*[A-Z\d]\b/,
    /(?<=[{,] )[A-Z][A-Z\d_]+(?=\b[^{}\n]*\} = (?:\w+\.)?env\b)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
)

function findVariablesInSource(): string[] {
  const folder = path.join(import.meta.dirname, '../../../src')
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.includes(`manual${path.sep}`))
    .flatMap((file) => readFileSync(path.join(folder, file), 'utf8').match(variablePattern) ?? [])
}

test('help environment names every variable that the source reads', async () => {
  const named = new Set((await outputOf('help', 'environment')).match(/\w+\*?/g))
  const families = [...named].filter((name) => name.endsWith('_*')).map((it) => it.slice(0, -1))
  const found = findVariablesInSource()
  expect(found).toEqual(expect.arrayContaining(['EDITOR', 'NO_COLOR', 'TSCTL_COMPLETION']))
  const missing = [...found, ...globalFlags.map(({ name }) => envVariableName(name))].filter(
    (name) =>
      !named.has(name) &&
      !otherNames.includes(name) &&
      !families.some((prefix) => name.startsWith(prefix)),
  )
  const remedy =
    'describe the variable in src/cli/help/topics/environment.ts, ' +
    'or add it to otherNames in this test'
  expect([...new Set(missing)], remedy).toEqual([])
})
