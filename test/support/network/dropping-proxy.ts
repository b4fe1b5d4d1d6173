// This gRPC proxy loses chosen requests or responses. It then breaks the connection, so that the
// client cannot know whether the server has executed the call.
import { once } from 'node:events'
import http2 from 'node:http2'
import type net from 'node:net'

export interface Drop {
  readonly what: 'request' | 'response'
  /** Runs before the connection breaks, for example to let another client write. */
  meanwhile?(): Promise<unknown>
}

export interface DroppingProxy extends AsyncDisposable {
  readonly endpoint: string
  /** Decides for each unary call what is lost, given its method (such as `Txn`) and request. */
  choose(method: string, request: Buffer): Drop | undefined
}

export async function startDroppingProxy(target: string): Promise<DroppingProxy> {
  const upstream = http2.connect(`http://${target}`)
  const sockets = new Set<net.Socket>()
  const breakConnections = (): void => {
    for (const socket of sockets) socket.destroy()
    sockets.clear()
  }
  const server = http2.createServer()
  server.on('connection', (socket: net.Socket) => sockets.add(socket.setNoDelay()))
  server.on('stream', async (stream, headers) => {
    stream.on('error', () => undefined)
    const chunks: Buffer[] = []
    stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    await new Promise((resolve) => stream.on('end', resolve))
    if (stream.destroyed) return
    const request = Buffer.concat(chunks)
    const drop = proxy.choose(headers[':path']?.split('/').at(-1) ?? '', request)
    const response = drop?.what === 'request' ? undefined : await call(upstream, headers, request)
    if (drop !== undefined) {
      await drop.meanwhile?.()
      breakConnections()
    } else if (response !== undefined && !stream.destroyed) {
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers(response.trailers))
      stream.end(response.body)
    }
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const proxy: DroppingProxy = {
    endpoint: `127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    choose: () => undefined,
    async [Symbol.asyncDispose]() {
      server.close()
      breakConnections()
      upstream.destroy()
      await once(server, 'close')
    },
  }
  return proxy
}

async function call(
  upstream: http2.ClientHttp2Session,
  headers: http2.IncomingHttpHeaders,
  request: Buffer,
): Promise<{ body: Buffer; trailers: http2.OutgoingHttpHeaders }> {
  const stream = upstream.request(headers).end(request)
  const fields: http2.IncomingHttpHeaders = {}
  for (const event of ['response', 'trailers'])
    stream.on(event, (received) => Object.assign(fields, received))
  const body = Buffer.concat(await stream.toArray())
  const { 'grpc-status': status, 'grpc-message': message = '' } = fields
  return { body, trailers: { 'grpc-status': status, 'grpc-message': message } }
}
