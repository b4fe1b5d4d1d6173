// Tests the log lines for slow requests. They must use etcd's messages and fields, and must not
// contain values or passwords.
import { expect, test } from 'vitest'
import { Compare_CompareResult, Compare_CompareTarget } from '../../src/protocol/etcd/gen/rpc.js'
import type { ServerConfig } from '../../src/server/config.js'
import { connected } from '../support/clients/connecting.js'
import { startEmbedded } from '../support/servers/embedded.js'

type LogLine = Readonly<Record<string, unknown>>

const key = Buffer.from('a"b')
const value = Buffer.from('secret')
const warnAlways = { warningApplyDurationMs: -1, warningUnaryRequestDurationMs: -1 }

/** Sends one request of each kind and returns the log lines with the message `msg`. */
async function logLinesWith(msg: string, config: Partial<ServerConfig>): Promise<LogLine[]> {
  await using server = await startEmbedded({ storage: 'memory', config })
  await using client = await connected(server.endpoint)
  await client.kv.put({ key, value })
  await client.kv.range({ key, limit: '3' })
  const { EQUAL: result } = Compare_CompareResult
  const { VALUE: target } = Compare_CompareTarget
  const compare = [{ result, target, key, value }]
  await client.kv.txn({ compare, success: [{ request_put: { key, value } }] })
  await client.kv.txn({ success: [{ request_range: { key } }] })
  await client.auth.userAdd({ name: 'ann', password: 'secret' })
  const lines: LogLine[] = server.log.map((line) => JSON.parse(line))
  return lines.filter((line) => line.msg === msg)
}

test('logs a warning for slow applies and reads', async () => {
  const lines = await logLinesWith('apply request took too long', warnAlways)
  expect(lines.map(({ level, prefix, response }) => [level, prefix, response])).toEqual([
    ['warn', '', ''],
    ['warn', 'read-only range ', expect.stringMatching(/^range_response_count:1 size:\d+$/)],
    ['warn', '', ''],
    ['warn', 'read-only txn ', expect.stringMatching(/^size:\d+$/)],
    ['warn', '', ''],
  ])
  expect(lines[0]).toMatchObject({ took: expect.stringMatching(/^[\d.]+(µs|ms)$/) })
  // The pattern matches only nonzero IDs, because no request may have the ID 0.
  const requests = lines.map(({ request }) => String(request).replace(/ID:[1-9]\d*/, 'ID:1'))
  expect(requests).toEqual([
    'header:<ID:1> put:<key:"a\\"b" value_size:6>',
    'key:"a\\"b" limit:3',
    'header:<ID:1> txn:<compare:<target:VALUE key:"a\\"b" value_size:6> ' +
      'success:<request_put:<key:"a\\"b" value_size:6>>>',
    'success:<request_range:<key:"a\\"b">>',
    'header:<ID:1> auth_user_add:<name:"ann">',
  ])
})

test('logs a warning for slow calls, with request and response statistics', async () => {
  const lines = await logLinesWith('request stats', warnAlways)
  const stats = lines.map((line) => [
    line['response type'],
    line['request count'],
    line['response count'],
    line['request content'],
  ])
  expect(stats).toEqual([
    ['/etcdserverpb.KV/Put', 1, 0, 'key:"a\\"b" value_size:6'],
    ['/etcdserverpb.KV/Range', 0, 1, 'key:"a\\"b" limit:3'],
    ['/etcdserverpb.KV/Txn', 1, 0, expect.stringContaining('compare:<target:VALUE')],
    ['/etcdserverpb.KV/Txn', 1, 0, 'success:<request_range:<key:"a\\"b">>'],
    ['/etcdserverpb.Auth/UserAdd', -1, -1, ''],
  ])
  expect(lines[0]).toMatchObject({ remote: expect.stringMatching(/^127\.0\.0\.1:\d+$/) })
})

test('logs nothing for requests within the time limits', async () => {
  const minute = { warningApplyDurationMs: 60_000, warningUnaryRequestDurationMs: 60_000 }
  expect(await logLinesWith('apply request took too long', minute)).toEqual([])
  expect(await logLinesWith('request stats', minute)).toEqual([])
})
