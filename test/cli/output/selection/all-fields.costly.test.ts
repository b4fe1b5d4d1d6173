// Tests `value.*`, and the same columns that `get -w table` chooses by itself on a terminal.
import { expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))

async function store(values: readonly string[]): Promise<void> {
  await etcd.deletePrefix({ from: '' })
  for (const [index, value] of values.entries()) await etcd.put(`/j/${index + 1}`, value)
}

const tsctl = createTsctl({ server })

const objectWith = (count: number): string =>
  `{${Array.from({ length: count }, (_, index) => `"f${index}":${index}`)}}`

const get = 'get /j/ --prefix'
const jobs = ['{"b":1,"9":2,"db":{"port":3}}', '{"a":4,"b":5,"db":{"host":6,"port":7}}', 'text']

test.each([
  ['value.*', 'value.b,value.9,value.db,value.a'],
  ['key,value.db.*,version', 'key,value.db.port,value.db.host,version'],
  ['value.a,value.*,value.b', 'value.a,value.9,value.db,value.b'],
  ['value.* --where key=/j/2', 'value.a,value.b,value.db'],
  ['value.* --sort-by value.b --order descend', 'value.a,value.b,value.db,value.9'],
  ['value.* --limit 1', 'value.b,value.9,value.db'],
])('--columns %s has the header %s', async (columns, header) => {
  await store(jobs)
  for (const command of [get, 'find /j']) {
    const { code, lines } = await tsctl(`${command} -w csv --columns ${columns}`)
    expect([code, lines[0]], command).toEqual([0, header])
  }
})

test('each row has its fields in the shared columns', async () => {
  await store(jobs)
  for (const command of [get, 'find /j']) {
    const { lines } = await tsctl(`${command} --columns value.db.*,key`)
    expect(lines).toEqual(['3\t\t/j/1', '7\t6\t/j/2', '\t\t/j/3'])
  }
  const { lines } = await tsctl('history /j/2 --limit 1 --columns value.db.* -w jsonl')
  expect(lines).toEqual([expect.stringMatching(/^\{"value.db.host":6,"value.db.port":7\}$/)])
})

test('each name that value.* prints selects that field', async () => {
  await store([JSON.stringify({ 'a.b': 1, '*': 2, 'c\\': 3, name: 4 })])
  const row = JSON.parse((await tsctl(`${get} --columns value.* -w jsonl`)).lines[0])
  expect(row).toEqual({ 'value.a\\.b': 1, 'value.\\*': 2, 'value.c\\\\': 3, 'value.name': 4 })
  for (const [name, field] of Object.entries(row))
    expect((await tsctl(`${get} --columns ${name}`)).lines).toEqual([`${field}`])
})

test('value.* takes 1,000 fields, and refuses more', async () => {
  await store([objectWith(1000)])
  expect((await tsctl(`${get} --columns value.*`)).lines[0]?.split('\t')).toHaveLength(1000)
  await etcd.put('/j/2', '{"other":1}')
  const refused = { code: 4, lines: [], stderr: expect.stringContaining('different fields') }
  expect(await tsctl(`${get} --columns value.*`)).toMatchObject(refused)
})

test.each([
  'watch /j/ --prefix --columns value.*',
  'watch /j/ --prefix --columns value.db.* -w jsonl',
  `${get} --count-by value.*`,
  `${get} --columns ALL:value.*`,
])('`%s` is refused before any request', async (line) => {
  const refused = { code: 4, dialled: [], stderr: expect.stringContaining('.*') }
  expect(await tsctl(line, { connection: undefined })).toMatchObject(refused)
})

const onTerminal = { terminal: { columns: 300 }, env: { NO_COLOR: '1' } }

async function titlesOf(flags = '', options: RunOptions = onTerminal): Promise<string> {
  const { lines } = await tsctl(`${get} -w table${flags}`, options)
  return lines[1]?.replace(/ *\| */g, ',').slice(1, -1)
}

const records = ['{"name":"a","n":1}', '{"n":2,"tags":["x"]}\n']
const withValue = expect.stringMatching(/^KEY,VALUE,.*REV/)

test('a terminal gets the fields in place of the value and the revisions', async () => {
  await store(records)
  const table = await tsctl(`${get} -w table`, onTerminal)
  expect(await titlesOf()).toBe('KEY,.name,.n,.tags')
  expect(table.lines[4]).toMatch(/^\| \/j\/2 +\| +\| +2 +\| \["x"\] +\|$/)
  expect(table.stderr).toBe('')
  await tsctl('put /j/3 {"n":3} --ttl 1h')
  expect(await titlesOf()).toBe('KEY,.name,.n,.tags,LEASE')
})

test('a terminal gets up to 12 fields, of the rows that it shows', async () => {
  await store([objectWith(12), '{"f0":1,"other":2}'])
  expect(await titlesOf()).toEqual(withValue)
  expect((await titlesOf(' --limit 1')).split(',')).toHaveLength(13)
  expect(await titlesOf(' --where value.other=2')).toBe('KEY,.f0,.other')
})

test.each([
  ['text', 'text'],
  ['broken JSON', '{"n":1'],
  ['a list', '[1]'],
  ['YAML', 'n: 3\n'],
  ['a Kubernetes object', '{"apiVersion":"v1","kind":"Pod","metadata":{},"n":3}'],
])('a terminal shows %s as a value, beside the fields of a majority', async (_name, value) => {
  await store([...records, value])
  expect(await titlesOf()).toBe('KEY,.name,.n,.tags,VALUE')
  await etcd.put('/j/4', value)
  expect(await titlesOf()).toEqual(withValue)
})

test('a pipe, the name etcdctl and flags that choose the columns keep them', async () => {
  await store(records)
  expect(await titlesOf('', {})).toEqual(withValue)
  expect(await titlesOf(' --width 300', {})).toEqual(withValue)
  const asEtcdctl = { ...onTerminal, program: 'etcdctl' } as const
  expect((await tsctl(`${get} -w table`, asEtcdctl)).stdout).not.toContain('.name')
  expect(await titlesOf(' --hex')).toEqual(withValue)
  expect(await titlesOf(' --columns key,value')).toBe('KEY,VALUE')
  expect(await titlesOf(' --keys-only')).not.toMatch(/value/i)
})
