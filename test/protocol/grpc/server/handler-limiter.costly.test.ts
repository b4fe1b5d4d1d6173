// Tests that a client may cancel any number of calls, while the handlers that those calls leave
// running are limited.
import { expect, test } from 'vitest'
import { maxAbandonedHandlers } from '../../../../src/protocol/grpc/server/handler-limiter.js'
import type { GrpcServerOptions } from '../../../../src/protocol/grpc/server/server.js'
import { echo, echoStream, gate, serve } from '../../../support/grpc/harness.js'
import {
  callHeadersFrame,
  endHeaders,
  endStream,
  frameBytes,
  frameType,
  headerBlock,
  RawHttp2,
} from '../../../support/network/raw-http2.js'
import { code, data, uint32Frame, windowUpdate } from '../h2/wire.js'

const message = Buffer.from([0, 0, 0, 0, 1, 65])
const call = (path: string) => (id: number) => [
  callHeadersFrame(path, id),
  data(id, message, endStream),
]
const httpGet = (stream: number) => {
  const fields = Object.entries({ ':method': 'GET', ':scheme': 'http', ':path': '/' })
  const payload = headerBlock(fields)
  return [frameBytes(frameType.headers, { flags: endHeaders | endStream, stream, payload })]
}
const cancel = (id: number) => uint32Frame(frameType.reset, id, code.cancel)
const causeStreamError = (id: number) => uint32Frame(windowUpdate, id, 0)
const streamIds = (count: number) => Array.from({ length: count }, (_, i) => 1 + 2 * i)

/** Starts a server whose slow handlers ignore cancellation and run until `release` is called. */
async function startServer(options: Partial<GrpcServerOptions> = {}) {
  const { open: release, opened } = gate()
  let startedCount = 0
  const work = () => {
    startedCount++
    return opened
  }
  const { port } = await serve(
    {
      '/t.S/Echo': echo,
      '/t.S/EchoStream': echoStream,
      '/t.S/Slow': { kind: 'unary', handle: (request) => work().then(() => request) },
      '/t.S/SlowStream': { kind: 'stream', handle: work },
    },
    { http1: work, ...options },
  )
  return { port, release, startedCount: () => startedCount }
}

const response = (client: RawHttp2, id: number) =>
  client.frame(({ type, stream }) => type === frameType.data && stream === id)

test('a client that cancels thousands of calls keeps its connection', async () => {
  const { port } = await startServer()
  using client = await RawHttp2.connect(port)
  const open = (id: number) => callHeadersFrame('/t.S/EchoStream', id)
  await client.send(...streamIds(5_000).flatMap((id) => [open(id), cancel(id)]))
  await client.send(...call('/t.S/Echo')(10_001))
  expect((await response(client, 10_001))?.payload).toEqual(message)
  expect(client.received.filter(({ type }) => type === frameType.goaway)).toEqual([])
})

test.each([
  ['unary calls', call('/t.S/Slow')],
  ['streams', call('/t.S/SlowStream')],
  ['HTTP requests', httpGet],
])('canceled %s leave a limited number of handlers running', async (_, request) => {
  const { port, release, startedCount } = await startServer()
  using client = await RawHttp2.connect(port)
  const ids = streamIds(maxAbandonedHandlers + 200)
  await client.send(...ids.flatMap((id) => [...request(id), cancel(id)]))
  await client.send(...call('/t.S/Echo')(9_999))
  await client.settled()
  expect(startedCount()).toBe(maxAbandonedHandlers)
  expect(client.received.filter(({ stream }) => stream === 9_999)).toEqual([])

  using other = await RawHttp2.connect(port)
  await other.send(...call('/t.S/Echo')(1))
  expect((await response(other, 1))?.payload).toEqual(message)

  // The waiting call is served, and those that were canceled while they waited never start.
  release()
  expect((await response(client, 9_999))?.payload).toEqual(message)
  expect(startedCount()).toBe(maxAbandonedHandlers)
})

test.each([
  ['cancellations', cancel],
  ['stream errors', causeStreamError],
])('%s do not get around a lower limit on concurrent streams', async (_, abandon) => {
  const { port, startedCount } = await startServer({ maxConcurrentStreams: 10 })
  using client = await RawHttp2.connect(port)
  await client.send(...streamIds(100).flatMap((id) => [...call('/t.S/Slow')(id), abandon(id)]))
  await client.settled()
  expect(startedCount()).toBe(10)
})
