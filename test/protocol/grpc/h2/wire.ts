// `Wire` is an in-memory transport for one end of an HTTP/2 connection. A test feeds bytes to the
// connection and inspects the frames that it writes.

import type { Transport } from '../../../../src/protocol/grpc/h2/frame-dispatcher.js'
import { HpackDecoder } from '../../../../src/protocol/grpc/h2/hpack-decoder.js'
import type { SocketEndpoint } from '../../../../src/protocol/grpc/h2/socket.js'
import type { Stream } from '../../../../src/protocol/grpc/h2/stream.js'
import { type Frame, frameBytes, frameType } from '../../../support/network/raw-http2.js'

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
export const emptySettings = frameBytes(frameType.settings)
export const windowUpdate = 8

/** The HTTP/2 error codes of RFC 9113 §7. */
export const code = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const

export class Wire<Connection extends SocketEndpoint> implements Transport {
  readonly connection: Connection
  isEnded = false
  isDestroyed = false
  isPaused = false
  /** Simulates a peer that does not read: while this is true, written bytes stay pending. */
  isStuck = false
  pendingBytes = 0
  writes = 0
  #output: Buffer = Buffer.alloc(0)
  readonly #decoder = new HpackDecoder({ maxHeaderListBytes: 2 ** 20 })

  constructor(make: (transport: Transport) => Connection) {
    this.connection = make(this)
  }

  /** Feeds `frames` to the connection and returns the frames that it writes in response. */
  async exchange(...frames: readonly Buffer[]): Promise<Frame[]> {
    this.connection.receive(Buffer.concat(frames))
    return this.takeFrames()
  }

  /** Returns the frames that were written since the last call, skipping a client preface. */
  async takeFrames(): Promise<Frame[]> {
    await new Promise((resolve) => setImmediate(resolve))
    if (this.#output.subarray(0, preface.length).equals(preface)) {
      this.#output = this.#output.subarray(preface.length)
    }
    const frames: Frame[] = []
    while (this.#output.length >= 9) {
      const end = 9 + this.#output.readUIntBE(0, 3)
      const [type = 0, flags = 0] = this.#output.subarray(3, 5)
      const stream = this.#output.readUInt32BE(5)
      frames.push({ type, flags, stream, payload: this.#output.subarray(9, end) })
      this.#output = this.#output.subarray(end)
    }
    return frames
  }

  /**
   * Decodes the headers of a frame. Every HEADERS frame must be decoded in order, because they
   * share one HPACK table.
   */
  headers({ payload }: Frame): Record<string, string> {
    return { ...this.#decoder.decode(payload, 0, payload.length).headers }
  }

  write(chunks: readonly Buffer[]): void {
    this.writes++
    const bytes = Buffer.concat(chunks)
    this.#output = Buffer.concat([this.#output, bytes])
    if (this.isStuck) this.pendingBytes += bytes.length
    else if (bytes.length > 16_384) setImmediate(() => this.connection.onTransportDrain())
  }

  /** Simulates that the peer has read all pending bytes. */
  drain(): void {
    this.isStuck = false
    this.pendingBytes = 0
    this.connection.onTransportDrain()
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
  }

  end(): void {
    this.isEnded = true
  }

  destroy(): void {
    this.isDestroyed = true
  }
}

export const data = (stream: number, payload: Buffer | string, flags = 0): Buffer =>
  frameBytes(frameType.data, { stream, flags, payload: Buffer.from(payload) })

/** Builds a frame whose payload is one 32-bit integer, such as RST_STREAM or WINDOW_UPDATE. */
export function uint32Frame(type: number, stream: number, value: number): Buffer {
  const payload = Buffer.alloc(4)
  payload.writeUInt32BE(value)
  return frameBytes(type, { stream, payload })
}

export function setting(id: number, value: number): Buffer {
  const payload = Buffer.alloc(6)
  payload.writeUInt16BE(id)
  payload.writeUInt32BE(value, 2)
  return frameBytes(frameType.settings, { payload })
}

/** Attaches listeners to `stream` and returns an object that records its data and events. */
export function recordStream(stream: Stream) {
  const seen = { text: '', isEnded: false, isClosed: false, isSent: false, drains: 0 }
  stream.reader = {
    onData: (chunk) => {
      seen.text += chunk.toString()
    },
    onEnd: () => {
      seen.isEnded = true
    },
    onDrain: () => {
      seen.drains++
    },
  }
  stream.owner = {
    onClose: () => {
      seen.isClosed = true
    },
    onSent: () => {
      seen.isSent = true
    },
  }
  return seen
}
