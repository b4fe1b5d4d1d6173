// This module is the entry point of the gRPC server. Each port serves gRPC over HTTP/2, and passes
// other HTTP requests to the `http1` callback. The protocol of a connection is determined by its
// first bytes or, with TLS, by ALPN.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '../../../platform/time/clock.js'
import { adaptToHttp1 } from '../h2/http1-adapter.js'
import type { Stream } from '../h2/stream.js'
import { isGrpcContentType } from '../header-fields.js'
import { RpcError, Status } from '../status.js'
import { Http1Server, type UpgradeHandler } from './http1.js'
import type { ConnectionHandlers, Listener } from './listener.js'
import { IncomingCall } from './server-call.js'
import { ServerSession, type ServerSessionOptions } from './server-session.js'
import { type StreamHandler, serveStream } from './server-stream.js'
import { serveUnary, type UnaryHandler } from './server-unary.js'

export type { ServerTls, TlsClient, TlsProtocol } from '../address.js'
export type { UpgradeHandler } from './http1.js'
export type { ListenTarget } from './listener.js'
export { type Caller, isAborted, type ServerCall, toRpcError } from './server-call.js'
export { identifyPeer, type Peer, type ServerKeepalive } from './server-session.js'
export type { ServerStream, StreamHandler } from './server-stream.js'
export type { UnaryHandler } from './server-unary.js'

export type Handler =
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'stream'; readonly handle: StreamHandler }

/**
 * Handles a request that is not gRPC. If its work continues after it has returned, it returns a
 * promise that resolves at the end of that work and never rejects.
 */
type HttpHandler = (request: IncomingMessage, response: ServerResponse) => unknown

export interface GrpcServerOptions
  extends ServerSessionOptions,
    Pick<ConnectionHandlers, 'hasMemory'> {
  /** The handlers by full method path: /package.Service/Method. */
  readonly handlers: ReadonlyMap<string, Handler>
  /**
   * Handles every request that is not gRPC. HTTP/2 requests are adapted to Node's HTTP/1.1 types.
   * Without this handler, such requests are rejected.
   */
  readonly http1?: HttpHandler
  /**
   * Handles an HTTP/1.1 request with an Upgrade header, and returns whether it took over the
   * connection.
   */
  readonly upgrade?: UpgradeHandler
  readonly receiveMaxBytes: number
}

export interface OpenCounts {
  /** The connections of any protocol, including those whose protocol is not yet known. */
  readonly connections: number
  readonly http2Sessions: number
  /** The calls with an open HTTP/2 stream, whether or not their request has arrived. */
  readonly calls: number
}

export interface GrpcServer {
  /** Serves the connections of a listener until `close`, and may be called for several. */
  serve(listener: Listener): void
  /**
   * Delays the HTTP/2 handshake of new connections until the returned function is called. A client
   * with several addresses sends no calls on a connection whose handshake is incomplete.
   */
  holdConnections(): () => void
  /** The numbers of connections and calls that are currently open. */
  readonly openCounts: OpenCounts
  /** Destroys all connections, but keeps listening. */
  destroyConnections(): void
  /**
   * Stops accepting calls, gives those in progress `graceMs` to finish, and then destroys their
   * connections.
   */
  close(graceMs: number): Promise<void>
}

export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  return new Server(options)
}

class Server implements GrpcServer {
  readonly #options: GrpcServerOptions
  readonly #services: ReadonlySet<string | undefined>
  /** Created lazily, for the first HTTP/1.1 connection. */
  #http1: Http1Server | undefined
  readonly #listeners = new Set<Listener>()
  readonly #sessions = new Set<ServerSession>()
  /** The HTTP/2 connections whose handshake is delayed. Undefined if handshakes proceed. */
  #heldSockets: Set<Socket> | undefined

  constructor(options: GrpcServerOptions) {
    this.#options = options
    this.#services = new Set([...options.handlers.keys()].map((path) => splitPath(path).service))
  }

  serve(listener: Listener): void {
    this.#listeners.add(listener)
    listener.serve({
      hasMemory: this.#options.hasMemory,
      onHttp2: (socket) => this.#onHttp2(socket),
      onHttp1: (socket) => this.#onHttp1(socket),
    })
  }

  holdConnections(): () => void {
    const sockets = new Set<Socket>()
    this.#heldSockets = sockets
    return () => {
      this.#heldSockets = undefined
      for (const socket of sockets) if (!socket.destroyed) this.#onHttp2(socket)
      sockets.clear()
    }
  }

  get openCounts(): OpenCounts {
    const sessions = [...this.#sessions]
    return {
      connections: [...this.#listeners].reduce((sum, { openCount }) => sum + openCount, 0),
      http2Sessions: sessions.length,
      calls: sessions.reduce((sum, { callCount }) => sum + callCount, 0),
    }
  }

  destroyConnections(): void {
    for (const listener of this.#listeners) listener.destroyConnections()
  }

  async close(graceMs: number): Promise<void> {
    const listeners = [...this.#listeners]
    for (const listener of listeners) listener.stop()
    for (const socket of this.#heldSockets ?? []) socket.destroy()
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
    const heldSockets = this.#heldSockets
    if (heldSockets !== undefined) {
      heldSockets.add(socket)
      socket.once('close', () => heldSockets.delete(socket))
      return
    }
    const session = new ServerSession(socket, this.#options, {
      onStream: (stream, session) => this.#onStream(stream, session),
      onClose: (session) => this.#sessions.delete(session),
    })
    this.#sessions.add(session)
  }

  #onStream(stream: Stream, session: ServerSession): void {
    const { headers } = stream
    if (!isGrpcContentType(headers['content-type'] ?? '') || headers[':method'] !== 'POST') {
      this.#onNonGrpcRequest(stream, session)
      return
    }
    const call = new IncomingCall(stream, session, this.#options)
    const handler = this.#options.handlers.get(call.path)
    if (call.isDone) stream.resume()
    else if (handler === undefined) call.end(this.#unimplementedError(call.path))
    else if (!isSupportedEncoding(call.encoding)) call.end(unsupportedEncodingError(call))
    else if (call.encoding === 'gzip' || session.handlerLimiter.isFull) {
      void this.#serveLater(call, handler, session)
    } else this.#serveCall(call, handler)
  }

  #serveCall(call: IncomingCall, handler: Handler): void {
    const { receiveMaxBytes } = this.#options
    if (handler.kind === 'unary') serveUnary(call, handler.handle, receiveMaxBytes)
    else serveStream(call, handler.handle, receiveMaxBytes)
  }

  /**
   * Serves a call that must wait for the gzip module or for the `HandlerLimiter`. Its stream is
   * paused until then.
   */
  async #serveLater(call: IncomingCall, handler: Handler, session: ServerSession): Promise<void> {
    call.stream.pause()
    try {
      if (call.encoding === 'gzip') call.gzip = await import('../gzip.js')
      await session.handlerLimiter.waitForCapacity(call.stream)
      if (!call.isDone) this.#serveCall(call, handler)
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

  /**
   * Serves an HTTP/2 request that is not gRPC, for example /health from a curl that negotiated h2
   * over TLS.
   */
  #onNonGrpcRequest(stream: Stream, session: ServerSession): void {
    const { http1, clock } = this.#options
    if (http1 === undefined) {
      stream.sendHeaders([[':status', '415']])
      stream.end(undefined)
      return
    }
    void serveHttpRequest(http1, stream, { session, clock })
  }
}

/** Runs the HTTP handler for an HTTP/2 stream, under the same `HandlerLimiter` as gRPC calls. */
async function serveHttpRequest(
  handle: HttpHandler,
  stream: Stream,
  { session, clock }: { session: ServerSession; clock: Clock },
): Promise<void> {
  const limiter = session.handlerLimiter
  let isRunning = false
  const { request, response } = adaptToHttp1(stream, session.socket, {
    wallMs: clock.wall(),
    onClose: () => (isRunning ? limiter.onAbandoned() : limiter.onStreamClosed(stream)),
  })
  if (limiter.isFull) await limiter.waitForCapacity(stream)
  if (stream.isClosed) return
  isRunning = true
  // The adapters implement only the parts of Node's types that our handlers use, so they must be
  // cast.
  await handle(request as unknown as IncomingMessage, response as unknown as ServerResponse)
  isRunning = false
  if (stream.isClosed) limiter.onAbandonedEnd()
}

/** Splits /package.Service/Method into its service and method. */
function splitPath(path: string): { service: string | undefined; method: string } {
  const slashIndex = path.lastIndexOf('/')
  if (!path.startsWith('/') || slashIndex < 1) return { service: undefined, method: '' }
  return { service: path.slice(1, slashIndex), method: path.slice(slashIndex + 1) }
}

const isSupportedEncoding = (encoding: string | undefined): boolean =>
  encoding === undefined || encoding === 'identity' || encoding === 'gzip'

/** As in grpc-go, an unknown encoding fails the call even if none of its messages is compressed. */
function unsupportedEncodingError({ encoding }: IncomingCall): RpcError {
  const details = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`
  return new RpcError(Status.unimplemented, details)
}
