// Tests how the gRPC client handles malformed responses, refused streams and connections that end.
import { constants, type ServerHttp2Stream } from 'node:http2'
import { describe, expect, test } from 'vitest'
import { frameMessage } from '../../../../src/protocol/grpc/message-framing.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { collect, failure, gate, open } from '../../../support/grpc/harness.js'
import { bareServer, sendResponse } from '../../../support/grpc/http2-server.js'

const hello = Buffer.from('hello')
const ok = { ':status': 200, 'content-type': 'application/grpc' }

const cases: Record<string, [(stream: ServerHttp2Stream) => void, number, string | RegExp]> = {
  'trailers-only': [
    (s) =>
      s.respond(
        { ...ok, 'grpc-status': '9', 'grpc-message': 'gr%C3%B6%C3%9Fer' },
        { endStream: true },
      ),
    9,
    'größer',
  ],
  'a web page': [
    (s) => {
      s.respond({ ':status': 404, 'content-type': 'text/html' })
      s.end('<h1>no such thing here, and a body that looks like no frame</h1>')
    },
    12,
    'unexpected HTTP status code received from server: 404',
  ],
  'a proxy without a backend': [
    (s) => s.respond({ ':status': 503 }, { endStream: true }),
    14,
    'unexpected HTTP status code received from server: 503',
  ],
  'a page with status 200': [
    (s) => {
      s.respond({ ':status': 200, 'content-type': 'text/plain' })
      s.end('fine')
    },
    2,
    'transport: received unexpected content-type "text/plain"',
  ],
  'no status at all': [
    (s) => {
      s.respond(ok)
      s.end(frameMessage(hello))
    },
    13,
    /without a status|NO_ERROR/,
  ],
  'an unknown status code': [
    (s) => s.respond({ ...ok, 'grpc-status': '77', 'grpc-message': 'odd' }, { endStream: true }),
    2,
    'odd',
  ],
  'an empty status': [
    (s) => s.respond({ ...ok, 'grpc-status': '', 'grpc-message': 'odd' }, { endStream: true }),
    2,
    'odd',
  ],
  'a duplicated status': [
    (s) => s.respond({ ...ok, 'grpc-status': '0, 0' }, { endStream: true }),
    2,
    '',
  ],
  'a truncated message': [
    (s) => {
      s.respond(ok, { waitForTrailers: true })
      s.on('wantTrailers', () => s.sendTrailers({ 'grpc-status': '0' }))
      s.end(frameMessage(hello).subarray(0, 7))
    },
    13,
    'unexpected EOF',
  ],
  'no message': [
    (s) => s.respond({ ...ok, 'grpc-status': '0' }, { endStream: true }),
    13,
    'the response to a unary call contains 0 messages',
  ],
  'two messages': [
    (s) => {
      s.respond(ok, { waitForTrailers: true })
      s.on('wantTrailers', () => s.sendTrailers({ 'grpc-status': '0' }))
      s.end(Buffer.concat([frameMessage(hello), frameMessage(hello)]))
    },
    13,
    'the response to a unary call contains 2 messages',
  ],
  'a reset': [
    (s) => s.close(constants.NGHTTP2_INTERNAL_ERROR),
    13,
    'stream terminated by RST_STREAM with error code: INTERNAL_ERROR',
  ],
  'a cancel from the server': [
    (s) => s.close(constants.NGHTTP2_CANCEL),
    1,
    'stream terminated by RST_STREAM with error code: CANCEL',
  ],
  'a compressed message': [
    (s) => {
      s.respond({ ...ok, 'grpc-encoding': 'gzip' })
      s.write(Buffer.from([1, 0, 0, 0, 1, 0]))
    },
    13,
    'grpc: Decompressor is not installed for grpc-encoding "gzip"',
  ],
}

describe('fails with the right status when the response is', () => {
  for (const [name, [respond, code, details]] of Object.entries(cases)) {
    test(name, async () => {
      const { address } = await bareServer(respond)
      const error = await failure(open(address).unary('/t.S/M', hello))
      expect(error.details).toMatch(details)
      expect(error).toMatchObject({ code, unprocessed: false })
    })
  }
})

test.each([
  ['1 ms early', 4999],
  ['900 ms early', 4100],
])(
  'a server cancel just before the deadline is reported as DeadlineExceeded: %s',
  async (_why, passedMs) => {
    const arrived = gate<ServerHttp2Stream>()
    const { address } = await bareServer(arrived.open)
    const clock = createManualClock()
    const call = failure(open(address, { clock }).unary('/t.S/M', hello, { deadlineMs: 5000 }))
    const stream = await arrived.opened
    clock.advance(passedMs)
    stream.close(constants.NGHTTP2_CANCEL)
    expect(await call).toMatchObject({ code: 4, details: 'context deadline exceeded' })
  },
)

test.each([
  [4999, 4],
  [100, 1],
])('the status Canceled after %i of 5000 ms is reported as %i', async (passedMs, code) => {
  const arrived = gate<ServerHttp2Stream>()
  const { address } = await bareServer(arrived.open)
  const clock = createManualClock()
  const call = failure(open(address, { clock }).unary('/t.S/M', hello, { deadlineMs: 5000 }))
  const stream = await arrived.opened
  clock.advance(passedMs)
  const status = { 'grpc-status': '1', 'grpc-message': 'context canceled' }
  stream.respond({ 'content-type': 'application/grpc', ...status }, { endStream: true })
  expect(await call).toMatchObject({ code })
})

describe('calls that the server did not process', () => {
  test('a refused unary call is retried transparently', async () => {
    const { address } = await bareServer((stream, index) => {
      if (index < 3) stream.close(constants.NGHTTP2_REFUSED_STREAM)
      else sendResponse(stream, `attempt ${index}`)
    })
    const channel = open(address)
    expect(String(await channel.unary('/t.S/M', hello))).toBe('attempt 3')
  })

  test('a refused streaming call resends all of its requests', async () => {
    const seen: string[] = []
    const { address } = await bareServer((stream, index) => {
      if (index === 0) {
        stream.close(constants.NGHTTP2_REFUSED_STREAM)
        return
      }
      stream.on('data', (chunk: Buffer) => seen.push(chunk.toString('latin1')))
      stream.on('end', () => sendResponse(stream, 'done'))
    })
    const stream = open(address).stream('/t.S/M')
    await stream.write(Buffer.from('one'))
    await stream.write(Buffer.from('two'))
    stream.end()
    expect(await collect(stream)).toEqual(['done'])
    expect(seen.join('')).toBe('\0\0\0\0\x03one\0\0\0\0\x03two')
  })

  test('retries stop after six attempts if the server refuses every stream', async () => {
    let count = 0
    const { address } = await bareServer((stream) => {
      count++
      stream.close(constants.NGHTTP2_REFUSED_STREAM)
    })
    const error = await failure(open(address).unary('/t.S/M', hello))
    expect(error).toMatchObject({ code: 14, unprocessed: true })
    expect(count).toBe(6)
  })

  test('GOAWAY: calls up to the last stream ID finish, and later ones move to a new connection', async () => {
    const held = gate<ServerHttp2Stream>()
    const both = gate()
    const server = await bareServer((stream, index) => {
      if (index === 0) held.open(stream)
      else if (index === 1) both.open()
      else sendResponse(stream, `stream ${index}`)
    })
    const channel = open(server.address)
    const first = channel.unary('/t.S/M', hello)
    const stream = await held.opened
    const second = channel.unary('/t.S/M', hello)
    await both.opened
    // The server claims that it did not process the second call, although its handler has seen it.
    server.sessions[0]?.goaway(constants.NGHTTP2_NO_ERROR, 1)
    expect(String(await second)).toBe('stream 2')
    expect(server.sessions.length).toBe(2)
    sendResponse(stream, 'stream 0')
    expect(String(await first)).toBe('stream 0')
  })

  test('GOAWAY: new calls use a new connection while existing calls continue', async () => {
    const held = gate<ServerHttp2Stream>()
    const server = await bareServer((stream, index) => {
      if (index === 0) held.open(stream)
      else sendResponse(stream, 'new')
    })
    const channel = open(server.address)
    const first = channel.unary('/t.S/M', hello)
    const stream = await held.opened
    server.sessions[0]?.goaway(constants.NGHTTP2_NO_ERROR)
    expect(String(await channel.unary('/t.S/M', hello))).toBe('new')
    sendResponse(stream, 'old')
    expect(String(await first)).toBe('old')
    expect(server.sessions.length).toBe(2)
  })

  test('GOAWAY with an error code is reported, and the call counts as possibly processed', async () => {
    const server = await bareServer((stream) => {
      const code = constants.NGHTTP2_ENHANCE_YOUR_CALM
      stream.session?.goaway(code, stream.id ?? 0, Buffer.from('too_many_pings'))
    })
    const error = await failure(open(server.address).unary('/t.S/M', hello))
    expect(error).toMatchObject({ code: 14, unprocessed: false })
    expect(error.details).toContain('GOAWAY with code 11, too_many_pings')
  })

  test('GOAWAY with an error code still retries calls above the last stream ID', async () => {
    const first = gate()
    const both = gate()
    const server = await bareServer((stream, index) => {
      if (index === 0) first.open()
      else if (index === 1) both.open()
      else sendResponse(stream, `stream ${index}`)
    })
    const channel = open(server.address)
    const one = failure(channel.unary('/t.S/M', hello))
    await first.opened
    const two = channel.unary('/t.S/M', hello)
    await both.opened
    server.sessions[0]?.goaway(constants.NGHTTP2_INTERNAL_ERROR, 1)
    expect(await one).toMatchObject({ code: 14, unprocessed: false })
    expect(String(await two)).toBe('stream 2')
  })

  test('a call on a lost connection counts as possibly processed', async () => {
    const server = await bareServer((stream, index) => {
      if (index === 0) stream.session?.destroy()
      else sendResponse(stream, 'again')
    })
    const channel = open(server.address)
    const error = await failure(channel.unary('/t.S/M', hello))
    expect(error).toMatchObject({ code: 14, unprocessed: false })
    expect(error.details).toMatch(/^connection to 127\.0\.0\.1:\d+ lost: /)
    expect(String(await channel.unary('/t.S/M', hello))).toBe('again')
  })

  test('a call that times out while waiting for a stream slot counts as unprocessed', async () => {
    const clock = createManualClock()
    const held = gate<ServerHttp2Stream>()
    const seen: number[] = []
    const { address } = await bareServer(
      (stream, index) => {
        seen.push(index)
        if (index === 1) held.open(stream)
        else sendResponse(stream, `${index}`)
      },
      { maxConcurrentStreams: 1 },
    )
    const channel = open(address, { clock })
    await channel.unary('/t.S/M', hello)
    const first = channel.unary('/t.S/M', hello)
    const stream = await held.opened
    const expiringCall = failure(channel.unary('/t.S/M', hello, { deadlineMs: 1000 }))
    const last = channel.unary('/t.S/M', hello)
    clock.advance(1000)
    const cause = { message: expect.stringContaining('limit of 1 streams') }
    expect(await expiringCall).toMatchObject({ code: 4, unprocessed: true, cause })
    sendResponse(stream, 'first')
    expect(String(await first)).toBe('first')
    expect(String(await last)).toBe('2')
    expect(seen).toEqual([0, 1, 2])
  })

  test('calls that wait for a stream slot move to a new connection after GOAWAY', async () => {
    const held = gate<ServerHttp2Stream>()
    const { address, sessions } = await bareServer(
      (stream, index) => {
        if (index === 1) held.open(stream)
        else sendResponse(stream, `${index}`)
      },
      { maxConcurrentStreams: 1 },
    )
    const channel = open(address)
    await channel.unary('/t.S/M', hello)
    const first = channel.unary('/t.S/M', hello)
    const stream = await held.opened
    const second = channel.unary('/t.S/M', hello)
    sessions[0]?.goaway(constants.NGHTTP2_NO_ERROR)
    expect(String(await second)).toBe('2')
    sendResponse(stream, 'first')
    expect(String(await first)).toBe('first')
    expect(sessions.length).toBe(2)
  })

  test('calls beyond the concurrent stream limit of the server are queued', async () => {
    let openCount = 0
    let maxOpenCount = 0
    const { address } = await bareServer(
      (stream) => {
        openCount++
        maxOpenCount = Math.max(maxOpenCount, openCount)
        stream.on('close', () => openCount--)
        setImmediate(() => sendResponse(stream, 'x'))
      },
      { maxConcurrentStreams: 3 },
    )
    const channel = open(address)
    await channel.unary('/t.S/M', hello)
    await Promise.all(Array.from({ length: 100 }, () => channel.unary('/t.S/M', hello)))
    expect(maxOpenCount).toBeLessThanOrEqual(3)
  })
})
