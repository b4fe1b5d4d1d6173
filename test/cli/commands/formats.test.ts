// --write-out and --columns, as commands meet them: when each is refused, and what several answers
// in a row make.
import { expect, test } from 'vitest'
import { RangeResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type Run, run } from '../framework/run.js'

const pair = (key: string) => ({
  key: Buffer.from(key),
  value: Buffer.from('v'),
  mod_revision: '6',
})

const range = RangeResponse.fromPartial({ kvs: [pair('a'), pair('b')], count: '2' })

const connection = () => ({
  rangeRaw: async () => Buffer.from(RangeResponse.encode(range).finish()),
  watch: async function* () {
    yield WatchResponse.fromPartial({ events: [{ kv: pair('a') }] })
    yield WatchResponse.fromPartial({ header: { revision: '7' } })
    yield WatchResponse.fromPartial({ events: [{ kv: pair('b'), prev_kv: pair('b') }] })
    yield WatchResponse.fromPartial({ canceled: true, cancel_reason: 'over' })
  },
  lease: { leaseGrant: async () => ({ header: undefined, ID: '31', TTL: '60', error: '' }) },
})

const typed = (words: string, env: Record<string, string> = {}): Promise<Run> =>
  run(words.split(' '), { connection, env })

test.each([
  ['simple', '--write-out=simple'],
  ['json', '-w=json'],
])('--columns is refused with the format %s, before anything is asked for', async (name, words) => {
  const { code, stderr, dialled } = await typed(`get a --columns=key ${words}`)
  const problem = `--columns is for csv, jsonl, markdown, table, yaml, not for the format ${name}`
  expect([code, stderr, dialled]).toEqual([4, `Error: ${problem}\n`, []])
})

test('its variable is for the commands that have columns', async () => {
  const env = { ETCDCTL_COLUMNS: 'modRevision,key' }
  expect(`${(await typed('get a', env)).stdout}`).toBe('a\nv\nb\nv\n')
  expect(`${(await typed('get a -w csv', env)).stdout}`).toBe('modRevision,key\n6,"a"\n6,"b"\n')
})

test('an unknown column is an error that names the others; after a change it is not', async () => {
  const { code, stderr, stdout } = await typed('get a -w table --columns=keys')
  expect([code, `${stdout}`]).toEqual([4, ''])
  expect(stderr).toMatch(/^Error: unknown column "keys"; there are key, value, createRevision, /)
  const granted = await typed('lease grant 60 -w jsonl --columns=keys')
  expect(`${granted.stdout}`).toBe('{"id":"000000000000001f","ttl":60}\n')
})

test('the answers of a watch go on below each other', async () => {
  expect(
    `${(await typed('watch a --prev-kv -w csv --columns=event,key,modRevision,previous')).stdout}`,
  ).toBe(
    [
      'event,key,modRevision,previous',
      '"PUT","a",6,',
      '"PROGRESS",,7,',
      '"PUT","b",6,"v"',
      '',
    ].join('\n'),
  )
})

test('values that were not asked for are not there; a count is a row', async () => {
  const keys = await typed('get a --keys-only -w jsonl --columns=key,value')
  expect(`${keys.stdout}`).toBe('{"key":"a"}\n{"key":"b"}\n')
  expect(`${(await typed('get a --count-only -w jsonl')).stdout}`).toBe('{"count":2}\n')
})
