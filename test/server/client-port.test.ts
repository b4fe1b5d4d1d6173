// The client port as a whole: what may come to it, how a stop ends what is open, pings, and the
// health service.
import { once } from 'node:events'
import http from 'node:http'
import http2, { constants } from 'node:http2'
import { describe, expect, test } from 'vitest'
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
} from '../../src/protocol/etcd/gen/health.js'
import { run } from '../cli/framework/run.js'
import { startEmbedded } from '../support/embedded.js'
import { freePorts } from '../support/free-ports.js'
import { openPlainChannel } from '../support/open-plain-channel.js'
import { tlsFixture } from '../support/tls-fixture.js'

const pair = { certFile: tlsFixture('server.crt'), keyFile: tlsFixture('server.key') }

test('http and https may share a port', async () => {
  const [port] = await freePorts(1)
  const urls = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port}`]
  await using server = await startEmbedded({
    storage: 'memory',
    config: { ...pair, listenClientUrls: urls },
  })
  expect(server.server.endpoints).toEqual(urls)
  for (const url of urls) {
    const words = ['get', 'k', `--endpoints=${url}`, `--cacert=${tlsFixture('ca.crt')}`]
    expect((await run(words, { connection: 'real' })).code).toBe(0)
  }
  expect((await fetch(`${urls[0]}/health`)).status).toBe(200)
})

test('a watch over the JSON gateway ends with a last line when the server stops', async () => {
  const [port] = await freePorts(1)
  await using server = await startEmbedded({
    storage: 'memory',
    config: { listenClientHttpUrls: [`http://127.0.0.1:${port}`] },
  })
  const lines = watchedLines(`http://127.0.0.1:${port}/v3/watch`)
  expect((await lines.next()).value).toContain('"created":true')
  const stopped = server.stop()
  expect((await lines.next()).value).toBe(
    '{"error":{"code":14,"message":"error reading from server: EOF"}}\n',
  )
  // Not cut off: the answer is whole.
  expect((await lines.next()).done).toBe(true)
  await stopped
})

/** The request stays open, as that of a client that may ask for more. */
async function* watchedLines(url: string): AsyncGenerator<string, void> {
  const request = http.request(url, { method: 'POST' })
  request.write('{"create_request":{"key":"YQ=="}}')
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject)
  })
  for await (const piece of response) yield String(piece)
}

describe('the health service', () => {
  const path = (method: string): string => `/grpc.health.v1.Health/${method}`
  const asked = (service: string) => HealthCheckRequest.encode({ service }).finish()

  test('lists what it knows, and lets a service be waited for that it does not', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const channel = openPlainChannel(server.port)
    const list = HealthListResponse.decode(await channel.unary(path('List'), Buffer.alloc(0)))
    expect(list.statuses).toEqual({ '': { status: 1 } })
    await expect(channel.unary(path('Check'), asked('other'))).rejects.toThrow('unknown service')
    for (const [service, status] of [
      ['', 1],
      ['other', 3],
    ] as const) {
      const stream = channel.stream(path('Watch'))
      await stream.write(asked(service))
      stream.end()
      const answers = stream[Symbol.asyncIterator]()
      const { value } = await answers.next()
      expect(HealthCheckResponse.decode(value ?? Buffer.alloc(0)).status).toBe(status)
      // It stays open: another call is answered first.
      const next = answers.next().then(() => 'ended')
      const other = channel.unary(path('Check'), asked('')).then(() => 'answered')
      expect(await Promise.race([next, other])).toBe('answered')
      stream.cancel()
      await next.catch(() => {})
    }
    await channel.close()
  })
})

test('clients are pinged, and may ping, as the flags say; zero is the default', async () => {
  const pinging = async (minTimeMs: number) => {
    await using server = await startEmbedded({
      storage: 'memory',
      config: { grpcKeepaliveMinTimeMs: minTimeMs, grpcKeepaliveIntervalMs: 30 },
    })
    const session = http2.connect(`http://127.0.0.1:${server.port}`)
    session.on('error', () => {})
    const ping = () => new Promise((resolve) => session.ping((error) => resolve(error === null)))
    const watch = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.Watch/Watch',
      'content-type': 'application/grpc',
    })
    watch.on('error', () => {})
    // The server pings first, because the client is silent.
    await once(session, 'ping')
    const parted = once(session, 'goaway').then(([code]) => code)
    const answered = async () => {
      for (let count = 0; count < 6; count++) if (!(await ping())) break
      return 'answered'
    }
    const outcome = await Promise.race([parted, answered()])
    session.destroy()
    return outcome
  }
  expect(await pinging(1e-6)).toBe('answered')
  expect(await pinging(0)).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM)
})
