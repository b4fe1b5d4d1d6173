// http1.ts: HTTP/1.1 on connections that a listener has accepted, and a port that serves nothing
// else.
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
} from 'node:http'
import type { Duplex } from 'node:stream'
import { Listener, type ListenerOptions, type ListenTarget } from './listener.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

interface Http1Options extends ServerOptions<typeof IncomingMessage> {
  /** Whether it took the connection over. */
  readonly onUpgrade?: UpgradeHandler | undefined
  /** What came is not HTTP; the connection is to be ended. */
  readonly onClientError?: (error: Error, socket: Duplex) => void
}

export class Http1Server {
  readonly #server: Server
  #isDraining = false

  constructor({ onUpgrade, onClientError, ...options }: Http1Options, onRequest: RequestListener) {
    this.#server = createServer(options, (request, response) => {
      // Kept-alive connections fall idle after their answer and must not hold up a stop.
      response.once('close', () => {
        if (this.#isDraining) setImmediate(() => this.#server.closeIdleConnections())
      })
      onRequest(request, response)
    })
    if (onUpgrade !== undefined) {
      this.#server.on(
        'upgrade',
        upgradeOrFallBack(onUpgrade, (socket) => this.accept(socket)),
      )
    }
    if (onClientError !== undefined) this.#server.on('clientError', onClientError)
    // It never listens itself, but only this starts its watch over idle and slow connections.
    this.#server.emit('listening')
  }

  accept(socket: Duplex): void {
    this.#server.emit('connection', socket)
  }

  /** Closes each connection when nothing is under way on it. */
  drain(): void {
    this.#isDraining = true
    this.#server.close()
  }
}

/**
 * A client asks by the header Upgrade for a protocol that is not spoken here, as curl does for
 * HTTP/2. It is to get the answer to its request, as if it had not asked; but Node has by then
 * taken its connection away from HTTP. So the head of the request is written again without that
 * header, and the connection begins anew with it. What to put back in front of the connection.
 * `head` is what came behind the request's head.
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

export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean

/** For the event `upgrade`: what `take` does not want begins again. */
const upgradeOrFallBack =
  (onUpgrade: UpgradeHandler, serveAgain: (socket: Duplex) => void) =>
  (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    if (onUpgrade(request, socket, head)) return
    socket.unshift(serializeWithoutUpgrade(request, head))
    serveAgain(socket)
  }

export interface HttpListener {
  /** The one taken; 0 for a unix socket. */
  readonly port: number
  /** Breaks every connection; clients may come again at once. */
  destroyConnections(): void
  /** Neither the port nor a connection keeps the process alive from now on. */
  unref(): void
  /** Lets answers under way go out for `graceMs`, then cuts them. */
  close(graceMs: number): Promise<void>
}

export interface HttpListenerOptions extends Omit<ListenerOptions, 'onHttp1' | 'onHttp2'> {
  readonly http1?: Http1Options
  readonly onRequest: RequestListener
}

/** A port that serves HTTP/1.1 and nothing else. */
export async function listenHttp(
  address: ListenTarget,
  { http1 = {}, onRequest, ...options }: HttpListenerOptions,
): Promise<HttpListener> {
  const server = new Http1Server(http1, onRequest)
  const listener = new Listener(address, { ...options, onHttp1: (socket) => server.accept(socket) })
  return {
    port: await listener.open(address),
    destroyConnections: () => listener.destroyConnections(),
    unref: () => listener.unref(),
    close: async (graceMs) => {
      server.drain()
      listener.stop()
      const timer =
        graceMs > 0 ? options.clock.after(graceMs, () => listener.destroyConnections()) : undefined
      timer?.hold?.()
      if (timer === undefined) listener.destroyConnections()
      await listener.allClosed()
      timer?.cancel()
    },
  }
}
