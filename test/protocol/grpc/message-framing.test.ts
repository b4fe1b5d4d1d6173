// Tests gRPC message framing with input that is split at every offset or fed one byte at a time.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  checkSendSize,
  frameMessage,
  frameMessages,
  MessageReader,
  splitMessages,
} from '../../../src/protocol/grpc/message-framing.js'
import type { RpcError } from '../../../src/protocol/grpc/status.js'

function read(chunks: readonly Buffer[], maxBytes = 1000, encoding?: string) {
  const messages: string[] = []
  const reader = new MessageReader({ maxBytes, encoding, side: 'server' }, (message) =>
    messages.push(message.toString()),
  )
  let error: RpcError | undefined
  for (const chunk of chunks) error ??= reader.push(chunk)
  return { messages, error: error?.details, isBetween: reader.isAtMessageBoundary }
}

const threeFrames = Buffer.concat([
  frameMessage(Buffer.from('first')),
  frameMessage(Buffer.from('')),
  frameMessage(Buffer.from('third one')),
])

const bytesOf = (minLength: number, maxLength: number) => fc.uint8Array({ minLength, maxLength })

describe('FrameReader', () => {
  test('reads the same messages wherever the input is split', () => {
    for (let cut = 0; cut <= threeFrames.length; cut++) {
      const result = read([threeFrames.subarray(0, cut), threeFrames.subarray(cut)])
      expect(result, `cut at ${cut}`).toEqual({
        messages: ['first', '', 'third one'],
        error: undefined,
        isBetween: true,
      })
    }
  })

  test('reassembles a large message from chunks of any size and reads the next message', () => {
    const large = Buffer.from(Array.from({ length: 200_000 }, (_, at) => (at * 7 + 3) & 127))
    const bytes = Buffer.concat([frameMessage(large), frameMessage(Buffer.from('after'))])
    for (const size of [1_000, 16_384, 16_385, 65_536, 199_999]) {
      const chunks: Buffer[] = []
      for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size))
      expect(read(chunks, 200_000).messages).toEqual([large.toString(), 'after'])
    }
  })

  test('on a server, does not allocate the declared length before the data arrives', () => {
    // The header declares 2 MiB and is followed by one byte of the message.
    const header = Buffer.from([0, 0, 0x20, 0, 0, 1])
    const before = process.memoryUsage().arrayBuffers
    const readers = Array.from({ length: 1_000 }, () => {
      const reader = new MessageReader({ maxBytes: 2 ** 21, side: 'server' }, () => {})
      reader.push(header)
      return reader
    })
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(100 * 2 ** 20)
    expect(readers.every(({ isAtMessageBoundary }) => !isAtMessageBoundary)).toBe(true)
  })

  test('reads messages that arrive one byte at a time', () => {
    const bytes = [...threeFrames].map((byte) => Buffer.from([byte]))
    expect(read(bytes).messages).toEqual(['first', '', 'third one'])
  })

  test('detects input that ends in the middle of a message', () => {
    // These offsets are the start of the input and the ends of the three messages.
    const ends = [0, 10, 15, 29]
    for (let length = 0; length <= threeFrames.length; length++) {
      expect(read([threeFrames.subarray(0, length)]).isBetween, `${length}`).toBe(
        ends.includes(length),
      )
    }
  })

  test('round-trips framed messages, also when it reuses the buffers of earlier messages', () => {
    fc.assert(
      fc.property(
        fc.array(fc.oneof(bytesOf(0, 300), bytesOf(50, 50))),
        fc.array(fc.integer({ min: 1, max: 97 }), { minLength: 1 }),
        fc.boolean(),
        (messages, sizes, reusesBuffers) => {
          const spare: Buffer[] | undefined = reusesBuffers ? [] : undefined
          const bytes = Buffer.concat(messages.map((message) => frameMessage(message)))
          const chunks: Buffer[] = []
          for (let at = 0, i = 0; at < bytes.length; i++) {
            const size = sizes[i % sizes.length] ?? 1
            chunks.push(bytes.subarray(at, at + size))
            at += size
          }
          const result: string[] = []
          const reader = new MessageReader({ maxBytes: 300, side: 'client', spare }, (message) => {
            result.push(message.toString('hex'))
            spare?.push(message)
          })
          for (const chunk of chunks) expect(reader.push(chunk)).toBeUndefined()
          expect(result).toEqual(messages.map((m) => Buffer.from(m).toString('hex')))
          expect(spare?.length ?? 0).toBeLessThanOrEqual(1)
        },
      ),
    )
  })

  test('rejects a message over the limit from its header alone', () => {
    const header = Buffer.from([0, 0, 0, 0, 11])
    expect(read([header], 10).error).toBe('grpc: received message larger than max (11 vs. 10)')
    expect(read([header.subarray(0, 4), header.subarray(4)], 10).error).toBe(
      'grpc: received message larger than max (11 vs. 10)',
    )
    expect(read([frameMessage(Buffer.alloc(10, 'x'))], 10)).toMatchObject({
      messages: ['x'.repeat(10)],
    })
  })

  test('rejects compressed messages and unknown flags', () => {
    const cases: [number, string | undefined, string][] = [
      [1, undefined, 'grpc: compressed flag set with identity or empty encoding'],
      [1, 'identity', 'grpc: compressed flag set with identity or empty encoding'],
      [1, 'gzip', 'grpc: Decompressor is not installed for grpc-encoding "gzip"'],
      [2, undefined, 'grpc: received unexpected payload format 2'],
      [255, 'gzip', 'grpc: received unexpected payload format 255'],
    ]
    for (const [flag, encoding, text] of cases) {
      expect(read([Buffer.from([flag, 0, 0, 0, 1, 7])], 10, encoding).error).toBe(text)
    }
  })
})

test('splits a batch of framed messages again, including empty and large ones', () => {
  for (const sizes of [[], [0], [0, 0, 1], [3, 70_000, 0, 17_000_000]]) {
    const messages = sizes.map((size, at) => Buffer.alloc(size, at + 1))
    const decoded = splitMessages({ bytes: frameMessages(messages), count: sizes.length })
    expect(decoded.map(({ length }) => length)).toEqual(sizes)
    expect(decoded.every((message, at) => messages[at]?.equals(message))).toBe(true)
  }
})

test('rejects a message over the send limit before sending it', () => {
  expect(checkSendSize(Buffer.alloc(10), 10)).toBeUndefined()
  expect(checkSendSize(Buffer.alloc(11), 10)).toMatchObject({
    code: 8,
    details: 'trying to send message larger than max (11 vs. 10)',
    unprocessed: true,
  })
})
