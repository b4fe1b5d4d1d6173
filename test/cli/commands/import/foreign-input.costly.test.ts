// Tests `import` on files as people have them: each gives the right keys, or an error that names
// the cause.
import { expect, test } from 'vitest'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

const row = (key: string): string => JSON.stringify({ key, value: '1' })
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le')
const deepBlocks = Array.from({ length: 2000 }, (_, depth) => `${' '.repeat(depth)}a:\n`).join('')

test.each<[string, string | Buffer, string]>([
  ['TOML', '[db]\nhost = "a"\n', 'TOML and INI are not supported'],
  ['TOML with a title', 'title = "x"\n\n[db]\nhost = "a"\n', 'TOML and INI are not supported'],
  ['CSV', 'key,value\ndb/host,db:5432\n', 'looks like CSV'],
  ['CSV of a spreadsheet', '\ufeffKey name;Value\r\nurl;"a: b"\r\n', 'looks like CSV'],
  ['TSV without a header', 'a\t1\nb\t2\n', 'looks like CSV or TSV'],
  ['keys and values in turn', 'app:name\nshop\napp:port\n80\n', 'plain output of `get`'],
  ['YAML without spaces', 'a:1,2\nb:3,4\n', 'a space is missing after the colon'],
  ['paths without spaces', '/a:1\n/b:2\n', 'a space is missing after the colon'],
  ['YAML without its first colon', 'db/main\n  port: 1\n', 'line 1: '],
  ['YAML after a title', 'Settings\nport: 1\n', 'line 1: '],
  ['deep YAML lists', `a: ${'['.repeat(5000)}${']'.repeat(5000)}`, 'nesting exceeds 500 levels'],
  ['deep YAML blocks', deepBlocks, 'nesting exceeds 500 levels'],
  ['JSON Lines with CR', `${row('a')}\r${row('b')}\r`, 'end with CR alone'],
  ['a YAML export with CR', 'tsctlExport: 1\rkeys: []\rend: 0\r', 'end with CR alone'],
  [
    'a comment first',
    `# keys\n${row('a')}\n${row('b')}\n`,
    'line 1: JSON Lines cannot have comments',
  ],
  [
    'a comment later',
    `${row('a')}\n// b\n${row('b')}\n`,
    'line 2: JSON Lines cannot have comments',
  ],
  ['no value first', `{"key":"a"}\n${row('b')}\n`, 'line 1: the value is missing'],
  ['no value later', `${row('a')}\n{"key":"b"}\n`, 'line 2: the value is missing'],
  ['--keys-only', '{"key":"a","modRevision":2,"version":1}\n', 'written with --keys-only'],
  ['an indented export', '{\n  "tsctlExport": 1\n}\n{\n  "end": 0\n}\n', 'the JSON is indented'],
  ['damaged UTF-16', utf16('{"key":"a","value":"\ud800"}'), 'is not valid UTF-16'],
  ['a duplicate below the prefix', `${row('a')}\n${row('/a')}\n`, '/copy/a appears twice'],
])('names the cause for %s', async (_name, input, cause) => {
  const result = await tsctl('import - --to-prefix /copy', { stdin: input })
  expect([result.code, lastLine(result)]).toEqual([1, expect.stringContaining(cause)])
})

test.each([
  ['simple', 'the plain output of `get`'],
  ['csv', 'CSV'],
  ['table', 'a table'],
])('names the output of get -w %s, and one that it reads', async (format, name) => {
  await tsctl('put /shown/a {"url":"db:5432"}')
  await tsctl('put /shown/b', 'two: lines\nof text')
  const importOutput = async (writeOut: string) => {
    const { stdoutBytes } = await tsctl('get /shown/ --prefix -w', writeOut)
    return tsctl('import - --to-prefix /copy --dry-run', { stdin: stdoutBytes })
  }
  expect(lastLine(await importOutput(format))).toMatch(new RegExp(`${name}.*get -w json`))
  expect((await importOutput('json')).shown).toBe('+ /copy/shown/a\n+ /copy/shown/b\n')
})

test.each([
  [row('/app/a'), '+ /copy/app/a\n'],
  [row('app/a'), '+ /copy/app/a\n'],
  ['{"keyBase64":"L2E=","value":"1"}', '+ /copy/a\n'],
  ['{"header":{},"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"MQ=="}]}', '+ /copy/a\n+ /copy/b\n'],
  ['{"/app":{"a":1}}', '+ /copy/app/a\n'],
  ['// settings\n{"key":"a"}', '+ /copy/key\n'],
])('imports %s below a prefix', async (input, plan) => {
  const { shown } = await tsctl('import - --to-prefix /copy --dry-run', { stdin: input })
  expect(shown).toBe(plan)
})

test('refuses output of get -w json that may lack its values', async () => {
  const input = '{"header":{},"kvs":[{"key":"YQ=="}]}'
  const { code, stderr } = await tsctl('import - --to-prefix /copy --dry-run', { stdin: input })
  expect([code, stderr]).toEqual([1, expect.stringContaining('as after `get --keys-only`')])
})

test.each(['\n', '\r\n'])('reads a YAML export with the line end %j', async (lineEnd) => {
  for (const value of ['80', 'two\nlines', 'blank lines\n\n\n']) {
    await tsctl('put app/a', value)
    const yaml = `# saved\n${(await tsctl('export app --format yaml')).stdout}`
    await tsctl('import - --to-prefix copy', { stdin: yaml.replaceAll('\n', lineEnd) })
    expect((await tsctl('get copy/a --print-value-only')).shown).toBe(`${value}\n`)
  }
})
