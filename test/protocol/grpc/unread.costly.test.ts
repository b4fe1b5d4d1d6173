// Tests that the server limits the memory of the responses that it builds for a client that sends
// many requests and reads nothing.
import http2 from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import type { Handler } from '../../../src/protocol/grpc/server/server.js'
import { serve } from '../../support/grpc/harness.js'

const responseBytes = 1_000_000
const limit = 3_500_000

async function startNonReadingClient(callCount: number) {
  let builtCount = 0
  const large: Handler = {
    kind: 'unary',
    handle: async (_request, call) => {
      await call.reserveResponse?.(responseBytes)
      builtCount++
      return Buffer.alloc(responseBytes)
    },
  }
  const small: Handler = { kind: 'unary', handle: (request) => request }
  const handlers = { '/t.S/Large': large, '/t.S/Small': small }
  const { server, port } = await serve(handlers, { unreadMaxBytes: limit })
  const session = http2.connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  let rejectedCount = 0
  const call = (path: string) => {
    const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
    const stream = session.request({ ...head, te: 'trailers' })
    stream.on('error', () => {})
    stream.on('response', (head) => {
      if (head['grpc-status'] === '8') rejectedCount++
    })
    stream.end(Buffer.from([0, 0, 0, 0, 1, 65]))
    return stream
  }
  const streams = Array.from({ length: callCount }, () => call('/t.S/Large'))
  const status = (stream: http2.ClientHttp2Stream) =>
    new Promise<string>((resolve) => {
      stream.on('response', (head) => head['grpc-status'] && resolve(String(head['grpc-status'])))
      stream.on('trailers', (trailers) => resolve(String(trailers['grpc-status'])))
      stream.resume()
    })
  return {
    server,
    streams,
    call,
    status,
    rejectedCount: () => rejectedCount,
    builtCount: () => builtCount,
  }
}

test('builds large responses only up to the limit, lets small ones pass, and resumes when the client reads', async () => {
  const { server, streams, call, status, builtCount } = await startNonReadingClient(20)
  expect(await status(call('/t.S/Small'))).toBe('0')
  expect(server.openCounts.calls).toBeGreaterThanOrEqual(20)
  expect(builtCount()).toBe(3)
  expect(await Promise.all(streams.map(status))).toEqual(Array(20).fill('0'))
  expect(builtCount()).toBe(20)
})

test('builds no response for a call that is canceled while it waits', async () => {
  const { server, streams, call, status, builtCount } = await startNonReadingClient(20)
  await status(call('/t.S/Small'))
  for (const stream of streams) stream.close(http2.constants.NGHTTP2_CANCEL)
  // The capacity of the canceled calls has been released.
  expect(await status(call('/t.S/Large'))).toBe('0')
  expect(builtCount()).toBe(4)
  await status(call('/t.S/Small'))
  expect(server.openCounts.calls).toBeLessThanOrEqual(1)
})

test('rejects calls when too many are waiting for capacity', async () => {
  const { call, status, rejectedCount, builtCount } = await startNonReadingClient(1_010)
  await status(call('/t.S/Small'))
  expect(rejectedCount()).toBe(1_010 - 1_000 - 3)
  expect(builtCount()).toBe(3)
})

test('small responses that flow control blocks count toward the same limit', async () => {
  const bytes = 60_000
  const small: Handler = { kind: 'unary', handle: () => Buffer.alloc(bytes) }
  const { server, port } = await serve({ '/t.S/Small': small }, { unreadMaxBytes: limit })
  const settings = { initialWindowSize: 0 }
  const session = http2.connect(`http://127.0.0.1:${port}`, { settings })
  onTestFinished(() => session.destroy())
  const startCall = () => {
    const head = { ':method': 'POST', ':path': '/t.S/Small', 'content-type': 'application/grpc' }
    const stream = session.request({ ...head, te: 'trailers' })
    stream.end(Buffer.from([0, 0, 0, 0, 1, 65]))
    const status = new Promise<string>((resolve) => {
      stream.on('response', (head) => resolve(String(head['grpc-status'] ?? 'held back')))
    })
    return { stream, status }
  }
  const calls = Array.from({ length: 100 }, startCall)
  const statuses = await Promise.all(calls.map(({ status }) => status))
  const held = Math.ceil((limit + 1) / bytes)
  expect(statuses).toEqual([...Array(held).fill('held back'), ...Array(100 - held).fill('8')])
  // Canceling the blocked calls releases their capacity.
  const closed = calls.slice(0, held).map(({ stream }) => {
    const isClosed = new Promise((resolve) => stream.on('close', resolve))
    stream.close(http2.constants.NGHTTP2_CANCEL)
    return isClosed
  })
  await Promise.all(closed)
  expect(await startCall().status).toBe('held back')
  expect(server.openCounts.calls).toBe(1)
})
