// Tests the HTTP/2 server connection against the rules of RFC 9113, frame by frame and without
// sockets. The standard defines which errors close the connection and which reset a stream; h2spec
// checks the same rules on a complete server.
import { describe, expect, test } from 'vitest'
import { frameBytes, frameType } from '../../../support/network/raw-http2.js'
import { connectedServer, requestHeaders, serverInMemory, withFields } from './in-memory.js'
import {
  code,
  data,
  emptySettings,
  preface,
  recordStream,
  setting,
  uint32Frame,
  windowUpdate,
} from './wire.js'

const { headers, reset, settings, ping, goaway, continuation } = frameType
const priority = 2
const pushPromise = 5
const endStream = 1
const ack = 1
const message = (text: string) =>
  Buffer.concat([Buffer.from([0, 0, 0, 0, text.length]), Buffer.from(text)])

test('reads a request and sends headers, message and trailers in one write', async () => {
  const server = await connectedServer()
  await server.exchange(requestHeaders(1), data(1, 'request', endStream))
  const [stream] = server.streams
  expect(stream?.headers).toMatchObject({ ':path': '/t.S/Echo', ':method': 'POST' })
  const writes = server.writes
  stream?.reply(Buffer.from('answer'))
  const frames = await server.takeFrames()
  expect(frames.map(({ type, flags }) => [type, flags])).toEqual([
    [headers, 4],
    [frameType.data, 0],
    [headers, 5],
  ])
  expect(frames[1]?.payload).toEqual(message('answer'))
  expect(frames.map((frame) => frame.type === headers && server.headers(frame))).toEqual([
    { ':status': '200', 'content-type': 'application/grpc' },
    false,
    { 'grpc-status': '0' },
  ])
  expect(server.writes).toBe(writes + 1)
  expect(stream?.isClosed).toBe(true)
})

describe('a PING that follows a response', () => {
  const probe = frameBytes(ping, { payload: Buffer.from('12345678') })
  const acknowledgment = { type: ping, flags: ack, payload: Buffer.from('12345678') }

  async function serverAfterResponse() {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1), data(1, 'request', endStream), requestHeaders(3))
    server.streams[0]?.reply(Buffer.from('answer'))
    await server.takeFrames()
    return server
  }

  test('is acknowledged in the write of the next response', async () => {
    const server = await serverAfterResponse()
    const writes = server.writes
    await server.exchange(probe)
    server.streams[1]?.reply(Buffer.from('answer'))
    expect((await server.takeFrames())[0]).toMatchObject(acknowledgment)
    expect(server.writes).toBe(writes + 1)
  })

  test('is acknowledged after 5 ms of silence, and a second one immediately', async () => {
    const server = await serverAfterResponse()
    expect(await server.exchange(probe)).toEqual([])
    server.clock.advance(5)
    expect(await server.takeFrames()).toMatchObject([acknowledgment])
    expect(await server.exchange(probe)).toMatchObject([acknowledgment])
  })
})

test('parses frames that arrive one byte at a time', async () => {
  const server = serverInMemory()
  const bytes = Buffer.concat([
    preface,
    emptySettings,
    requestHeaders(1),
    data(1, 'ab'),
    data(1, '', endStream),
  ])
  let seen: ReturnType<typeof recordStream> | undefined
  for (const byte of bytes) {
    server.connection.receive(Buffer.from([byte]))
    if (seen === undefined && server.streams[0] !== undefined)
      seen = recordStream(server.streams[0])
  }
  expect(seen).toMatchObject({ text: 'ab', isEnded: true })
})

test('reads a header block with CONTINUATION frames, padding and a priority', async () => {
  const server = await connectedServer()
  const block = requestHeaders(1).subarray(9)
  const padded = Buffer.concat([
    Buffer.from([3, 0, 0, 0, 0, 7]),
    block.subarray(0, 5),
    Buffer.alloc(3),
  ])
  await server.exchange(
    frameBytes(headers, { stream: 1, flags: 8 | 32, payload: padded }),
    frameBytes(continuation, { stream: 1, payload: block.subarray(5, 9) }),
    frameBytes(continuation, { stream: 1, flags: 4, payload: block.subarray(9) }),
  )
  expect(server.streams[0]?.headers[':path']).toBe('/t.S/Echo')
})

test('accepts a URL as :authority', async () => {
  const server = await connectedServer()
  const fields = withFields()
  fields.splice(1, 0, [':authority', 'http://127.0.0.1:2379'])
  await server.exchange(requestHeaders(1, { fields }))
  expect(server.streams[0]?.headers[':authority']).toBe('http://127.0.0.1:2379')
})

test('trailers end a request', async () => {
  const server = await connectedServer()
  await server.exchange(requestHeaders(1))
  const seen = recordStream(server.streams[0] as never)
  expect(
    await server.exchange(requestHeaders(1, { flags: 5, fields: [['x-check', '1']] })),
  ).toEqual([])
  expect(seen).toMatchObject({ isEnded: true, isClosed: false })
})

describe('connection errors', () => {
  const open = [requestHeaders(1)]
  const cases: Record<string, [Buffer[], number]> = {
    'a first frame that is not SETTINGS': [
      [preface, frameBytes(ping, { payload: Buffer.alloc(8) })],
      code.protocol,
    ],
    'no preface': [[Buffer.from('PRI * HTTP/1.1\r\n\r\nSM\r\n\r\n')], code.protocol],
    'a frame larger than allowed': [[data(1, Buffer.alloc(16_385))], code.frameSize],
    'DATA on stream 0': [[data(0, 'x')], code.protocol],
    'DATA on an idle stream': [[data(1, 'x')], code.protocol],
    'HEADERS on stream 0': [[requestHeaders(0)], code.protocol],
    'HEADERS on an even stream': [[requestHeaders(2)], code.protocol],
    'HEADERS on a stream before the last': [
      [requestHeaders(3), requestHeaders(1)],
      code.streamClosed,
    ],
    'a broken header block': [
      [frameBytes(headers, { stream: 1, flags: 4, payload: Buffer.from([0xff, 0xff]) })],
      code.compression,
    ],
    'padding exceeds the frame payload': [
      [...open, data(1, Buffer.from([5, 1]), 8)],
      code.protocol,
    ],
    'PRIORITY on stream 0': [[frameBytes(priority, { payload: Buffer.alloc(5) })], code.protocol],
    'RST_STREAM on an idle stream': [[uint32Frame(reset, 1, 8)], code.protocol],
    'RST_STREAM on stream 0': [[uint32Frame(reset, 0, 8)], code.protocol],
    'RST_STREAM of 3 bytes': [
      [...open, frameBytes(reset, { stream: 1, payload: Buffer.alloc(3) })],
      code.frameSize,
    ],
    'SETTINGS on a stream': [[frameBytes(settings, { stream: 1 })], code.protocol],
    'SETTINGS of 5 bytes': [[frameBytes(settings, { payload: Buffer.alloc(5) })], code.frameSize],
    'a SETTINGS acknowledgment with a payload': [
      [frameBytes(settings, { flags: ack, payload: Buffer.alloc(6) })],
      code.frameSize,
    ],
    'ENABLE_PUSH of 2': [[setting(2, 2)], code.protocol],
    'a window above 2^31 - 1': [[setting(4, 2 ** 31)], code.flowControl],
    'MAX_FRAME_SIZE below the minimum': [[setting(5, 16_383)], code.protocol],
    PUSH_PROMISE: [
      [...open, frameBytes(pushPromise, { stream: 1, payload: Buffer.alloc(4) })],
      code.protocol,
    ],
    'PING on a stream': [
      [frameBytes(ping, { stream: 1, payload: Buffer.alloc(8) })],
      code.protocol,
    ],
    'PING of 7 bytes': [[frameBytes(ping, { payload: Buffer.alloc(7) })], code.frameSize],
    'GOAWAY on a stream': [
      [frameBytes(goaway, { stream: 1, payload: Buffer.alloc(8) })],
      code.protocol,
    ],
    'a connection WINDOW_UPDATE of 0': [[uint32Frame(windowUpdate, 0, 0)], code.protocol],
    'WINDOW_UPDATE past 2^31 - 1': [[uint32Frame(windowUpdate, 0, 2 ** 31 - 1)], code.flowControl],
    'WINDOW_UPDATE on an idle stream': [[uint32Frame(windowUpdate, 1, 1)], code.protocol],
    'CONTINUATION without HEADERS': [[frameBytes(continuation, { stream: 1 })], code.protocol],
    'another frame inside a header block': [
      [requestHeaders(1, { flags: 0 }), frameBytes(ping, { payload: Buffer.alloc(8) })],
      code.protocol,
    ],
    'more than the window of the connection': [
      [...open, ...Array<Buffer>(5).fill(data(1, Buffer.alloc(16_384)))],
      code.flowControl,
    ],
  }
  test.each(Object.entries(cases))(
    'closes the connection on: %s',
    async (_name, [frames, error]) => {
      const server = serverInMemory()
      if (!/first frame|no preface/.test(_name)) await server.exchange(preface, emptySettings)
      // The stream is paused after the first frame, so that no window is replenished.
      const before = frames.slice(0, 1)
      const first = await server.exchange(...before)
      server.streams[0]?.pause()
      const replies = [...first, ...(await server.exchange(...frames.slice(1)))]
      const last = replies.find(({ type }) => type === goaway)
      expect(last?.payload.readUInt32BE(4)).toBe(error)
      expect(server).toMatchObject({ isEnded: true, isDestroyed: false })
      expect(server.faults).toHaveLength(1)
      for (const stream of server.streams) expect(stream.isClosed).toBe(true)
      // Further input is ignored, and the socket is destroyed if the client does not close it.
      expect(await server.exchange(requestHeaders(99))).toEqual([])
      server.clock.advance(1000)
      expect(server.isDestroyed).toBe(true)
    },
  )
})

describe('stream errors', () => {
  const malformed: Record<string, (readonly [string, string])[]> = {
    'an upper-case name': withFields(['X-Upper', '1']),
    'no :method': withFields().slice(1),
    'no :path': withFields().filter(([name]) => name !== ':path'),
    'an empty :path': withFields().map(([n, v]) => [n, n === ':path' ? '' : v] as const),
    'a pseudo header after regular fields': withFields([':authority', 'x']),
    'an unknown pseudo header': [[':odd', '1'], ...withFields()],
    'a response pseudo header': [[':status', '200'], ...withFields()],
    'a pseudo header twice': [[':path', '/'], ...withFields()],
    connection: withFields(['connection', 'close']),
    'te other than trailers': withFields(['te', 'gzip']),
    'a line break in a value': withFields(['x', 'a\r\nb']),
  }
  const cases: Record<string, [Buffer[], number]> = {
    'DATA after END_STREAM': [[requestHeaders(1, { flags: 5 }), data(1, 'x')], code.streamClosed],
    'HEADERS after END_STREAM': [
      [requestHeaders(1, { flags: 5 }), requestHeaders(1, { flags: 5 })],
      code.streamClosed,
    ],
    'trailers without END_STREAM': [
      [requestHeaders(1), requestHeaders(1, { fields: [['x', '1']] })],
      code.protocol,
    ],
    'trailers with pseudo headers': [
      [requestHeaders(1), requestHeaders(1, { flags: 5 })],
      code.protocol,
    ],
    'WINDOW_UPDATE by 0': [[requestHeaders(1), uint32Frame(windowUpdate, 1, 0)], code.protocol],
    'WINDOW_UPDATE past 2^31 - 1': [
      [requestHeaders(1), uint32Frame(windowUpdate, 1, 2 ** 31 - 1)],
      code.flowControl,
    ],
    'PRIORITY of 4 bytes': [[requestHeaders(1), uint32Frame(priority, 1, 0)], code.frameSize],
    'less than content-length': [
      [requestHeaders(1, { fields: withFields(['content-length', '2']) }), data(1, 'x', endStream)],
      code.protocol,
    ],
    'more than content-length': [
      [requestHeaders(1, { fields: withFields(['content-length', '1']) }), data(1, 'xx')],
      code.protocol,
    ],
    'no body despite content-length': [
      [requestHeaders(1, { flags: 5, fields: withFields(['content-length', '1']) })],
      code.protocol,
    ],
    'more headers than allowed': [
      [
        requestHeaders(1, {
          fields: withFields(...Array<[string, string]>(2000).fill(['x', 'y'])),
        }),
      ],
      code.enhanceYourCalm,
    ],
  }
  for (const [name, fields] of Object.entries(malformed))
    cases[name] = [[requestHeaders(1, { fields })], code.protocol]
  test.each(Object.entries(cases))(
    'resets only the stream on: %s',
    async (_name, [frames, error]) => {
      const server = await connectedServer()
      const replies = await server.exchange(...frames, requestHeaders(3))
      const [only, ...more] = replies.filter(({ type }) => type === reset)
      expect([only?.stream, only?.payload.readUInt32BE(0), more]).toEqual([1, error, []])
      expect(server.streams.at(-1)).toMatchObject({ id: 3, isClosed: false })
      expect(server).toMatchObject({ isEnded: false, faults: [] })
    },
  )

  test('refuses streams over the limit but still decodes their headers', async () => {
    const server = await connectedServer({ maxConcurrentStreams: 1 })
    // The second request adds a field to the HPACK table, and the third refers to it.
    const indexed = Buffer.concat([
      requestHeaders(3).subarray(9),
      Buffer.from([0x40, 1, 0x78, 1, 0x79]),
    ])
    const third = Buffer.concat([requestHeaders(5).subarray(9), Buffer.from([0x80 | 62])])
    const refused = await server.exchange(
      requestHeaders(1),
      frameBytes(headers, { stream: 3, flags: 4, payload: indexed }),
    )
    expect(
      refused.map(({ type, stream, payload }) => [type, stream, payload.readUInt32BE(0)]),
    ).toEqual([[reset, 3, code.refused]])
    await server.exchange(
      uint32Frame(reset, 1, 8),
      frameBytes(headers, { stream: 5, flags: 4, payload: third }),
    )
    expect(server.streams.at(-1)?.headers).toMatchObject({ x: 'y' })
  })
})

test('ignores unknown frames, unknown settings, PRIORITY and GOAWAY', async () => {
  const server = await connectedServer()
  const replies = await server.exchange(
    frameBytes(200, { payload: Buffer.alloc(10) }),
    frameBytes(200, { stream: 7, payload: Buffer.alloc(10) }),
    setting(77, 5),
    frameBytes(priority, { stream: 9, payload: Buffer.alloc(5) }),
    frameBytes(goaway, { payload: Buffer.alloc(8) }),
    requestHeaders(1),
  )
  expect(replies.map(({ type, flags }) => [type, flags])).toEqual([[settings, ack]])
  expect(server.streams).toHaveLength(1)
})

test('resets the stream with NO_ERROR if the client keeps sending after the response', async () => {
  const server = await connectedServer()
  await server.exchange(requestHeaders(1))
  server.streams[0]?.end([['grpc-status', '5']])
  const [only] = await server.takeFrames()
  expect(only?.flags).toBe(5)
  const replies = await server.exchange(data(1, 'more'))
  expect(replies.map(({ type, payload }) => [type, payload.readUInt32BE(0)])).toEqual([
    [reset, code.none],
  ])
  expect(server.streams[0]?.isClosed).toBe(true)
})

test('signals both HPACK table sizes when one SETTINGS frame shrinks and restores the table', async () => {
  const server = await connectedServer()
  await server.exchange(requestHeaders(1), requestHeaders(3))
  server.streams[0]?.reply(Buffer.from('x'))
  await server.takeFrames()
  const sizes = Buffer.concat([setting(1, 0).subarray(9), setting(1, 4096).subarray(9)])
  await server.exchange(frameBytes(settings, { payload: sizes }))
  server.streams[1]?.reply(Buffer.from('x'))
  const [block] = await server.takeFrames()
  // RFC 7541 §4.2 requires the smallest size first (0x20 is 0) and then the final size (0x3fe11f is
  // 4096).
  expect(block?.payload.subarray(0, 4).toString('hex')).toBe('203fe11f')
})

test('trailers on a stream that the server has reset do not close the connection', async () => {
  const server = await connectedServer()
  await server.exchange(requestHeaders(1), requestHeaders(3))
  server.streams[0]?.reply(Buffer.from('x'))
  await server.takeFrames()
  const trailers = requestHeaders(1, { flags: 5, fields: [['x-check', '1']] })
  const replies = await server.exchange(data(1, 'more'), trailers)
  expect(replies.map(({ type, stream }) => [type, stream])).toEqual([[reset, 1]])
  const [again] = await server.exchange(requestHeaders(1, { fields: [['x-check', '1']] }))
  expect([again?.type, again?.payload.readUInt32BE(0)]).toEqual([reset, code.protocol])
  expect(server.streams[1]?.isClosed).toBe(false)
})

test('remembers only the 100 most recently reset streams', async () => {
  const server = await connectedServer()
  for (let id = 1; id < 300; id += 2)
    await server.exchange(requestHeaders(id), uint32Frame(windowUpdate, id, 0))
  const trailers = (id: number) => requestHeaders(id, { flags: 5, fields: [['x-check', '1']] })
  expect(await server.exchange(trailers(299), trailers(101))).toEqual([])
  const [last] = await server.exchange(trailers(99))
  expect([last?.type, last?.payload.readUInt32BE(4)]).toEqual([goaway, code.streamClosed])
})

describe('floods', () => {
  const floods: Record<string, Buffer[]> = {
    'empty DATA': [requestHeaders(1), ...Array<Buffer>(1001).fill(data(1, ''))],
    SETTINGS: Array<Buffer>(1001).fill(emptySettings),
    'CONTINUATION without an end': [
      requestHeaders(1, { flags: 0 }),
      ...Array<Buffer>(200).fill(frameBytes(continuation, { stream: 1 })),
    ],
    'a header block without an end': [
      requestHeaders(1, { flags: 0 }),
      ...Array<Buffer>(5).fill(
        frameBytes(continuation, { stream: 1, payload: Buffer.alloc(16_000) }),
      ),
    ],
  }
  test.each(Object.entries(floods))(
    'a flood of %s closes the connection',
    async (_name, frames) => {
      const server = await connectedServer()
      const replies = await server.exchange(...frames)
      expect(replies.at(-1)?.type).toBe(goaway)
      expect(replies.at(-1)?.payload.readUInt32BE(4)).toBe(code.enhanceYourCalm)
    },
  )

  test('tolerates any number of cancellations', async () => {
    const server = await connectedServer()
    const framePairs = Array.from({ length: 3000 }, (_, i) => [
      requestHeaders(1 + 2 * i),
      uint32Frame(reset, 1 + 2 * i, 8),
    ])
    expect(await server.exchange(...framePairs.flat())).toEqual([])
    expect(server.streams).toHaveLength(3000)
  })

  test.each([
    ['a WINDOW_UPDATE of 0', (id: number) => uint32Frame(windowUpdate, id, 0)],
    ['a window that grows too large', (id: number) => uint32Frame(windowUpdate, id, 2 ** 31 - 1)],
    ['data after the end', (id: number) => data(id, 'x')],
    [
      'headers after the end',
      (id: number) => requestHeaders(id, { flags: 5, fields: [['x-a', '1']] }),
    ],
    ['a priority that is too short', (id: number) => frameBytes(priority, { stream: id })],
  ])('after a flood of streams with %s, only open streams continue', async (_, fault) => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1, { flags: 5 }))
    const framePairs = Array.from({ length: 1001 }, (_, i) => [
      requestHeaders(3 + 2 * i, { flags: 5 }),
      fault(3 + 2 * i),
    ])
    const replies = await server.exchange(...framePairs.flat())
    expect(replies.at(-1)?.type).toBe(goaway)
    expect(replies.at(-1)?.payload.readUInt32BE(4)).toBe(code.enhanceYourCalm)
    const [refused] = await server.exchange(requestHeaders(9999))
    expect([refused?.type, refused?.payload.readUInt32BE(0)]).toEqual([reset, code.refused])
    server.streams[0]?.reply(Buffer.from('x'))
    expect(await server.takeFrames()).toHaveLength(3)
    expect(server.isEnded).toBe(true)
  })

  test('tolerates any number of stream errors at a moderate rate', async () => {
    const server = await connectedServer()
    for (let i = 0; i < 3000; i++) {
      await server.connection.receive(
        Buffer.concat([requestHeaders(1 + 2 * i), uint32Frame(windowUpdate, 1 + 2 * i, 0)]),
      )
      server.clock.advance(31)
    }
    expect((await server.takeFrames()).filter(({ type }) => type === goaway)).toEqual([])
  })

  test('stops reading from a client that does not read', async () => {
    const server = await connectedServer()
    server.isStuck = true
    const pings = Array<Buffer>(1000).fill(frameBytes(ping, { payload: Buffer.alloc(8) }))
    for (let i = 0; i < 80 && !server.isPaused; i++) await server.exchange(...pings)
    expect(server.isPaused).toBe(true)
    expect(server.pendingBytes).toBeLessThan(1.1 * 2 ** 20)
    server.drain()
    expect(server.isPaused).toBe(false)
  })
})

describe('graceful shutdown', () => {
  test('closes an idle connection immediately', async () => {
    const server = await connectedServer()
    server.connection.drain()
    const [last] = await server.takeFrames()
    expect([last?.type, last?.payload.readUInt32BE(4)]).toEqual([goaway, code.none])
    expect(server.isEnded).toBe(true)
  })

  test('sends GOAWAY twice, serving calls in transit and refusing later ones', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1, { flags: 5 }))
    server.connection.drain()
    const [warning, probe] = await server.takeFrames()
    expect(warning?.payload.readUInt32BE(0)).toBe(2 ** 31 - 1)
    await server.exchange(requestHeaders(3, { flags: 5 }))
    expect(server.streams).toHaveLength(2)
    const replies = await server.exchange(
      frameBytes(ping, { flags: ack, payload: probe?.payload as Buffer }),
      requestHeaders(5),
    )
    expect(
      replies.map(({ type, stream, payload }) => [type, stream, payload.readUInt32BE(0)]),
    ).toEqual([
      [goaway, 0, 3],
      [reset, 5, code.refused],
    ])
    for (const stream of server.streams) {
      expect(server.isEnded).toBe(false)
      stream.reply(Buffer.from('x'))
    }
    expect(server.isEnded).toBe(true)
  })

  test('sends the final GOAWAY after 5 seconds if the ping is not acknowledged', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1))
    server.connection.drain()
    await server.takeFrames()
    server.clock.advance(5000)
    const [last] = await server.takeFrames()
    expect([last?.type, last?.payload.readUInt32BE(0)]).toEqual([goaway, 1])
    server.connection.onTransportClose()
    expect(server.streams[0]?.isClosed).toBe(true)
    expect(server.clock.pendingCount).toBe(0)
  })

  test('lets a slow client read the last response and destroys the socket a second later', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1, { flags: 5 }))
    server.connection.drain()
    await server.takeFrames()
    server.isStuck = true
    server.streams[0]?.reply(Buffer.alloc(10_000))
    await server.takeFrames()
    expect(server.isEnded).toBe(true)
    server.clock.advance(10_000)
    expect(server.isDestroyed).toBe(false)
    server.drain()
    server.clock.advance(1000)
    expect(server.isDestroyed).toBe(true)
  })

  test('eventually disconnects a client that never reads the last response', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1, { flags: 5 }))
    server.connection.drain()
    server.isStuck = true
    server.streams[0]?.reply(Buffer.alloc(10_000))
    await server.takeFrames()
    server.clock.advance(60_000)
    expect(server.isDestroyed).toBe(true)
    expect(server.clock.pendingCount).toBe(0)
  })

  test('disconnects a client after a protocol error even if output is pending', async () => {
    const server = await connectedServer()
    server.isStuck = true
    const pings = Array<Buffer>(1000).fill(frameBytes(ping, { payload: Buffer.alloc(8) }))
    for (let i = 0; i < 60; i++) server.connection.receive(Buffer.concat(pings))
    server.connection.receive(Buffer.concat([...pings, ...pings, data(0, 'x')]))
    expect(server.isEnded).toBe(true)
    expect(server.isPaused).toBe(false)
    server.clock.advance(1000)
    expect(server.isDestroyed).toBe(true)
  })
})
