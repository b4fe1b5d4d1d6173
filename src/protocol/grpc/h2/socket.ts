// socket.ts: puts an end of an HTTP/2 connection on a socket, which it then has to itself.
import type { ClientSocket } from '../client/dial.js'
import type { Transport } from './frame-dispatcher.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

/** Either end of a connection. */
export interface SocketEndpoint {
  receive(chunk: Buffer): void
  onTransportDrain(): void
  onTransportClose(): void
}

/** `make` gets the way out. */
export function attachToSocket<Endpoint extends SocketEndpoint>(
  socket: ClientSocket,
  createEndpoint: (transport: Transport) => Endpoint,
): Endpoint {
  const onDrain = () => endpoint.onTransportDrain()
  const endpoint = createEndpoint(new SocketTransport(socket, onDrain))
  socket.on('data', (chunk: Buffer) => endpoint.receive(chunk))
  socket.on('drain', onDrain)
  socket.on('error', ignore) // whoever has the socket says so; the end is told by close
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
    // Together: a writev, or one record of TLS.
    if (chunks.length > 1) socket.cork()
    for (const chunk of chunks) {
      socket.write(chunk)
      writtenBytes += chunk.length
    }
    if (chunks.length > 1) socket.uncork()
    // What the kernel takes at once is gone without an event, however much it was. Not in this
    // turn, so that a client which reads as fast as we write leaves some turns to others.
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
