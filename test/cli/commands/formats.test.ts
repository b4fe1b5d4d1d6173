// Tests --write-out and --columns through whole commands: when they are rejected, and how
// consecutive responses are printed.
import { expect, test } from 'vitest'
import { RangeResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type Run, run } from '../../support/cli/run.js'

const keyValue = (key: string) => ({
  key: Buffer.from(key),
  value: Buffer.from('v'),
  mod_revision: '6',
})

const range = RangeResponse.fromPartial({ kvs: [keyValue('a'), keyValue('b')], count: '2' })

const connection = () => ({
  rangeRaw: async () => Buffer.from(RangeResponse.encode(range).finish()),
  watch: async function* () {
    yield WatchResponse.fromPartial({ events: [{ kv: keyValue('a') }] })
    yield WatchResponse.fromPartial({ header: { revision: '7' } })
    yield WatchResponse.fromPartial({ events: [{ kv: keyValue('b'), prev_kv: keyValue('b') }] })
    yield WatchResponse.fromPartial({ canceled: true, cancel_reason: 'over' })
  },
  lease: { leaseGrant: async () => ({ header: undefined, ID: '31', TTL: '60', error: '' }) },
})

const runLine = (args: string, env: Record<string, string> = {}): Promise<Run> =>
  run(args.split(' '), { connection, env })

test('--columns is rejected with the format fields before connecting', async () => {
  const { code, stderr, dialled } = await runLine('get a --columns=key --write-out=fields')
  const formats = 'csv, jsonl, markdown, simple, table, yaml'
  const problem = `--columns does not work with the format fields; use one of: ${formats}`
  expect([code, stderr, dialled]).toEqual([4, `Error: ${problem}\n`, []])
})

test('ETCDCTL_COLUMNS applies only to formats that have columns', async () => {
  const env = { ETCDCTL_COLUMNS: 'modRevision,key' }
  expect(`${(await runLine('get a', env)).stdout}`).toBe('a\nv\nb\nv\n')
  expect(`${(await runLine('get a -w csv', env)).stdout}`).toBe('modRevision,key\n6,"a"\n6,"b"\n')
})

test('an unknown column is an error that lists the valid columns', async () => {
  const { code, stderr, stdout } = await runLine('get a -w table --columns=keys')
  expect([code, `${stdout}`]).toEqual([4, ''])
  expect(stderr).toMatch(
    /^Error: unknown column "keys"; use one of: key, key.N, value, value.PATH, /,
  )
  expect((await runLine('lease grant 60 -w jsonl --columns=keys')).code).toBe(4)
})

test('consecutive watch responses are printed as rows under one header', async () => {
  expect(
    `${(await runLine('watch a --prev-kv -w csv --columns=event,key,modRevision,previous')).stdout}`,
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

test('--keys-only omits the value column, and --count-only prints one row', async () => {
  const keys = await runLine('get a --keys-only -w jsonl --columns=key,value')
  expect(`${keys.stdout}`).toBe('{"key":"a"}\n{"key":"b"}\n')
  expect(`${(await runLine('get a --count-only -w jsonl')).stdout}`).toBe('{"count":2}\n')
})
