// server.ts: the server end. One port serves gRPC over HTTP/2 and, to whoever speaks HTTP/1.1,
// the callback `http1`; the first bytes of a connection (or ALPN under TLS) decide.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { adaptToHttp1 } from '../h2/http1-adapter.js'
import type { Stream } from '../h2/stream.js'
import { isGrpcContentType } from '../header-fields.js'
import { RpcError, Status } from '../status.js'
import { Http1Server, type UpgradeHandler } from './http1.js'
import { Listener, type ListenTarget } from './listener.js'
import { IncomingCall } from './server-call.js'
import { ServerSession, type ServerSessionOptions } from './server-session.js'
import { type StreamHandler, serveStream } from './server-stream.js'
import { serveUnary, type UnaryHandler } from './server-unary.js'

export type { ServerTls, TlsClient, TlsProtocol } from '../address.js'
export type { UpgradeHandler } from './http1.js'
export type { ListenTarget } from './listener.js'
export { type ServerCall, toRpcError } from './server-call.js'
export { identifyPeer, type Peer, type ServerKeepalive } from './server-session.js'
export type { ServerStream, StreamHandler } from './server-stream.js'
export type { UnaryHandler } from './server-unary.js'

export type Handler =
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'stream'; readonly handle: StreamHandler }

export interface GrpcServerOptions extends ServerSessionOptions {
  /** By full path: /package.Service/Method. */
  readonly handlers: ReadonlyMap<string, Handler>
  readonly http1?: (request: IncomingMessage, response: ServerResponse) => void
  /** Whether it took a connection of HTTP/1.1 over, to speak what its client asks for. */
  readonly upgrade?: UpgradeHandler
  readonly receiveMaxBytes: number
}

export interface OpenCounts {
  /** Of every kind, those that said nothing yet included. */
  readonly connections: number
  readonly http2Sessions: number
  /** Streams of HTTP/2, whether their request is here or not. */
  readonly calls: number
}

export interface GrpcServer {
  /** May be called several times. `port` is the one taken (0 for a unix socket). */
  listen(address: ListenTarget): Promise<{ port: number }>
  /** What clients have open now. */
  readonly open: OpenCounts
  /** Neither the ports nor the connections keep the process alive from now on. */
  unref(): void
  /** Breaks every connection and goes on to listen. */
  destroyConnections(): void
  /** Refuses new calls at once, lets those under way finish for `graceMs`, then cuts them. */
  close(graceMs: number): Promise<void>
}

export function newGrpcServer(options: GrpcServerOptions): GrpcServer {
  return new Server(options)
}

class Server implements GrpcServer {
  readonly #options: GrpcServerOptions
  readonly #services: ReadonlySet<string | undefined>
  /** Made for the first connection that speaks it. */
  #http1: Http1Server | undefined
  readonly #listeners = new Set<Listener>()
  readonly #sessions = new Set<ServerSession>()

  constructor(options: GrpcServerOptions) {
    this.#options = options
    this.#services = new Set([...options.handlers.keys()].map((path) => splitPath(path).service))
  }

  async listen(address: ListenTarget): Promise<{ port: number }> {
    const { clock, log } = this.#options
    const listener = new Listener(address, {
      clock,
      log,
      onHttp2: (socket) => this.#onHttp2(socket),
      onHttp1: (socket) => this.#onHttp1(socket),
    })
    const port = await listener.open(address)
    this.#listeners.add(listener)
    return { port }
  }

  get open(): OpenCounts {
    const sessions = [...this.#sessions]
    return {
      connections: [...this.#listeners].reduce((sum, { openCount }) => sum + openCount, 0),
      http2Sessions: sessions.length,
      calls: sessions.reduce((sum, { callCount }) => sum + callCount, 0),
    }
  }

  unref(): void {
    for (const listener of this.#listeners) listener.unref()
  }

  destroyConnections(): void {
    for (const listener of this.#listeners) listener.destroyConnections()
  }

  async close(graceMs: number): Promise<void> {
    const listeners = [...this.#listeners]
    for (const listener of listeners) listener.stop()
    this.#http1?.drain()
    for (const session of this.#sessions) session.drain()
    const destroyAll = () => {
      for (const session of this.#sessions) session.destroy()
      for (const listener of listeners) listener.destroyConnections()
    }
    const timer = graceMs > 0 ? this.#options.clock.after(graceMs, destroyAll) : undefined
    timer?.hold?.()
    if (timer === undefined) destroyAll()
    await Promise.all(listeners.map((listener) => listener.allClosed()))
    timer?.cancel()
    this.#listeners.clear()
  }

  #onHttp1(socket: Socket): void {
    const { http1, upgrade } = this.#options
    if (http1 === undefined) {
      socket.destroy()
      return
    }
    this.#http1 ??= new Http1Server({ onUpgrade: upgrade }, http1)
    this.#http1.accept(socket)
  }

  #onHttp2(socket: Socket): void {
    const session = new ServerSession(socket, this.#options, {
      onStream: (stream, session) => this.#onStream(stream, session),
      onClose: (session) => this.#sessions.delete(session),
    })
    this.#sessions.add(session)
  }

  #onStream(stream: Stream, session: ServerSession): void {
    const { headers } = stream
    if (!isGrpcContentType(headers['content-type'] ?? '') || headers[':method'] !== 'POST') {
      this.#onPlainHttp(stream, session)
      return
    }
    const call = new IncomingCall(stream, session, this.#options)
    const handler = this.#options.handlers.get(call.path)
    if (call.isDone) stream.resume()
    else if (handler === undefined) call.end(this.#unimplementedError(call.path))
    else if (call.encoding === undefined || call.encoding === 'identity') this.#serve(call, handler)
    else if (call.encoding === 'gzip') void this.#serveCompressed(call, handler)
    else call.end(unsupportedEncodingError(call))
  }

  #serve(call: IncomingCall, handler: Handler): void {
    const { receiveMaxBytes } = this.#options
    if (handler.kind === 'unary') serveUnary(call, handler.handle, receiveMaxBytes)
    else serveStream(call, handler.handle, receiveMaxBytes)
  }

  /** What the client has sent waits until its decompressor is loaded. */
  async #serveCompressed(call: IncomingCall, handler: Handler): Promise<void> {
    call.stream.pause()
    try {
      call.gzip = await import('../gzip.js')
      if (!call.isDone) this.#serve(call, handler)
    } catch (error) {
      call.fail(error)
    }
    call.stream.resume()
  }

  #unimplementedError(path: string): RpcError {
    const { service, method } = splitPath(path)
    if (service === undefined) {
      return new RpcError(Status.unimplemented, `malformed method name: "${path}"`)
    }
    const details = this.#services.has(service)
      ? `unknown method ${method} for service ${service}`
      : `unknown service ${service}`
    return new RpcError(Status.unimplemented, details)
  }

  /** Plain HTTP over HTTP/2: a curl that negotiated h2 under TLS wants /health as well. */
  #onPlainHttp(stream: Stream, session: ServerSession): void {
    const { http1, clock } = this.#options
    if (http1 === undefined) {
      stream.sendHeaders([[':status', '415']])
      stream.end(undefined)
      return
    }
    const { request, response } = adaptToHttp1(stream, session.socket, clock.wall())
    // They have what our handlers use of their HTTP/1.1 namesakes, not their types.
    http1(request as unknown as IncomingMessage, response as unknown as ServerResponse)
  }
}

/** /package.Service/Method, taken apart. */
function splitPath(path: string): { service: string | undefined; method: string } {
  const slashIndex = path.lastIndexOf('/')
  if (!path.startsWith('/') || slashIndex < 1) return { service: undefined, method: '' }
  return { service: path.slice(1, slashIndex), method: path.slice(slashIndex + 1) }
}

/** As grpc-go: an unknown encoding ends a call even if no message of it is compressed. */
function unsupportedEncodingError({ encoding }: IncomingCall): RpcError {
  const details = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`
  return new RpcError(Status.unimplemented, details)
}
