// This gRPC proxy forwards watch responses slowly, so that a backlog builds up in the server. It
// decodes them, so a fault can break the connection directly after a progress response.
import { once } from 'node:events'
import http2 from 'node:http2'
import type net from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { WatchResponse } from '../../../../../src/protocol/etcd/gen/rpc.js'

export interface SlowProxy extends AsyncDisposable {
  readonly endpoint: string
  /** Each watch response waits for this. `break` closes the connections after the response. */
  onResponse(response: WatchResponse): Promise<'continue' | 'break'>
}

const messageHeaderBytes = 5
/** The client receives the last response before the connection closes. */
const breakDelayMs = 100

export async function startSlowProxy(connect: () => http2.ClientHttp2Session): Promise<SlowProxy> {
  const sockets = new Set<net.Socket>()
  const breakConnections = (): void => {
    for (const socket of sockets) socket.destroy()
    sockets.clear()
  }
  const forwardWatch = async (from: http2.ClientHttp2Stream, to: http2.ServerHttp2Stream) => {
    for await (const message of splitMessages(from)) {
      const response = WatchResponse.decode(message.subarray(messageHeaderBytes))
      const action = await proxy.onResponse(response)
      to.write(message)
      if (action === 'break') {
        await delay(breakDelayMs)
        return breakConnections()
      }
    }
    to.end()
  }
  const server = http2.createServer()
  server.on('connection', (socket: net.Socket) => sockets.add(socket.setNoDelay()))
  server.on('session', (session) => {
    const upstream = connect().on('close', () => session.destroy())
    session.on('close', () => upstream.destroy())
    session.on('stream', (stream, headers) => {
      stream.on('error', () => {})
      if (upstream.closed || upstream.destroyed) return session.destroy()
      const request = upstream.request({ ...headers, ':scheme': 'https' })
      let trailers: http2.IncomingHttpHeaders = {}
      request.on('error', () => session.destroy())
      request.on('trailers', (received) => {
        trailers = received
      })
      request.on('response', (response) => {
        if (stream.destroyed) return
        if ('grpc-status' in response) return stream.respond(response, { endStream: true })
        stream.respond(response, { waitForTrailers: true })
        stream.on('wantTrailers', () => stream.sendTrailers(trailers))
        if (!headers[':path']?.endsWith('/Watch')) request.pipe(stream)
        else forwardWatch(request, stream).catch(() => session.destroy())
      })
      stream.on('close', () => request.close(http2.constants.NGHTTP2_CANCEL))
      stream.pipe(request)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const proxy: SlowProxy = {
    endpoint: `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    onResponse: async () => 'continue',
    async [Symbol.asyncDispose]() {
      server.close()
      breakConnections()
      await once(server, 'close')
    },
  }
  return proxy
}

/** Yields each gRPC message with its header. */
async function* splitMessages(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of chunks) {
    bytes = Buffer.concat([bytes, chunk])
    while (bytes.length >= messageHeaderBytes) {
      const size = messageHeaderBytes + bytes.readUInt32BE(1)
      if (bytes.length < size) break
      yield bytes.subarray(0, size)
      bytes = bytes.subarray(size)
    }
  }
}
