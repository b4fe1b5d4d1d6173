// Clients that compress: other people's as they come, and messages that are no gzip, or hold more
// than they may. The refusals are those of grpc-go.
import http2 from 'node:http2'
import zlib from 'node:zlib'
import * as grpc from '@grpc/grpc-js'
import { expect, test } from 'vitest'
import {
  messagePrefixBytes,
  writeMessagePrefix,
} from '../../../src/protocol/grpc/message-framing.js'
import { chat, collect, echo, gate, onTestEnd, serve } from './ends.js'

const maxBytes = 100_000

function framed(message: Buffer, flag: 0 | 1): Buffer {
  const head = Buffer.alloc(messagePrefixBytes)
  writeMessagePrefix(head, 0, message.length)
  head[0] = flag
  return Buffer.concat([head, message])
}

const packed = (text: string | Buffer) => framed(zlib.gzipSync(text), 1)

/** What a client reads: its messages unpacked, and the status. */
async function ask(port: number, path: string, body: Buffer, head: http2.OutgoingHttpHeaders = {}) {
  const session = http2.connect(`http://127.0.0.1:${port}`)
  onTestEnd(() => session.destroy())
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
  const pieces: Buffer[] = []
  for await (const piece of stream) pieces.push(piece)
  const bytes = Buffer.concat(pieces)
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

test('a client that compresses is answered in kind, whatever it asks', async () => {
  const { port } = await serve({ '/t.S/Echo': echo, '/t.S/Chat': chat })
  const client = new grpc.Client(`localhost:${port}`, grpc.credentials.createInsecure(), {
    'grpc.default_compression_algorithm': grpc.compressionAlgorithms.gzip,
  })
  onTestEnd(() => client.close())
  const same = (bytes: Buffer): Buffer => bytes
  for (const size of [0, 1, 70_000, 1_000_000]) {
    const request = Buffer.alloc(size, 'etcd')
    const answer = await new Promise<Buffer | undefined>((resolve, reject) => {
      client.makeUnaryRequest('/t.S/Echo', same, same, request, (error, message) => {
        if (error === null) resolve(message)
        else reject(error)
      })
    })
    expect(answer?.equals(request)).toBe(true)
  }
  const stream = client.makeBidiStreamRequest('/t.S/Chat', same, same)
  for (const text of ['one', '', 'three']) stream.write(Buffer.from(text))
  stream.end()
  expect(await collect(stream)).toEqual(['one', '', 'three'])
})

test('an answer is compressed where the request was announced as such, and only there', async () => {
  const { port } = await serve({ '/t.S/Echo': echo, '/t.S/Chat': chat })
  const text = 'a'.repeat(1000)
  const plain = framed(Buffer.from(text), 0)
  for (const path of ['/t.S/Echo', '/t.S/Chat']) {
    for (const body of [packed(text), plain]) {
      const answer = await ask(port, path, body)
      expect(answer).toMatchObject({ messages: [text], status: '0', encoding: 'gzip' })
      expect(answer.bytes).toBeLessThan(100)
    }
    const none = { 'grpc-encoding': 'identity', 'grpc-accept-encoding': 'gzip' }
    const answer = await ask(port, path, plain, none)
    expect(answer).toMatchObject({ messages: [text], status: '0', encoding: undefined })
  }
  expect(await ask(port, '/t.S/Echo', packed(''))).toMatchObject({ messages: [''], bytes: 5 })
})

const whole = zlib.gzipSync('hello')
const changed = (at: number): Buffer => {
  const bytes = Buffer.from(whole)
  bytes.writeUInt8(bytes.readUInt8(bytes.length + at) ^ 1, bytes.length + at)
  return bytes
}
const data = '13 grpc: failed to read decompressed data:'
const head = '13 grpc: failed to decompress the message:'

test.each([
  ['nothing', Buffer.alloc(0), `${head} EOF`],
  ['a part of a header', whole.subarray(0, 5), `${head} unexpected EOF`],
  ['plain text', Buffer.from('hello, this is no gzip'), `${head} gzip: invalid header`],
  ['a part of a message', whole.subarray(0, -4), `${data} unexpected EOF`],
  ['a wrong checksum', changed(-6), `${data} gzip: invalid checksum`],
  ['a wrong length', changed(-2), `${data} gzip: invalid checksum`],
  ['more behind the end', Buffer.concat([whole, Buffer.alloc(9)]), `${data} gzip: invalid header`],
  [
    '50 megabytes in 50 kilobytes',
    zlib.gzipSync(Buffer.alloc(50_000_000)),
    `8 grpc: received message after decompression larger than max ${maxBytes}`,
  ],
])('%s is refused, and the server serves on', async (_what, bytes, status) => {
  const handlers = { '/t.S/Echo': echo, '/t.S/Chat': chat }
  const { port } = await serve(handlers, { receiveMaxBytes: maxBytes })
  for (const path of Object.keys(handlers)) {
    expect(await ask(port, path, framed(bytes, 1))).toMatchObject({ messages: [], status })
  }
  expect(await ask(port, '/t.S/Echo', packed('still here'))).toMatchObject({ status: '0' })
})

test('messages of a stream are unpacked one by one, as the handler takes them', async () => {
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
  const asked = ask(port, '/t.S/Slow', Buffer.concat([packed('fine'), framed(changed(-6), 1)]))
  open()
  expect(await asked).toMatchObject({
    messages: ['fine'],
    status: `${data} gzip: invalid checksum`,
  })
})
