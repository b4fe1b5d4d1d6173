// Tests tsctl behind HTTP/2 proxies that respond with an HTTP error instead of forwarding a call.
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import http2 from 'node:http2'
import type net from 'node:net'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { diagnoseError } from '../../src/connection/diagnosis/diagnose-failure.js'
import { runWithFastPath } from '../cli/fast-path/run.js'
import { connected, defaults, failure, untilUnreachable } from '../support/clients/connecting.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { freePorts } from '../support/network/free-ports.js'
import { type Http2Proxy, startHttp2Proxy } from '../support/network/http2-proxy.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { startEmbedded } from '../support/servers/embedded.js'

let server: Awaited<ReturnType<typeof startEmbedded>>
let first: Http2Proxy
let second: Http2Proxy
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  first = await startHttp2Proxy(`127.0.0.1:${server.port}`)
  second = await startHttp2Proxy(`127.0.0.1:${server.port}`)
})
beforeEach(() => {
  for (const proxy of [first, second]) {
    proxy.methods.length = 0
    proxy.statusOf = () => undefined
  }
})
afterAll(async () => {
  for (const resource of [first, second, server]) await resource[Symbol.asyncDispose]()
})

const put = (...proxies: Http2Proxy[]) =>
  runWithFastPath(['put', 'k', 'v', `--endpoints=${proxies.map(({ endpoint }) => endpoint)}`])
const countPuts = (...proxies: Http2Proxy[]): number =>
  proxies.flatMap(({ methods }) => methods).filter((method) => method === 'Put').length
const pair = { key: Buffer.from('k'), value: Buffer.from('v') }

test.for([
  [400, 'client certificate', false],
  [401, 'denied access', false],
  [403, 'denied access', false],
  [404, 'grpc_pass', false],
  [413, 'client_max_body_size', false],
  [429, 'rate of requests', false],
  [500, 'error log', true],
  [502, 'cannot reach the server', true],
] as const)('explains the HTTP status %i', async ([status, text, mayBeApplied]) => {
  first.statusOf = () => status
  const { stderr } = await put(first)
  expect(stderr).toContain(text)
  expect(stderr.includes('may have been applied')).toBe(mayBeApplied)
})

test.for([
  [{}, /^127\.0\.0\.1:\d+$/],
  [{ serverName: 'etcd.example' }, /^etcd\.example$/],
  [{ serverName: '::1' }, /^\[::1\]$/],
  [{ serverName: 'example', isServerNameDiscovered: true }, /^127\.0\.0\.1:\d+$/],
] as const)('sends the :authority for %j', async ([settings, expected], { onTestFinished }) => {
  const key = await readFile(tlsFixture('server.key'))
  const proxy = http2.createSecureServer({ key, cert: await readFile(tlsFixture('server.crt')) })
  onTestFinished(() => void proxy.close())
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const { port } = proxy.address() as net.AddressInfo
  const tls = { ...defaults.tls, insecureSkipVerify: true, ...settings }
  await using connection = await connected(`https://127.0.0.1:${port}`, { tls })
  connection.kv.put(pair).catch(() => {})
  const [stream, headers] = await once(proxy, 'stream')
  stream.on('error', () => {})
  expect(headers[':authority']).toMatch(expected)
})

describe('a write with several endpoints', () => {
  test.for([502, 503, 504])('avoids a proxy that responds with %i', async (status) => {
    first.statusOf = () => status
    expect(await put(first, second)).toMatchObject({ code: 0, stdout: 'OK\n', stderr: '' })
    expect([countPuts(first), countPuts(second)]).toEqual([0, 1])
  })

  test.for([502, 503, 504])('is not sent again after the status %i', async (status) => {
    for (const proxy of [first, second])
      proxy.statusOf = (method) => (method === 'Put' ? status : undefined)
    const { code, stderr } = await put(first, second)
    expect([code, countPuts(first, second)]).toEqual([1, 1])
    expect(stderr).toContain('may have been applied')
  })

  test('reports the status if no proxy has a server', async () => {
    for (const proxy of [first, second]) proxy.statusOf = () => 502
    expect((await put(first, second)).stderr).toMatch(/received from server: 502\n$/)
  })

  test('is not sent if the other endpoint is down too', async () => {
    first.statusOf = () => 502
    const [port] = await freePorts(1)
    const clock = createManualClock()
    const endpoints = [first.endpoint, `127.0.0.1:${port}`]
    await using connection = await connected(endpoints, { givesUp: true }, { clock })
    const pending = failure(connection.kv.put(pair, { deadlineMs: 1000 }))
    await untilUnreachable(clock)
    clock.advance(1000)
    const [{ symptom, facts } = {}] = diagnoseError(await pending, {})
    expect([symptom, facts?.where, countPuts(first)]).toEqual(['badGateway', first.endpoint, 0])
  })

  test('uses a proxy that forwards only some methods', async () => {
    for (const proxy of [first, second])
      proxy.statusOf = (method) => (method === 'Put' ? undefined : 403)
    expect([(await put(first, second)).code, countPuts(first, second)]).toEqual([0, 1])
  })

  test('stays on the fast path, which probes only if there is another endpoint', async () => {
    expect(await put(first)).toMatchObject({ code: 0, usedFullCli: false })
    expect(await put(first, second)).toMatchObject({ code: 0, usedFullCli: false })
    expect(first.methods).toEqual(['Put', 'MemberList', 'Put'])
  })

  test.for([false, true])('leaves a proxy that loses its server (spread: %s)', async (isSpread) => {
    await using connection = await connected([first.endpoint, second.endpoint], { isSpread })
    do await connection.kv.put(pair)
    while (isSpread && countPuts(second) === 0)
    const failing = countPuts(first) > 0 ? first : second
    failing.statusOf = () => 502
    const putUntilFailure = async (): Promise<never> => {
      for (;;) await connection.kv.put(pair)
    }
    expect((await failure(putUntilFailure())).message).toContain('502')
    failing.methods.length = 0
    for (let count = 0; count < 15; count++) await connection.kv.put(pair)
    expect(countPuts(failing)).toBe(0)
  })
})
