// Tests the completions that a shell receives while the user types. They must come quickly or not
// at all, and must never prompt.
import { once } from 'node:events'
import net from 'node:net'
import { beforeAll, expect, test } from 'vitest'
import { completeKey, completeLeaseId } from '../../../../src/cli/commands/completion/lookup.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { isOpenEnd } from '../../../../src/protocol/etcd/key-order.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
beforeAll(async () => {
  await run(['put', '/app/mode', '1'], { env: env(), connection: 'real' })
})

const env = () => ({ ETCDCTL_ENDPOINTS: server.endpoint, TSCTL_COMPLETION: '60s' })

/** Completes the line as the zsh script does. `offered` omits the first line, which has options. */
async function complete(line: string, options: RunOptions = {}) {
  const env = { TSCTL_COMPLETION: '60s', ...options.env, COMP_LINE: `tsctl ${line}` }
  const result = await run(['completion', 'offers', 'zsh'], { ...options, env })
  return { ...result, offered: `${result.stdout}`.split('\n').slice(1, -1) }
}

test('completes keys from the cluster that the command line names', async () => {
  expect((await complete(`get --endpoints ${server.endpoint} /ap`)).offered).toEqual(['/app/'])
})

test.each([
  ['get k --columns key,v', 'key,value key,version'],
  ['get k --columns NAME:k', 'NAME:key'],
  ['get k --columns=V:value,W:v', '--columns=V:value,W:version'],
  ['lease grant 60 --columns ID:id,Seconds:', 'ID:id,Seconds:ttl'],
  ['get k --columns value.a:', ''],
  ['get k --count-only --columns=', '--columns=count'],
  ['get k --count-only --where t', 'ttl'],
  ['lease grant 60 --columns ', 'id ttl'],
  ['wait k --where le', 'lease'],
  ['defrag --columns ', ''],
])('completes the columns of `%s`', async (line, expected) => {
  const { offered, dialled } = await complete(line)
  expect([offered.join(' '), dialled]).toEqual([expected, []])
})

test('completes lease IDs in arguments and flags', async () => {
  const options = { env: env(), connection: 'real' } as const
  const id = `${(await run(['lease', 'grant', '600', '--columns', 'id'], options)).stdout}`.trim()
  const commands = ['lease revoke', 'lease timetolive --keys', 'lease keep-alive --once']
  for (const line of [...commands, 'put k v --lease', 'find --lease'])
    expect((await complete(`${line} `, options)).offered, line).toEqual([id])
  expect((await complete('put k v --lease=', options)).offered).toEqual([`--lease=${id}`])
})

test('completes a lease ID with or without its leading zeros', () => {
  expect(completeLeaseId('', ['31'])).toEqual(['000000000000001f'])
  expect(completeLeaseId('1', ['31', '47'])).toEqual(['1f'])
})

test('a truncated list of lease IDs ends with the last match', () => {
  const ids = completeLeaseId('1', numbered('', 0x1000, 0x300).reverse())
  expect([ids.length, ids[0], ids.at(-1)]).toEqual([101, '1000', '12ff'])
})

test('offers nothing if disabled, for an invalid line, or without a cluster', async () => {
  const nothing = { code: 0, offered: [], stderr: '' }
  const disabled = { ...env(), TSCTL_COMPLETION: 'off' }
  expect(await complete('get ', { env: disabled })).toMatchObject(nothing)
  expect(await complete('get --nonsense ', { env: env() })).toMatchObject(nothing)
  const unreachable = { ETCDCTL_ENDPOINTS: '127.0.0.1:1', TSCTL_COMPLETION: '1h' }
  expect(await complete('get ', { env: unreachable })).toMatchObject(nothing)
})

test('tries the other endpoints if one refuses the connection', async () => {
  const endpoints = `127.0.0.1:1,${server.endpoint.replace(/^http:../, '')}`
  expect((await complete(`get --endpoints ${endpoints} /ap`)).offered).toEqual(['/app/'])
})

test('waits one second for a cluster that does not respond', async () => {
  const silent = net.createServer((socket) => socket.resume().on('error', () => {}))
  await once(silent.listen(0, '127.0.0.1'), 'listening')
  // Only a delay of one second passes, at once.
  let nowMs = 0
  const clock: Clock = {
    ...systemClock,
    now: () => nowMs,
    after: (delayMs, callback) =>
      systemClock.after(delayMs === 1000 ? 0 : 3_600_000, () => {
        nowMs += delayMs
        callback()
      }),
  }
  const ETCDCTL_ENDPOINTS = `127.0.0.1:${(silent.address() as net.AddressInfo).port}`
  const env = { ETCDCTL_ENDPOINTS, ETCDCTL_USER: 'root:pw', COMP_LINE: 'tsctl get /' }
  const { stdout } = await run(['completion', 'offers', 'zsh'], { env, clock })
  silent.close()
  expect([`${stdout}`, nowMs]).toEqual(['\n', 1000])
})

test('never prompts for a password or runs a password command', async () => {
  using contexts = await withContexts(
    `contexts: { a: { endpoints: ['${server.endpoint}'], user: ann, passwordCommand: exit 3 } }\n`,
  )
  const env = { TSCTL_COMPLETION: '60s', COMP_LINE: 'tsctl get --context a /ap' }
  const result = await contexts.run(['completion', 'offers', 'zsh'], { env })
  expect([`${result.stdout}`, result.stderr]).toEqual(['\n/app/\n', ''])
})

test('skips over a directory, however many keys it contains', async () => {
  const keys = Array.from({ length: 5000 }, (_, i) => `/a/${String(i).padStart(4, '0')}`)
  const all = [...keys, '/a0', '/b/1', '/c'].map((key) => Buffer.from(key))
  const names = await completeKey(Buffer.from('/'), fakeRangeReader(all))
  expect(names.map(String)).toEqual(['/a/', '/a0', '/b/', '/c'])
  expect(requestCount).toBeLessThan(4)
})

test('lists many large directories with few requests', async () => {
  const all = Array.from({ length: 50 }, (_, index) => index).flatMap((directory) =>
    Array.from({ length: 200 }, (_, index) =>
      Buffer.from(`/reg/${directory}/item-${1000 + index}`),
    ),
  )
  const names = await completeKey(Buffer.from('/reg/'), fakeRangeReader(all.sort(Buffer.compare)))
  expect(names.map(String).sort()).toEqual(
    Array.from({ length: 50 }, (_, directory) => `/reg/${directory}/`).sort(),
  )
  expect(requestCount).toBeLessThan(10)
})

const numbered = (prefix: string, from: number, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${from + index}`)

const toKeys = (keys: readonly string[]): Buffer[] =>
  keys.map((key) => Buffer.from(key, 'latin1')).sort(Buffer.compare)

const orders = numbered('/o/', 10_000, 600)
const long = `/o/${'x'.repeat(1000)}`

test.each([
  ['numbers', '/o/', orders, '/o/10'],
  ['a last key that differs at once', '/o/', [...orders, '/o/z', '/p'], '/o/'],
  ['directories', '/o/', orders.map((key) => `${key}/a`), '/o/10'],
  ['exactly the limit', '/o/', orders.slice(0, 100), '/o/100'],
  ['one more than the limit', '/o/', orders.slice(0, 101), '/o/10'],
  ['the whole keyspace', '', [...numbered('a', 1000, 300), 'b'], ''],
  ['a long prefix', '/o/', numbered(long, 1000, 5000), long],
  ['0xff bytes', '/o/', numbered('/o/\xff\xff', 100, 300), '/o/\xff\xff'],
])('a truncated list shares what all keys share: %s', async (_name, partial, keys, shared) => {
  const names = await completeKey(Buffer.from(partial), fakeRangeReader(toKeys(keys)))
  const texts = names.map((name) => name.toString('latin1'))
  expect(texts.filter((text) => !text.startsWith(shared))).toEqual([])
  expect(new Set(texts.map((text) => text[shared.length])).size).toBeGreaterThan(1)
  expect(texts.filter((text) => !keys.some((key) => key.startsWith(text)))).toEqual([])
  expect(texts.length).toBeLessThanOrEqual(101)
  expect(requestCount).toBeLessThan(15)
})

test.each([
  ['/o/\n', true],
  ['/o/z\n', true],
  ['/o/10000\n', false],
])('a truncated list shares no more if %j cannot be offered', async (key, hasPrefix) => {
  const reader = fakeRangeReader(toKeys([...orders, key]))
  const names = await completeKey(Buffer.from('/o/'), reader, (name) => !name.includes('\n'))
  expect(names.length).toBeGreaterThanOrEqual(100)
  expect(names.map(String).includes('/o/')).toBe(hasPrefix)
})

let requestCount = 0

/** Returns a fake range reader over these keys, and resets the request count. */
function fakeRangeReader(all: readonly Buffer[]): Parameters<typeof completeKey>[1] {
  requestCount = 0
  return async (ranges, max) => {
    requestCount++
    return ranges.map(({ key, range_end: end }) => {
      const isBeforeEnd = (one: Buffer): boolean => isOpenEnd(end) || one.compare(end) < 0
      const matches = all.filter((one) => one.compare(key) >= 0 && isBeforeEnd(one))
      return { keys: matches.slice(0, max), hasMore: matches.length > max }
    })
  }
}
