// Randomized tests of the HTTP/2 client connection. Valid responses arrive in every form that the
// standard allows, split anywhere. After invalid frames or bytes, the connection must either
// continue or close cleanly.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { frameMessages, MessageReader } from '../../../../src/protocol/grpc/message-framing.js'
import { frameBytes, frameType, headerBlock } from '../../../support/network/raw-http2.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  clientInMemory,
  goaway,
  recordEvents,
  request,
  requestFields,
  responseHeaders,
  trailers,
} from './client-in-memory.js'
import { data, emptySettings, setting, uint32Frame, windowUpdate } from './wire.js'

const { headers, reset, ping, continuation } = frameType
const padded = 8
const priority = 32
const endHeaders = 4

interface Framing {
  padding: number | undefined
  hasPriority: boolean
  /** The sizes of the fragments of a header block. The remaining bytes form the last fragment. */
  parts: number[]
}

const framing: fc.Arbitrary<Framing> = fc.record({
  padding: fc.option(fc.constantFrom(0, 1, 30, 255), { nil: undefined }),
  hasPriority: fc.boolean(),
  parts: fc.array(fc.nat(20), { maxLength: 4 }),
})

const withPadding = (payload: Buffer, bytes: number | undefined): Buffer =>
  bytes === undefined ? payload : Buffer.concat([Buffer.of(bytes), payload, Buffer.alloc(bytes)])

/**
 * Encodes a header block as a HEADERS frame, with optional padding and priority, followed by
 * CONTINUATION frames.
 */
function encodeHeaderFrames(
  stream: number,
  block: Buffer,
  flags: number,
  { padding, hasPriority, parts }: Framing,
) {
  const chunks: Buffer[] = []
  let at = 0
  for (const size of parts) {
    chunks.push(block.subarray(at, at + size))
    at += size
  }
  chunks.push(block.subarray(at))
  return Buffer.concat(
    chunks.map((chunk, index) => {
      const last = index === chunks.length - 1 ? endHeaders : 0
      if (index > 0) return frameBytes(continuation, { stream, flags: last, payload: chunk })
      const front = hasPriority ? Buffer.from([0, 0, 0, 0, 7]) : Buffer.alloc(0)
      const payload = withPadding(Buffer.concat([front, chunk]), padding)
      const more = (padding === undefined ? 0 : padded) | (hasPriority ? priority : 0)
      return frameBytes(headers, { stream, flags: flags | last | more, payload })
    }),
  )
}

const unrelatedFrame = fc.constantFrom(
  Buffer.alloc(0),
  frameBytes(ping, { payload: Buffer.alloc(8) }),
  frameBytes(99, { stream: 1, payload: Buffer.from('?') }),
  setting(4, 1000),
  setting(77, 1),
  uint32Frame(windowUpdate, 1, 100),
  uint32Frame(windowUpdate, 0, 100),
  responseHeaders(1, { fields: [[':status', '103']] }),
)

test('reads a response the same in every framing and chunking, even if the read buffer is reused', async () => {
  const sizes = fc.array(fc.tuple(fc.nat(300), framing), { maxLength: 5 })
  await fc.assert(
    fc.asyncProperty(
      fc.tuple(framing, framing),
      sizes,
      unrelatedFrame,
      fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 }),
      fc.boolean(),
      async ([headForm, endForm], chunks, other, cuts, pauses) => {
        const client = clientInMemory()
        const { stream, seen } = request(client)
        stream.writeLast(Buffer.from('?'))
        const messages = chunks.map(([size], at) => Buffer.alloc(size, 65 + at))
        const content = frameMessages(messages)
        const received: Buffer[] = []
        const settings = { side: 'client', maxBytes: 300 } as const
        const frameReader = new MessageReader(settings, (message) => received.push(message))
        const { reader } = stream
        if (reader !== undefined) reader.onData = (chunk) => void frameReader.push(chunk)
        const head = headerBlock([
          [':status', '200'],
          ['content-type', 'application/grpc'],
        ])
        let cutAt = 0
        const bytes = Buffer.concat([
          emptySettings,
          other,
          encodeHeaderFrames(1, head, 0, headForm),
          ...chunks.map(([size, { padding }], index) => {
            const from = cutAt
            cutAt = index === chunks.length - 1 ? content.length : from + size
            const part = withPadding(content.subarray(from, cutAt), padding)
            return data(1, part, padding === undefined ? 0 : padded)
          }),
          encodeHeaderFrames(1, headerBlock([['grpc-status', '0']]), 1, endForm),
        ])
        let turn = 0
        for (let at = 0; at < bytes.length; turn++) {
          if (pauses && turn % 3 === 1) stream.pause()
          if (turn % 3 === 2) stream.resume()
          const size = cuts[turn % cuts.length] ?? 1
          const readBuffer = Buffer.from(bytes.subarray(at, at + size))
          client.connection.receive(readBuffer)
          readBuffer.fill('?') // Overwrite the buffer, as the next socket read would.
          at += size
        }
        stream.resume()
        expect(client.faults).toEqual([])
        expect(received.map(String)).toEqual(messages.map(String))
        const order = seen.filter((what) => !what.startsWith('close'))
        expect(order).toEqual(['sent', 'head 200', 'trailers 0', 'end'])
      },
    ),
    { numRuns: repetitions({ always: 100, all: 300 }) },
  )
})

const id = fc.constantFrom(0, 1, 2, 3, 5, 7, 99)
const payload = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes))
const frame = fc.oneof(
  fc
    .record({ type: fc.nat(12), flags: fc.nat(255), stream: id, payload })
    .map(({ type, ...rest }) => frameBytes(type, rest)),
  fc.tuple(id, fc.constantFrom(4, 5)).map(([stream, flags]) => responseHeaders(stream, { flags })),
  id.map((stream) => trailers(stream)),
  fc.tuple(id, payload, fc.constantFrom(0, 1, 8)).map((parts) => data(...parts)),
  fc
    .tuple(fc.constantFrom(reset, windowUpdate), id, fc.nat(70_000))
    .map((parts) => uint32Frame(...parts)),
  fc.tuple(fc.nat(7), fc.nat(100_000)).map((parts) => setting(...parts)),
  fc.tuple(id, fc.nat(3)).map((parts) => goaway(...parts)),
  fc.constant(frameBytes(ping, { payload: Buffer.alloc(8) })),
  payload,
)

test('after arbitrary input, the connection continues or sends GOAWAY, and every stream closes once', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(frame, { maxLength: 30 }),
      fc.integer({ min: 1, max: 50 }),
      fc.boolean(),
      async (frames, size, hasSettings) => {
        const client = clientInMemory({
          onCapacity: () => {
            if (client.connection.hasCapacity) all.push(request(client).seen)
          },
        })
        const all: string[][] = []
        for (let i = 0; i < 3; i++) {
          const stream = client.connection.open(requestFields)
          all.push(recordEvents(stream))
          if (i > 0) stream.writeLast(Buffer.alloc(50_000))
          if (i === 1) stream.pause()
        }
        const bytes = Buffer.concat([...(hasSettings ? [emptySettings] : []), ...frames])
        for (let at = 0; at < bytes.length; at += size) {
          client.connection.receive(bytes.subarray(at, at + size))
          void client.connection.hasCapacity
        }
        const sentFrames = await client.takeFrames()
        const hasSentGoaway = sentFrames.some(({ type }) => type === frameType.goaway)
        if (client.faults.length > 0 && !hasSentGoaway) throw new Error('a fault without a GOAWAY')
        if (client.faults.length > 0 && !client.isDestroyed)
          throw new Error('a fault without an end')
        client.connection.onTransportClose()
        for (const seen of all) {
          const closes = seen.filter((what) => what.startsWith('close')).length
          if (closes !== 1) throw new Error(`a stream was closed ${closes} times`)
        }
        if (client.connection.streamCount > 0) throw new Error('a stream is left')
      },
    ),
    { numRuns: repetitions({ always: 150, all: 500 }) },
  )
})
