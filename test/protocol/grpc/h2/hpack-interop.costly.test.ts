// Tests HPACK interoperability with node:http2, which uses nghttp2. tsctl must decode the header
// blocks of its client, and that client must decode the blocks of tsctl.
import { once } from 'node:events'
import http2 from 'node:http2'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { HpackDecoder } from '../../../../src/protocol/grpc/h2/hpack-decoder.js'
import { HpackEncoder } from '../../../../src/protocol/grpc/h2/hpack-encoder.js'
import { HpackError } from '../../../../src/protocol/grpc/h2/huffman.js'
import type { HeaderField } from '../../../../src/protocol/grpc/h2/literals.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { connectToRawServer, type Frame, frameBytes } from './raw-peer.js'

const type = { headers: 1, settings: 4, continuation: 9 }
const flag = { endStream: 1, endHeaders: 4, padded: 8, priority: 32 }
const settingId = { headerTableSize: 1 }

/**
 * Returns the header block fragment of a HEADERS or CONTINUATION frame, without padding and
 * priority.
 */
function blockFragment({ type: frameType, flags, payload }: Frame): Buffer {
  if (frameType === type.continuation) return payload
  const padding = (flags & flag.padded) === 0 ? 0 : 1 + (payload[0] ?? 0)
  const from = (padding > 0 ? 1 : 0) + ((flags & flag.priority) === 0 ? 0 : 5)
  return payload.subarray(from, payload.length - Math.max(0, padding - 1))
}

interface Request {
  headers: Record<string, string>
  isSensitive: boolean
}

/** Sends `requests` with a node:http2 client and returns their header blocks in order. */
async function captureHeaderBlocks(
  requests: readonly Request[],
  tableBytes: number,
): Promise<Buffer[]> {
  const blocks: Buffer[] = []
  let parts: Buffer[] = []
  const onFrame: Parameters<typeof connectToRawServer>[2] = (frame, socket) => {
    if (frame.type !== type.headers && frame.type !== type.continuation) return
    parts.push(blockFragment(frame))
    if ((frame.flags & flag.endHeaders) === 0) return
    blocks.push(Buffer.concat(parts))
    parts = []
    // Respond with status 200 (entry 8 of the static table) to end the call.
    const both = flag.endStream | flag.endHeaders
    socket.write(frameBytes(type.headers, both, frame.stream, Buffer.from([0x88])))
  }
  const settings = { [settingId.headerTableSize]: tableBytes }
  await using peer = await connectToRawServer(
    { maxSendHeaderBlockLength: 2 ** 20 },
    settings,
    onFrame,
  )
  await Promise.all(
    requests.map(async ({ headers, isSensitive }) => {
      const sensitive = isSensitive ? Object.keys(headers) : []
      const call = peer.client.request({ ...headers, [http2.sensitiveHeaders]: sensitive })
      call.resume()
      await once(call, 'close')
    }),
  )
  return blocks
}

/** Returns the headers that `captureHeaderBlocks` sends, including those that node:http2 adds. */
const expectedHeaders = ({ headers }: Request) => ({
  ':authority': expect.any(String),
  ':method': 'GET',
  ':path': '/',
  ':scheme': 'http',
  ...headers,
})

const value = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom('application/grpc', 'trailers', '1S', '29999931u', '') },
  { weight: 2, arbitrary: fc.string({ unit: 'grapheme-ascii', maxLength: 60 }) },
  // These are raw bytes, as a proxy may forward them, and base64, as gRPC encodes binary values.
  fc
    .uint8Array({ maxLength: 60 })
    .map((bytes) =>
      Buffer.from(
        bytes.map((byte) => (byte < 32 || byte === 127 ? byte ^ 64 : byte) & 255),
      ).toString('latin1'),
    ),
  fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('base64')),
  fc.integer({ min: 0, max: 5000 }).map((size) => 'long '.repeat(size / 5)),
)
const isValidValue = (text: string): boolean => !/[^\t\x20-\x7e\x80-\xff]/.test(text)
const name = fc.constantFrom(
  ...['content-type', 'te', 'user-agent', 'grpc-timeout', 'grpc-accept-encoding', 'token', 'x-bin'],
  ...['accept-encoding', 'authorization', 'a', 'b-c', 'forwarded', 'x-long-name'.repeat(12)],
  ...['grpc-status', 'grpc-message'],
)
const request: fc.Arbitrary<Request> = fc.record({
  headers: fc
    .dictionary(name, value.filter(isValidValue), { maxKeys: 8 })
    // HTTP/2 forbids any other value of te, and node:http2 does not send one.
    .map((headers) => ('te' in headers ? { ...headers, te: 'trailers' } : headers)),
  isSensitive: fc.boolean(),
})

describe('header blocks from a node:http2 client', () => {
  test('are decoded correctly for any headers, repetitions and table size', async () => {
    const requests = fc.array(request, { minLength: 1, maxLength: 30 })
    const tableBytes = fc.constantFrom(0, 40, 200, 1000, 4096, 65_536)
    await fc.assert(
      fc.asyncProperty(requests, tableBytes, async (list, bytes) => {
        // Each request is sent twice, so that many fields come from the table.
        const all = [...list, ...list]
        const blocks = await captureHeaderBlocks(all, bytes)
        const decoder = new HpackDecoder({ maxHeaderListBytes: 2 ** 20 })
        const decoded = blocks.map((block) => decoder.decode(block, 0, block.length))
        expect(decoded.map(({ headers }) => ({ ...headers }))).toEqual(all.map(expectedHeaders))
        expect(
          decoded.every(({ violation, isTooLarge }) => violation === undefined && !isTooLarge),
        ).toBe(true)
      }),
      { numRuns: repetitions({ always: 6, all: 25 }) },
    )
  })

  test('are decoded correctly for the Huffman code of every valid byte', async () => {
    // The prefix has enough short codes that nghttp2 chooses Huffman coding as the shorter form.
    const bytes = [...Array(256).keys()].filter((byte) => isValidValue(String.fromCharCode(byte)))
    const requests = bytes.map((byte) => ({
      headers: { a: `${'e'.repeat(60)}${String.fromCharCode(byte)}0` },
      isSensitive: false,
    }))
    const blocks = await captureHeaderBlocks(requests, 0)
    const decoder = new HpackDecoder({ maxHeaderListBytes: 1000 })
    blocks.forEach((block, at) => {
      expect(block.includes('eeee')).toBe(false)
      expect({ ...decoder.decode(block, 0, block.length).headers }).toEqual(
        expectedHeaders(requests[at] as Request),
      )
    })
  })

  test('throw nothing but HpackError when they are truncated or corrupted anywhere', async () => {
    const headers = { te: 'trailers', 'grpc-timeout': '29999931u', token: 'Zm9v', a: '\xff\xfe' }
    const [block = Buffer.alloc(0)] = await captureHeaderBlocks(
      [{ headers, isSensitive: false }],
      4096,
    )
    const read = (bytes: Buffer) => {
      const decoder = new HpackDecoder({ maxHeaderListBytes: 10_000 })
      try {
        decoder.decode(bytes, 0, bytes.length)
      } catch (error) {
        expect(error).toBeInstanceOf(HpackError)
      }
      expect(decoder.tableBytes).toBeLessThanOrEqual(4096)
    }
    for (let at = 0; at < block.length; at++) {
      read(block.subarray(0, at))
      for (let bit = 1; bit < 256; bit *= 2) {
        const changed = Buffer.from(block)
        changed[at] = (changed[at] ?? 0) ^ bit
        read(changed)
      }
    }
  })
})

describe('header blocks from HpackEncoder', () => {
  const responseFieldName = fc.constantFrom(
    ...['content-type', 'grpc-status', 'grpc-message', 'grpc-encoding', 'x-bin', 'server', 'a-b'],
  )
  // nghttp2 drops fields with white space around their values.
  const field = fc.tuple(
    responseFieldName,
    value.filter((text) => isValidValue(text) && text.trim() === text),
  )
  const response = fc.tuple(
    fc.constantFrom('200', '404', '415', '503'),
    fc.array(field),
    fc.array(field),
  )
  /** The table size that the client announces before a response, or undefined for no change. */
  const tableBytes = fc.option(fc.constantFrom(0, 60, 100, 1000, 4096, 65_536), { nil: undefined })

  test('are decoded correctly by node:http2 for any fields and table size changes', async () => {
    const calls = fc.array(fc.tuple(response, tableBytes), { minLength: 1, maxLength: 20 })
    await fc.assert(
      fc.asyncProperty(calls, tableBytes, async (list, firstBytes) => {
        const encoder = new HpackEncoder()
        const responses = [...list, ...list]
        let count = 0
        const settings = firstBytes === undefined ? {} : { headerTableSize: firstBytes }
        const options = { settings, maxReservedRemoteStreams: 0 }
        const onFrame: Parameters<typeof connectToRawServer>[2] = (frame, socket) => {
          if (frame.type === type.settings) {
            for (let at = 0; at < frame.payload.length; at += 6) {
              const isTable = frame.payload.readUInt16BE(at) === settingId.headerTableSize
              if (isTable) encoder.setMaxTableSize(frame.payload.readUInt32BE(at + 2))
            }
          }
          if (frame.type !== type.headers) return
          const [[status, head, tail]] = responses[count++] ?? [['500', [], []], undefined]
          const block = encoder.encode([[':status', status], ...head])
          socket.write(frameBytes(type.headers, flag.endHeaders, frame.stream, block))
          const both = flag.endHeaders | flag.endStream
          socket.write(frameBytes(type.headers, both, frame.stream, encoder.encode(tail)))
        }
        await using peer = await connectToRawServer(options, {}, onFrame)
        for (const [[status, head, tail], bytes] of responses) {
          if (bytes !== undefined) peer.client.settings({ headerTableSize: bytes })
          const decoded = await readResponse(peer.client)
          expect(decoded).toEqual([[[':status', status], ...head], tail])
        }
      }),
      { numRuns: repetitions({ always: 6, all: 25 }) },
    )
  })

  const toFields = (raw: readonly string[]): HeaderField[] =>
    Array.from({ length: raw.length / 2 }, (_, at) => [raw[2 * at] ?? '', raw[2 * at + 1] ?? ''])

  /** Makes a request and returns the response headers and trailers in wire order. */
  async function readResponse(client: http2.ClientHttp2Session): Promise<HeaderField[][]> {
    const call = client.request({})
    call.resume()
    const decoded: HeaderField[][] = []
    const keep = (_headers: object, _flags: number, raw: string[]) =>
      void decoded.push(toFields(raw))
    call.on('response', keep as () => void)
    call.on('trailers', keep as () => void)
    await once(call, 'close')
    return decoded
  }
})
