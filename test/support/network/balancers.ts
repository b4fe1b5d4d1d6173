// This module runs load balancers inside the test process. Each takes the members in turn: one for
// every network connection, or one for every call.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http2 from 'node:http2'
import net from 'node:net'
import type { ServerTlsFiles } from './tls-fixture.js'

export interface Balancer extends AsyncDisposable {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
}

export interface TcpBalancer extends Balancer {
  /** Breaks the open connections, and keeps listening. */
  disconnect(): void
}

/** Either side may break a connection at any time, and its `close` event then ends the other. */
const ignore = (): void => {}

function inTurn<T>(items: readonly T[]): () => T {
  let count = 0
  return () => {
    const item = items[count++ % items.length]
    if (item === undefined) throw new Error('a balancer needs a target')
    return item
  }
}

/** Forwards bytes. With a single target, this is a tunnel. The default port is a free one. */
export function startTcpBalancer(
  targets: readonly string[],
  { port = 0 } = {},
): Promise<TcpBalancer> {
  const nextTarget = inTurn(targets.map((endpoint) => new URL(`http://${endpoint}`)))
  const server = net.createServer({ noDelay: true }, (client) => {
    const target = nextTarget()
    const member = net.connect({ host: target.hostname, port: Number(target.port), noDelay: true })
    client.on('error', ignore).on('close', () => member.destroy())
    member.on('error', () => client.destroy())
    client.pipe(member).pipe(client)
  })
  return listen(server, port)
}

/** Forwards each call of a connection to the next member, as nginx's `grpc_pass` does. */
export async function startHttp2Proxy(
  targets: readonly string[],
  tls?: ServerTlsFiles,
): Promise<Balancer> {
  const sessions = targets.map((endpoint) =>
    http2.connect(`http://${endpoint}`).on('error', ignore),
  )
  const nextSession = inTurn(sessions)
  const server: net.Server = tls === undefined ? http2.createServer() : createTlsServer(tls)
  server.on('stream', (call: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => {
    call.on('error', ignore)
    const session = nextSession()
    if (session.closed || session.destroyed) call.respond({ ':status': 502 }, { endStream: true })
    else forwardCall(call, session.request({ ...headers, ':scheme': 'http' }))
  })
  const listener = await listen(server)
  return {
    endpoint: listener.endpoint,
    async [Symbol.asyncDispose]() {
      for (const session of sessions) session.destroy()
      await listener[Symbol.asyncDispose]()
    },
  }
}

const createTlsServer = ({ ca, cert, key }: ServerTlsFiles): http2.Http2SecureServer =>
  http2.createSecureServer({
    ca: readFileSync(ca),
    cert: readFileSync(cert),
    key: readFileSync(key),
    requestCert: true,
  })

function forwardCall(call: http2.ServerHttp2Stream, upstream: http2.ClientHttp2Stream): void {
  let trailers: http2.IncomingHttpHeaders = {}
  call.on('wantTrailers', () => call.sendTrailers(trailers))
  call.on('close', () => upstream.close(http2.constants.NGHTTP2_CANCEL))
  upstream.on('error', () => call.close(http2.constants.NGHTTP2_INTERNAL_ERROR))
  upstream.on('trailers', (received) => {
    trailers = received
  })
  upstream.on('response', (headers) => {
    if (call.closed) return
    // An error without messages has its status in the headers, and no trailers.
    if ('grpc-status' in headers) return call.respond(headers, { endStream: true })
    call.respond(headers, { waitForTrailers: true })
    upstream.pipe(call)
  })
  call.pipe(upstream)
}

/** Starts `server` on loopback. Disposal also breaks its connections. */
export async function listen(server: net.Server, port = 0): Promise<TcpBalancer> {
  const clients = new Set<net.Socket>()
  server.on('connection', (client) => {
    clients.add(client)
    client.on('close', () => clients.delete(client))
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  // A server that listens on a port has an address of this type.
  const address = server.address() as net.AddressInfo
  const disconnect = (): void => {
    for (const client of clients) client.destroy()
  }
  return {
    endpoint: `127.0.0.1:${address.port}`,
    disconnect,
    async [Symbol.asyncDispose]() {
      disconnect()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}
