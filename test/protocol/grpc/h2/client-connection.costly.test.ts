// Tests the HTTP/2 client connection against the rules of RFC 9113, frame by frame and without
// sockets.
import { describe, expect, test } from 'vitest'
import { frameBytes, frameType } from '../../../support/network/raw-http2.js'
import {
  type ClientInMemory,
  clientInMemory,
  connectedClient,
  goaway,
  request,
  requestFields,
  responseHeaders,
  trailers,
} from './client-in-memory.js'
import { code, data, preface, setting, uint32Frame, windowUpdate } from './wire.js'

const { headers, reset, settings, ping, continuation } = frameType
const priority = 2
const pushPromise = 5
const endStream = 1
const settingId = { table: 1, push: 2, streams: 3, window: 4 }

const typesAndStreams = (frames: readonly { type: number; stream: number }[]) =>
  frames.map(({ type, stream }) => [type, stream])

const text = (size: number, letter = 'x') => letter.repeat(size)

/**
 * Returns the sum of the WINDOW_UPDATE increments for stream `id`, where 0 means the connection.
 */
function windowIncrement(
  frames: readonly { type: number; stream: number; payload: Buffer }[],
  id: number,
): number {
  return frames
    .filter(({ type, stream }) => type === windowUpdate && stream === id)
    .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0)
}

test('sends the preface, the settings and the first request in one write', async () => {
  const client = clientInMemory({ connectionWindowBytes: 2 ** 20, streamWindowBytes: 2 ** 18 })
  const chunks: Buffer[] = []
  const write = client.write.bind(client)
  client.write = (written) => {
    chunks.push(...written)
    write(written)
  }
  const { stream } = request(client)
  stream.writeLast(Buffer.from('hello'))
  const frames = await client.takeFrames()
  expect(client.writes).toBe(1)
  expect(Buffer.concat(chunks).subarray(0, preface.length)).toEqual(preface)
  expect(typesAndStreams(frames)).toEqual([
    [settings, 0],
    [windowUpdate, 0],
    [headers, 1],
    [frameType.data, 1],
  ])
  // The settings are a stream window of 2^18 bytes, a header list limit of 64 KiB, and no server
  // push.
  expect(frames[0]?.payload.toString('hex')).toBe('000400040000' + '000600010000' + '000200000000')
  expect(frames[1]?.payload.readUInt32BE(0)).toBe(2 ** 20 - 65_535)
  expect(frames[2]?.flags).toBe(4)
  expect(frames[3]?.flags).toBe(endStream)
  expect(frames[3]?.payload.toString()).toBe('hello')
})

test('encodes repeated request headers in one byte per field', async () => {
  const client = await connectedClient()
  request(client)
  request(client)
  const frames = (await client.takeFrames()).filter(({ type }) => type === headers)
  expect(frames.map((frame) => client.headers(frame))).toEqual(
    Array(2).fill(Object.fromEntries(requestFields)),
  )
  expect(frames[1]?.payload.length).toBe(requestFields.length)
})

test('changing grpc-timeout values evict nothing from the HPACK table', async () => {
  const client = await connectedClient()
  for (let i = 0; i < 300; i++)
    request(client, [...requestFields, ['grpc-timeout', `${5000 - i}m`]])
  request(client)
  const last = (await client.takeFrames()).at(-1)
  expect(last?.payload.length).toBe(requestFields.length)
})

describe('a response', () => {
  const sendRequest = (client: ClientInMemory) => {
    const { stream, seen } = request(client)
    stream.writeLast(Buffer.from('?'))
    seen.length = 0
    return seen
  }

  test('consists of headers, data and trailers', async () => {
    const client = await connectedClient()
    const seen = sendRequest(client)
    await client.exchange(responseHeaders(1), data(1, 'ab'), data(1, 'c'), trailers(1, '5'))
    expect(seen).toEqual(['head 200', 'data ab', 'data c', 'trailers 5', 'end', 'close undefined'])
    expect(client.connection.streamCount).toBe(0)
  })

  test('may be trailers-only', async () => {
    const client = await connectedClient()
    const seen = sendRequest(client)
    const fields = [[':status', '200'] as const, ['grpc-status', '9'] as const]
    await client.exchange(responseHeaders(1, { flags: 5, fields }))
    expect(seen).toEqual(['head 200', 'trailers 9', 'end', 'close undefined'])
  })

  test('may follow informational (1xx) headers', async () => {
    const client = await connectedClient()
    const seen = sendRequest(client)
    const early = [[':status', '103'] as const, ['link', '</a>'] as const]
    const continueFields = [[':status', '100'] as const]
    await client.exchange(
      responseHeaders(1, { fields: continueFields }),
      responseHeaders(1, { fields: early }),
      responseHeaders(1),
      trailers(1),
    )
    expect(seen).toEqual(['head 200', 'trailers 0', 'end', 'close undefined'])
  })

  test('may end with data and have no trailers', async () => {
    const client = await connectedClient()
    const seen = sendRequest(client)
    await client.exchange(responseHeaders(1), data(1, 'x', endStream))
    expect(seen).toEqual(['head 200', 'data x', 'end', 'close undefined'])
  })

  test('is read the same byte by byte, with padding, priorities and CONTINUATION frames', async () => {
    const client = await connectedClient()
    const seen = sendRequest(client)
    const block = responseHeaders(1).subarray(9)
    const padded = Buffer.concat([
      Buffer.from([3, 0, 0, 0, 0, 7]),
      block.subarray(0, 5),
      Buffer.alloc(3),
    ])
    const bytes = Buffer.concat([
      frameBytes(headers, { stream: 1, flags: 8 | 32, payload: padded }),
      frameBytes(continuation, { stream: 1, payload: block.subarray(5, 9) }),
      frameBytes(continuation, { stream: 1, flags: 4, payload: block.subarray(9) }),
      data(1, Buffer.from([2, 97, 98, 0, 0]), 8),
      frameBytes(77, { stream: 1, payload: Buffer.from('of an extension') }),
      frameBytes(priority, { stream: 1, payload: Buffer.alloc(5) }),
      trailers(1),
    ])
    for (const byte of bytes) client.connection.receive(Buffer.from([byte]))
    expect(seen).toEqual(['head 200', 'data ab', 'trailers 0', 'end', 'close undefined'])
  })

  test('is still delivered on a paused stream, but the window is not replenished', async () => {
    const client = await connectedClient({ streamWindowBytes: 1000 })
    const { stream, seen } = request(client)
    stream.pause()
    const frames = await client.exchange(responseHeaders(1), data(1, text(600)), data(1, 'ab'))
    expect(seen).toEqual(['head 200', `data ${text(600)}`, 'data ab'])
    expect(windowIncrement(frames, 1)).toBe(0)
    stream.resume()
    expect(windowIncrement(await client.takeFrames(), 1)).toBe(602)
  })

  test('that completes before its request leaves the stream open', async () => {
    const client = await connectedClient()
    const { stream, seen } = request(client)
    await client.exchange(responseHeaders(1), trailers(1))
    expect(seen).toEqual(['head 200', 'trailers 0', 'end'])
    stream.end(undefined)
    expect(seen.slice(3)).toEqual(['sent', 'close undefined'])
  })
})

describe('connection errors', () => {
  const cases: Record<string, [Buffer[], number]> = {
    'a text of HTTP/1.1': [[Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')], code.frameSize],
    'a frame larger than allowed': [[data(1, Buffer.alloc(16_385))], code.frameSize],
    'a stream that the server opens': [[responseHeaders(2)], code.protocol],
    'HEADERS on an idle stream': [[responseHeaders(7)], code.protocol],
    'DATA on an idle stream': [[responseHeaders(1), data(3, 'x')], code.protocol],
    'RST_STREAM on an idle stream': [[uint32Frame(reset, 3, 0)], code.protocol],
    'WINDOW_UPDATE on an idle stream': [[uint32Frame(windowUpdate, 3, 1)], code.protocol],
    'a push': [
      [frameBytes(pushPromise, { stream: 1, flags: 4, payload: Buffer.from([0, 0, 0, 2, 0x88]) })],
      code.protocol,
    ],
    'ENABLE_PUSH of 1 from the server': [[setting(settingId.push, 1)], code.protocol],
    'a window above 2^31 - 1': [[uint32Frame(windowUpdate, 0, 2 ** 31 - 1)], code.flowControl],
    'an initial window size above 2^31 - 1': [
      [setting(settingId.window, 2 ** 31)],
      code.flowControl,
    ],
    'a connection WINDOW_UPDATE of 0': [[uint32Frame(windowUpdate, 0, 0)], code.protocol],
    'PING of 7 bytes': [[frameBytes(ping, { payload: Buffer.alloc(7) })], code.frameSize],
    'PRIORITY of 4 bytes': [
      [frameBytes(priority, { stream: 1, payload: Buffer.alloc(4) })],
      code.frameSize,
    ],
    'RST_STREAM of 3 bytes': [
      [frameBytes(reset, { stream: 1, payload: Buffer.alloc(3) })],
      code.frameSize,
    ],
    'GOAWAY of 7 bytes': [
      [frameBytes(frameType.goaway, { payload: Buffer.alloc(7) })],
      code.frameSize,
    ],
    'GOAWAY on a stream': [
      [frameBytes(frameType.goaway, { stream: 1, payload: Buffer.alloc(8) })],
      code.protocol,
    ],
    'a header block that cannot be read': [
      [frameBytes(headers, { stream: 1, flags: 4, payload: Buffer.from([0xff, 0xff]) })],
      code.compression,
    ],
    'a header block that never ends': [
      [
        responseHeaders(1, { flags: 0 }),
        ...Array<Buffer>(200).fill(frameBytes(continuation, { stream: 1 })),
      ],
      code.enhanceYourCalm,
    ],
    'another frame within a header block': [
      [responseHeaders(1, { flags: 0 }), data(1, 'x')],
      code.protocol,
    ],
  }

  test.each(Object.entries(cases))(
    'closes the connection on: %s',
    async (_name, [frames, expected]) => {
      const client = await connectedClient()
      const one = request(client)
      await client.takeFrames()
      const replies = await client.exchange(...frames)
      expect(replies.at(-1)?.type).toBe(frameType.goaway)
      expect(replies.at(-1)?.payload.readUInt32BE(4)).toBe(expected)
      expect(client.faults).toHaveLength(1)
      expect(client.isDestroyed).toBe(true)
      expect(one.seen.at(-1)).toBe('close undefined')
      expect(client.connection.hasCapacity).toBe(false)
    },
  )

  test('closes the connection if the first frame is not SETTINGS', async () => {
    const client = clientInMemory()
    const replies = await client.exchange(frameBytes(ping, { payload: Buffer.alloc(8) }))
    expect(replies.at(-1)?.payload.readUInt32BE(4)).toBe(code.protocol)
    expect(client.events).toEqual(['fault'])
  })

  const pings = Buffer.concat(
    Array<Buffer>(50_000).fill(frameBytes(ping, { payload: Buffer.alloc(8) })),
  )
  const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

  test('closes the connection on a ping flood from a server that does not read', async () => {
    const client = await connectedClient()
    client.isStuck = true
    for (let i = 0; i < 5; i++) {
      expect(client.faults).toEqual([])
      client.connection.receive(pings)
      await nextTurn()
    }
    expect(client.faults.map((fault) => fault.code)).toEqual([code.enhanceYourCalm])
  })

  test('tolerates any number of pings from a server that reads', async () => {
    const client = await connectedClient()
    for (let i = 0; i < 10; i++) {
      client.connection.receive(pings)
      await nextTurn()
    }
    expect(client.faults).toEqual([])
  })
})

describe('stream errors', () => {
  const status = (value: string) => responseHeaders(1, { fields: [[':status', value]] })
  const cases: Record<string, [Buffer[], number]> = {
    'data before headers': [[data(1, 'x')], code.protocol],
    'headers without :status': [[responseHeaders(1, { fields: [['a', 'b']] })], code.protocol],
    'a :status that is no number': [[status('2xx')], code.protocol],
    'a pseudo header of requests': [
      [responseHeaders(1, { fields: [[':status', '200'] as const, [':path', '/'] as const] })],
      code.protocol,
    ],
    'an invalid field name': [
      [responseHeaders(1, { fields: [[':status', '200'] as const, ['A', 'b'] as const] })],
      code.protocol,
    ],
    'informational headers with END_STREAM': [
      [responseHeaders(1, { flags: 5, fields: [[':status', '100']] })],
      code.protocol,
    ],
    'trailers without END_STREAM': [[responseHeaders(1), responseHeaders(1)], code.protocol],
    'pseudo headers in trailers': [
      [responseHeaders(1), responseHeaders(1, { flags: 5 })],
      code.protocol,
    ],
    'DATA after END_STREAM': [
      [responseHeaders(1), data(1, '', 1), data(1, 'x')],
      code.streamClosed,
    ],
    'trailers after END_STREAM': [
      [responseHeaders(1), trailers(1), trailers(1)],
      code.streamClosed,
    ],
    'a WINDOW_UPDATE of 0': [[uint32Frame(windowUpdate, 1, 0)], code.protocol],
    'a window above 2^31 - 1': [[uint32Frame(windowUpdate, 1, 2 ** 31 - 1)], code.flowControl],
    'more data than the stream window allows': [
      [responseHeaders(1), ...Array<Buffer>(3).fill(data(1, text(400)))],
      code.flowControl,
    ],
    'a body that does not match content-length': [
      [
        responseHeaders(1, {
          fields: [[':status', '200'] as const, ['content-length', '3'] as const],
        }),
        data(1, 'x', endStream),
      ],
      code.protocol,
    ],
    // Each field takes one byte on the wire but counts as its name plus 32 bytes, so the list
    // exceeds 64 KiB.
    'a header list over the size limit': [
      [frameBytes(headers, { stream: 1, flags: 4, payload: Buffer.alloc(1600, 0x9f) })],
      code.enhanceYourCalm,
    ],
  }

  test.each(Object.entries(cases))(
    'resets only the stream on: %s',
    async (_name, [frames, expected]) => {
      const client = await connectedClient({ streamWindowBytes: 1000 })
      const { stream, seen } = request(client)
      const other = request(client)
      stream.pause()
      await client.takeFrames()
      const replies = await client.exchange(...frames)
      expect(typesAndStreams(replies)).toEqual([[reset, 1]])
      expect(replies[0]?.payload.readUInt32BE(0)).toBe(expected)
      expect(seen.at(-1)).toBe(`close ${expected}`)
      await client.exchange(responseHeaders(3), trailers(3))
      expect(other.seen).toEqual(['head 200', 'trailers 0', 'end'])
    },
  )
})

describe('a stream that the client resets', () => {
  test('silently ignores frames that were already in flight', async () => {
    const client = await connectedClient()
    const { stream, seen } = request(client)
    await client.exchange(responseHeaders(1))
    stream.reset(code.cancel)
    expect(typesAndStreams(await client.takeFrames())).toEqual([[reset, 1]])
    const framesInFlight = [
      data(1, 'x'),
      uint32Frame(windowUpdate, 1, 5),
      uint32Frame(reset, 1, 0),
      trailers(1),
    ]
    expect(await client.exchange(...framesInFlight)).toEqual([])
    expect(seen).toEqual(['head 200', `close ${code.cancel}`])
    expect(client.faults).toEqual([])
  })

  test('still has its header blocks decoded, so that the HPACK table stays in sync', async () => {
    const client = await connectedClient()
    const { stream } = request(client)
    stream.reset(code.cancel)
    // The first block adds a table entry (the bits 01, the name index, then the value). The second
    // refers to it by index.
    const entry = Buffer.from([0x88, 0x5f, 16, ...Buffer.from('application/grpc')])
    await client.exchange(frameBytes(headers, { stream: 1, flags: 4, payload: entry }))
    const two = request(client)
    const block = Buffer.from([0x88, 0xbe])
    await client.exchange(frameBytes(headers, { stream: 3, flags: 4, payload: block }))
    expect(two.stream.headers).toEqual({ ':status': '200', 'content-type': 'application/grpc' })
  })

  test('returns its bytes to the connection window', async () => {
    const client = await connectedClient({ streamWindowBytes: 65_535 })
    for (let i = 0; i < 20; i++) {
      const { stream } = request(client)
      await client.exchange(responseHeaders(stream.id))
      stream.pause()
      await client.exchange(data(stream.id, text(10_000)))
      stream.reset(code.cancel)
      await client.exchange(data(stream.id, text(10_000)))
    }
    expect(client.faults).toEqual([])
  })
})

describe('flow control', () => {
  const sizes = (frames: readonly { type: number; stream: number; payload: Buffer }[]) =>
    frames
      .filter(({ type }) => type === frameType.data)
      .map(({ stream, payload }) => [stream, payload.length])

  test('a large request waits for the windows of the server and ends with its last DATA frame', async () => {
    const client = await connectedClient()
    const { stream, seen } = request(client)
    stream.writeLast(Buffer.alloc(100_000))
    expect(sizes(await client.takeFrames()).reduce((sum, [, size]) => sum + Number(size), 0)).toBe(
      65_535,
    )
    expect(sizes(await client.exchange(uint32Frame(windowUpdate, 0, 1e6)))).toEqual([])
    const frames = await client.exchange(uint32Frame(windowUpdate, 1, 34_465))
    expect(sizes(frames).map(([, size]) => size)).toEqual([16_384, 16_384, 1697])
    expect(frames.map(({ flags }) => flags)).toEqual([0, 0, endStream])
    expect(seen).toEqual(['sent'])
  })

  test('a window that becomes negative must be replenished before more data is sent', async () => {
    const client = await connectedClient()
    const { stream } = request(client)
    stream.write(Buffer.alloc(65_535))
    await client.exchange(setting(settingId.window, 1000), uint32Frame(windowUpdate, 0, 2 ** 20))
    stream.write(Buffer.alloc(10))
    await client.takeFrames()
    expect(sizes(await client.exchange(uint32Frame(windowUpdate, 1, 64_535)))).toEqual([])
    expect(sizes(await client.exchange(uint32Frame(windowUpdate, 1, 4)))).toEqual([[1, 4]])
  })

  test('an unread response does not block another response', async () => {
    const client = await connectedClient({
      streamWindowBytes: 65_535,
      connectionWindowBytes: 65_535,
    })
    const stalled = request(client)
    const { seen } = request(client)
    await client.exchange(responseHeaders(1), responseHeaders(3))
    stalled.stream.pause()
    let windowBytes = 65_535
    for (let i = 0; i < 4; i++) {
      const frames = await client.exchange(data(1, text(16_383)))
      windowBytes += windowIncrement(frames, 0) - 16_383
      expect(windowIncrement(frames, 1)).toBe(0)
    }
    expect(windowBytes).toBeGreaterThan(30_000)
    await client.exchange(data(3, 'read'))
    expect(seen).toContain('data read')
  })

  test('WINDOW_UPDATE is sent once half of the window has been consumed', async () => {
    const client = await connectedClient({ streamWindowBytes: 1000, connectionWindowBytes: 65_535 })
    request(client)
    await client.exchange(responseHeaders(1))
    expect(windowIncrement(await client.exchange(data(1, text(499))), 1)).toBe(0)
    expect(windowIncrement(await client.exchange(data(1, 'x')), 1)).toBe(500)
    // Padding counts too: 255 bytes of padding and one byte for its length.
    const padded = data(1, Buffer.concat([Buffer.from([255]), Buffer.alloc(255)]), 8)
    expect(windowIncrement(await client.exchange(padded, padded), 1)).toBe(512)
  })
})

describe('capacity for new streams', () => {
  test('follows the stream limit of the server, and a blocked caller is notified when it frees up', async () => {
    const client = await connectedClient()
    await client.exchange(setting(settingId.streams, 2))
    const [one] = [request(client), request(client)]
    expect(client.connection.hasCapacity).toBe(false)
    expect(client.events).toEqual(['ready'])
    one.stream.writeLast(Buffer.from('x'))
    await client.exchange(responseHeaders(1), trailers(1))
    expect(client.events).toEqual(['ready', 'room'])
    expect(client.connection.hasCapacity).toBe(true)
    request(client)
    expect(client.connection.hasCapacity).toBe(false)
    await client.exchange(setting(settingId.streams, 0))
    expect(client.events).toEqual(['ready', 'room'])
    await client.exchange(setting(settingId.streams, 10))
    expect(client.events).toEqual(['ready', 'room', 'room'])
  })

  test('is zero while 256 KiB are waiting to be written to the socket', async () => {
    const client = await connectedClient()
    client.isStuck = true
    const fields = [...requestFields, ['x-long', text(10_000)] as const]
    for (let i = 0; i < 27; i++) request(client, fields)
    expect(client.connection.hasCapacity).toBe(false)
    await client.takeFrames()
    expect(client.connection.hasCapacity).toBe(false)
    client.drain()
    expect(client.events).toEqual(['ready', 'room'])
    expect(client.connection.hasCapacity).toBe(true)
  })
})

describe('connection shutdown', () => {
  test('GOAWAY refuses streams above the last stream ID and lets the others continue', async () => {
    const client = await connectedClient()
    const [one, two, three] = [request(client), request(client), request(client)]
    await client.exchange(goaway(3))
    expect([one, two, three].map(({ seen }) => seen)).toEqual([[], [], [`close ${code.refused}`]])
    expect(client.events).toEqual(['ready', 'draining'])
    expect(client.connection.hasCapacity).toBe(false)
    await client.exchange(goaway(1))
    expect(two.seen).toEqual([`close ${code.refused}`])
    one.stream.writeLast(Buffer.from('x'))
    expect(client.isDestroyed).toBe(false)
    await client.exchange(responseHeaders(1), trailers(1))
    expect(one.seen).toEqual(['sent', 'head 200', 'trailers 0', 'end', 'close undefined'])
    expect(client.isDestroyed).toBe(true)
    expect(client.events).toEqual(['ready', 'draining'])
  })

  test('a warning GOAWAY with the maximum stream ID closes no stream', async () => {
    const client = await connectedClient()
    const { seen } = request(client)
    await client.exchange(goaway(2 ** 31 - 1))
    expect(seen).toEqual([])
    expect(client.events).toEqual(['ready', 'draining'])
  })

  test('GOAWAY closes an idle connection', async () => {
    const client = await connectedClient()
    await client.exchange(goaway(0))
    expect(client.isDestroyed).toBe(true)
  })

  test('GOAWAY with an error closes all streams and marks the unprocessed ones as refused', async () => {
    const client = await connectedClient()
    const [one, two] = [request(client), request(client)]
    await client.exchange(goaway(1, code.enhanceYourCalm, 'too_many_pings'))
    expect(client.events).toEqual([
      'ready',
      `goaway ${code.enhanceYourCalm} too_many_pings`,
      'draining',
    ])
    expect(one.seen).toEqual(['close undefined'])
    expect(two.seen).toEqual([`close ${code.refused}`])
    expect(client.isDestroyed).toBe(true)
  })

  test('drain() waits for open streams', async () => {
    const client = await connectedClient()
    const { stream } = request(client)
    client.connection.drain()
    expect([client.isDestroyed, client.connection.hasCapacity]).toEqual([false, false])
    stream.reset(code.cancel)
    expect(client.isDestroyed).toBe(true)
    expect(typesAndStreams(await client.takeFrames()).at(-1)).toEqual([reset, 1])
  })

  test('stream IDs are odd and increasing, and the connection drains when they run out', async () => {
    const client = await connectedClient({ maxStreamId: 5 })
    const ids = [request(client), request(client), request(client)].map(({ stream }) => stream.id)
    expect(ids).toEqual([1, 3, 5])
    expect(client.events).toEqual(['ready', 'draining'])
    expect(client.connection.hasCapacity).toBe(false)
  })
})

test('invalid headers consume no stream ID and keep the HPACK tables in sync', async () => {
  const client = await connectedClient()
  const bad = [['x-new', 'entry'] as const, ['x-bad', 'a\nb'] as const]
  expect(() => client.connection.open(bad)).toThrow(TypeError)
  expect(client.connection.streamCount).toBe(0)
  const fields = [...requestFields, ['x-new', 'entry'] as const]
  for (const id of [1, 3]) {
    request(client, fields)
    const [frame] = (await client.takeFrames()).filter(({ type }) => type === headers)
    expect(frame?.stream).toBe(id)
    expect(frame && client.headers(frame)).toEqual(Object.fromEntries(fields))
  }
})

test('empties the HPACK table before the next request when the server changes its size', async () => {
  const client = await connectedClient()
  request(client)
  const seen = (await client.takeFrames()).filter(({ type }) => type === headers)
  for (const bytes of [0, 100, 4096]) {
    const frames = await client.exchange(setting(settingId.table, bytes))
    request(client)
    seen.push(...frames, ...(await client.takeFrames()))
  }
  const blocks = seen.filter(({ type }) => type === headers)
  expect(blocks.map((frame) => client.headers(frame))).toEqual(
    Array(4).fill(Object.fromEntries(requestFields)),
  )
  // 0x20 sets the table size to 0. 0x3f begins the new size, which does not fit in the five-bit
  // prefix.
  expect(blocks.map(({ payload }) => payload.subarray(0, 2).toString('hex'))).toEqual([
    '8386',
    '2083',
    '203f',
    '203f',
  ])
})

test('acknowledges pings and sends its own', async () => {
  const client = await connectedClient()
  const payload = Buffer.from('12345678')
  const frames = await client.exchange(frameBytes(ping, { payload }))
  expect(frames).toEqual([{ type: ping, flags: 1, stream: 0, payload }])
  client.connection.ping()
  expect(typesAndStreams(await client.takeFrames())).toEqual([[ping, 0]])
})
