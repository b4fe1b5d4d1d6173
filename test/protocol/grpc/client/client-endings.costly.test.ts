// Tests how calls end when a server interrupts its response at every possible point: with
// RST_STREAM and each error code, with GOAWAY, or by closing the socket. The expected statuses are
// those of the gRPC over HTTP/2 specification.
import type net from 'node:net'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { frameMessage } from '../../../../src/protocol/grpc/message-framing.js'
import type { RpcError } from '../../../../src/protocol/grpc/status.js'
import { failure, open, rawServer } from '../../../support/grpc/harness.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { sweepOffsets } from '../../../support/storage/sweep.js'
import { frameBytes, literals, preface, readFrames } from '../h2/raw-peer.js'

const hello = Buffer.from('hello')
const type = { data: 0, headers: 1, reset: 3, settings: 4, goaway: 7 }

const uint32s = (...values: number[]): Buffer => {
  const bytes = Buffer.alloc(4 * values.length)
  values.forEach((value, at) => {
    bytes.writeUInt32BE(value, 4 * at)
  })
  return bytes
}

const reset = (stream: number, code: number) => frameBytes(type.reset, 0, stream, uint32s(code))
const goaway = (lastId: number, code: number) => {
  return frameBytes(type.goaway, 0, 0, uint32s(lastId, code))
}

/** Returns the frames of a valid response. The tests inject a fault between any two of them. */
function responseFrames(stream: number): Buffer[] {
  const message = frameMessage(Buffer.from('fine'))
  const head = [[':status', '200'] as const, ['content-type', 'application/grpc'] as const]
  return [
    frameBytes(type.headers, 4, stream, literals(head)),
    frameBytes(type.data, 0, stream, message.subarray(0, 6)),
    frameBytes(type.data, 0, stream, message.subarray(6)),
    frameBytes(type.headers, 5, stream, literals([['grpc-status', '0']])),
  ]
}

const partCount = responseFrames(1).length

/**
 * Starts a server that lets `injectFault` handle the first request and responds normally to the
 * others.
 */
async function startFaultyServer(injectFault: (stream: number, socket: net.Socket) => void) {
  let requests = 0
  let connections = 0
  const port = await rawServer((socket) => {
    connections++
    socket.write(frameBytes(type.settings, 0, 0, Buffer.alloc(0)))
    readFrames(socket, preface.length, ({ type: kind, flags, stream }) => {
      const isEnd = kind === type.data && (flags & 1) !== 0
      if (!isEnd) return
      if (requests++ === 0) injectFault(stream, socket)
      else socket.write(Buffer.concat(responseFrames(stream)))
    })
  })
  return { port, requests: () => requests, connections: () => connections }
}

/** Runs a unary call and a streaming call against the fault, and returns their outcomes. */
async function outcomes(injectFault: (stream: number, socket: net.Socket) => void) {
  const unary = await startFaultyServer(injectFault)
  const channel = open({ host: '127.0.0.1', port: unary.port })
  const one = await channel.unary('/t.S/M', hello).then(String, (error: unknown) => error)
  // The channel must remain usable. One retry is allowed, because a call may be the first to detect
  // a closing connection.
  const callAgain = () => channel.unary('/t.S/M', hello)
  expect(String(await callAgain().catch(callAgain))).toBe('fine')
  const streamed = await startFaultyServer(injectFault)
  const stream = open({ host: '127.0.0.1', port: streamed.port }).stream('/t.S/M')
  void stream.write(hello).catch(() => {})
  stream.end()
  const seen: unknown[] = []
  try {
    for await (const message of stream) seen.push(String(message))
    seen.push('end')
  } catch (error) {
    seen.push(error)
  }
  return { one, seen, requests: unary.requests(), connections: unary.connections() }
}

const points = Array.from({ length: partCount + 1 }, (_, at) => at)

/** Returns the messages that a stream has received after `point` frames. */
const messagesReceivedBy = (point: number) => (point >= 3 ? ['fine'] : [])

describe('RST_STREAM', () => {
  // The statuses are from "HTTP2 Transport Mapping" in gRPC over HTTP/2, and the names are from RFC
  // 9113 §7.
  const codes: readonly (readonly [code: number, name: string, status: number])[] = [
    [0, 'NO_ERROR', 13],
    [1, 'PROTOCOL_ERROR', 13],
    [2, 'INTERNAL_ERROR', 13],
    [3, 'FLOW_CONTROL_ERROR', 13],
    [4, '4', 13],
    [5, 'STREAM_CLOSED', 13],
    [6, 'FRAME_SIZE_ERROR', 13],
    [7, 'REFUSED_STREAM', 14],
    [8, 'CANCEL', 1],
    [9, 'COMPRESSION_ERROR', 13],
    [11, 'ENHANCE_YOUR_CALM', 8],
    [12, 'INADEQUATE_SECURITY', 7],
    [99, '99', 13],
  ]

  test.each(codes)(
    'with code %i (%s) yields status %i at every point of the response',
    async (code, name, status) => {
      for (const point of points) {
        const { one, seen, requests, connections } = await outcomes((stream, socket) => {
          socket.write(
            Buffer.concat([...responseFrames(stream).slice(0, point), reset(stream, code)]),
          )
        })
        const where = `after ${point} parts`
        const isComplete = point === partCount
        const isRetried = code === 7 && point === 0
        expect(connections, where).toBe(1)
        expect(requests, where).toBe(isRetried ? 3 : 2)
        if (isComplete || isRetried) {
          expect(one, where).toBe('fine')
          expect(seen, where).toEqual(['fine', 'end'])
          continue
        }
        const details = `stream terminated by RST_STREAM with error code: ${name}`
        // A server that sent any part of a response has processed the call, so it must not be
        // retried.
        expect(one, where).toMatchObject({ code: status, details, unprocessed: false })
        expect(seen, where).toMatchObject([...messagesReceivedBy(point), { code: status, details }])
      }
    },
  )
})

describe('GOAWAY', () => {
  test('that covers the call lets it finish, at every point of the response', async () => {
    for (const point of points) {
      const { one, seen, connections } = await outcomes((stream, socket) => {
        const parts = responseFrames(stream)
        const later = Buffer.concat(parts.slice(point))
        socket.write(Buffer.concat([...parts.slice(0, point), goaway(stream, 0), later]))
      })
      expect([one, seen, connections], `after ${point} parts`).toEqual(['fine', ['fine', 'end'], 2])
    }
  })

  test('that does not cover the call causes a retry, unless the response has begun', async () => {
    for (const point of points) {
      for (const code of [0, 2]) {
        const { one, seen, requests, connections } = await outcomes((stream, socket) => {
          const parts = responseFrames(stream).slice(0, point)
          socket.write(Buffer.concat([...parts, goaway(Math.max(0, stream - 2), code)]))
        })
        const where = `code ${code} after ${point} parts`
        const isSuccess = point === 0 || point === partCount
        expect(connections, where).toBe(2)
        expect(requests, where).toBe(point === 0 ? 3 : 2)
        if (isSuccess) expect([one, seen], where).toEqual(['fine', ['fine', 'end']])
        else {
          expect(one, where).toMatchObject({ code: 14, unprocessed: false })
          expect(seen, where).toMatchObject([...messagesReceivedBy(point), { code: 14 }])
        }
      }
    }
  })

  test('with an error code fails the calls that it covers, at every point of the response', async () => {
    for (const point of points) {
      const { one, seen, requests } = await outcomes((stream, socket) => {
        const parts = responseFrames(stream).slice(0, point)
        socket.write(Buffer.concat([...parts, goaway(stream, 11)]))
      })
      const where = `after ${point} parts`
      expect(requests, where).toBe(2)
      if (point === partCount) expect([one, seen], where).toEqual(['fine', ['fine', 'end']])
      else {
        expect(one, where).toMatchObject({ code: 14, unprocessed: false })
        expect((one as RpcError).details, where).toContain('GOAWAY with code 11')
        expect(seen, where).toMatchObject([...messagesReceivedBy(point), { code: 14 }])
      }
    }
  })
})

test('a call fails with Unavailable if the server closes the socket at any byte of the response', async () => {
  const frames = responseFrames(1)
  const bytes = Buffer.concat(frames)
  const frameEnds = frames.map((_, at) => Buffer.concat(frames.slice(0, at + 1)).length)
  const isBoundary = (point: number) => frameEnds.some((end) => Math.abs(end - point) <= 1)
  for (const point of sweepOffsets({ end: bytes.length + 1, stride: 5, isBoundary })) {
    const { one } = await outcomes((_stream, socket) => {
      socket.end(bytes.subarray(0, point))
    })
    const where = `after ${point} bytes`
    if (point === bytes.length) expect(one, where).toBe('fine')
    else expect(one, where).toMatchObject({ code: 14, unprocessed: false })
  }
})

test('random bytes instead of a response fail the call with an error message', async () => {
  let garbage = Buffer.alloc(0)
  const port = await rawServer((socket) => {
    socket.write(frameBytes(type.settings, 0, 0, Buffer.alloc(0)))
    readFrames(socket, preface.length, ({ type: kind }) => {
      if (kind === type.headers) socket.end(garbage)
    })
  })
  const channel = open({ host: '127.0.0.1', port })
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 200 }), async (bytes) => {
      garbage = Buffer.from(bytes)
      const error = await failure(channel.unary('/t.S/M', hello))
      expect(error.details).not.toBe('')
      const stream = channel.stream('/t.S/M')
      void stream.write(hello).catch(() => {})
      await failure(stream[Symbol.asyncIterator]().next())
    }),
    { numRuns: repetitions({ always: 15, all: 60 }) },
  )
})
