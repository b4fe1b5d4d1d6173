// Tests how `import` and `diff` choose the format of a file, and which keys they refuse to prune.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/embedded.js'
import { liveTsctl } from '../../framework/live-tsctl.js'
import { run } from '../../framework/run.js'

let server: EmbeddedServer
let etcd: Etcd
let dir = ''
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  dir = await mkdtemp(path.join(tmpdir(), 'formats-'))
})
afterAll(async () => {
  await etcd.close()
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true })
})
beforeEach(() => etcd.deletePrefix(''))

const tsctl = liveTsctl(() => server)

async function write(name: string, content: string): Promise<string> {
  const file = path.join(dir, name)
  await mkdir(path.dirname(file), { recursive: true })
  await writeFile(file, content)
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
    ['a.properties', `{${header},${kvs},"count":1}`, [], 'a=1'],
    ['a.jsonl', `{"count":1,${header},${kvs}}`, [], 'a=1'],
    ['a.yaml', '{"key":"a","value":"1","modRevision":2}', [], 'a=1'],
  ])('of %s with %j and %j gives %s', async (name, content, flags, keys) => {
    expect(await tsctl('import', await write(name, content), ...flags)).toMatch(/^0 .* deleted$/)
    expect(await allKeys()).toBe(keys)
  })

  test.each<[string, string, string[], string, string]>([
    ['a.json', '{"header":{},"b":1}', [], 'b=1', '{} writes nothing'],
    ['a.json', '{"key":"a","value":"1"}', [], 'a=1', 'for settings, pass --format json'],
    ['a.json', exported, ['--format=env'], 'a=1', 'is an export, so --format does not apply'],
    ['a.json', `{${header},${kvs}}`, ['--lists=index'], 'a=1', '--lists does not apply'],
  ])('of %s with %j and %j gives %s and a warning', async (name, content, flags, keys, warning) => {
    expect(await tsctl('import', await write(name, content), ...flags)).toContain(warning)
    expect(await allKeys()).toBe(keys)
  })

  test.each<[string, string, string]>([
    ['a.yaml', 'A=1', 'expected an object'],
    ['a.jsonl', '{"a":1}', 'line 1: the key is missing'],
    ['a.json', `{${header},"deleted":1}`, 'not the output of `get -w json`'],
  ])('of %s rules out %j', async (name, content, cause) => {
    expect(await tsctl('import', await write(name, content))).toContain(cause)
    expect(await allKeys()).toBe('')
  })
})

test.each([
  ['a.json', '{"v": "C:\\apps"}', 'invalid escape sequence'],
  ['a.json', 'v: 1', 'as with --format yaml'],
  ['a.json', 'v=1', 'as with --format env'],
  ['a', '{"v": [1\n2]}', 'line 2: invalid JSON'],
  ['a', 'db.url=jdbc\\:h2', 'differs between .env and .properties'],
  ['a', `{${header},${kvs},"more":true}`, 'cut off by --limit'],
])(
  'the likely mistake in %s, %j, is an error for --prune and diff',
  async (name, content, cause) => {
    const file = await write(name, content)
    const refusal = expect.stringMatching(/^1 \| Error: /)
    expect(await tsctl('import', file, ...prune('/app'))).toEqual(refusal)
    expect(await tsctl('diff', '/app', '--to', file)).toEqual(refusal)
    const output = await tsctl('import', file)
    expect(output).toMatch(/^0 \| 1 written, 0 deleted \| Warning: /)
    expect(output).toContain(cause)
  },
)

test('--prefix is answered with the flag that import has', async () => {
  expect((await run(['import', 'a.yaml', '--prefix', '/app'])).stderr).toContain('--to-prefix')
})

test('--lists index writes numbered keys, prunes removed items, and agrees with diff', async () => {
  await putAll('/app/servers', '/app/servers/2/url')
  const file = await write('a.txt', 'servers:\n- url: a\n- [1.10, null]\n')
  const flags = ['--lists', 'index', '--format', 'yaml']
  expect(await tsctl('import', file, ...flags, ...prune('/app'))).toBe('0 | 3 written, 2 deleted')
  expect(await allKeys()).toBe('/app/servers/0/url=a /app/servers/1/0=1.10 /app/servers/1/1=null')
  expect(await tsctl('diff', '/app', '--to', file, ...flags, '--exit-code')).toBe('0')
  expect(await tsctl('diff', '/app', '--to', file, '--exit-code')).toMatch(/^7 /)
})

test.each([
  ['/shop/mode: live', '/shop'],
  ['other: 1\n/shop: {mode: live}', '/shop/'],
  ['shop/mode: live', '/shop'],
  ['/shop/mode: live', 'shop'],
])('the whole keys of %j are a likely mistake below %s', async (content, prefix) => {
  const file = await write('a.yaml', content)
  const cause = 'line \\d: the name already starts with the prefix'
  expect(await tsctl('import', file, ...prune(prefix))).toMatch(RegExp(`^1 .*${cause}`))
  expect(await tsctl('diff', prefix, '--to', file)).toMatch(RegExp(`^1 .*${cause}`))
  expect(await tsctl('import', file, '--to-prefix', prefix)).toMatch(RegExp(`^0 .*${cause}`))
})

test.each(['shop: {name: x}', 'shop: 1\nshop/name: x', '/shopping/name: x'])(
  '%j has no whole keys below /shop',
  async (content) => {
    await putAll('/shop/stale')
    const file = await write('a.yaml', content)
    expect(await tsctl('import', file, ...prune('/shop'))).toMatch(/^0 .* 1 deleted$/)
  },
)

test('--prune does not move keys into a section that repeats the prefix', async () => {
  await putAll('/shop/mode')
  const file = await write('a.yaml', 'shop: {mode: live}')
  expect(await tsctl('import', file, ...prune('/shop'))).toMatch(/^1 .*would be added again/)
  expect(await allKeys()).toBe('/shop/mode=old')
})

describe('a prefix of only separators', () => {
  test.each([
    ['mode: live', '/'],
    ['mode: live', '//'],
    [exported, '/'],
  ])('is not pruned by %j at %s before one of its keys exists', async (content, prefix) => {
    await putAll(`${prefix}billing/mode`)
    const file = await write('a', content)
    const refusal = /^1 \| Error: .*as if a variable in it were not set/
    expect(await tsctl('import', file, ...prune(prefix), '--dry-run')).toMatch(refusal)
    expect(await tsctl('import', file, ...prune(prefix))).toMatch(refusal)
    await tsctl('import', file, '--to-prefix', prefix)
    expect(await tsctl('import', file, ...prune(prefix))).toBe('0 | 0 written, 1 deleted')
  })

  test('is accepted if the plan deletes nothing', async () => {
    await putAll('other')
    const file = await write('a.yaml', 'mode: live')
    expect(await tsctl('import', file, ...prune('/'))).toBe('0 | 1 written, 0 deleted')
  })
})

test.each([
  ['{}', 'json'],
  ['[]', 'index'],
])(
  'a key with the value %s is neither written nor pruned, and is no drift',
  async (value, lists) => {
    await putAll('/app/web/tls', '/app/web/tls/stale')
    const file = await write('a.yaml', `web:\n  port: 1\n  tls: ${value}\n  new: ${value}`)
    const warning = `Warning: ${file}, line 4: ${value} writes nothing, so the key "/app/web/new"`
    expect(await tsctl('import', file, '--lists', lists, ...prune('/app'))).toContain(warning)
    expect(await allKeys()).toBe('/app/web/port=1 /app/web/tls=old')
    for (const sides of [
      ['/app', '--to'],
      ['/app', '--from'],
      ['/copy', '/app', '--from'],
    ]) {
      const output = await tsctl('diff', ...sides, file, '--lists', lists, '--exit-code')
      expect(output).toMatch(/^0 \| Warning/)
    }
  },
)

test.each(['plain', 'export'])(
  'an empty subfolder of a %s folder is a likely mistake',
  async (kind) => {
    await putAll('/app/mode')
    const folder = path.join(dir, kind)
    if (kind === 'export') await tsctl('export', '/app', '--to-dir', folder)
    await write(`${kind}/mode`, 'old')
    await mkdir(path.join(folder, 'a/shared'), { recursive: true })
    await putAll('/app/a/shared/host')
    const args = ['import', folder, '--files']
    expect(await tsctl(...args, ...prune('/app'))).toMatch(/^1 .*shared is an empty folder/)
    await write(`${kind}/a/shared/.git`, 'gitdir: ..')
    expect(await tsctl(...args, '--to-prefix', '/app')).toMatch(/^0 .*shared is an empty folder/)
    await write(`${kind}/a/shared/.gitkeep`, '')
    expect(await tsctl(...args, ...prune('/app'))).toBe('0 | 0 written, 1 deleted')
  },
)
