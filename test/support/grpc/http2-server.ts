// This module provides a bare HTTP/2 server for tests that need responses which a correct gRPC
// server never sends.

import http2, {
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import { onTestFinished } from 'vitest'
import { frameMessage } from '../../../src/protocol/grpc/message-framing.js'
import { portOf } from './harness.js'

export interface BareServer {
  readonly port: number
  readonly address: { host: string; port: number }
  readonly sessions: ServerHttp2Session[]
}

export async function bareServer(
  onStream: (stream: ServerHttp2Stream, index: number, headers: IncomingHttpHeaders) => void,
  settings: http2.Settings = {},
): Promise<BareServer> {
  const sessions: ServerHttp2Session[] = []
  const server = http2.createServer({ settings })
  let count = 0
  server.on('session', (session) => sessions.push(session))
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {})
    onStream(stream, count++, headers)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    for (const session of sessions) session.destroy()
    server.close()
  })
  const port = portOf(server)
  return { port, address: { host: '127.0.0.1', port }, sessions }
}

/** Sends a valid gRPC response with one message and the status OK. */
export function sendResponse(stream: ServerHttp2Stream, text: string): void {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
  stream.end(frameMessage(Buffer.from(text)))
}
