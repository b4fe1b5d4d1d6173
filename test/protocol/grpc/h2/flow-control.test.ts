// Tests HTTP/2 flow control of the server in both directions (RFC 9113 §5.2, §6.9), and the order
// in which blocked streams are served.
import { describe, expect, test } from 'vitest'
import { type Frame, frameType } from '../../../support/network/raw-http2.js'
import { connectedServer, requestHeaders } from './in-memory.js'
import { data, recordStream, setting, uint32Frame, windowUpdate } from './wire.js'

const { reset } = frameType
const initialWindow = 4

const sizes = (frames: readonly Frame[]) =>
  frames
    .filter(({ type }) => type === frameType.data)
    .map(({ stream, payload }) => [stream, payload.length])

const updates = (frames: readonly Frame[]) =>
  frames
    .filter(({ type }) => type === windowUpdate)
    .map(({ stream, payload }) => [stream, payload.readUInt32BE(0)])

async function withCalls(count: number, options = {}) {
  const server = await connectedServer(options)
  await server.exchange(
    ...Array.from({ length: count }, (_, i) => requestHeaders(1 + 2 * i, { flags: 5 })),
  )
  return server
}

describe('sending', () => {
  test('sends no more than the stream window allows, and the rest when it grows', async () => {
    const server = await withCalls(1)
    await server.exchange(setting(initialWindow, 10))
    const [stream] = server.streams
    const seen = recordStream(stream as never)
    expect(stream?.write(Buffer.alloc(25))).toBe(false)
    expect(sizes(await server.takeFrames())).toEqual([[1, 10]])
    expect(sizes(await server.exchange(uint32Frame(windowUpdate, 1, 5)))).toEqual([[1, 5]])
    expect(seen.drains).toBe(0)
    expect(sizes(await server.exchange(setting(initialWindow, 100)))).toEqual([[1, 10]])
    expect(seen.drains).toBe(1)
  })

  test('sends nothing while a reduced window is negative', async () => {
    const server = await withCalls(1)
    await server.exchange(setting(initialWindow, 100))
    const [stream] = server.streams
    stream?.write(Buffer.alloc(100))
    await server.takeFrames()
    await server.exchange(setting(initialWindow, 40))
    stream?.write(Buffer.alloc(20))
    expect(sizes(await server.exchange(uint32Frame(windowUpdate, 1, 60)))).toEqual([])
    expect(sizes(await server.exchange(uint32Frame(windowUpdate, 1, 1)))).toEqual([[1, 1]])
  })

  test('headers and trailers need no window, but trailers wait for preceding data', async () => {
    const server = await withCalls(2)
    await server.exchange(setting(initialWindow, 0))
    const [one, two] = server.streams
    one?.reply(Buffer.from('x'))
    two?.end([['grpc-status', '5']])
    expect((await server.takeFrames()).map(({ type, stream }) => [type, stream])).toEqual([
      [frameType.headers, 1],
      [frameType.headers, 3],
    ])
    expect(
      (await server.exchange(uint32Frame(windowUpdate, 1, 100))).map(({ type }) => type),
    ).toEqual([frameType.data, frameType.headers])
    expect(one?.isClosed).toBe(true)
  })

  test('a window update after the response is complete has no effect', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1))
    server.streams[0]?.reply(Buffer.from('x'))
    expect(await server.takeFrames()).toHaveLength(3)
    expect(
      await server.exchange(uint32Frame(windowUpdate, 1, 1000), setting(initialWindow, 100_000)),
    ).toHaveLength(1)
  })

  test('streams blocked on the connection window are served round-robin, one frame each', async () => {
    const server = await withCalls(3)
    await server.exchange(setting(initialWindow, 2 ** 20))
    for (const stream of server.streams) stream.write(Buffer.alloc(100_000))
    const first = sizes(await server.takeFrames())
    expect(first.reduce((sum, [, size]) => sum + Number(size), 0)).toBe(65_535)
    const frames = sizes(await server.exchange(uint32Frame(windowUpdate, 0, 6 * 16_384)))
    expect(frames).toEqual([1, 3, 5, 1, 3, 5].map((id) => [id, 16_384]))
  })

  test('buffers about 256 KiB for a blocked socket, regardless of the windows', async () => {
    const server = await withCalls(1)
    await server.exchange(setting(initialWindow, 2 ** 30), uint32Frame(windowUpdate, 0, 2 ** 30))
    server.isStuck = true
    const [stream] = server.streams
    for (let i = 0; i < 100; i++) stream?.write(Buffer.alloc(100_000))
    await server.takeFrames()
    expect(server.pendingBytes).toBeLessThan(2 ** 18 + 3 * 16_384)
    server.drain()
    let receivedBytes = server.pendingBytes
    for (
      let frames = await server.takeFrames();
      frames.length > 0;
      frames = await server.takeFrames()
    ) {
      receivedBytes += sizes(frames).reduce((sum, [, size]) => sum + Number(size), 0)
    }
    expect(receivedBytes).toBeGreaterThan(9_000_000)
    expect(stream?.queuedBytes).toBe(0)
  })

  test('a reset stream is removed from the send queue', async () => {
    const server = await withCalls(2)
    const [one, two] = server.streams
    one?.write(Buffer.alloc(100_000))
    two?.write(Buffer.alloc(10))
    await server.takeFrames()
    await server.exchange(uint32Frame(reset, 1, 8))
    expect(sizes(await server.exchange(uint32Frame(windowUpdate, 0, 1000)))).toEqual([[3, 10]])
  })
})

describe('receiving', () => {
  const large = { connectionWindowBytes: 2 ** 20 }

  test('data beyond the stream window resets only that stream', async () => {
    const server = await connectedServer({ streamWindowBytes: 100, connectionWindowBytes: 65_535 })
    await server.exchange(requestHeaders(1), requestHeaders(3))
    for (const stream of server.streams) stream.pause()
    await server.exchange(data(1, Buffer.alloc(100)))
    const replies = await server.exchange(data(1, 'x'))
    expect(replies.map(({ type, payload }) => [type, payload.readUInt32BE(0)])).toEqual([
      [reset, 3],
    ])
    expect(server.streams[1]?.isClosed).toBe(false)
  })

  test('padding counts against the window and is released automatically', async () => {
    const server = await connectedServer({ ...large, streamWindowBytes: 1000 })
    await server.exchange(requestHeaders(1))
    recordStream(server.streams[0] as never)
    // Each frame has 250 bytes of padding and a length byte, which makes 251 bytes that no reader
    // consumes.
    const padded = data(1, Buffer.concat([Buffer.from([250]), Buffer.alloc(250)]), 8)
    expect(updates(await server.exchange(padded))).toEqual([])
    expect(updates(await server.exchange(padded))).toEqual([[1, 502]])
  })

  test('a paused stream withholds window updates and loses no data', async () => {
    const server = await connectedServer({ ...large, streamWindowBytes: 1000 })
    await server.exchange(requestHeaders(1))
    const [stream] = server.streams
    const seen = recordStream(stream as never)
    stream?.pause()
    expect(
      updates(await server.exchange(data(1, 'a'.repeat(600)), data(1, 'b'.repeat(400), 0))),
    ).toEqual([])
    expect(seen.text).toBe('')
    stream?.resume()
    expect(updates(await server.takeFrames())).toEqual([[1, 600]])
    expect(seen.text).toBe('a'.repeat(600) + 'b'.repeat(400))
  })

  test('single bytes received while paused are delivered in a few chunks', async () => {
    const server = await connectedServer({ ...large, streamWindowBytes: 65_535 })
    await server.exchange(requestHeaders(1))
    const [stream] = server.streams
    const seen = { text: '', chunks: 0 }
    const onData = (chunk: Buffer) => {
      seen.text += chunk.toString()
      seen.chunks++
    }
    if (stream !== undefined) stream.reader = { onData, onEnd() {}, onDrain() {} }
    stream?.pause()
    await server.exchange(...Array.from({ length: 5000 }, (_, i) => data(1, String(i % 10))))
    stream?.resume()
    expect(seen.text).toBe('0123456789'.repeat(500))
    expect(seen.chunks).toBeLessThan(10)
  })

  test('the end of a request is delivered after its buffered data', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1))
    const [stream] = server.streams
    const seen = recordStream(stream as never)
    stream?.pause()
    await server.exchange(data(1, 'last', 1))
    expect(seen).toMatchObject({ text: '', isEnded: false })
    stream?.resume()
    expect(seen).toMatchObject({ text: 'last', isEnded: true })
  })

  test('the end of a request is reported once, even after pause and resume', async () => {
    const server = await connectedServer()
    await server.exchange(requestHeaders(1), data(1, 'last', 1))
    const [stream] = server.streams
    let ends = 0
    const reader = { onData() {}, onEnd: () => ends++, onDrain() {} }
    await server.exchange(requestHeaders(3))
    const other = server.streams[1]
    if (other !== undefined) other.reader = reader
    await server.exchange(data(3, 'x', 1))
    for (const each of [stream, other]) {
      each?.pause()
      each?.resume()
    }
    expect(ends).toBe(1)
  })

  test('buffered and late data of a closed stream is returned to the connection window', async () => {
    const server = await connectedServer({
      streamWindowBytes: 65_535,
      connectionWindowBytes: 65_535,
    })
    for (let i = 0; i < 20; i++) {
      const id = 1 + 2 * i
      await server.exchange(requestHeaders(id))
      server.streams.at(-1)?.pause()
      const replies = await server.exchange(
        data(id, Buffer.alloc(10_000)),
        uint32Frame(reset, id, 8),
        data(id, Buffer.alloc(5000)),
      )
      expect(replies.some(({ type }) => type === frameType.goaway)).toBe(false)
    }
  })
})
