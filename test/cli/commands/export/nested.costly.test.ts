// Tests `export --nested`, and what `import` says about other exports that were edited.
import { isUtf8 } from 'node:buffer'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { displayText } from '../../../../src/cli/output/text/display-text.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { anyCharacter } from '../../../support/values/generated-text.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()

const tsctl = createTsctl({ server })

async function setKeys(entries: Iterable<readonly [string | Buffer, string | Buffer]>) {
  await etcd.deletePrefix({ from: '' })
  for (const [key, value] of entries) await etcd.put(key, value)
}

const exportApp = () => tsctl('export /app --nested')
const driftFlags = ['--prune', '--dry-run', '--exit-code']
const noDrift = { code: 0, stdout: '', stderr: '' }

test('the file nests the keys, and quotes only where a YAML tool might change a value', async () => {
  await setKeys([
    ['/app/cache/size', '64'],
    ['/app/cache/version', '1.10'],
    ['/app/db', 'primary'],
    ['/app/db/hosts', '["a", "b"]'],
    ['/app/icon', Buffer.of(0xff)],
    ['/app/motd', 'one\ntwo\n'],
    ['/apple', 'other'],
  ])
  expect((await exportApp()).stdout.split('\n')).toEqual([
    ...['cache:', '  size: 64', '  version: "1.10"', 'db: primary', `db/hosts: '["a", "b"]'`],
    ...['icon: !!binary /w==', 'motd: |', '  one', '  two', ''],
  ])
})

test.each<[string, string, boolean]>([
  ['hosts', '["db1","db2"]', true],
  ['a/b/hosts', '[]', true],
  ['a/rules', '[{"port":80,"to":["no","1",1.10,null,{}]},[true],"one\\n\\ntwo\\n\\n"]', true],
  ['keys', '[{"key":"a"}]', true],
  ['spaced', '[1, 2]', false],
  ['escaped', '["\\u0061"]', false],
  ['repeated', '[{"a":1,"a":2}]', false],
  ['surrogate', '["\\ud800"]', false],
  ['broken', '[1,', false],
  ['kvs', '[{"key":"L2E=","value":"MQ==","mod_revision":2}]', false],
])('%s with the value %s is a list only if import restores it', async (name, value, isList) => {
  await setKeys([
    [`/app/${name}`, value],
    ['/app/z', 'last'],
  ])
  const { stdout } = await exportApp()
  const field = name.split('/').reduce((mapping, it) => mapping[it], parse(stdout))
  expect(field).toEqual(isList ? JSON.parse(value) : value)
  expect(await tsctl('import - --to-prefix=/app', ...driftFlags, { stdin: stdout })).toEqual(
    noDrift,
  )
})

test('a list does not make the file look like an export', async () => {
  await setKeys([
    ['/app/end', '1'],
    ['/app/keys', '[{"key":"a"}]'],
  ])
  const { stdout } = await exportApp()
  expect(await tsctl('import - --to-prefix=/app', ...driftFlags, { stdin: stdout })).toEqual(
    noDrift,
  )
})

test('a key with a lease is left out with a note, and is no drift', async () => {
  await setKeys([['/app/mode', 'live']])
  const [, lease = ''] = (await tsctl('lease grant 600')).stdout.split(' ')
  await tsctl('put /app/leader a --lease', lease)
  const { stdout, stderr } = await exportApp()
  expect([stdout, stderr]).toEqual([
    'mode: live\n',
    expect.stringContaining('left out /app/leader'),
  ])
  expect((await tsctl('import - --to-prefix=/app', ...driftFlags, { stdin: stdout })).code).toBe(0)
})

test.each<[string, [string, string | Buffer][], string]>([
  ['no keys', [['/other', '1']], 'no keys to export under /app'],
  ['the prefix as a key', [['/app', '1']], 'under it, use the prefix /app/'],
  ['a name like a whole key', [['/app/app/', '']], 'cannot export /app/app/ '],
  ['only a key named error', [['/app/error', '1']], 'cannot export /app/error'],
  [
    'more than import reads',
    ['a', 'b', 'c'].map((name) => [`/app/${name}`, Buffer.alloc(1_100_000, 0xff)]),
    '--nested: at the key /app/c, the file would exceed',
  ],
])('%s is refused, and nothing is written', async (_what, entries, message) => {
  await setKeys(entries)
  expect(await exportApp()).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining(message),
  })
})

test.each(['/app --format=env', '/app --to-dir=x', '/app --manifest', '--format=yaml'])(
  'export --nested %s is a usage error',
  async (args) => {
    const { stderr } = await run(['export', '--nested', ...args.split(' ')])
    expect(stderr).toContain('Error: --nested ')
  },
)

const awkwardText = fc.oneof(
  fc.constantFrom('', 'a', 'a', 'b', 'app', '0', '007', '<<', '~', 'null', 'true', '__proto__'),
  fc.constantFrom('tsctlExport', 'header', 'key', 'a=b', '---', '<<<<<<< a', 'x'.repeat(1100)),
  fc.string({
    unit: fc.constantFrom(...'ab  \n\n\t\r\0:/#&*!|>-?\'"\\{}[],%\u00a0\ufeff\u2028😀'),
  }),
  fc.string({ unit: fc.constantFrom(...'ab \n\t#'), maxLength: 8 }),
  fc.string({ unit: anyCharacter, maxLength: 3 }),
)
const bytes = fc.uint8Array({ maxLength: 4 }).map((array) => Buffer.from(array))
const textBytes = awkwardText.map((text) => Buffer.from(text))
const lists = fc
  .array(fc.oneof(awkwardText, fc.dictionary(awkwardText, awkwardText), fc.jsonValue()))
  .map((list) => Buffer.from(JSON.stringify(list)))
const segments = fc.oneof(
  { weight: 40, arbitrary: fc.constantFrom('a', 'b').map((text) => Buffer.from(text)) },
  { weight: 60, arbitrary: textBytes },
  { weight: 1, arbitrary: bytes },
)
const keySets = fc.array(
  fc.tuple(
    fc.array(segments, { minLength: 1, maxLength: 3 }),
    fc.oneof(textBytes, textBytes, bytes, lists),
  ),
  { minLength: 1, maxLength: 10 },
)
const directories = fc.constantFrom(
  { prefix: '/app', start: '/app', separator: '/' },
  { prefix: 'app/', start: 'app', separator: '/' },
  { prefix: '/a/b', start: '/a/b', separator: '/' },
  { prefix: '/', start: '', separator: '/' },
  { prefix: 'app', start: 'app', separator: '::' },
)

test('import finds no drift in the export of any keys, or the export refuses and names a key', async () => {
  const file = path.join(dir, 'app.yaml')
  const property = fc.asyncProperty(
    keySets,
    directories,
    fc.constantFrom(file, '-'),
    async (keySet, { prefix, start, separator }, input) => {
      const entries = keySet.map(([names, value]) => {
        const parts = names.flatMap((name) => [Buffer.from(separator), name])
        return [Buffer.concat([Buffer.from(start), ...parts]), value] as const
      })
      await setKeys(entries)
      const exported = await tsctl('export', prefix, '--nested', '--separator', separator)
      if (exported.code !== 0) {
        const isNamed = (key: Buffer) => exported.stderr.includes(`export ${displayText(key)} with`)
        const namedKey = entries.map(([key]) => key).find(isNamed)
        const repeatsPrefix = (key: Buffer) =>
          start !== '' && key.includes(start.replace(/^\//, '') + separator, 2)
        // No other key is a reason to refuse.
        const isJustified = namedKey && (!isUtf8(namedKey) || repeatsPrefix(namedKey))
        expect([isJustified, exported.stdout], exported.stderr).toEqual([true, ''])
        return
      }
      await writeFile(file, exported.stdout)
      const flags = ['--to-prefix', prefix, '--separator', separator, ...driftFlags]
      if (prefix.endsWith(separator)) flags.push('--force')
      const imported = await tsctl('import', input, ...flags, { stdin: exported.stdout })
      expect(imported, exported.stdout).toEqual(noDrift)
    },
  )
  await fc.assert(property, { numRuns: repetitions({ always: 8, all: 25 }) })
})

test.each([
  [
    'end:',
    '- key: /app/zone\n  value: eu\nend:',
    'it has 2 keys, but its header says 1; set "count"',
  ],
  [
    'end:',
    '- key: /app/a\n  value: eu\nend:',
    '"/app/a" is out of order: it must come before "/app/mode"',
  ],
  ['end: 1', 'end: 1\nzone: eu', 'unexpected field "zone" after "end"'],
  ['- key: /app/mode\n  value: live\n', '', 'it seems to have been edited,'],
  ['count: 1', 'count: 2', 'it has 1 key instead of 2'],
])('replacing %j by %j in a YAML export points to --nested', async (from, to, message) => {
  await setKeys([['/app/mode', 'live']])
  const { stdout } = await tsctl('export /app --format=yaml')
  const { code, stderr } = await tsctl('import -', { stdin: stdout.replace(from, to) })
  expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
  expect(stderr).toMatch(/^(?!.*interrupted).*export --nested/)
})

test.each([
  ['yaml', /^- key/m, '<<<<<<< HEAD\n$&', 'merge conflict markers'],
  ['jsonl', /^\{"key/m, '<<<<<<< HEAD\n$&', 'merge conflict markers'],
  ['yaml', /value: /, 'value:', 'a space is missing after the colon'],
  ['yaml', /value: /, 'value: !', 'quote text that starts with !'],
])('a broken %s export (%s, %j) names the cause', async (format, from, to, message) => {
  await setKeys([['/app/mode', 'live']])
  const { stdout } = await tsctl('export /app --format', format)
  expect((await tsctl('import -', { stdin: stdout.replace(from, to) })).stderr).toContain(message)
})
