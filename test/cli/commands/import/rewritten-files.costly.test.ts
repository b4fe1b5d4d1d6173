// Tests `import` of exports and of `get -w json` that a program such as jq or yq has saved again.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import * as yaml from 'yaml'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const original = { '/app/a': '1', '/app/empty': '', '/app/名前': '{"keys": [1], "end": 1}\n' }

const server = suiteServer()
const saved: Record<string, object[]> = {}

const tsctl = createTsctl({ server })
const output = async (line: string) => (await tsctl(line)).stdout
const parseLines = (text: string) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((it) => JSON.parse(it))
const toLines = (items: object[]) => items.map((it) => `${JSON.stringify(it)}\n`).join('')

beforeAll(async () => {
  await tsctl('import -', {
    stdin: toLines(Object.entries(original).map(([key, value]) => ({ key, value }))),
  })
  saved.jsonl = parseLines(await output('export /app'))
  saved.yaml = [yaml.parse(await output('export /app --format yaml'))]
  saved.nested = [yaml.parse(await output('export /app --nested'))]
  saved.get = parseLines(await output('get /app/ --prefix -w json'))
  saved.items = saved.get[0].kvs
})

async function importText(text: string, flags = '') {
  await tsctl('del ! --from-key')
  const { code, stderr } = await tsctl(`import - --strict=all${flags}`, { stdin: text })
  const rows = parseLines(await output('get ! --from-key -w jsonl'))
  return { code, stderr, keys: Object.fromEntries(rows.map(({ key, value }) => [key, value])) }
}

const imported = (keys: object = original) => ({ code: 0, stderr: '', keys })
const refused = (cause: RegExp) => ({ code: 1, stderr: expect.stringMatching(cause), keys: {} })

const orders = {
  unchanged: (entries) => entries,
  sorted: (entries) => entries.sort(),
  descending: (entries) => entries.sort().reverse(),
}
const reorder = (documents: object[], order: string): object[] =>
  JSON.parse(JSON.stringify(documents), (_, it) =>
    it?.constructor === Object ? Object.fromEntries(orders[order](Object.entries(it))) : it,
  )

const layouts = {
  compact: toLines,
  indented: (items) => items.map((it) => `${JSON.stringify(it, null, 2)}\n`).join(''),
  'in YAML': ([document]) => yaml.stringify(document),
  'in YAML with a BOM and CRLF': ([it]) => `\ufeff${yaml.stringify(it)}`.replaceAll('\n', '\r\n'),
}

describe.each(Object.keys(orders))('with %s fields', (order) => {
  test.each(Object.keys(layouts))('one document, %s', async (layout) => {
    const read = (it: object[], flags = '') =>
      importText(layouts[layout](reorder(it, order)), flags)
    const [{ keys, end }] = saved.yaml
    const [{ kvs, count }] = saved.get
    for (const documents of [saved.yaml, saved.get, [{ kvs }], [{ at: 'noon', kvs, count }]])
      expect(await read(documents)).toEqual(imported())
    expect(await read(saved.nested, ' --to-prefix /app')).toEqual(imported())
    expect(await read([{ keys, end }])).toEqual(refused(/header of that export is missing/))
    const shortened = await read([{ ...saved.yaml[0], keys: keys.slice(1) }])
    expect(shortened).toEqual(refused(/is not complete: it has 2 keys instead of 3/))
  })

  test('one document for each key', async () => {
    const lines = reorder(saved.jsonl, order)
    const items = reorder(saved.items, order)
    for (const text of [toLines(lines), toLines(items), JSON.stringify(lines)])
      expect(await importText(text)).toEqual(imported())
    for (const documents of [lines, lines.slice(1), items, items.slice(0, 1)])
      expect(await importText(layouts.indented(documents))).toEqual(refused(/as `jq -c` does/))
    expect(await importText(toLines(lines.slice(1)))).toEqual(refused(/header line .* is missing/))
    expect(await importText(toLines(lines.toReversed()))).toEqual(refused(/lines were reordered/))
  })
})

test('an export as variables does not depend on the order of its lines', async () => {
  await importText('A=1\nB=2\n', ' --to-prefix /app')
  const lines = (await output('export /app --format env')).split('\n').reverse().join('\n')
  expect(await importText(lines, ' --to-prefix /app')).toEqual(
    imported({ '/app/A': '1', '/app/B': '2' }),
  )
})

test.each([
  ['decoded', { '/app/mode': 'live', '/app': 'true' }, false],
  ['decoded, but valid base64', { '/app': 'live' }, true],
  ['decoded only in their keys', { '/app/mode': 'bGl2ZQ==' }, true],
  ['decoded only in their values', { L2FwcC9tb2Rl: 'on' }, true],
])('items that are %s are read as they are', async (_, keys, mayBeEncoded) => {
  const items = Object.entries(keys).map(([key, value]) => ({ key, value, mod_revision: 2 }))
  const expected = mayBeEncoded ? refused(/may be base64/) : imported(keys)
  expect(await importText(toLines(items))).toEqual(expected)
  expect(await importText(toLines(items), ' --force')).toMatchObject({ code: 0, keys })
})

test('items without any value do not empty their keys', async () => {
  const items = saved.items.map(({ value: _, ...item }) => item)
  expect(await importText(toLines(items))).toEqual(refused(/--keys-only/))
})

describe.each([
  ['JSON', (kvs: object[]) => toLines([{ kvs }])],
  ['JSON with null values', (kvs) => toLines([{ kvs: kvs.map((it) => ({ ...it, value: null })) }])],
  ['JSON with another field', (kvs) => toLines([{ at: 'noon', kvs }])],
  ['YAML with its header', (kvs) => yaml.stringify({ ...saved.get[0], kvs })],
])('a dump of --keys-only as %s', (_, write) => {
  const dump = () => write(saved.items.map(({ value: _, ...item }) => item))
  const readValue = () => output('get /app/a --print-value-only')

  test('empties a live value only with --force', async () => {
    await importText(toLines(saved.jsonl))
    const { code, stderr } = await tsctl('import -', { stdin: dump() })
    expect([code, await readValue()]).toEqual([1, '1\n'])
    expect(stderr).toMatch(/--keys-only.*--force/)
    expect([(await tsctl('import - --force', { stdin: dump() })).code, await readValue()]).toEqual([
      0,
      '\n',
    ])
  })
})

test('a dump that has other values may empty a live value in strict mode', async () => {
  await tsctl('put /app/empty full')
  const { code } = await tsctl('import - --strict=all', { stdin: toLines([{ kvs: saved.items }]) })
  expect([code, await output('get /app/empty --print-value-only')]).toEqual([0, '\n'])
})

test('a dump without its header is refused if --limit has cut it off', async () => {
  expect(await importText(toLines([{ kvs: saved.items, more: true }]))).toEqual(refused(/--limit/))
})

test.each([
  '{"kvs":null}',
  '{"kvs":[]}',
  '{"count":3,"kvs":[]}',
  'kvs: null',
  'header: {cluster_id: 1, member_id: 2}',
])('--prune refuses %s', async (text) => {
  await tsctl('put /app/a 1')
  const { code, stderr } = await tsctl('import - --to-prefix /app --prune --yes', { stdin: text })
  expect([code, stderr]).toEqual([1, expect.stringMatching(/(no|any) keys/)])
  expect(await output('get /app/a')).toBe('/app/a\n1\n')
})

test.each([
  { kvs: [{ key: 'YQ==', value: 'MQ==' }], port: 1 },
  { kvs: null, port: 1 },
  { start: 0, end: 1, keys: [{ key: 'a', value: '1' }] },
  { keys: ['a'], end: 1 },
])('%j holds ordinary settings', async (settings) => {
  const keys = Object.entries(settings).map(([name, value]) => [name, JSON.stringify(value)])
  for (const text of [JSON.stringify(settings), yaml.stringify(settings)])
    expect(await importText(text)).toEqual(imported(Object.fromEntries(keys)))
})

describe('an object with `key` and a revision field', () => {
  const asSettings = (settings: object) =>
    imported(
      Object.fromEntries(
        Object.entries(settings).map(([name, it]) => [name, it.at ? it : JSON.stringify(it)]),
      ),
    )

  test.each([
    { key: 'license-1', mod_revision: 3 },
    { key: 'name', create_revision: 3, port: 80 },
    { key: 'license-1', create_revision: 2, mod_revision: 3 },
    { key: 'license-1', mod_revision: 3, version: 1 },
    { key: 'license-1', create_revision: 2, mod_revision: 3, version: '1.2.0' },
  ])('holds settings if it is %j', async (settings) => {
    const expected = asSettings(settings)
    for (const text of [layouts.indented([settings]), yaml.stringify(settings)])
      for (const flags of ['', ' --format yaml'])
        expect(await importText(text, flags)).toEqual(expected)
    for (const flags of ['', ' --format json'])
      expect(await importText(toLines([settings]), flags)).toEqual(expected)
  })

  test('holds settings if its `key` is a mapping', async () => {
    const text = yaml.stringify({ key: { file: 'a.pem' }, value: 'x', create_revision: true })
    const keys = { 'key/file': 'a.pem', value: 'x', create_revision: 'true' }
    expect(await importText(text)).toEqual(imported(keys))
  })

  test('holds settings in a list `kvs` if the key is not base64', async () => {
    const kvs = [{ key: 'license-1', mod_revision: 3 }]
    const settings = { kvs, port: 1 }
    for (const text of [toLines([settings]), yaml.stringify(settings)])
      expect(await importText(text)).toEqual(imported({ kvs: JSON.stringify(kvs), port: '1' }))
  })

  test('is refused if it is an item of a dump, unless --format names its format', async () => {
    const [item] = saved.items
    const { value: _, ...keyOnly } = item
    for (const [text, format, settings, cause] of [
      [layouts.indented([item]), 'json', item, /one item .*--format/],
      [yaml.stringify({ ...item, lease: 7 }), 'yaml', { ...item, lease: 7 }, /one item/],
      [toLines([keyOnly]), 'json', keyOnly, /--keys-only/],
    ]) {
      expect(await importText(text)).toEqual(refused(cause))
      expect(await importText(text, ` --format ${format}`)).toEqual(asSettings(settings))
    }
  })

  test.each([
    { key: 'YQ==', value: 'MQ==', mod_revision: 3, owner: 'me' },
    { key: '/app/mode', value: 'live', create_revision: 3 },
  ])('needs --format to be settings if it is the document %j', async (item) => {
    for (const text of [layouts.indented([item]), yaml.stringify(item)]) {
      expect(await importText(text)).toEqual(refused(/one item .*--format/))
      expect(await importText(text, ' --format yaml')).toEqual(asSettings(item))
    }
  })

  /** A flag without an effect is a likely mistake. */
  const ignoredFormat = ' --format json --strict=false'
  const metadata = { create_revision: 2, mod_revision: 2, version: 1 }
  const decoded = { key: '/app/a', ...metadata, value: '1' }

  test.each([
    decoded,
    { ...decoded, create_revision: '2', mod_revision: '2', version: '1' },
    { key: 'L2FwcC9h', ...metadata, value: 'MQ==', note: 'x' },
  ])(
    'is a key on one line with all the metadata of %j, and otherwise needs --format',
    async (item) => {
      const { value: _, ...keyOnly } = item
      const dir = testDir()
      const file = path.join(dir, 'one.json')
      await writeFile(file, toLines([item]))
      for (const flags of ['', ' --format json']) {
        await tsctl('del ! --from-key')
        expect((await tsctl(`import ${file}${flags}`)).code).toBe(0)
        expect(await output('get ! --from-key')).toBe('/app/a\n1\n')
      }

      for (const [text, format, settings, cause] of [
        [layouts.indented([item]), 'json', item, /one item .*--format/],
        [yaml.stringify(item), 'yaml', item, /one item/],
        [toLines([keyOnly]), 'json', keyOnly, /--keys-only/],
      ]) {
        expect(await importText(text)).toEqual(refused(cause))
        expect(await importText(text, ` --format ${format}`)).toEqual(asSettings(settings))
      }
    },
  )

  test.each([
    { key: '/app/a', ...metadata, valueBase64: 'MQ==' },
    { keyBase64: 'L2FwcC9h', ...metadata, valueBase64: 'MQ==' },
  ])('is a key if the fields of %j name their encoding', async (item) => {
    const result = await importText(toLines([item]), ignoredFormat)
    expect([result.code, result.keys]).toEqual([0, { '/app/a': '1' }])
  })

  test.each([
    { kvs: [decoded] },
    { at: 'noon', kvs: [decoded] },
    { at: 'noon', header: { cluster_id: 1, member_id: 2 }, kvs: [decoded], count: 1 },
  ])('is refused in the decoded dump %j, even with --format', async (dump) => {
    for (const text of [toLines([dump]), layouts.indented([dump]), yaml.stringify(dump)])
      for (const flags of ['', ' --format yaml'])
        expect(await importText(text, flags)).toEqual(refused(/is not base64; .*one per line/))
  })

  test.each([
    ['lacks its line feed', '1', ''],
    ['ends far behind the first', 'v'.repeat(450_000), '\n'],
  ])('is a key in a dump whose second line %s', async (_, value, end) => {
    const keys = { '/app/a': value, '/app/b': value }
    const lines = Object.keys(keys).map((key) =>
      JSON.stringify({ key: btoa(key), mod_revision: 2, value: btoa(value), n: 1 }),
    )
    const result = await importText(lines.join('\n') + end, ignoredFormat)
    expect(result).toMatchObject({ code: 0, keys })
  })

  test.each(['/* comment */', '/* comment */\n'])('holds settings before %j', async (end) => {
    const settings = { key: 'license-1', mod_revision: 3 }
    for (const flags of ['', ' --format json'])
      expect(await importText(toLines([settings]) + end, flags)).toEqual(asSettings(settings))
  })

  test.each([1, 3])('is a key if it is one of %i lines of a dump', async (count) => {
    const keys = Object.fromEntries(Object.entries(original).slice(0, count))
    for (const flags of ['', ignoredFormat])
      expect(await importText(toLines(saved.items.slice(0, count)), flags)).toMatchObject({
        code: 0,
        keys,
      })
  })
})

test('a list of keys that has lost its origin needs --force', async () => {
  const kvs = saved.items.map(({ key, value = '' }) => ({ key, value }))
  const { keys, prefix } = saved.yaml[0]
  const entries = Object.fromEntries(kvs.map(({ key, value }) => [key, value]))
  const consul = kvs.map((kv) => ({ ...kv, flags: 0 }))
  for (const documents of [[{ keys }], [{ prefix, keys }], [{ kvs }], kvs, [entries], [consul]]) {
    const stderr = expect.stringMatching(/looks like a filtered export|look like the base64/)
    for (const flags of ['', ' --to-prefix /app --prune --yes'])
      expect(await tsctl(`import -${flags}`, { stdin: toLines(documents) })).toMatchObject({
        code: 1,
        stderr,
      })
    expect((await tsctl('import - --force', { stdin: toLines(documents) })).code).toBe(0)
  }
})

test('--prune does not replace keys with a list of them beside other fields', async () => {
  await importText(toLines(saved.jsonl))
  const prune = (text: string) => tsctl('import - --to-prefix /app --prune --yes', { stdin: text })
  const stderr = expect.stringMatching(/would replace .* looks like a filtered export/)
  const text = toLines([{ cluster: 'prod', keys: saved.yaml[0].keys }])
  expect(await prune(text)).toMatchObject({ code: 1, stderr })
  expect((await prune('cluster: prod\nkeys: [{key: a, value: 1}]')).code).toBe(0)
})

test.each([
  'name: shop\nkeys: [{key: a, value: 1}]',
  'keys: [a, b]',
  'keys: [{key: ctrl+s, command: save}]',
  'blog: a',
  'fileType: csv',
  toLines([{ key: 'dXNlcjE=', value: 'x', modRevision: 2 }]),
  toLines([{ key: 'blog', value: 'true' }]),
  toLines(['a0b1a0b1', '9f3c41d2', '7be0a655'].map((key) => ({ key, value: 'true' }))),
])('%j only resembles such a list', async (text) => {
  expect(await tsctl('import -', { stdin: text })).toMatchObject({ code: 0, stderr: '' })
})
