// This module manages one WebSocket connection from handshake to close. The `ws` package implements
// the protocol, and this module adds backpressure. Incoming messages pass through a small queue,
// and reading from the socket pauses when the consumer falls behind or the client does not read the
// pongs for its pings.
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'
import type { Clock, Timer } from '../../platform/time/clock.js'
import { MessageQueue } from '../../protocol/grpc/message-queue.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

/** The time that a client gets to close its end after the server has started closing. */
const closeGraceMs = 5_000

export const isWebSocketUpgrade = ({ headers }: IncomingMessage): boolean =>
  hasToken(headers.upgrade, 'websocket') && hasToken(headers.connection, 'upgrade')

const hasToken = (list: string | undefined, token: string): boolean =>
  (list ?? '').split(',').some((item) => item.trim().toLowerCase() === token)

/**
 * Returns the raw HTTP response with which etcd rejects an invalid handshake, or undefined if the
 * handshake is valid.
 */
export function handshakeRejection(
  { method, headers }: Pick<IncomingMessage, 'method' | 'headers'>,
  extraHeaders: Readonly<Record<string, string>>,
): string | undefined {
  if (method !== 'GET') return formatRejection(405, 'Method Not Allowed', extraHeaders)
  // The key is 16 bytes in base64.
  const isValidKey = /^[A-Za-z0-9+/]{22}==$/.test(headers['sec-websocket-key'] ?? '')
  const isValid = headers['sec-websocket-version'] === '13' && isValidKey
  return isValid ? undefined : formatRejection(400, 'Bad Request', extraHeaders)
}

function formatRejection(
  status: number,
  reason: string,
  headers: Readonly<Record<string, string>>,
) {
  const lines = [
    `HTTP/1.1 ${status} ${reason}`,
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
    'Content-Type: text/plain; charset=utf-8',
    'Sec-Websocket-Version: 13',
    'X-Content-Type-Options: nosniff',
    `Content-Length: ${reason.length + 1}`,
    'Connection: close',
  ]
  return `${lines.join('\r\n')}\r\n\r\n${reason}\n`
}

interface WebSocketOptions {
  clock: Clock
  messageBytesMax: number
  /** The subprotocol selected from those that the client offered. */
  protocol: string | undefined
  /** Called when the connection fails because of a client or network error. */
  onFailure(error: Error): void
}

/**
 * Sends the response to an invalid handshake and closes the socket. Node's HTTP server no longer
 * manages this socket, so this function takes over two of its jobs: it handles socket errors, which
 * would otherwise crash the process, and it disconnects a client that stays connected.
 */
export function rejectHandshake(
  socket: Duplex,
  response: string,
  { clock, onFailure }: Pick<WebSocketOptions, 'clock' | 'onFailure'>,
): void {
  socket.on('error', onFailure)
  const timer = clock.after(closeGraceMs, () => socket.destroy())
  socket.once('close', () => timer.cancel())
  socket.end(response)
  socket.resume() // Discard anything else that the client sends.
}

/**
 * Completes a valid handshake. `head` holds the bytes that were received after the request headers.
 */
export async function acceptHandshake(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  options: WebSocketOptions,
): Promise<WebSocketConnection> {
  // Add the listener before the first await, because an unhandled socket error crashes the process.
  socket.on('error', options.onFailure)
  const { WebSocketServer } = await import('ws')
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: options.messageBytesMax,
    handleProtocols: () => options.protocol ?? false,
  })
  return new Promise((resolve) => {
    server.handleUpgrade(request, socket, head, (webSocket) => {
      resolve(new WebSocketConnection(webSocket, options))
    })
  })
}

export class WebSocketConnection {
  /**
   * The messages that the client sends until it closes the connection. Only one consumer may read
   * them.
   */
  readonly messages: MessageQueue
  readonly #webSocket: WebSocket
  readonly #clock: Clock
  readonly #abort = new AbortController()
  #isReaderFull = false
  #isClosing = false
  /**
   * The number of pongs not yet written. Reading pauses while there are any, so that they cannot
   * accumulate.
   */
  #pendingPongs = 0
  #closeTimer: Timer | undefined

  constructor(webSocket: WebSocket, { clock, onFailure }: WebSocketOptions) {
    this.#webSocket = webSocket
    this.#clock = clock
    this.messages = new MessageQueue({
      pause: () => this.#updateFlowControl({ isReaderFull: true }),
      resume: () => this.#updateFlowControl({ isReaderFull: false }),
      onReturn: () => this.#updateFlowControl({ isReaderFull: false }),
    })
    webSocket.binaryType = 'nodebuffer'
    webSocket.on('message', (data: Buffer) => this.messages.push(data))
    webSocket.on('ping', (data) => this.#sendPong(data))
    webSocket.on('error', (error) => {
      onFailure(error)
      this.#startCloseTimer()
    })
    webSocket.once('close', () => {
      this.#closeTimer?.cancel()
      this.#markClosed()
    })
  }

  /** Aborts when the connection is lost or `close` is called. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /**
   * Sends a text message and resolves when it has been written. It does nothing after the
   * connection has closed.
   */
  send(text: Buffer | string): Promise<void> {
    // A write error means that the connection has ended, which `signal` reports.
    return new Promise((resolve) => this.#webSocket.send(text, { binary: false }, () => resolve()))
  }

  /**
   * Starts the closing handshake. The connection ends when the client responds, or after
   * `closeGraceMs`.
   */
  close(code: number, reason = ''): void {
    if (this.#isClosing) return
    this.#isClosing = true
    this.#webSocket.close(code, reason)
    this.#startCloseTimer()
    this.#markClosed()
    this.#updateFlowControl({ isReaderFull: false })
  }

  #sendPong(data: Buffer): void {
    this.#pendingPongs++
    this.#updateFlowControl({})
    this.#webSocket.pong(data, false, () => {
      this.#pendingPongs--
      this.#updateFlowControl({})
    })
  }

  #startCloseTimer(): void {
    this.#closeTimer ??= this.#clock.after(closeGraceMs, () => this.#webSocket.terminate())
  }

  #updateFlowControl({ isReaderFull = this.#isReaderFull }: { isReaderFull?: boolean }): void {
    this.#isReaderFull = isReaderFull
    const mayRead = this.#isClosing || !(isReaderFull || this.#pendingPongs > 0)
    if (mayRead) this.#webSocket.resume()
    else this.#webSocket.pause()
  }

  #markClosed(): void {
    this.messages.end()
    this.#abort.abort(new RpcError(Status.canceled, 'context canceled'))
  }
}
