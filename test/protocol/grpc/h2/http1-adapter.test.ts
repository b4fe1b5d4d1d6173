// Tests HTTP/2 requests that are not gRPC. The server passes them to its HTTP/1.1 handler, to which
// they look like HTTP/1.1 requests. The client is node:http2.
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import http2 from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { gate, serve } from '../../../support/grpc/harness.js'

async function connectToServer(
  http1: (request: IncomingMessage, response: ServerResponse) => void,
) {
  const { port, server } = await serve({}, { http1 })
  const session = http2.connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  return { session, server, port }
}

async function readResponse(stream: http2.ClientHttp2Stream, body?: Buffer) {
  const responded = once(stream, 'response')
  stream.end(body)
  const [headers] = await responded
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk)
  return { headers, body: Buffer.concat(chunks) }
}

test('echoes a large request body', async () => {
  const { session } = await connectToServer((request, response) => {
    response.setHeader('X-Method', request.method ?? '')
    response.statusCode = 201
    request.pipe(response)
  })
  const body = Buffer.alloc(5_000_000, 'body')
  const result = await readResponse(session.request({ ':method': 'PUT', ':path': '/x' }), body)
  expect(result.headers).toMatchObject({ ':status': 201, 'x-method': 'PUT' })
  expect(result.headers.date).toMatch(/ GMT$/)
  expect(result.body.equals(body)).toBe(true)
})

test('provides the URL and host as in HTTP/1.1 and omits connection-specific response headers', async () => {
  const { session, port } = await connectToServer((request, response) => {
    response.setHeader('Connection', 'close')
    response.writeHead(200, { 'content-type': 'text/plain' })
    response.end(`${request.url} ${request.headers.host} ${'remotePort' in request.socket}`)
  })
  const { headers, body } = await readResponse(session.request({ ':path': '/version?x=1' }))
  expect(body.toString()).toBe(`/version?x=1 127.0.0.1:${port} true`)
  expect(headers['content-type']).toBe('text/plain')
  expect(headers.connection).toBeUndefined()
})

test('the response to HEAD has no body', async () => {
  const { session } = await connectToServer((_request, response) => void response.end('body'))
  const { headers, body } = await readResponse(session.request({ ':method': 'HEAD', ':path': '/' }))
  expect([headers[':status'], body.length]).toEqual([200, 0])
})

test('the handler receives close events when the client cancels', async () => {
  const closed = gate()
  const { session } = await connectToServer((request, response) => {
    response.write('first')
    request.on('close', () => response.on('close', () => closed.open()))
  })
  const stream = session.request({ ':method': 'POST', ':path': '/' })
  stream.on('error', () => {})
  await once(stream, 'data')
  stream.close(http2.constants.NGHTTP2_CANCEL)
  await closed.opened
})

test('destroying the response resets the stream', async () => {
  const { session } = await connectToServer((_request, response) => void response.destroy())
  const stream = session.request({ ':path': '/' })
  const [error] = await once(stream, 'error')
  expect(error.message).toContain('NGHTTP2_INTERNAL_ERROR')
})
