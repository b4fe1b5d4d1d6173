// Tests `del` with --where, --name and --regex.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { replaceCalls } from '../../../../src/connection/channel/replace-calls.js'
import { connect } from '../../../../src/connection/connect.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const contexts = suiteResource(() => {
  const at = `endpoints: [${server.endpoint}]`
  return withContexts(
    `current: dev\ncontexts:\n  dev:\n    ${at}\n  safe:\n    ${at}\n    protect: [/j/1]\n`,
  )
})

const tsctl = createTsctl(() => ({
  env: { ...contexts.env, ETCDCTL_COMMAND_TIMEOUT: '60s', XDG_STATE_HOME: contexts.folder },
}))

const printKeys = async (flags: string) =>
  (await tsctl(`get /j/ --prefix --columns key${flags}`)).lines

async function listKeys(): Promise<string[]> {
  const keys: string[] = []
  for await (const { key } of etcd.list('/j/')) keys.push(key)
  return keys
}

async function store(values: readonly unknown[]): Promise<void> {
  await etcd.deletePrefix({ from: '' })
  await Promise.all(values.map((value, index) => etcd.put(`/j/${index}`, textOf(value))))
}

/** Returns options with which `write` runs after the keys were read, and before any deletion. */
function beforeDeletion(write: () => Promise<unknown>): RunOptions {
  let written: Promise<unknown> | undefined
  const wrapChannel = (channel) =>
    replaceCalls(channel, {
      stream: (...args) => channel.stream(...args),
      async unary(path, request, ...rest) {
        if (path.endsWith('/Txn') && /\/j\/\d/.test(`${Buffer.from(request)}`)) written ??= write()
        await written
        return channel.unary(path, request, ...rest)
      },
    })
  return { connection: (options, deps) => connect(options, { ...deps, wrapChannel }) }
}

test('deletes what `get` prints among the values with the field, except changed keys', async () => {
  const word = fc.constantFrom('done', 'failed', '完成', 7, true, null)
  const field = fc.oneof(word, fc.array(word, { maxLength: 2 }))
  const document = fc.record({ state: field, owner: field }, { requiredKeys: [] })
  const values = fc.array(fc.oneof(document, document, fc.constantFrom('', 'text')), {
    minLength: 6,
  })
  const condition = fc.tuple(fc.constantFrom('state', 'owner'), fc.constantFrom('=', '!='), word)
  const conditions = fc.array(condition, { minLength: 1, maxLength: 2 })
  const outcomes = new Set<string>()
  await fc.assert(
    fc.asyncProperty(values, conditions, fc.nat(5), async (values, conditions, changedIndex) => {
      await store(values)
      const flags = conditions
        .map(([name, op, text]) => ` --where value.${name}${op}${text}`)
        .join('')
      const all = await listKeys()
      const selected = (await printKeys(flags)).filter((key) =>
        conditions.every(([name]) => values[key.slice(3)][name] !== undefined),
      )
      expect((await tsctl(`del /j/ --prefix --dry-run${flags}`)).lines).toEqual(selected)
      const changed = `/j/${changedIndex}`
      const writer = beforeDeletion(() => etcd.put(changed, 'new'))
      const { code, lines } = await tsctl(`del /j/ --prefix${flags}`, writer)
      const deleted = selected.filter((key) => key !== changed)
      expect([code, lines]).toEqual([selected.includes(changed) ? 7 : 0, [`${deleted.length}`]])
      expect(await listKeys()).toEqual(all.filter((key) => !deleted.includes(key)))
      outcomes.add(`${code} ${deleted.length > 0}`)
    }),
    { numRuns: repetitions({ always: 30, all: 1000 }) },
  )
  expect([...outcomes]).toEqual(expect.arrayContaining(['0 false', '0 true', '7 true']))
})

const jsonValues = ['done', '完成', 7, true, null, [], ['done', 7], [{ a: 1 }], {}, { a: 'done' }]
const textOf = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value))
const isObject = (value: unknown) => value?.constructor === Object

/** The manual's rules for one field of one key. `undefined` is a field that the key lacks. */
function isSelected(field: unknown, operator: string, wanted: unknown): boolean {
  if (field === undefined) return false
  const items = Array.isArray(field) && !field.some(isObject) ? field : []
  const isEqual = [field, ...items].some((it) => textOf(it) === textOf(wanted))
  if (operator === '=') return isEqual
  return !isEqual && !isUnjudged(field, wanted)
}

const isWord = (value: unknown) => ['string', 'number'].includes(typeof value)
const isUnjudged = (field: unknown, excluded: unknown): boolean =>
  [field].flat().some(isObject) && isWord(excluded)

/** Returns whether the fields of all keys make a condition a likely mistake. */
function isLikelyMistake(fields: readonly unknown[], operator: string, wanted: unknown): boolean {
  if (fields.some((it) => isSelected(it, '=', wanted))) return false
  if (operator === '!=') {
    // The text may be a list, or a value within the syntax of another language.
    if (textOf(wanted).includes(',')) return true
    const members = isObject(wanted) ? Object.values(wanted) : []
    if (members.some((member) => fields.some((it) => isSelected(it, '=', member)))) return true
  }
  const compared = fields.filter(
    (it) => it != null && !(operator === '!=' && isUnjudged(it, wanted)),
  )
  const hasOnlyObjects = compared.length > 0 && compared.every(isObject)
  const isInsideJson = (it: unknown) => textOf(it).includes(JSON.stringify(wanted))
  return (
    (isWord(wanted) && hasOnlyObjects) ||
    (typeof wanted === 'string' && compared.some(isInsideJson))
  )
}

test('every column, JSON type and operator deletes what the manual says', async () => {
  const lease = (await tsctl('lease grant 6000 --columns id')).lines[0]
  const counts = ['createRevision', 'modRevision', 'version', 'size', 'ttl']
  const json = fc.constantFrom(...jsonValues)
  const keys = fc.array(
    fc.record({ f: fc.option(json, { nil: undefined }), isLeased: fc.boolean() }),
    { minLength: 3, maxLength: 5 },
  )

  async function check(column: string, operator: string, drawn, other: unknown, isOwn: boolean) {
    await etcd.deletePrefix({ from: '' })
    const rows = []
    for (const [index, { f, isLeased }] of drawn.entries()) {
      const row = { key: `/j/${index}`, value: JSON.stringify({ f }), 'value.f': f, version: 1 }
      await etcd.put(row.key, row.value, isLeased ? { lease } : {})
      const { revision } = server.server.service.store
      const numbers = {
        createRevision: revision,
        modRevision: revision,
        size: Buffer.byteLength(row.value),
      }
      rows.push({
        ...row,
        ...numbers,
        lease: isLeased ? lease : 0,
        ttl: isLeased ? 6000 : undefined,
      })
    }
    // The TTL falls while the test runs, so no condition names it.
    const wanted = !isOwn ? other : column === 'ttl' ? 0 : (rows[0][column] ?? null)
    const condition = `${column}${operator}${textOf(wanted)}`
    const { code } = await tsctl(`del /j/ --prefix --where ${condition}`)
    const isImpossible =
      operator === '!=' && !isOwn && wanted !== 7 && [...counts, 'lease'].includes(column)
    const fields = rows.map((row) => row[column])
    const isRefused = isImpossible || isLikelyMistake(fields, operator, wanted)
    const kept = rows.filter((row) => isRefused || !isSelected(row[column], operator, wanted))
    const hasUnjudged = operator === '!=' && rows.some((row) => isUnjudged(row[column], wanted))
    expect([code, await listKeys()], condition).toEqual([
      isRefused || hasUnjudged ? 4 : 0,
      kept.map((it) => it.key),
    ])
  }

  for (const column of ['key', 'value', 'value.f', 'lease', ...counts]) {
    for (const operator of ['=', '!=']) {
      const property = fc.asyncProperty(keys, json, fc.boolean(), (...it) =>
        check(column, operator, ...it),
      )
      const examples = [
        ...(column === 'value.f' ? jsonValues : []).map((other) => [
          jsonValues.map((f) => ({ f })),
          other,
          false,
        ]),
        // Few drawn cases have a key that shows a mistake, and no key with the exact text.
        [[{ f: 'done' }, { f: 7 }], { a: 'done' }, false],
        [[{ f: { a: 'done' } }, { f: 7 }], 'done', false],
        [[{ f: {} }], 7, false],
      ]
      await fc.assert(property, {
        examples,
        numRuns: examples.length + repetitions({ always: 6, all: 200 }),
      })
    }
  }
})

test('an object stays, because a word cannot judge it', async () => {
  await store([{ status: { phase: 'Running' } }, { status: {} }, { status: 'Failed' }])
  const line = 'del /j/ --prefix --where value.status!=Running'
  const result = await tsctl(line)
  expect(result).toMatchObject({ code: 4, lines: ['1'] })
  expect(result.stderr).toContain('2 rows cannot be judged: the first, /j/0, has an object')
  expect(await tsctl(`${line} --allow-unjudged`)).toMatchObject({ code: 0, lines: ['0'] })
})

test('selectors without --prefix name that flag, unless they select the key itself', async () => {
  await store(['a'])
  const refused = { code: 4, stderr: expect.stringContaining('`/j/ --prefix`') }
  expect(await tsctl('del /j --name 0')).toMatchObject(refused)
  expect(await tsctl('del /j --where value=a')).toMatchObject(refused)
  await etcd.put('/j', 'b')
  expect(await tsctl('del /j --name 0')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('/ and add --prefix'),
  })
  expect(await tsctl('del /j --where value=a')).toMatchObject({ code: 0, stderr: '' })
})

const jobs = [{ state: 'done' }, { state: 'running' }, { state: 'Queued' }, { state: 'queued' }]

test.each([
  ['--name [01]', '/j/2 /j/3'],
  ['--regex (|x)0$', '/j/1 /j/2 /j/3'],
  ['--regex (^|/v1)/j/', ''],
  ['--name /j/3', '/j/0 /j/1 /j/2'],
  ['--regex [012]$ --where value.state!=running', '/j/1 /j/3'],
  ['--where value.state!=queued --where value.state!=Queued', '/j/2 /j/3'],
  ['--where value.error!=none --strict=all', '/j/0 /j/1 /j/2 /j/3'],
  ['--where value.stat=done --literal', '/j/0 /j/1 /j/2 /j/3'],
  ['--where value.state!=paused', ''],
  ['--name 0 --context safe', '/j/1 /j/2 /j/3'],
])('%s leaves "%s"', async (flags, rest) => {
  await store(jobs)
  const { code } = await tsctl(`del /j/ --prefix ${flags}`)
  expect([code, (await listKeys()).join(' ')]).toEqual([0, rest])
})

test.each([
  ...Object.entries({
    'also selects': ['Running', 'runing', '["running"]', 'queued'],
    'no row has the text': ['"running"', 'run*'],
    ' notin ': ['running,done', 'running\ndone', 'paused|new', 'paused;new'],
    'its own --where': ['new&n=1'],
  }).flatMap(([error, texts]) =>
    texts.map((text) => [`--where value.state!=${text}`, new RegExp(`^4 .*${error}`)]),
  ),
  ['--where value.stat!=running', /^4 .*one has "state"/],
  ['--where value.State=done --dry-run', /^4 .*one has "state"/],
  ['--where state=done', /^4 /],
  ...[
    '--where value.state=',
    '--where value.state!=',
    '--name=',
    '--regex=',
    '--regex ^',
    '--regex (^|^old)',
    '--regex (^|/)/[^/]+',
    '--regex (^|^/staging)/j/',
    '--regex old|',
    '--regex (old|)',
    '--regex ^/j/(old|)',
  ].map((it) => [it, /^128 .*is empty/]),
  ['--regex (', /^128 /],
  ['--regex 0 --regex .', /only one pattern/],
  ['--name * --prev-kv', /^128 /],
  ['--name * --context safe', /^7 /],
])('%s deletes nothing', async (flags, error) => {
  await store(jobs)
  const { code, stderr } = await tsctl(`del /j/ --prefix ${flags}`)
  expect(`${code} ${stderr}`).toMatch(error)
  expect(await listKeys()).toHaveLength(jobs.length)
})

test.each([
  'https://h/p?version=2',
  'https://h/p/value.json?a=1',
  'key.value.serializer=json',
  'https://h/default-value.html#tab=2',
])('!=%s is one condition, and deletes', async (text) => {
  await store([{ text: 'https://h/p' }, { text: '' }])
  const { code } = await tsctl(`del /j/ --prefix --where value.text!=${text}`)
  expect([code, await listKeys()]).toEqual([0, []])
})

test('deletes leased keys, and prints the number in each format', async () => {
  await store(jobs)
  await tsctl('put /j/leased 1 --ttl 6000')
  const { stdout, stderr } = await tsctl('del /j/ --prefix --where lease!=0 -w json')
  const header = { revision: expect.any(Number) }
  expect([JSON.parse(stdout), stderr]).toMatchObject([{ header, deleted: 1 }, ''])
  expect((await tsctl('del /j/ --prefix --where key=/j/0 --columns deleted')).lines).toEqual(['1'])
})

test('a terminal asks before many keys are deleted, and gets an undo that works', async () => {
  await store(Array.from({ length: 150 }, (_, index) => `value ${index}`))
  const before = await printKeys(',value')
  const reply = (stdin: string) =>
    tsctl('del /j/ --prefix --name ??*', { terminal: { columns: 500 }, stdin })
  expect(await reply('n\n')).toMatchObject({ code: 7, stderr: expect.stringContaining('140 keys') })
  const { lines, stderr } = await reply('y\n')
  expect([lines, (await listKeys()).length]).toEqual([['140'], 10])
  await tsctl('compaction --keep 0')
  await tsctl(/tsctl (.*rollback.*)\n/.exec(stderr)?.[1] ?? '')
  expect(await printKeys(',value')).toEqual(before)
})

test('`find --delete` names `del`, and a transaction has no selectors', async () => {
  expect((await tsctl('find /j --delete')).stderr).toContain('\tdel PREFIX/ --prefix')
  expect((await tsctl('txn', { stdin: '\ndel /j/ --prefix --name 0\n\n\n' })).code).toBe(3)
})
