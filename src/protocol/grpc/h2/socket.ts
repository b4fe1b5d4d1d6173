// This module attaches an HTTP/2 endpoint (`ClientConnection` or `ServerConnection`) to a socket,
// which the endpoint then uses exclusively.
import type { ClientSocket } from '../client/client-socket.js'
import type { Transport } from './frame-dispatcher.js'

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
const { setImmediate } = globalThis

/** The socket events that a client or server endpoint handles. */
export interface SocketEndpoint {
  receive(chunk: Buffer): void
  onTransportDrain(): void
  onTransportClose(): void
}

/**
 * Creates an endpoint by calling `createEndpoint` with a transport for `socket`, and forwards the
 * socket's events to it.
 */
export function attachToSocket<Endpoint extends SocketEndpoint>(
  socket: ClientSocket,
  createEndpoint: (transport: Transport) => Endpoint,
): Endpoint {
  const onDrain = () => endpoint.onTransportDrain()
  const endpoint = createEndpoint(new SocketTransport(socket, onDrain))
  socket.on('data', (chunk: Buffer) => endpoint.receive(chunk))
  socket.on('drain', onDrain)
  socket.on('error', ignore) // The socket's owner reports errors; the endpoint only needs `close`.
  socket.on('close', () => endpoint.onTransportClose())
  socket.resume()
  return endpoint
}

class SocketTransport implements Transport {
  readonly #socket: ClientSocket
  readonly #onDrain: () => void

  constructor(socket: ClientSocket, onDrain: () => void) {
    this.#socket = socket
    this.#onDrain = onDrain
  }

  get pendingBytes(): number {
    return this.#socket.writableLength
  }

  write(chunks: readonly Buffer[]): void {
    const socket = this.#socket
    let writtenBytes = 0
    // Corking combines the chunks into one writev call or one TLS record.
    if (chunks.length > 1) socket.cork()
    for (const chunk of chunks) {
      socket.write(chunk)
      writtenBytes += chunk.length
    }
    if (chunks.length > 1) socket.uncork()
    // Node emits no `drain` event if the kernel accepts a large write immediately, so signal it
    // here. Defer that, so that a peer that reads as fast as we write does not starve other
    // connections.
    const needsDrainEvent =
      writtenBytes >= socket.writableHighWaterMark && socket.writableLength === 0
    if (needsDrainEvent) setImmediate(this.#onDrain)
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }
}

function ignore(): void {}
