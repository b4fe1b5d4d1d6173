// Tests how `import` and `diff` choose the format of a file, and which keys they refuse to prune.
import { mkdirSync, writeFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { libraryFiles } from '../../../data/documents/library-yaml.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
beforeEach(() => etcd.deletePrefix({ from: '' }))

const tsctl = createTsctl({ server })

function write(name: string, content: string): string {
  const file = path.join(dir, name)
  mkdirSync(path.dirname(file), { recursive: true })
  writeFileSync(file, content)
  return file
}

async function putAll(...keys: string[]): Promise<void> {
  for (const key of keys) await etcd.put(key, 'old')
}

async function allKeys(): Promise<string> {
  const keys: string[] = []
  for await (const { key, valueBytes } of etcd.list('')) keys.push(`${key}=${valueBytes}`)
  return keys.join(' ')
}

const prune = (prefix: string): string[] => ['--to-prefix', prefix, '--prune', '--yes']

const header = '"header":{"cluster_id":1,"member_id":2,"revision":3}'
const kvs = '"kvs":[{"key":"YQ==","value":"MQ=="}]'
const exported = '{"tsctlExport":1,"prefix":"","count":1}\n{"key":"a","value":"1"}\n{"end":1}\n'

describe('the format', () => {
  test.each<[string, string, string[], string]>([
    ['a.properties', 'a="x" #1', [], 'a="x" #1'],
    ['A.PROPERTIES', 'a : x\\:y', [], 'a=x:y'],
    ['a.env', 'a="x" #1', [], 'a=x'],
    ['.env.local', 'a="x" #1', [], 'a=x'],
    ['.env.yaml', 'a=b: 1', [], 'a=b=1'],
    ['a.yml', '{"a": b}', [], 'a=b'],
    ['a.jsonc', '{"a": 1, /* b */}', [], 'a=1'],
    ['a.conf', 'a="x"', [], 'a=x'],
    ['a.conf', '{ /a: 1 }', [], '/a=1'],
    ['a.env', 'a="x"', ['--format=properties'], 'a="x"'],
    ['a.json', 'a: 1', ['--format=yaml'], 'a=1'],
    ['a.json', '{"key":"a","value":"1","b":2}', [], 'b=2 key=a value=1'],
    ['a.json', '{"key":"a","value":"1"}', ['--format=json'], 'key=a value=1'],
    ['a.json', '{"key":"a","value":"1"}\n{"key":"b","value":"2"}', [], 'a=1 b=2'],
    ['a.json', '{"header":{"cluster_id":"x"},"b":1}', [], 'b=1 header/cluster_id=x'],
    ['a.json', '{"header":{"a":1},"kvs":[1]}', [], 'header/a=1 kvs=[1]'],
    ['a.env', exported, [], 'a=1'],
    ['a.jsonl', '{"key":"a","value":"\\ud83d\\ude00","b":1}', [], 'a=😀'],
    ['a.yaml', '<title>: x', [], '<title>=x'],
    ['a.env', 'a= # none\nb=#fff', [], 'a= b=#fff'],
    ['a.properties', '# c\ra=\\\\d\\u0041\\\n  b\n', [], 'a=\\dAb'],
    ['a.properties', `{${header},${kvs},"count":1}`, [], 'a=1'],
    ['a.jsonl', `{"count":1,${header},${kvs}}`, [], 'a=1'],
    ['a.yaml', '{"key":"a","value":"1","modRevision":2}', [], 'a=1'],
    ['a.json', '{"header":{},"b":1}', [], 'b=1'],
    ['a.yaml', 'a: 1\ns: []', ['--lists=index'], 'a=1'],
  ])('of %s with %j and %j gives %s', async (name, content, flags, keys) => {
    expect(await tsctl.summary('import', write(name, content), ...flags)).toMatch(/^0 .* deleted$/)
    expect(await allKeys()).toBe(keys)
  })

  test.each<[string, string, string[], string, string]>([
    [
      'a.json',
      '{"key":"a","value":"1"}',
      [],
      'a=1',
      'to make each field a key of its own, pass --format json',
    ],
    ['a.json', exported, ['--format=env'], 'a=1', 'is an export, so --format does not apply'],
    ['a.json', `{${header},${kvs}}`, ['--lists=index'], 'a=1', '--lists does not apply'],
    ['a.yaml', 'A=1', ['--force'], 'A=1', 'pass --format env'],
    ['a.jsonl', '{"a":1}', ['--force'], 'a=1', 'expected JSON Lines'],
  ])('of %s with %j and %j gives %s and a warning', async (name, content, flags, keys, warning) => {
    expect(await tsctl.summary('import', write(name, content), ...flags)).toContain(warning)
    expect(await allKeys()).toBe(keys)
  })

  test.each([
    ['yaml', 'A=1', 'expected an object'],
    ['jsonl', '{"a":1}', 'line 1: the key is missing'],
  ])('%s, if it is chosen, rules out %j', async (format, content, cause) => {
    expect(await tsctl.summary('import', write('a', content), '--format', format)).toContain(cause)
  })

  test.each<[string, string, string]>([
    ['a.jsonl', '{"a":1}\n{"a":2}', 'line 1: expected JSON Lines'],
    ['a.jsonl', '{"key":"a","value":"\\ud800"}', 'line 1: the text is not valid Unicode'],
    ['a.properties', '<!DOCTYPE html>\n<p>Sign in</p>', 'the input is HTML'],
    ['a.yaml', '<html><title>Error: 502</title></html>', 'the input is HTML'],
    ['a.json', `{${header},"deleted":1}`, 'only the output of `get -w json`'],
  ])('of %s rules out %j', async (name, content, cause) => {
    expect(await tsctl.summary('import', write(name, content))).toContain(cause)
    expect(await allKeys()).toBe('')
  })
})

test.each([
  ['a.json', '{"v": "C:\\apps"}', 'invalid escape sequence', 'yaml'],
  ['a.json', 'v: 1', 'invalid JSON', 'yaml'],
  ['a.json', 'v=1', 'invalid JSON', 'env'],
  ['a', '{"v": [1\n2]}', 'line 2: invalid JSON', 'yaml'],
])('the broken JSON in %s, %j, needs --format', async (name, content, cause, format) => {
  const args = ['import', write(name, content)]
  expect(await tsctl.summary(args, '--force')).toMatch(
    RegExp(`^1 .*${cause}.*--format ${format}, or name it \\*\\.${format}$`),
  )
  expect(await tsctl.summary('import', write(`renamed.${format}`, content), '--dry-run')).toMatch(
    /^0 /,
  )
  expect(await tsctl.summary(args, '--format', format, '--strict')).toBe('0 | 1 written, 0 deleted')
})

const likelyMistakes = [
  ['a', 'db.url=jdbc\\:h2', 'read this value differently'],
  ['a', `{${header},${kvs},"more":true}`, 'saved from `get --limit`'],
  ['a.yaml', 'A=1', 'expected an object'],
  ['a.jsonl', '{"a":1}', 'expected JSON Lines'],
  ['a.yaml', 'a: #x7', '# starts a comment'],
  ['a.env', 'PW = #x7', '# starts a comment'],
  ['a.properties', 're=^\\d+\\.txt$', 'a backslash is not part of a valid escape'],
  ['a.properties', 'dir=C:\\new', 'Windows path'],
  ['a.properties', '[db]', 'cannot have [sections]'],
  ['a.properties', '# a\n\ufeffb=1', 'line 2: the line starts with a byte-order mark'],
  ['a.env', '# a\n\ufeffb=1', 'line 2: the line starts with a byte-order mark'],
  ['a.yaml', '# c\rb: 2\nc: 1\n', 'line 1: a comment has a CR without LF'],
  ['a.env', '# c\rb=2\nc=1\n', 'line 1: a comment has a CR without LF'],
] as const

const forceRefusal = expect.stringMatching(/^1 \| Error: .*--force/)

test.each(likelyMistakes)(
  'the likely mistake in %s, %j, is refused unless the import has --force',
  async (name, content, cause) => {
    const file = write(name, content)
    expect([await tsctl.summary('import', file), await allKeys()]).toEqual([forceRefusal, ''])
    const output = await tsctl.summary('import', file, '--force')
    expect(output).toMatch(/^0 \| 1 written, 0 deleted \| Warning: /)
    expect(output).toContain(cause)
  },
)

test.each(
  repetitions({
    always: [...new Map(likelyMistakes.map((row) => [row[0], row])).values()],
    all: [...likelyMistakes],
  }),
)(
  'the likely mistake in %s, %j, is an error for diff, and --force accepts it',
  async (name, content) => {
    const file = write(name, content)
    expect(await tsctl.summary('diff /app --to', file)).toEqual(forceRefusal)
    const output = await tsctl.summary('import', file, '--force')
    expect(await tsctl.summary('import', file, ...prune('/app'), '--force')).toBe(output)
    const drift = await tsctl.summary('diff --to-prefix=/app /app --to', file, '--force')
    expect(drift).toMatch(/^0 \| Warning: /)
  },
)

test('--prefix is answered with the flag that import has', async () => {
  expect((await run(['import', 'a.yaml', '--prefix', '/app'])).stderr).toContain('--to-prefix')
})

test('--lists index writes numbered keys, prunes removed items, and agrees with diff', async () => {
  await putAll('/app/servers', '/app/servers/2/url')
  const file = write('a.txt', 'servers:\n- url: a\n- [1.10, null]\n')
  const flags = ['--lists', 'index', '--format', 'yaml']
  expect(await tsctl.summary('import', file, ...flags, ...prune('/app'))).toBe(
    '0 | 3 written, 2 deleted',
  )
  expect(await allKeys()).toBe('/app/servers/0/url=a /app/servers/1/0=1.10 /app/servers/1/1=null')
  expect(await tsctl.summary('diff /app --to', file, ...flags, '--exit-code')).toBe('0')
  expect(await tsctl.summary('diff /app --to', file, '--exit-code')).toMatch(/^7 /)
})

test.each([
  ['/shop/mode: live', '/shop'],
  ['other: 1\n/shop: {mode: live}', '/shop/'],
  ['shop/mode: live', '/shop'],
  ['/shop/mode: live', 'shop'],
])('the whole keys of %j are a likely mistake below %s', async (content, prefix) => {
  const file = write('a.yaml', content)
  const cause = 'line \\d: the name ".+" already starts with the prefix'
  expect(await tsctl.summary('import', file, ...prune(prefix))).toMatch(RegExp(`^1 .*${cause}`))
  expect(await tsctl.summary('diff', prefix, '--to', file)).toMatch(RegExp(`^1 .*${cause}`))
  expect(await tsctl.summary('import', file, '--to-prefix', prefix)).toMatch(
    RegExp(`^1 .*${cause}`),
  )
})

test.each(['shop: {name: x}', 'shop: 1\nshop/name: x', '/shopping/name: x'])(
  '%j has no whole keys below /shop',
  async (content) => {
    await putAll('/shop/stale')
    const file = write('a.yaml', content)
    expect(await tsctl.summary('import', file, ...prune('/shop'))).toMatch(/^0 .* 1 deleted$/)
  },
)

test.each([
  ['/shop/mode', 'shop: {mode: live}', '/shop/shop/mode=live', 'would add that prefix twice'],
  ['/shop/db/port', 'db:\n  port:5433', '/shop/db=port:5433', 'YAML reads the line as text'],
  ['/shop/db/port', 'db:\n  port=1\n  b=2', '/shop/db=port=1 b=2', 'YAML reads the line as text'],
])('--prune replaces %s with a misreading of %j only with --force', async (...row) => {
  const [key, content, result, cause] = row
  await putAll(key)
  const args = ['import', write('a.yaml', content), ...prune('/shop')]
  expect(await tsctl.summary(args)).toMatch(RegExp(`^1 .*replace ${key} with .*${cause}`))
  expect(await allKeys()).toBe(`${key}=old`)
  expect(await tsctl.summary(args, '--force')).toMatch(/^0 \| 1 written, 1 deleted \| Warning: /)
  expect(await allKeys()).toBe(result)
  // Once the key exists, the file is known to mean it.
  await putAll(key)
  expect(await tsctl.summary(args)).toBe('0 | 0 written, 1 deleted')
})

test('whatever a YAML library writes is imported unchanged, also with --prune', async () => {
  const property = fc.asyncProperty(libraryFiles, fc.boolean(), async (file, isPruned) => {
    await etcd.deletePrefix({ from: '' })
    if (isPruned) await putAll('/app/stale/key')
    const flags = isPruned ? prune('/app') : ['--to-prefix', '/app']
    const args = ['import', write('a.yaml', file.text), ...flags]
    let output = await tsctl.summary(args)
    if (file.mayBeRefused && output.includes('quote the text (--force'))
      output = await tsctl.summary(args, '--force')
    if (file.mayBeRefused) output = output.replace(/ \| Warning: .*no-break.*$/, '')
    expect(output).toMatch(/^0 \| \d+ written, \d deleted$/)
    const values: Record<string, string> = {}
    for await (const { key, valueBytes } of etcd.list(''))
      values[key.slice('/app/'.length)] = `${valueBytes}`
    expect(values).toEqual(file.values)
  })
  await fc.assert(property, { numRuns: repetitions({ always: 5, all: 60 }), endOnFailure: true })
})

test.each([
  ['mode: live', '/'],
  ['mode: live', '//'],
  [exported, '/'],
])('%j prunes the prefix %s only with --force', async (content, prefix) => {
  await putAll(`${prefix}billing/mode`)
  const args = ['import', write('a', content), ...prune(prefix)]
  expect(await tsctl.summary(args)).toMatch(/^128 \| Error: .*is a shell variable unset/)
  expect(await tsctl.summary(args, '--force')).toBe('0 | 1 written, 1 deleted')
})

test.each([
  ['{}', 'json'],
  ['[]', 'index'],
])(
  'a key with the value %s is neither written nor pruned, and is no drift',
  async (value, lists) => {
    await putAll('/app/web/tls', '/app/web/tls/stale')
    const file = write('a.yaml', `web:\n  port: 1\n  tls: ${value}\n  new: ${value}`)
    const summary = await tsctl.summary('import', file, '--lists', lists, ...prune('/app'))
    expect(summary).toBe('0 | 1 written, 1 deleted')
    expect(await allKeys()).toBe('/app/web/port=1 /app/web/tls=old')
    for (const sides of [
      ['/app', '--to'],
      ['/app', '--from'],
      ['/copy', '/app', '--from'],
    ]) {
      const output = await tsctl.summary('diff', ...sides, file, '--lists', lists, '--exit-code')
      expect(output).toBe('0')
    }
  },
)

test.each(['plain', 'export'])(
  'an empty subfolder of a %s folder is a likely mistake',
  async (kind) => {
    await putAll('/app/mode')
    const folder = path.join(dir, kind)
    if (kind === 'export') await tsctl('export /app --to-dir', folder)
    write(`${kind}/mode`, 'old')
    await mkdir(path.join(folder, 'a/shared'), { recursive: true })
    await putAll('/app/a/shared/host')
    const args = ['import', folder, '--files']
    expect(await tsctl.summary(args, ...prune('/app'))).toMatch(/^1 .*shared is an empty folder/)
    write(`${kind}/a/shared/.git`, 'gitdir: ..')
    expect(await tsctl.summary(args, '--to-prefix', '/app')).toMatch(
      /^1 .*shared is an empty folder/,
    )
    write(`${kind}/a/shared/.gitkeep`, '')
    expect(await tsctl.summary(args, ...prune('/app'))).toBe('0 | 0 written, 1 deleted')
  },
)

test.each([
  ['404: Not Found', true],
  ['{"errors":["permission denied"]}', true],
  ['{"error":{"code":403,"message":"no"}}', true],
  ['{"message":"401 Unauthorized"}', true],
  ['{"message":"Not Found","documentation_url":"x","status":"404"}', true],
  ['404: /missing.html', false],
  ['errors: {404: /missing.html}', false],
  ['message: closed\nstatus: 503', false],
  ['error: red\nwarning: yellow', false],
])('whether --prune takes %j for an error message is %s', async (content, isError) => {
  const file = write('a', content)
  const all = ['json', 'index']
  // The flag changes only how a list is read.
  for (const lists of repetitions({ always: content.includes('[') ? all : ['json'], all })) {
    const output = await tsctl.summary('import', file, '--lists', lists, ...prune('/app'))
    expect(output).toMatch(isError ? /^1 .*only an error message/ : /^0 /)
  }
})

test('--prune keeps the keys of ignored files, and diff agrees', async () => {
  await putAll('/f/.htpasswd', '/f/.well-known/s', '/f/.stale')
  for (const name of ['.htpasswd', '.well-known/s', 'a']) write(`dots/${name}`, 'new')
  const folder = path.join(dir, 'dots')
  const keys = '/f/.htpasswd, /f/.well-known/s'
  expect(await tsctl.summary('import', folder, '--files', ...prune('/f'))).toBe(
    `0 | 1 written, 1 deleted | files named .* or *~ are ignored, so these keys are not pruned: ${keys}`,
  )
  for (const side of ['--to', '--from']) {
    expect(await tsctl.summary('diff /f', side, folder, '--files', '--exit-code', '--force')).toBe(
      `0 | files named .* or *~ are ignored, so these keys are not compared: ${keys}`,
    )
  }
})

test('a file name in decomposed form gets a warning', async () => {
  const folder = path.dirname(write('nfd/e\u0301', '1'))
  expect(await tsctl.summary('import', folder, '--files')).toMatch(/^0 .*decomposed Unicode/)
  expect(await allKeys()).toBe('\u00e9=1')
})

test('a Git LFS pointer is a likely mistake', async () => {
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 1\n`
  const file = write('lfs/a.properties', pointer)
  for (const input of [[file], [path.dirname(file), '--files']]) {
    expect(await tsctl.summary('import', ...input, ...prune('/app'))).toMatch(
      /^1 .*Git LFS pointer/,
    )
    expect(await tsctl.summary('import', ...input, '--force')).toMatch(/^0 .*Git LFS pointer/)
  }
})

test('--separator with JSON Lines and a prefix is a likely mistake', async () => {
  const file = write('a.jsonl', '{"key":"a","value":"1"}')
  const args = ['import', file, '--separator', '.']
  expect(await tsctl.summary(args, ...prune('app'))).toMatch(/^1 .*--separator does not apply/)
  expect(await tsctl.summary(args, '--to-prefix', 'app', '--force')).toMatch(
    /^0 .*--separator does not apply/,
  )
  expect(await tsctl.summary(args)).toBe('0 | 1 written, 0 deleted')
  expect(await allKeys()).toBe('a=1 app/a=1')
  expect(await tsctl.summary('diff b --to', file, '--file-prefix', 'app')).toContain(
    'is "app/", but the requested prefix',
  )
})

test.each([[[]], [['--prune']]])('a lease on a key of the file is named with %j', async (flags) => {
  const [, lease = ''] = /lease (\w+)/.exec(await tsctl.summary('lease grant 600')) ?? []
  await tsctl('put /app/a 1 --lease', lease)
  const importValue = async (value: number, ...more: string[]) =>
    tsctl.summary(
      'import',
      write('a.yaml', `a: ${value}`),
      '--to-prefix',
      '/app',
      ...flags,
      ...more,
    )
  expect(await importValue(1)).toMatch(
    /^0 \| nothing to change \| .*keep their leases.*: \/app\/a$/,
  )
  expect(await importValue(2, '--leases=skip')).toMatch(
    /^0 \| nothing to change \| 1 key has a lease.* drop$/,
  )
  expect(await importValue(2, '--leases=drop')).toMatch(/^0 \| 1 written, .*its lease.*: \/app\/a$/)
  expect(await importValue(2)).toBe('0 | nothing to change')
})

test.each([
  ['a.yaml', 'users:\nroles: #a', 'line 2: the value is empty, because #'],
  [
    'a.yaml',
    'users:\nroles:\n  a:\n  - readwrite:\n      prefix: >\n',
    'line 5: the value is empty',
  ],
])('auth import treats %s with %j as a likely mistake', async (name, content, cause) => {
  const args = ['auth', 'import', write(name, content), '--dry-run']
  expect(await tsctl.summary(args)).toMatch(RegExp(`^1 \\| Error: .*${cause}.*--force`))
  expect(await tsctl.summary(args, '--force')).toMatch(RegExp(`^0 .*Warning: .*${cause}`, 's'))
})

test('auth import reads broken JSON as YAML only from a .yaml file', async () => {
  const importAs = (name: string) =>
    tsctl.summary('auth import', write(name, '{"roles": {a: []}}'), '--dry-run', '--force')
  expect(await importAs('a.json')).toMatch(/^1 .*invalid JSON.*name it \*\.yaml/)
  expect(await importAs('a.yaml')).toMatch(/^0 .*role a/)
})
