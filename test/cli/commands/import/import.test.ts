// Tests `export` and `import`: the round trip, common configuration file formats, and files that
// must be rejected.

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { storedPairs } from '../../../support/clients/stored-pairs.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { anyCharacter } from '../../../support/values/generated-text.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
beforeEach(() => etcd.deletePrefix({ from: '' }))

const tsctl = createTsctl({ server })

async function writeTempFile(name: string, content: string | Buffer): Promise<string> {
  const file = path.join(dir, name)
  await writeFile(file, content)
  return file
}

async function runExport(...args: string[]): Promise<Buffer> {
  const { code, stdoutBytes } = await tsctl('export', args)
  expect(code).toBe(0)
  return stdoutBytes
}

const allKeys = (prefix?: string) => storedPairs(etcd, prefix)

test('arbitrary keys and values survive export and import byte for byte', async () => {
  const data = fc.uint8Array({ minLength: 1, maxLength: 20 })
  const text = fc
    .string({ minLength: 1, maxLength: 20, unit: anyCharacter })
    .map((one) => Buffer.from(one))
  const entry = fc.tuple(fc.oneof(data, text), fc.oneof(fc.uint8Array({ maxLength: 20 }), text))
  await fc.assert(
    fc.asyncProperty(
      fc.array(entry, { maxLength: 20 }),
      fc.constantFrom('jsonl', 'yaml'),
      async (entries, format) => {
        await etcd.deletePrefix({ from: '' })
        for (const [key, value] of entries) await etcd.put(key, value)
        const before = await allKeys()
        const file = await writeTempFile('all', await runExport('--format', format))
        await etcd.deletePrefix({ from: '' })
        expect(await tsctl.summary('import', file)).toMatch(
          before.length === 0 ? /nothing to change/ : /^0 /,
        )
        expect(await allKeys()).toEqual(before)
        expect(await tsctl.summary('import', file)).toMatch(/^0 \| nothing to change/)
      },
    ),
    { numRuns: repetitions({ always: 5, all: 15 }), seed: 1 },
  )
})

test('--to-prefix imports under another prefix, and --prune deletes only below it', async () => {
  for (const key of ['app/a', 'app/b', 'application', 'new/z']) await etcd.put(key, key)
  const file = await writeTempFile('app', await runExport('app'))
  expect(await tsctl.summary('import', file, '--to-prefix', 'new', '--prune', '--yes')).toBe(
    '0 | 2 written, 1 deleted',
  )
  expect(await allKeys('new')).toEqual(['new/a=app/a', 'new/b=app/b'])
  expect((await allKeys()).length).toBe(5)
})

describe('import accepts', () => {
  test.each<[string, string, string | Buffer, string[]]>([
    [
      'nested JSON',
      'a.json',
      '{"db":{"host":"a","port":5432},"on":true}',
      ['db/host=a', 'db/port=5432', 'on=true'],
    ],
    [
      'YAML',
      'a.yaml',
      'db:\n  host: a\n80: web\nnull: x\nnone: null\nlist: [1, 2]',
      ['80=web', 'db/host=a', 'list=[1,2]', 'none=null', 'null=x'],
    ],
    [
      'a byte-order mark and CRLF',
      'b.yaml',
      '\ufeffa: 1\r\nb: two words\r\n',
      ['a=1', 'b=two words'],
    ],
    ['UTF-16', 'c.json', Buffer.from('\ufeff{"a":"1"}', 'utf16le'), ['a=1']],
    [
      '.env',
      '.env',
      '# x\nexport A="b c" # d\nB=\'$x\'\nC=1 # e\nD=\nPEM="-----\r\nMII=\n\n-----"\nZ=1\n',
      ['A=b c', 'B=$x', 'C=1', 'D=', 'PEM=-----\nMII=\n\n-----', 'Z=1'],
    ],
    [
      'JSON Lines with one key per line',
      'e.jsonl',
      '{"key":"b","value":"2","version":7}\n\n{"key":"a","valueBase64":"MQ=="}\r\n',
      ['a=1', 'b=2'],
    ],
    ['a line with numbers', 'f.jsonl', '{"key":7,"value":1.10}\n', ['7=1.10']],
    ['a large number', 'd.json', '{"id":12345678901234567890}', ['id=12345678901234567890']],
  ])('%s', async (_what, name, content, expected) => {
    expect(await tsctl.summary('import', await writeTempFile(name, content))).toMatch(/^0 /)
    expect(await allKeys()).toEqual(expected)
  })

  test.each(['json', 'jsonl'])('the output of `get -w %s`', async (format) => {
    await etcd.put('a', Buffer.of(0, 255))
    await etcd.put('b', '1')
    const args = ['get', '', '--prefix', '-w', format]
    const { stdout } = await tsctl(args)
    await etcd.deletePrefix({ from: '' })
    expect(await tsctl.summary('import', await writeTempFile('get', stdout))).toMatch(/^0 /)
    expect(await allKeys()).toEqual(['a=\0\xff', 'b=1'])
  })
})

describe('import fails and changes nothing, given', () => {
  const header = '{"tsctlExport":1,"from":"x","prefix":"app","revision":2,"count":2}\n'
  const [a, b] = ['{"key":"app/a","value":"1"}\n', '{"key":"app/b","value":"2"}\n']
  test.each<[string, string, string | RegExp]>([
    ['an empty file', '', 'input is empty'],
    ['blank lines', '\n\n', 'input is empty'],
    ['an export without its end', header + a + b, 'is not complete'],
    ['an export that lost keys', `${header}${a}{"end":2}\n`, 'is not complete'],
    ['an export cut in a line', `${header}${a}{"key":"app/b","va`, 'not a JSON object'],
    ['an end without a header', `${a}${b}{"end":2}\n`, 'line 3: this line ends an export'],
    ['a header alone', header, 'is not complete'],
    ['duplicate keys', `${header}${a}${a}{"end":2}\n`, 'the key "app/a" appears twice'],
    [
      'data after the end marker',
      `${header}${a}${b}{"end":2}\n${a}`,
      'unexpected data after "end"',
    ],
    ['a newer format', header.replace('1', '9'), 'newer tsctl'],
    ['a row without a value', `${header}${a}{"key":"app/b"}\n{"end":2}\n`, '"value" is missing'],
    ['the error of a command', 'Error: context deadline exceeded\n', 'may have failed'],
    ['a duplicate name', '{"a":1,"a":2}', 'unique'],
    ['an empty name', '{"a":{"":1}}', 'empty field name'],
    ['a list', '[1,2]', 'expected an object'],
    ['a line that was cut', `${a}{"key":"app/b","va`, 'line 2: the line is not a JSON object'],
    [
      'two lines with the same key',
      `${a}${b}{"key":"app/a","value":"2"}`,
      'line 3: app/a appears twice',
    ],
    ['a line without a key', `${a}{"value":"2"}`, 'line 2: the key is missing'],
    [
      'a decoded value',
      `${a}{"key":"app/b","value":{"c":1}}`,
      'line 2: the field "value" is not a',
    ],
    ['nested names of 5 MB', `{"a":"${'x'.repeat(5_000_000)}"}`, 'exceed 4 MB'],
    ['an open quote', 'A="b\n', 'quote'],
    ['an old code page', 'a: \u00e4\n', 'not UTF-8'],
  ])('%s', async (what, content, expectedError) => {
    await etcd.put('app/a', 'old')
    await etcd.put('app/z', 'old')
    const encoding = what === 'an old code page' ? 'latin1' : 'utf8'
    const file = await writeTempFile('broken', Buffer.from(content, encoding))
    const prune = await tsctl.summary('import', file, '--to-prefix', 'app', '--prune', '--yes')
    expect(prune).toMatch(/^[1-9]/)
    expect(await allKeys()).toEqual(['app/a=old', 'app/z=old'])
    const output = what === 'the error of a command' ? prune : await tsctl.summary('import', file)
    expect(output).toMatch(/^[1-9]/)
    expect(output).toMatch(expectedError)
    expect(await allKeys()).toEqual(['app/a=old', 'app/z=old'])
  })

  test('a value over the request size limit, and names its key', async () => {
    const file = await writeTempFile(
      'large.json',
      JSON.stringify({ a: '1', big: 'x'.repeat(2_000_000) }),
    )
    expect(await tsctl.summary('import', file)).toMatch(
      /^1 \| Error: nothing written: big has 2000003 bytes/,
    )
    expect(await allKeys()).toEqual([])
  })
})

test('an export has a header with its prefix and count, rows with TTLs, and an end marker', async () => {
  await etcd.put('a', '1', { ttl: '300s' })
  const lines = (await runExport('a'))
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(lines[0]).toMatchObject({ tsctlExport: 1, prefix: 'a', count: 1 })
  expect(lines[1]).toMatchObject({ key: 'a', value: '1', ttl: 300 })
  expect(lines[2]).toEqual({ end: 1 })
})

describe('a YAML name that looks like the name of a key', () => {
  const readKeys = async () => (await allKeys()).map((it) => `${Buffer.from(it, 'latin1')}`)

  async function prune(text: string, ...flags: string[]) {
    const file = await writeTempFile('lookalike.yaml', text)
    return tsctl.summary('import', file, '--to-prefix', '/app', '--prune', '--yes', ...flags)
  }

  test.each([
    ['a zero-width space and an ordinary one', 'port \u200b : 81\n', 'port', 1],
    ['a zero-width space', 'port\u200b: 81\n', 'port', 1],
    ['a no-break space', 'max\u00a0size: 81\n', 'max size', 1],
    ['a leading word joiner', 'a: 1\n\u2060port: 81\n', 'port', 2],
    ['a section', 'db\u200b:\n  host: a\n  port: 81\n', 'db/port', 1],
    ['a section and its field', 'db\u200b:\n  port\u200b: 81\n', 'db/port', 1],
    ['a numbered list', 'ports\u200b: [81]\n', 'ports/0', 1],
    ['an empty section', 'a: 1\ntls\u200b: {}\n', 'tls', 2],
    ['a merged field', 'a: &a\n  port\u200b: 81\ndb:\n  <<: *a\n', 'db/port', 2],
  ])('--prune keeps the real key unless it is forced: %s', async (_, text, name, line) => {
    await etcd.put(`/app/${name}`, '80')
    expect(await prune(text, '--lists=index')).toMatch(
      new RegExp(`^1 .*line ${line}: --prune would replace /app/${name} .*\\\\u.*--force`, 's'),
    )
    expect(await allKeys()).toEqual([`/app/${name}=80`])
    expect(await prune(text, '--lists=index', '--force', '--strict=all')).not.toMatch(/^1 /)
    expect(await allKeys()).not.toContain(`/app/${name}=80`)
  })

  test.each([
    ['a.properties', '\u200bport=81\n', 'port'],
    ['a.yaml', 'db:\n  port：81\n', 'db/port'],
  ])('--prune keeps the real key beside %s with %j', async (name, text, key) => {
    await etcd.put(`/app/${key}`, '80')
    const file = await writeTempFile(name, text)
    const result = await tsctl.summary('import', file, '--to-prefix', '/app', '--prune', '--yes')
    expect([result, await allKeys()]).toEqual([expect.stringMatching(/^1 /), [`/app/${key}=80`]])
  })

  test('--prune keeps the real key if an earlier import has written the lookalike', async () => {
    await etcd.put('/app/port', '80')
    const file = await writeTempFile('lookalike.yaml', 'port\u200b: 81\n')
    await tsctl('import', file, '--to-prefix', '/app', '--strict=all')
    expect(await prune('port\u200b: 81\n')).toMatch(/^1 .*would replace/s)
    expect(await readKeys()).toEqual(['/app/port=80', '/app/port\u200b=81'])
  })

  test.each([
    ['another key is deleted', 'host\u200b: a\n', ['host\u200b=a']],
    ['the file has both names', 'port: 80\nport\u200b: 81\n', ['port=80', 'port\u200b=81']],
    ['the name is quoted', '"port\u200b": 81\n', ['port\u200b=81']],
    ['the name is only a section', 'port\u200b:\n  tcp: 81\n', ['port\u200b/tcp=81']],
  ])('--prune accepts it if %s', async (_, text, keys) => {
    await etcd.put('/app/port', '80')
    await prune(text, '--strict=all')
    expect(await readKeys()).toEqual(keys.map((key) => `/app/${key}`))
  })
})

describe('a YAML block without spaces after its colons', () => {
  async function importYaml(text: string, ...flags: string[]) {
    const argv = ['import', '-', '--to-prefix', '/app', '--prune', '--yes', '--strict=all']
    const { code, stderr } = await tsctl(argv, ...flags, { stdin: text })
    return { code, stderr }
  }

  test.each([
    'db:\n  host:new\n  port:5432\n',
    'db:\r\n  url:http://db\r\n\r\n  name:my shop\r\n',
    'db:\n  - host:new\n    port:5432\n',
    'db: &db\n  host:new\n  port:5432\ncopy: *db\n',
  ])('needs --force, and then gets one warning: %j', async (text) => {
    const stderr = expect.stringMatching(/^\w+: .*line 2: a space is missing after .*\n$/)
    const before = await allKeys()
    expect(await importYaml(text)).toEqual({ code: 1, stderr })
    expect(await allKeys()).toEqual(before)
    expect(await importYaml(text, '--force')).toEqual({ code: 0, stderr })
  })

  test.each([
    'db:\n  host: new\n  port: 5432\n',
    'image:\n  nginx:1.27\n',
    'images:\n  nginx:1.27\n  nginx:1.28\n  redis:7\n',
    'links:\n  http://a\n  https://b\n',
    'note:\n  host:new\n  is the default\n',
    'images: nginx:1.27\n  redis:7\n',
    'images: [\n  nginx:1.27\n  redis:7 ]\n',
    'db:\n  "host:new\n  port:5432"\n',
    'db: |\n  host:new\n  port:5432\n',
    'db: !!str\n  host:new\n  port:5432\n',
  ])('is not seen in %j', async (text) => {
    expect(await importYaml(text)).toEqual({ code: 0, stderr: '' })
  })
})

test('--prune refuses to replace keys with copies that repeat the prefix', async () => {
  await etcd.put('/shop/mode', 'live')
  const file = await writeTempFile('repeated.yaml', 'shop:\n  mode: test\n')
  expect(await tsctl.summary('import', file, '--to-prefix', '/shop/', '--prune', '--yes')).toMatch(
    /^1 .*would replace \/shop\/mode with \/shop\/shop\/mode/,
  )
  expect(await allKeys()).toEqual(['/shop/mode=live'])
})
