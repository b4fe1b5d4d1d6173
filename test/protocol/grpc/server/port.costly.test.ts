// Tests a server port that serves both HTTP/2 and HTTP/1.1: in plaintext, over TLS with and without
// ALPN, and with input that is neither protocol. It also tests server shutdown.
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Log } from '../../../../src/platform/log.js'
import type { ServerStream } from '../../../../src/protocol/grpc/server/server.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import {
  ca,
  clientTls,
  collect,
  deadPort,
  echo,
  echoStream,
  failure,
  gate,
  open,
  serve,
  serverTls,
} from '../../../support/grpc/harness.js'
import { callHeadersFrame, frameBytes, frameType } from '../../../support/network/raw-http2.js'

const hello = Buffer.from('hello')
const host = '127.0.0.1'

const http1 = (request: http.IncomingMessage, response: http.ServerResponse): void => {
  let body = ''
  request.on('data', (chunk) => {
    body += chunk
  })
  request.on('end', () => {
    response.setHeader('content-type', 'text/plain')
    response.end(`${request.method} ${request.url} ${body}`)
  })
}

function fetchText(request: http.ClientRequest, body = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    request.on('error', reject)
    request.on('response', (response) => {
      let text = ''
      response.on('data', (chunk) => {
        text += chunk
      })
      response.on('end', () => resolve(text))
    })
    request.end(body)
  })
}

function recordingLog() {
  const lines: string[] = []
  const record = (msg: string, fields: object = {}) =>
    lines.push(`${msg} ${JSON.stringify(fields)}`)
  const log: Log = { debug: record, info: record, warn: record, error: record }
  return { log, lines }
}

async function dial(port: number): Promise<net.Socket> {
  const socket = net.connect(port, host)
  socket.on('error', () => {})
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  return socket
}

describe('plaintext', () => {
  test('HTTP/1.1 and gRPC share a port', async () => {
    const { port, address } = await serve({ '/t.S/Echo': echo }, { http1 })
    const get = http.request({ host, port, path: '/health', agent: false })
    expect(await fetchText(get)).toBe('GET /health ')
    expect(await open(address).unary('/t.S/Echo', hello)).toEqual(hello)
    const post = http.request({ host, port, path: '/v3/kv/put', method: 'POST', agent: false })
    expect(await fetchText(post, 'x'.repeat(100_000))).toBe(
      `POST /v3/kv/put ${'x'.repeat(100_000)}`,
    )
  })

  test('detects HTTP/1.1 when the bytes arrive one at a time', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { http1 })
    const socket = await dial(port)
    socket.setNoDelay(true)
    let text = ''
    socket.on('data', (chunk) => {
      text += chunk
    })
    for (const byte of 'GET /slow HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n') {
      socket.write(byte)
      await new Promise((resolve) => setImmediate(resolve))
    }
    await once(socket, 'close')
    expect(text).toContain('GET /slow ')
  })

  test('detects HTTP/2 when the bytes arrive one at a time', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { http1 })
    const relay = net.createServer((clientSocket) => {
      const serverSocket = net.connect(port, host).setNoDelay(true)
      serverSocket.pipe(clientSocket)
      for (const socket of [clientSocket, serverSocket]) socket.on('error', () => {})
      clientSocket.on('data', async (chunk: Buffer) => {
        clientSocket.pause()
        for (const byte of chunk) {
          serverSocket.write(Buffer.from([byte]))
          await new Promise((resolve) => setImmediate(resolve))
        }
        clientSocket.resume()
      })
      clientSocket.on('close', () => serverSocket.destroy())
    })
    await new Promise<void>((resolve) => relay.listen(0, host, resolve))
    onTestFinished(() => void relay.close())
    const address = relay.address()
    if (address === null || typeof address === 'string') throw new Error('no port')
    const channel = open({ host, port: address.port })
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('closes HTTP/1.1 connections if there is no HTTP handler', async () => {
    const { port } = await serve({ '/t.S/Echo': echo })
    const get = http.request({ host, port, path: '/health', agent: false })
    await expect(fetchText(get)).rejects.toThrow(/socket hang up|ECONNRESET/)
  })
})

describe('TLS', () => {
  const at = { host, port: 0, tls: serverTls }

  test('ALPN decides between gRPC and HTTP/1.1', async () => {
    const { port, address } = await serve({ '/t.S/Echo': echo }, { http1, at })
    const get = https.request({ host, port, path: '/version', ca, agent: false })
    expect(await fetchText(get)).toBe('GET /version ')
    const channel = open(address, { tls: clientTls })
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('non-gRPC requests over h2, which curl negotiates with TLS, reach the HTTP handler', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { http1, at })
    const session = http2.connect(`https://localhost:${port}`, { ca })
    onTestFinished(() => session.destroy())
    const stream = session.request({ ':path': '/health' })
    stream.setEncoding('utf8')
    let text = ''
    for await (const chunk of stream) text += chunk
    expect(text).toBe('GET /health ')
  })

  test('a client without ALPN that opens with the HTTP/2 preface is served', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { http1, at })
    const socket = tls.connect({ host, port, ca })
    const session = http2.connect('http://localhost', { createConnection: () => socket })
    onTestFinished(() => session.destroy())
    const stream = session.request({
      ':method': 'POST',
      ':path': '/t.S/Echo',
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    stream.end(Buffer.from([0, 0, 0, 0, 1, 65]))
    const [trailers] = await once(stream.resume(), 'trailers')
    expect(trailers['grpc-status']).toBe('0')
  })

  test('a client without ALPN that speaks HTTP/1.1 is served', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { http1, at })
    const socket = tls.connect({ host, port, ca })
    socket.write('GET /old HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n')
    let text = ''
    for await (const chunk of socket) text += chunk
    expect(text).toContain('GET /old ')
  })
})

describe('invalid input is rejected without affecting other clients', () => {
  const inputs: Record<string, Buffer> = {
    noise: Buffer.from('\x00\x01\x02\x03 hello hello'),
    'a TLS hello on a plain port': Buffer.from([0x16, 3, 1, 0, 5, 1, 0, 0, 1, 3]),
    'a preface and then noise': Buffer.from(
      `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${'\xff'.repeat(100)}`,
    ),
    'a preface with the wrong HTTP version': Buffer.from(
      'PRI * HTTP/1.1\r\n\r\nSM\r\n\r\n0123456789',
    ),
    'a frame of an absurd size': Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
      Buffer.from([255, 255, 255, 0, 0, 0, 0, 0, 1]),
      Buffer.alloc(100),
    ]),
    'broken header compression': Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
      Buffer.from([0, 0, 3, 1, 5, 0, 0, 0, 1, 255, 255, 255]),
    ]),
    'a flood of empty frames': Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      frameBytes(frameType.settings, { payload: Buffer.from([0, 2, 0, 0, 0, 0]) }),
      callHeadersFrame('/t.S/Echo', 1),
      ...Array<Buffer>(5000).fill(frameBytes(frameType.data, { stream: 1 })),
    ]),
    'no valid HTTP/1.1': Buffer.from('GET\r\n\r\n\r\n'),
  }
  for (const [name, bytes] of Object.entries(inputs)) {
    test(name, async () => {
      const { port, address } = await serve({ '/t.S/Echo': echo }, { http1 })
      const socket = await dial(port)
      // After a valid preface, the server sends GOAWAY and leaves it to the client to close the
      // socket.
      const rejection = new Promise<void>((resolve) => {
        let seen = ''
        socket.on('data', (chunk) => {
          seen += chunk.toString('hex')
          if (/(..){3}07000000000000/.test(seen)) resolve()
        })
        socket.on('close', () => resolve())
      })
      socket.write(bytes)
      await rejection
      expect(await open(address).unary('/t.S/Echo', hello)).toEqual(hello)
    })
  }

  test('a connection that is not HTTP is logged with the reason', async () => {
    const { log, lines } = recordingLog()
    const { port } = await serve({ '/t.S/Echo': echo }, { log })
    const socket = await dial(port)
    socket.write(Buffer.from([0x16, 3, 1]))
    await once(socket.resume(), 'close')
    expect(lines.join()).toContain('rejected connection on client endpoint')
    expect(lines.join()).toContain('client attempted TLS on a port without TLS')
  })

  test('a client that connects and then closes or half-closes leaves no timer behind', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Echo': echo }, { clock })
    const one = await dial(port)
    one.destroy()
    const two = await dial(port)
    two.end()
    await once(two.resume(), 'close')
    const three = await dial(port)
    three.end('PR')
    await once(three.resume(), 'close')
    expect(clock.pendingCount).toBe(0)
  })

  test('a client that connects and sends nothing is closed after a timeout', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Echo': echo }, { clock })
    const socket = await dial(port)
    while (clock.pendingCount === 0) await new Promise((resolve) => setImmediate(resolve))
    clock.advance(120_000)
    await once(socket.resume(), 'close')
  })

  test('a client that sends only the HTTP/2 preface is closed after a timeout', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Echo': echo }, { clock })
    const socket = await dial(port)
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
    await once(socket, 'data')
    clock.advance(120_000)
    await once(socket.resume(), 'close')
  })

  test('an HTTP/2 request that is not gRPC gets status 415', async () => {
    const { port } = await serve({ '/t.S/Echo': echo })
    const session = http2.connect(`http://${host}:${port}`)
    onTestFinished(() => session.destroy())
    const stream = session.request({ ':path': '/t.S/Echo' })
    const [headers] = await once(stream, 'response')
    expect(headers[':status']).toBe(415)
  })

  test('a request without a message or with a malformed timeout is rejected', async () => {
    const { port } = await serve({ '/t.S/Echo': echo })
    const session = http2.connect(`http://${host}:${port}`)
    onTestFinished(() => session.destroy())
    const base = { ':method': 'POST', ':path': '/t.S/Echo', 'content-type': 'application/grpc' }
    const empty = session.request(base)
    empty.end()
    const [first] = await once(empty, 'response')
    expect(first).toMatchObject({ 'grpc-status': '2', 'grpc-message': 'EOF' })
    const odd = session.request({ ...base, 'grpc-timeout': 'soon' })
    odd.end(Buffer.from([0, 0, 0, 0, 0]))
    const [second] = await once(odd, 'response')
    expect(second).toMatchObject({
      'grpc-status': '13',
      'grpc-message': 'malformed grpc-timeout: soon',
    })
  })

  test('a request with an unsupported compression fails with Unimplemented', async () => {
    const { port } = await serve({ '/t.S/Echo': echo })
    const session = http2.connect(`http://${host}:${port}`)
    onTestFinished(() => session.destroy())
    const stream = session.request({
      ':method': 'POST',
      ':path': '/t.S/Echo',
      'content-type': 'application/grpc',
      'grpc-encoding': 'deflate',
    })
    stream.end(Buffer.from([1, 0, 0, 0, 1, 0]))
    const [headers] = await once(stream, 'response')
    expect(headers).toMatchObject({
      'grpc-status': '12',
      'grpc-message': 'grpc: Decompressor is not installed for grpc-encoding "deflate"',
    })
  })
})

test('the concurrent stream limit is announced to the client and enforced', async () => {
  let running = 0
  let maxRunning = 0
  const { address } = await serve(
    {
      '/t.S/Count': {
        kind: 'unary',
        handle: async (request) => {
          maxRunning = Math.max(maxRunning, ++running)
          await new Promise((resolve) => setImmediate(resolve))
          running--
          return request
        },
      },
    },
    { maxConcurrentStreams: 4 },
  )
  const channel = open(address)
  await Promise.all(Array.from({ length: 200 }, () => channel.unary('/t.S/Count', hello)))
  expect(maxRunning).toBeLessThanOrEqual(4)
  expect(maxRunning).toBeGreaterThan(1)
})

describe('close()', () => {
  test('lets calls in flight finish and accepts no new ones', async () => {
    const arrived = gate()
    const release = gate()
    const handle = async (request: Buffer) => {
      arrived.open()
      await release.opened
      return request
    }
    const at = { host, port: await deadPort() }
    const { address, server } = await serve({ '/t.S/Slow': { kind: 'unary', handle } }, { at })
    const call = open(address).unary('/t.S/Slow', hello)
    await arrived.opened
    const closed = server.close(60_000)
    const newChannel = open(address)
    while (newChannel.lastConnectError === undefined) await new Promise((r) => setImmediate(r))
    release.open()
    expect(await call).toEqual(hello)
    await closed
  })

  test('aborts calls that are still running after the grace period', async () => {
    const clock = createManualClock()
    const aborted = gate()
    const handle = async (stream: ServerStream) => {
      await stream.write(hello)
      stream.signal.addEventListener('abort', () => aborted.open())
      await aborted.opened
    }
    const { address, server } = await serve({ '/t.S/Watch': { kind: 'stream', handle } }, { clock })
    const stream = open(address).stream('/t.S/Watch')
    const responses = stream[Symbol.asyncIterator]()
    await responses.next()
    const closed = server.close(5000)
    clock.advance(5000)
    await closed
    await aborted.opened
    await expect(responses.next()).rejects.toMatchObject({ code: 14 })
    expect(clock.pendingCount).toBe(0)
  })

  test('does not wait for keep-alive or idle connections', async () => {
    const { address, port, server } = await serve({ '/t.S/Chat': echoStream }, { http1 })
    const agent = new http.Agent({ keepAlive: true })
    onTestFinished(() => agent.destroy())
    await fetchText(http.request({ host, port, path: '/', agent }))
    const stream = open(address).stream('/t.S/Chat')
    stream.end()
    await collect(stream)
    await dial(port)
    await server.close(60_000)
    expect(await failure(open(address).unary('/t.S/Chat', hello, { deadlineMs: 1 }))).toMatchObject(
      { code: 4 },
    )
  })
})
