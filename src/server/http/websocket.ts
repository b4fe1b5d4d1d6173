// websocket.ts: one WebSocket, from the handshake to the end of its connection. The package ws
// knows the protocol; here is how fast it may go. Messages come through a queue that holds little:
// whoever does not take them slows the client down, and so does a client that does not read its
// answers.
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'
import type { Clock, Timer } from '../../platform/clock.js'
import { MessageQueue } from '../../protocol/grpc/message-queue.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

/** How long a client may take to leave after our goodbye. */
const closeGraceMs = 5_000

export const isWebSocketUpgrade = ({ headers }: IncomingMessage): boolean =>
  hasToken(headers.upgrade, 'websocket') && hasToken(headers.connection, 'upgrade')

const hasToken = (list: string | undefined, token: string): boolean =>
  (list ?? '').split(',').some((item) => item.trim().toLowerCase() === token)

/** What a client hears whose handshake is not one, as from etcd; undefined for a good one. */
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
  /** The one chosen of those that the client offers. */
  protocol: string | undefined
  /** Why it ended, when that was the client's mistake or the network's. */
  onFailure(error: Error): void
}

/**
 * Ends a connection with the answer to a bad handshake. Node has let go of it, so nobody else hears
 * its errors, which would end the process, or sees that its client stays.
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
  socket.resume() // what the client still sends is dropped
}

/** Answers a good handshake. `head` is what came behind it. */
export async function acceptHandshake(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  options: WebSocketOptions,
): Promise<WebSocketConnection> {
  // Before anything is waited for: an error that nobody hears ends the process.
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
  /** What the client sends, until it closes. One reader only. */
  readonly messages: MessageQueue
  readonly #webSocket: WebSocket
  readonly #clock: Clock
  readonly #abort = new AbortController()
  #isReaderFull = false
  #isClosing = false
  /** Answers to pings that wait until the client reads: they must not pile up. */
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

  /** Aborted once the client cannot be reached, or was told goodbye. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** Resolves when there is room for more. After the end it does nothing. */
  send(text: string): Promise<void> {
    // An error is that of the connection, whose end is told by the signal.
    return new Promise((resolve) => this.#webSocket.send(text, () => resolve()))
  }

  /** Says goodbye; the connection ends when the client has answered, or has had time to. */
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
