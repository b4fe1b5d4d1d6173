// Tests gzip support in the gRPC server with third-party clients, and with messages that are
// invalid gzip or that decompress to more than the limit. The error messages are those of grpc-go.
import http2 from 'node:http2'
import zlib from 'node:zlib'
import * as grpc from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import {
  messagePrefixBytes,
  writeMessagePrefix,
} from '../../../src/protocol/grpc/message-framing.js'
import { collect, echo, echoStream, gate, serve } from '../../support/grpc/harness.js'

const maxBytes = 100_000

function framed(message: Buffer, flag: 0 | 1): Buffer {
  const head = Buffer.alloc(messagePrefixBytes)
  writeMessagePrefix(head, 0, message.length)
  head[0] = flag
  return Buffer.concat([head, message])
}

const gzipFrame = (text: string | Buffer) => framed(zlib.gzipSync(text), 1)

/**
 * Makes a call with a raw `body`, and returns the decompressed response messages and the status.
 */
async function rawCall(
  port: number,
  path: string,
  body: Buffer,
  head: http2.OutgoingHttpHeaders = {},
) {
  const session = http2.connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    'grpc-encoding': 'gzip',
    ...head,
  })
  const fields: http2.IncomingHttpHeaders = {}
  stream.on('response', (headers) => Object.assign(fields, headers))
  stream.on('trailers', (trailers) => Object.assign(fields, trailers))
  stream.end(body)
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk)
  const bytes = Buffer.concat(chunks)
  const messages: string[] = []
  for (let at = 0; at < bytes.length; ) {
    const end = at + messagePrefixBytes + bytes.readUInt32BE(at + 1)
    const message = bytes.subarray(at + messagePrefixBytes, end)
    messages.push(String(bytes[at] === 1 ? zlib.gunzipSync(message) : message))
    at = end
  }
  const status = `${fields['grpc-status']} ${fields['grpc-message'] ?? ''}`.trim()
  return { messages, status, encoding: fields['grpc-encoding'], bytes: bytes.length }
}

test('serves unary and streaming calls of a grpc-js client that uses gzip', async () => {
  const { port } = await serve({ '/t.S/Echo': echo, '/t.S/Chat': echoStream })
  const client = new grpc.Client(`localhost:${port}`, grpc.credentials.createInsecure(), {
    'grpc.default_compression_algorithm': grpc.compressionAlgorithms.gzip,
  })
  onTestFinished(() => client.close())
  const identity = (bytes: Buffer): Buffer => bytes
  for (const size of [0, 1, 70_000, 1_000_000]) {
    const request = Buffer.alloc(size, 'etcd')
    const response = await new Promise<Buffer | undefined>((resolve, reject) => {
      client.makeUnaryRequest('/t.S/Echo', identity, identity, request, (error, message) => {
        if (error === null) resolve(message)
        else reject(error)
      })
    })
    expect(response?.equals(request)).toBe(true)
  }
  const stream = client.makeBidiStreamRequest('/t.S/Chat', identity, identity)
  for (const text of ['one', '', 'three']) stream.write(Buffer.from(text))
  stream.end()
  expect(await collect(stream)).toEqual(['one', '', 'three'])
})

test('compresses the response only if the request declares gzip encoding', async () => {
  const { port } = await serve({ '/t.S/Echo': echo, '/t.S/Chat': echoStream })
  const text = 'a'.repeat(1000)
  const plain = framed(Buffer.from(text), 0)
  for (const path of ['/t.S/Echo', '/t.S/Chat']) {
    for (const body of [gzipFrame(text), plain]) {
      const response = await rawCall(port, path, body)
      expect(response).toMatchObject({ messages: [text], status: '0', encoding: 'gzip' })
      expect(response.bytes).toBeLessThan(100)
    }
    const none = { 'grpc-encoding': 'identity', 'grpc-accept-encoding': 'gzip' }
    const response = await rawCall(port, path, plain, none)
    expect(response).toMatchObject({ messages: [text], status: '0', encoding: undefined })
  }
  expect(await rawCall(port, '/t.S/Echo', gzipFrame(''))).toMatchObject({
    messages: [''],
    bytes: 5,
  })
})

const validGzip = zlib.gzipSync('hello')
const withFlippedBit = (at: number): Buffer => {
  const bytes = Buffer.from(validGzip)
  bytes.writeUInt8(bytes.readUInt8(bytes.length + at) ^ 1, bytes.length + at)
  return bytes
}
const dataErrorPrefix = '13 grpc: failed to read decompressed data:'
const head = '13 grpc: failed to decompress the message:'

test.each([
  ['an empty payload', Buffer.alloc(0), `${head} EOF`],
  ['a part of a header', validGzip.subarray(0, 5), `${head} unexpected EOF`],
  ['plain text', Buffer.from('hello, this is no gzip'), `${head} gzip: invalid header`],
  ['a part of a message', validGzip.subarray(0, -4), `${dataErrorPrefix} unexpected EOF`],
  ['a wrong checksum', withFlippedBit(-6), `${dataErrorPrefix} gzip: invalid checksum`],
  ['a wrong length', withFlippedBit(-2), `${dataErrorPrefix} gzip: invalid checksum`],
  [
    'trailing bytes',
    Buffer.concat([validGzip, Buffer.alloc(9)]),
    `${dataErrorPrefix} gzip: invalid header`,
  ],
  [
    '50 kB that decompress to 50 MB',
    zlib.gzipSync(Buffer.alloc(50_000_000)),
    `8 grpc: received message after decompression larger than max ${maxBytes}`,
  ],
])('rejects %s and keeps serving', async (_what, bytes, status) => {
  const handlers = { '/t.S/Echo': echo, '/t.S/Chat': echoStream }
  const { port } = await serve(handlers, { receiveMaxBytes: maxBytes })
  for (const path of Object.keys(handlers)) {
    expect(await rawCall(port, path, framed(bytes, 1))).toMatchObject({ messages: [], status })
  }
  expect(await rawCall(port, '/t.S/Echo', gzipFrame('still here'))).toMatchObject({ status: '0' })
})

test('decompresses the messages of a stream one at a time, as the handler reads them', async () => {
  const { open, opened } = gate()
  const { port } = await serve({
    '/t.S/Slow': {
      kind: 'stream',
      async handle(stream) {
        for await (const message of stream) {
          await opened
          await stream.write(message)
        }
      },
    },
  })
  const pendingCall = rawCall(
    port,
    '/t.S/Slow',
    Buffer.concat([gzipFrame('fine'), framed(withFlippedBit(-6), 1)]),
  )
  open()
  expect(await pendingCall).toMatchObject({
    messages: ['fine'],
    status: `${dataErrorPrefix} gzip: invalid checksum`,
  })
})
