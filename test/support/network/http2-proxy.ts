// This HTTP/2 proxy behaves like nginx with `grpc_pass`: it accepts every connection, and responds
// with an error page if it cannot serve a call.
import { once } from 'node:events'
import http2 from 'node:http2'
import type net from 'node:net'

export interface Http2Proxy extends AsyncDisposable {
  readonly endpoint: string
  /** The methods of the calls so far, such as `Put`. */
  readonly methods: string[]
  /** Returns the HTTP status with which a call fails, or undefined to forward it. */
  statusOf(method: string): number | undefined
}

export async function startHttp2Proxy(target: string): Promise<Http2Proxy> {
  const ignore = (): void => {}
  const upstream = http2.connect(`http://${target}`).on('error', ignore)
  const sockets = new Set<net.Socket>()
  const server = http2.createServer()
  server.on('connection', (socket: net.Socket) => sockets.add(socket.setNoDelay()))
  server.on('stream', (stream, headers) => {
    stream.on('error', ignore)
    const method = headers[':path']?.split('/').at(-1) ?? ''
    proxy.methods.push(method)
    const status = proxy.statusOf(method)
    if (status !== undefined) {
      stream.respond({ ':status': status, 'content-type': 'text/html' })
      stream.resume().end(`<h1>${status}</h1>`)
      return
    }
    const call = upstream.request(headers).on('error', ignore)
    let trailers = {}
    stream.on('wantTrailers', () => stream.sendTrailers(trailers)).pipe(call)
    call.on('trailers', (received) => {
      trailers = received
    })
    call.on('response', (response) => {
      if (stream.destroyed) return
      const isTrailersOnly = 'grpc-status' in response
      stream.respond(response, isTrailersOnly ? { endStream: true } : { waitForTrailers: true })
      if (!isTrailersOnly) call.pipe(stream)
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const proxy: Http2Proxy = {
    endpoint: `127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    methods: [],
    statusOf: () => undefined,
    async [Symbol.asyncDispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
      upstream.destroy()
      await once(server, 'close')
    },
  }
  return proxy
}
