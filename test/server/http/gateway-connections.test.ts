// Tests what depends on how a runtime delivers the events of an HTTP/1.1 connection to the server:
// offers of an upgrade, `Expect`, invalid requests, and the end of the connection.
import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../support/network/free-ports.js'
import { serverTlsFiles } from '../../support/network/tls-fixture.js'
import {
  countWatchers,
  type GatewayServer,
  startGateway,
  waitForNoWatchers,
} from './gateway-server.js'

type Port = 'client' | 'TLS' | 'HTTP-only' | 'metrics' | 'peer'

let server: GatewayServer
let otherServer: GatewayServer
let ports: Record<Port, number>
beforeAll(async () => {
  const [secure, http, metrics, peer] = await freePorts(4)
  server = await startGateway({
    listenMetricsUrls: [`http://127.0.0.1:${metrics}`],
    listenPeerUrls: [`http://127.0.0.1:${peer}`],
  })
  otherServer = await startGateway({
    listenClientHttpUrls: [`http://127.0.0.1:${http}`, `https://127.0.0.1:${secure}`],
    certFile: serverTlsFiles.cert,
    keyFile: serverTlsFiles.key,
  })
  ports = { client: server.port, TLS: secure, 'HTTP-only': http, metrics, peer }
})
afterAll(async () => {
  await server?.[Symbol.asyncDispose]()
  await otherServer?.[Symbol.asyncDispose]()
})

function connect(port: Port = 'client') {
  const address = { host: '127.0.0.1', port: ports[port] }
  const socket =
    port === 'TLS' ? tls.connect({ ...address, rejectUnauthorized: false }) : net.connect(address)
  onTestFinished(() => void socket.destroy())
  let received = ''
  const statuses: number[] = []
  /** The last characters, which may be the start of a status, but not all of it. */
  let tail = ''
  let wake = () => {}
  socket.setNoDelay().on('error', () => {})
  socket.on('data', (chunk) => {
    received += chunk
    const text = tail + chunk
    for (const [, code] of text.matchAll(/HTTP\/1\.1 (\d{3})/g)) statuses.push(Number(code))
    tail = text.slice(1 - 'HTTP/1.1 200'.length)
    wake()
  })
  socket.on('close', () => wake())
  async function readUntil(isComplete: () => boolean): Promise<void> {
    while (!isComplete() && !socket.closed) await new Promise<void>((resolve) => (wake = resolve))
  }
  return {
    socket,
    /** Returns all statuses, once there are `count` or the connection has closed. */
    readStatuses: (count = Infinity) =>
      readUntil(() => statuses.length >= count).then(() => [...statuses]),
    readText: (text: string) => readUntil(() => received.includes(text)).then(() => received),
  }
}

/** Java's `HttpClient` and `curl --http2` send these headers. */
const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n'
const chunked = 'Transfer-Encoding: chunked\r\n'

const b64 = (text: string): string => Buffer.from(text).toString('base64')
const head = (request: string, headers = '') => `${request} HTTP/1.1\r\nHost: a\r\n${headers}\r\n`
const lengthOf = (body: string) => `Content-Length: ${body.length}\r\n`
const chunk = (text: string) => `${text.length.toString(16)}\r\n${text}\r\n`
const post = (path: string, body: string, headers = '') =>
  head(`POST /v3/${path}`, headers + lengthOf(body)) + body
const putBody = (key: string, value = 'v') => JSON.stringify({ key: b64(key), value: b64(value) })
const range = (key: string, headers = '') => post('kv/range', `{"key":"${b64(key)}"}`, headers)

/** Makes a round trip on another connection, during which the server reads what was sent before. */
async function waitForEarlierRequests(port: Port): Promise<void> {
  const { socket, readStatuses } = connect(port)
  socket.write(range('unread'))
  await readStatuses(1)
}

describe.each(['client', 'HTTP-only', 'TLS'] as const)(
  'on the %s port, h2c is declined',
  (port) => {
    const inChunks = (body: string) =>
      head('POST /v3/kv/put', offer + chunked) +
      [body.slice(0, 9), body.slice(9), ''].map(chunk).join('')

    test.each([
      ['a small body', 1, (body: string) => post('kv/put', body, offer)],
      ['a large body', 300_000, (body: string) => post('kv/put', body, offer)],
      ['small chunks', 1, inChunks],
      ['large chunks', 300_000, inChunks],
    ])('for a request with %s, and the next request is served', async (key, size, format) => {
      const { socket, readStatuses, readText } = connect(port)
      const value = 'v'.repeat(size)
      socket.write(format(putBody(key, value)))
      expect(await readStatuses(1)).toEqual([200])
      socket.write(range(key))
      expect(await readText('"count"')).toContain(`"value":"${b64(value)}"`)
    })

    test('for each of many requests that are sent without waiting', async () => {
      const { socket, readStatuses, readText } = connect(port)
      const keys = Array.from({ length: 12 }, (_, index) => `pipelined ${index}`)
      const puts = keys.map((key) => post('kv/put', putBody(key), offer))
      socket.write(range('none') + puts.join('') + head('GET /none', offer) + range('pipelined 11'))
      expect(await readStatuses(15)).toEqual([200, ...keys.map(() => 200), 404, 200])
      expect(await readText('"count"')).toContain(b64('pipelined 11'))
    })

    test('behind large responses that the client has not read yet', async () => {
      const { socket, readStatuses } = connect(port)
      socket.write(post('kv/put', putBody('unread', 'v'.repeat(1_000_000))))
      await readStatuses(1)
      socket.pause().write(range('unread').repeat(6))
      await waitForEarlierRequests(port)
      socket.write(range('unread') + range('none', offer))
      await waitForEarlierRequests(port)
      socket.resume().write(range('none', offer))
      expect(await readStatuses(10)).toEqual(Array(10).fill(200))
    })

    test.each([1, 300_000])(
      'behind a watch, which ends when the client leaves after a value of %i bytes',
      async (size) => {
        const endpoint = `127.0.0.1:${ports[port === 'TLS' ? 'HTTP-only' : port]}`
        const target = { ...server, endpoint }
        const { socket, readText } = connect(port)
        const watch = post('watch', '{"create_request":{"key":"YQ=="}}')
        const body = putBody('behind a watch', 'v'.repeat(size))
        socket.write(watch + head('POST /v3/kv/put', offer + lengthOf(body)))
        await readText('"created":true')
        expect(await countWatchers(target)).toBe(1)
        socket.end(body)
        await waitForNoWatchers(target)
      },
    )
  },
)

describe.each([
  ['without an offer of h2c', ''],
  ['with an offer of h2c', offer],
])('%s,', (_, headers) => {
  test('a body is read after the response to `Expect: 100-continue`', async () => {
    const { socket, readStatuses } = connect()
    const body = putBody('expected')
    socket.write(head('POST /v3/kv/put', `${headers}Expect: 100-continue\r\n${lengthOf(body)}`))
    expect(await readStatuses(1)).toEqual([100])
    socket.write(body)
    expect(await readStatuses(2)).toEqual([100, 200])
  })

  test('an unknown expectation is rejected', async () => {
    const { socket, readStatuses } = connect()
    socket.write(range('a', `${headers}Expect: more\r\n`))
    expect(await readStatuses(1)).toEqual([417])
  })

  test('a stream responds to each chunk before its body ends', async () => {
    const { socket, readText } = connect()
    socket.write(head('POST /v3/lease/keepalive', headers + chunked))
    for (const id of ['"ID":"71"', '"ID":"72"']) {
      socket.write(chunk(`{${id}}`))
      expect(await readText(id)).toContain(id)
    }
  })

  test('an invalid chunk is rejected, and closes the connection', async () => {
    const { socket, readStatuses } = connect()
    socket.write(`${head('POST /v3/kv/put', headers + chunked)}invalid\r\n`)
    expect(await readStatuses()).toEqual([400])
  })

  test('an invalid next request is rejected, and closes the connection', async () => {
    const { socket, readStatuses } = connect()
    socket.write(range('a', headers))
    await readStatuses(1)
    socket.write('@ / HTTP/1.1\r\n\r\n')
    expect(await readStatuses()).toEqual([200, 400])
  })

  test('`Connection: close` closes the connection after the response', async () => {
    const { socket, readStatuses } = connect()
    socket.write(range('a', `${headers}Connection: close\r\n`))
    expect(await readStatuses()).toEqual([200])
  })

  test.each(['end', 'destroy', 'resetAndDestroy'] as const)(
    "the client's %s() cancels its watch",
    async (disconnect) => {
      const { socket, readText } = connect()
      socket.write(post('watch', '{"create_request":{"key":"YQ=="}}', headers))
      await readText('"created":true')
      expect(await countWatchers(server)).toBe(1)
      socket[disconnect]()
      await waitForNoWatchers(server)
    },
  )

  test.each([
    ['metrics', '/health'],
    ['peer', '/version'],
  ] as const)('the %s port serves one request after another', async (port, path) => {
    const { socket, readStatuses } = connect(port)
    socket.write(`${head('POST /none', headers + lengthOf('{}'))}{}`)
    await readStatuses(1)
    socket.write(head(`GET ${path}`, headers))
    expect(await readStatuses(2)).toEqual([404, 200])
  })
})

test('a request is complete although its first byte arrived before its protocol was known', async () => {
  const { socket, readStatuses } = connect()
  // The preface of HTTP/2 also begins with a P.
  const request = range('a', offer)
  await once(socket, 'connect')
  socket.write(request.slice(0, 1))
  await countWatchers(server)
  socket.write(request.slice(1))
  expect(await readStatuses(1)).toEqual([200])
})

test.each([
  ['client', 'CONNECT', head('CONNECT 127.0.0.1:1')],
  ['peer', 'an invalid header', head('GET /version', 'no colon\r\n')],
] as const)(
  'the %s port closes a connection after %s, and serves others',
  async (port, _, text) => {
    const first = connect(port)
    first.socket.write(text)
    expect(await first.readStatuses()).toEqual([])
    const second = connect(port)
    second.socket.write(head('GET /version'))
    expect(await second.readStatuses(1)).toEqual([200])
  },
)
