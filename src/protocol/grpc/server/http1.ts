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
import { type ListenAt, Listener, type ListenerOptions } from './listener.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

interface Http1Options extends ServerOptions<typeof IncomingMessage> {
  /** Whether it took the connection over. */
  readonly onUpgrade?: OnUpgrade | undefined
  /** What came is not HTTP; the connection is to be ended. */
  readonly onFailure?: (error: Error, socket: Duplex) => void
}

export class Http1 {
  readonly #server: Server
  #isDraining = false

  constructor({ onUpgrade, onFailure, ...options }: Http1Options, serve: RequestListener) {
    this.#server = createServer(options, (request, response) => {
      // Kept-alive connections fall idle after their answer and must not hold up a stop.
      response.once('close', () => {
        if (this.#isDraining) setImmediate(() => this.#server.closeIdleConnections())
      })
      serve(request, response)
    })
    if (onUpgrade !== undefined) {
      this.#server.on(
        'upgrade',
        orAgain(onUpgrade, (socket) => this.take(socket)),
      )
    }
    if (onFailure !== undefined) this.#server.on('clientError', onFailure)
    // It never listens itself, but only this starts its watch over idle and slow connections.
    this.#server.emit('listening')
  }

  take(socket: Duplex): void {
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
function withoutUpgrade(
  { method = 'GET', url = '/', httpVersion, rawHeaders }: IncomingMessage,
  head: Buffer,
): Buffer {
  const lines = [`${method} ${url} HTTP/${httpVersion}`]
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? ''
    if (name.toLowerCase() !== 'upgrade') lines.push(`${name}: ${rawHeaders[at + 1]}`)
  }
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head])
}

export type OnUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean

/** For the event `upgrade`: what `take` does not want begins again. */
const orAgain =
  (take: OnUpgrade, again: (socket: Duplex) => void) =>
  (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    if (take(request, socket, head)) return
    socket.unshift(withoutUpgrade(request, head))
    again(socket)
  }

export interface HttpListener {
  /** The one taken; 0 for a unix socket. */
  readonly port: number
  /** Breaks every connection; clients may come again at once. */
  cut(): void
  /** Neither the port nor a connection keeps the process alive from now on. */
  unref(): void
  /** Lets answers under way go out for `graceMs`, then cuts them. */
  close(graceMs: number): Promise<void>
}

export interface HttpService extends Omit<ListenerOptions, 'onHttp1' | 'onHttp2'> {
  readonly http1?: Http1Options
  readonly onRequest: RequestListener
}

/** A port that serves HTTP/1.1 and nothing else. */
export async function listenHttp(
  at: ListenAt,
  { http1 = {}, onRequest, ...options }: HttpService,
): Promise<HttpListener> {
  const http = new Http1(http1, onRequest)
  const listener = new Listener(at, { ...options, onHttp1: (socket) => http.take(socket) })
  return {
    port: await listener.open(at),
    cut: () => listener.cut(),
    unref: () => listener.unref(),
    close: async (graceMs) => {
      http.drain()
      listener.stop()
      const timer = graceMs > 0 ? options.clock.after(graceMs, () => listener.cut()) : undefined
      timer?.hold?.()
      if (timer === undefined) listener.cut()
      await listener.empty()
      timer?.cancel()
    },
  }
}
