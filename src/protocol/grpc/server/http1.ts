// This module serves HTTP/1.1 on connections that a `Listener` has accepted.
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http'
import type { Duplex } from 'node:stream'
import { type Clock, systemClock } from '../../../platform/time/clock.js'
import { HeadersDeadline, type HeadersLimits } from './headers-deadline.js'
import type { ConnectionHandlers, Listener } from './listener.js'

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
const { setImmediate } = globalThis

/** The limit on the headers of a request. It equals that of HTTP/2; Node's default is 16 KiB. */
const maxHeaderBytes = 64 * 1024

/**
 * How much is read from a connection while a declined upgrade waits for an earlier response. It has
 * space for a request of etcd's default maximum size, 1.5 MiB, in base64.
 */
const maxReadAheadBytes = 4 * 1024 * 1024

/** This is Node's default. */
const defaultHeadersTimeoutMs = 60_000

interface Http1Options extends ServerOptions<typeof IncomingMessage> {
  /** The default is the system's, so that advancing a test server's clock closes no connection. */
  readonly clock?: Clock
  /** Handles a request with an Upgrade header, and returns whether it took over the connection. */
  readonly onUpgrade?: UpgradeHandler | undefined
  /** Called when the client sends invalid HTTP. The callback must close the connection. */
  readonly onClientError?: (error: Error, socket: Duplex) => void
}

/** An HTTP/1.1 server for sockets that were accepted elsewhere. */
export class Http1Server {
  readonly #server: Server
  readonly #limits: HeadersLimits
  readonly #deadlines = new WeakMap<Duplex, HeadersDeadline>()
  /** The last response of each connection, until that response has closed. */
  readonly #openResponses = new WeakMap<Duplex, ServerResponse>()
  #isDraining = false

  constructor(
    { onUpgrade, onClientError, clock = systemClock, ...options }: Http1Options,
    onRequest: RequestListener,
  ) {
    // As with etcd, a client may keep an idle connection, unless `options` limit that.
    const { keepAliveTimeout = 0 } = options
    this.#limits = {
      clock,
      headersTimeoutMs: options.headersTimeout ?? defaultHeadersTimeoutMs,
      idleTimeoutMs: keepAliveTimeout,
    }
    this.#server = createServer(
      { maxHeaderSize: maxHeaderBytes, ...options, keepAliveTimeout, headersTimeout: 0 },
      (request, response) => {
        const { socket } = request
        const deadline = this.#deadlines.get(socket)
        deadline?.beginRequest()
        this.#openResponses.set(socket, response)
        response.once('close', () => {
          if (this.#openResponses.get(socket) === response) this.#openResponses.delete(socket)
          deadline?.endRequest(request)
          // A keep-alive connection becomes idle after its response, and must not delay shutdown.
          if (this.#isDraining) setImmediate(() => this.#server.closeIdleConnections())
        })
        onRequest(request, response)
      },
    )
    if (onUpgrade !== undefined) {
      this.#server.on('upgrade', (request, socket, head) => {
        // If the upgrade is declined, `accept` starts a new deadline.
        this.#deadlines.get(socket)?.cancel()
        if (!onUpgrade(request, socket, head)) this.#declineUpgrade(request, socket, head)
      })
    }
    if (onClientError !== undefined) this.#server.on('clientError', onClientError)
    // This server never listens, so emit the event manually: Node starts its checks for idle and
    // slow connections only on this event.
    this.#server.emit('listening')
  }

  accept(socket: Duplex): void {
    this.#server.emit('connection', socket)
    leaveUpgradeBodiesUnparsed(socket)
    this.#deadlines.set(socket, new HeadersDeadline(socket, this.#limits))
  }

  /** Closes each connection as soon as it has no request in progress. */
  drain(): void {
    this.#isDraining = true
    this.#server.close()
  }

  /**
   * Gives a normal response to a client that offers an unsupported upgrade, as curl and Java do for
   * HTTP/2. Node has already detached the socket from its HTTP parser, so the request is pushed
   * back onto the socket, which is then served as a new connection.
   */
  #declineUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const serveAgain = (laterChunks: readonly Buffer[]): void => {
      if (!socket.writable || socket.readableEnded) return
      socket.unshift(Buffer.concat([serializeWithoutUpgrade(request, head), ...laterChunks]))
      this.accept(socket)
      socket.resume()
    }
    // The new connection cannot queue its response behind one of the old connection.
    const earlierResponse = this.#openResponses.get(socket)
    if (earlierResponse === undefined) serveAgain([])
    else readUntilClosed(socket, earlierResponse, serveAgain)
  }
}

/**
 * Collects the bytes of a socket that has no parser until `response` closes, and then pauses it. A
 * socket with unread bytes would not notice that its client has left, and a watch would stay open.
 */
function readUntilClosed(
  socket: Duplex,
  response: ServerResponse,
  onClose: (chunks: readonly Buffer[]) => void,
): void {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk)
    sizeBytes += chunk.length
    if (sizeBytes > maxReadAheadBytes) socket.pause()
  }
  const onEnd = (): void => void socket.end()
  socket.on('data', onData).once('end', onEnd)
  response.once('close', () => {
    socket.pause().off('data', onData).off('end', onEnd)
    onClose(chunks)
  })
}

/** The parser that Node's HTTP server attaches to a socket. It is not a documented interface. */
interface SocketParser {
  /** Is called after the headers of a request. The result tells llhttp how to continue. */
  onIncoming(request: { upgrade?: boolean }, keepsAlive: boolean): number
}

/** With this result, llhttp ends the request after its headers, and parses no further bytes. */
const skipBodyAndUpgrade = 2

/**
 * Makes the `upgrade` event deliver the socket itself, with all bytes after the headers unparsed,
 * as Node 20 does. Node 26 and Bun would move the body into the request, and wrap the socket.
 *
 * Their documented alternative, `shouldUpgradeCallback`, is missing in Node 20. After it has
 * declined an upgrade, they also drop a pipelined request, and never report an invalid chunk.
 */
function leaveUpgradeBodiesUnparsed(socket: Duplex & { parser?: SocketParser | null }): void {
  const { parser } = socket
  if (typeof parser?.onIncoming !== 'function') return
  const onIncoming = parser.onIncoming.bind(parser)
  parser.onIncoming = (request, keepsAlive) => {
    const result = onIncoming(request, keepsAlive)
    // `onIncoming` has cleared `upgrade` if the server has no listener for that event.
    return request.upgrade ? skipBodyAndUpgrade : result
  }
}

/**
 * Serializes a request again without its Upgrade header, followed by `head`, the bytes that came
 * after the headers.
 */
function serializeWithoutUpgrade(
  { method = 'GET', url = '/', httpVersion, rawHeaders }: IncomingMessage,
  head: Buffer,
): Buffer {
  const lines = [`${method} ${url} HTTP/${httpVersion}`]
  for (let index = 0; index + 1 < rawHeaders.length; index += 2) {
    const name = rawHeaders[index] ?? ''
    if (name.toLowerCase() !== 'upgrade') lines.push(`${name}: ${rawHeaders[index + 1]}`)
  }
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head])
}

/** Handles a request with an Upgrade header, and returns whether it took over the connection. */
export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean

export interface HttpListener {
  /** Destroys all connections. The port stays open, so clients can reconnect immediately. */
  destroyConnections(): void
  /**
   * Stops listening, gives responses in progress `graceMs` to finish, and then destroys their
   * connections.
   */
  close(graceMs: number): Promise<void>
}

export interface HttpListenerOptions extends Pick<ConnectionHandlers, 'hasMemory'> {
  readonly clock: Clock
  readonly http1?: Http1Options
  readonly onRequest: RequestListener
}

/** Serves only HTTP/1.1 on `listener`. */
export function serveHttp(
  listener: Listener,
  { clock, http1 = {}, onRequest, hasMemory }: HttpListenerOptions,
): HttpListener {
  const server = new Http1Server(http1, onRequest)
  listener.serve({ hasMemory, onHttp1: (socket) => server.accept(socket) })
  return {
    destroyConnections: () => listener.destroyConnections(),
    close: async (graceMs) => {
      server.drain()
      listener.stop()
      const timer =
        graceMs > 0 ? clock.after(graceMs, () => listener.destroyConnections()) : undefined
      timer?.hold?.()
      if (timer === undefined) listener.destroyConnections()
      await listener.allClosed()
      timer?.cancel()
    },
  }
}
