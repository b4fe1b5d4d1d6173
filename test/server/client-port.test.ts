// Tests the client port as a whole: the protocols that it accepts, how shutdown ends open streams,
// keepalive pings, and the gRPC health service.
import { once } from 'node:events'
import http from 'node:http'
import http2, { constants } from 'node:http2'
import { describe, expect, test } from 'vitest'
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
} from '../../src/protocol/etcd/gen/health.js'
import { run } from '../support/cli/run.js'
import { freePorts } from '../support/network/free-ports.js'
import { openPlainChannel } from '../support/network/open-plain-channel.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { startEmbedded } from '../support/servers/embedded.js'

const certAndKey = { certFile: tlsFixture('server.crt'), keyFile: tlsFixture('server.key') }

test('http and https can share a port', async () => {
  const [port] = await freePorts(1)
  const urls = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port}`]
  await using server = await startEmbedded({
    storage: 'memory',
    config: { ...certAndKey, listenClientUrls: urls },
  })
  expect(server.server.endpoints).toEqual(urls)
  for (const url of urls) {
    const env = { ETCDCTL_CACERT: tlsFixture('ca.crt') }
    expect((await run(['get', 'k', `--endpoints=${url}`], { connection: 'real', env })).code).toBe(
      0,
    )
  }
  expect((await fetch(`${urls[0]}/health`)).status).toBe(200)
})

test('a watch over the JSON gateway ends with an error line when the server stops', async () => {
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
  // The response ends cleanly instead of being cut off.
  expect((await lines.next()).done).toBe(true)
  await stopped
})

/**
 * Yields the lines of a gateway watch. The request stays open, as it does for a client that may
 * send more watch requests.
 */
async function* watchedLines(url: string): AsyncGenerator<string, void> {
  const request = http.request(url, { method: 'POST' })
  request.write('{"create_request":{"key":"YQ=="}}')
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject)
  })
  for await (const chunk of response) yield String(chunk)
}

describe('the health service', () => {
  const path = (method: string): string => `/grpc.health.v1.Health/${method}`
  const encodeRequest = (service: string) => HealthCheckRequest.encode({ service }).finish()

  test('lists known services and allows watching an unknown one', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const channel = openPlainChannel(server.port)
    const list = HealthListResponse.decode(await channel.unary(path('List'), Buffer.alloc(0)))
    expect(list.statuses).toEqual({ '': { status: 1 } })
    await expect(channel.unary(path('Check'), encodeRequest('other'))).rejects.toThrow(
      'unknown service',
    )
    for (const [service, status] of [
      ['', 1],
      ['other', 3],
    ] as const) {
      const stream = channel.stream(path('Watch'))
      await stream.write(encodeRequest(service))
      stream.end()
      const responses = stream[Symbol.asyncIterator]()
      const { value } = await responses.next()
      expect(HealthCheckResponse.decode(value ?? Buffer.alloc(0)).status).toBe(status)
      // The stream stays open, so another call completes first.
      const next = responses.next().then(() => 'ended')
      const other = channel.unary(path('Check'), encodeRequest('')).then(() => 'answered')
      expect(await Promise.race([next, other])).toBe('answered')
      stream.cancel()
      await next.catch(() => {})
    }
    await channel.close()
  })
})

test('keepalive pings follow the flags, and a minimum time of zero selects the default', async () => {
  const pingOutcome = async (minTimeMs: number) => {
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
    // The server pings first because the client is idle.
    await once(session, 'ping')
    const goawayCode = once(session, 'goaway').then(([code]) => code)
    const pingRepeatedly = async () => {
      for (let count = 0; count < 6; count++) if (!(await ping())) break
      return 'answered'
    }
    const outcome = await Promise.race([goawayCode, pingRepeatedly()])
    session.destroy()
    return outcome
  }
  expect(await pingOutcome(1e-6)).toBe('answered')
  expect(await pingOutcome(0)).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM)
})
