// These tests check how `get -w table` shows the fields of JSON values on a terminal.
// UPDATE_GOLDEN=1 rewrites the golden files fixtures/golden/screens/fields-WIDTH.txt.
import { beforeAll, expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-width.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { connected } from '../../../support/clients/connecting.js'
import { frozenClock, longTimeoutClock } from '../../../support/clocks/timeout-clocks.js'
import { expectGolden } from '../../../support/runner/golden.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const flags = [
  [
    'checkout-v2',
    true,
    50,
    'payments',
    'The new checkout with saved cards',
    { regions: ['eu', 'us'] },
  ],
  ['dark-mode', true, 100, 'design', 'A dark theme for the account pages', {}],
  ['konbini', false, 0, 'payments', 'コンビニ払いを有効にするための設定', { regions: ['jp'] }],
  [
    'search-ranking',
    true,
    5,
    'search',
    'Ranks results by recent purchases',
    { expires: '2027-03-01' },
  ],
] as const

const uuid = (digit: number): string => `${digit}b6f3c1e-52aa-4c1d-9d0e-7f3a1c2b4d5${digit}`

const values: Record<string, unknown> = {
  ...Object.fromEntries(
    flags.map(([name, enabled, rollout, owner, description, rest], index) => {
      const updatedAt = `2027-01-0${index + 1}T09:30:00Z`
      return [
        `/flags/production/${name}`,
        { description, enabled, rollout, owner, updatedAt, ...rest },
      ]
    }),
  ),
  ...Object.fromEntries(
    ['done', 'failed', 'running'].map((status, index) => [
      `/jobs/mail/job-0010${index}`,
      {
        id: uuid(index),
        queue: 'mail',
        createdAt: `2027-01-08T1${index}:00:00Z`,
        durationMs: status === 'running' ? null : 10 ** (index * 3 + 1),
        status,
        ...(status === 'failed' && { error: '接続がタイムアウトしました' }),
      },
    ]),
  ),
  '/jobs/mail/paused': 'false',
}

const services = ['cart', 'payments', 'search'].map((name, index) => {
  const value = {
    host: `10.0.${index}.17`,
    port: 8080,
    zone: 'eu-west-1a',
    version: `1.${index}.4`,
  }
  return [`/services/${name}/${name}-7d9f8b6c5-q8w3${index}`, JSON.stringify(value)] as const
})

const server = suiteServer({ clock: longTimeoutClock })

async function store(pairs: Record<string, unknown>, lease = '0'): Promise<void> {
  await using client = await connected(server.endpoint)
  if (lease !== '0') await client.lease.leaseGrant({ ID: lease, TTL: '3600' })
  for (const [key, value] of Object.entries(pairs)) {
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    await client.kv.put({ key: Buffer.from(key), value: Buffer.from(text), lease })
  }
}

beforeAll(async () => {
  await store(values)
  await store(Object.fromEntries(services), '7587869753155676423')
})

async function screenOf(args: string, columns?: number, options: RunOptions = {}) {
  const argv = [
    '--endpoints',
    server.endpoint,
    'get',
    ...args.split(' '),
    '--prefix',
    '-w',
    'table',
  ]
  const { shown, code } = await run(argv, {
    env: { NO_COLOR: '1' },
    connection: 'real',
    clock: frozenClock,
    ...(columns && { terminal: { columns } }),
    ...options,
  })
  expect(code, shown).toBe(0)
  return shown
}

const rowsOf = (screen: string): string[] => screen.match(/^\|.*/gm) ?? []
const titlesOf = (screen: string): string =>
  rowsOf(screen)[0]
    ?.match(/[^|\s]+/g)
    ?.join(' ') ?? ''

test.each([60, 80, 100, 160])('tables in %i columns match their golden file', async (columns) => {
  let screen = ''
  for (const args of ['/flags/', '/services/', '/jobs/', '/jobs/mail/j --sort-by value.createdAt'])
    screen += `$ tsctl get ${args} --prefix -w table\n${await screenOf(args, columns)}`
  const file = `../../../../fixtures/golden/screens/fields-${columns}.txt`
  expectGolden(screen, new URL(file, import.meta.url))
})

test('at any width, each key has one line, and each field is shown or named', async () => {
  const fields = [
    '.description',
    '.enabled',
    '.rollout',
    '.owner',
    '.updatedAt',
    '.regions',
    '.expires',
  ]
  for (let columns = 20; columns <= 170; columns += 15) {
    const screen = await screenOf('/flags/', columns)
    expect(rowsOf(screen).map((row) => textWidth(row) <= columns)).toEqual(Array(5).fill(true))
    expect(screen.match(/\.[a-z]\w+/g)?.sort()).toEqual(fields.toSorted())
  }
})

test.each([
  ['--sort-by value.updatedAt', '.updatedAt'],
  ['--where value.regions.0!=xx', '.regions'],
  ['--where value.description!=', '.description'],
])('with %s, a narrow table keeps %s', async (flag, title) => {
  expect(titlesOf(await screenOf('/flags/', 50))).not.toContain(title)
  expect(titlesOf(await screenOf(`/flags/ ${flag}`, 50))).toContain(title)
})

test('an ID is hidden before other long text', async () => {
  const names = ['Александра Константинова', '山田太郎']
  await store(Object.fromEntries(names.map((name, at) => [`/u/${at}`, { id: uuid(at), name }])))
  expect(titlesOf(await screenOf('/u/', 40))).toBe('KEY .name')
})

test('a title with a control character is quoted', async () => {
  await store({ '/tab/1': { 'a\tb': 1 }, '/tab/2': { 'a\tb': 2 } })
  expect(titlesOf(await screenOf('/tab/', 80))).toBe('KEY ".a\\tb"')
})

test('a title can be pasted into --where', async () => {
  await store({ '/odd/1': { 'a.b': 1, key: 'x' }, '/odd/2': { 'a.b': 2, key: 'y' } })
  const [, dotted, key] = titlesOf(await screenOf('/odd/', 80)).split(' ')
  const screen = await screenOf(`/odd/ --where ${dotted}=2 --where ${key}=y`, 80)
  expect(screen.match(/\/odd\/\d/g)).toEqual(['/odd/2'])
})

test.each([
  ['more than half are objects', [{ a: 1 }, { b: 2 }, '[3]'], 'KEY .a .b VALUE'],
  ['half are objects', [{ a: 1 }, 'text'], 'KEY VALUE CREATE REVISION MOD REVISION VERSION LEASE'],
  ['no object has a field', [{}, {}], 'KEY VALUE CREATE REVISION MOD REVISION VERSION LEASE'],
])('the columns if %s', async (name, list, titles) => {
  const prefix = `/${name.replaceAll(' ', '-')}/`
  await store(Object.fromEntries(list.map((value, index) => [prefix + index, value])))
  expect(titlesOf(await screenOf(prefix, 160))).toBe(titles)
})

test('a single row that does not fit is shown whole', async () => {
  expect(await screenOf('/flags/production/dark', 60)).toMatch(/\.updatedAt.*2027-01-02T09:30:00Z/)
})

test('--columns aligns numbers to the right, but only for a person', async () => {
  const args = '/jobs/mail/j --columns name,value.durationMs,value.queue'
  expect(await screenOf(args, 80)).toMatch(/\| +10 \| mail {2,}\|/)
  for (const screen of [
    await screenOf(args),
    await screenOf(`${args} --width 80`),
    await screenOf(args, 80, { program: 'etcdctl' }),
  ])
    expect(screen).toMatch(/\| 10 +\|/)
})
