// Sends random frames in arbitrary chunks to the HTTP/2 server connection. It must either continue
// or send GOAWAY, and no stream or timer may remain after the client disconnects.
import fc from 'fast-check'
import { test } from 'vitest'
import { frameBytes, frameType } from '../../../support/network/raw-http2.js'
import { requestHeaders, serverInMemory } from './in-memory.js'
import { data, emptySettings, preface, setting, uint32Frame } from './wire.js'

const stream = fc.constantFrom(0, 1, 2, 3, 5, 7, 99)
const payload = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes))
const frame = fc.oneof(
  fc
    .record({ type: fc.nat(12), flags: fc.nat(255), stream, payload })
    .map(({ type, ...rest }) => frameBytes(type, rest)),
  fc.tuple(stream, fc.constantFrom(4, 5)).map(([id, flags]) => requestHeaders(id, { flags })),
  fc.tuple(stream, payload, fc.constantFrom(0, 1, 8)).map((parts) => data(...parts)),
  fc.tuple(fc.constantFrom(3, 8), stream, fc.nat(70_000)).map((parts) => uint32Frame(...parts)),
  fc.tuple(fc.nat(7), fc.nat(100_000)).map((parts) => setting(...parts)),
  fc.constant(frameBytes(frameType.ping, { payload: Buffer.alloc(8) })),
)

test('after arbitrary frames, the connection continues or sends GOAWAY, and leaks no stream or timer', async () => {
  const frames = fc.array(frame, { maxLength: 30 })
  await fc.assert(
    fc.asyncProperty(
      frames,
      fc.integer({ min: 1, max: 50 }),
      fc.boolean(),
      async (list, size, drains) => {
        const server = serverInMemory({
          onStream(stream) {
            server.streams.push(stream)
            stream.reader = {
              onData: (chunk) => void (chunk.length % 3 === 0 && stream.write(Buffer.from(chunk))),
              onEnd: () => stream.reply(Buffer.alloc(100_000)),
              onDrain() {},
            }
          },
        })
        const bytes = Buffer.concat([preface, emptySettings, ...list])
        for (let at = 0; at < bytes.length; at += size) {
          server.connection.receive(bytes.subarray(at, at + size))
          if (drains && at > bytes.length / 2) server.connection.drain()
        }
        const sentFrames = await server.takeFrames()
        const hasSentGoaway = sentFrames.some(({ type }) => type === frameType.goaway)
        if (server.faults.length > 0 && !hasSentGoaway) throw new Error('a fault without a GOAWAY')
        if (server.isEnded && !hasSentGoaway) throw new Error('an end without a GOAWAY')
        server.connection.onTransportClose()
        if (server.streams.some(({ isClosed }) => !isClosed)) throw new Error('a stream is left')
        if (server.clock.pendingCount > 0) throw new Error('a timer is left')
      },
    ),
    { numRuns: 300 },
  )
})
