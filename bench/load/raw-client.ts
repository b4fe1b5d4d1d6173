// `RawClient` is a minimal HTTP/2 client that calls one gRPC method repeatedly. A load generator
// must use less CPU than the server under test, and a full client uses as much. To save CPU, this
// client sends headers as HPACK table indexes from the second call on, does not decode responses,
// and combines all frames triggered by one input chunk into one write.
//
// It is only for benchmarks: a request must fit in one frame, and any rejection is fatal.
import net from 'node:net'
import tls from 'node:tls'
import { SortedIdMap } from '../../src/protocol/grpc/sorted-id-map.js'

const frameType = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goaway: 7, window: 8 }
const flag = { endStream: 1, ack: 1, endHeaders: 4 }
const frameHeaderBytes = 9
const messageHeaderBytes = 5
/**
 * The size of the connection and stream receive windows, large enough that flow control never
 * blocks.
 */
const windowBytes = 2 ** 30
/**
 * The number of bytes that a connection may send before the server's first WINDOW_UPDATE (RFC 9113
 * 6.9.2).
 */
const initialWindowBytes = 65_535

/** Called when a call completes. `isOk` is false if the server rejected it. */
type CallCallback = (isOk: boolean) => void

interface PendingCall {
  hasMessage: boolean
  done: CallCallback
}

export class RawClient {
  readonly #socket: net.Socket
  readonly #firstHeaders: Buffer
  readonly #laterHeaders = Buffer.from([0x83, 0x86, 0xc1, 0xc0, 0xbf, 0xbe])
  readonly #calls = new SortedIdMap<PendingCall>()
  readonly #onClose: (error: Error) => void
  #nextStream = 1
  #sendWindow = initialWindowBytes
  #receivedBytes = 0
  #partialFrame: Buffer | undefined
  #pendingFrames: Buffer[] = []
  #isBatching = false

  /** `onClose` is called when the connection becomes unusable. */
  constructor(
    port: number,
    path: string,
    onClose: (error: Error) => void,
    secureContext?: tls.SecureContext,
  ) {
    this.#onClose = onClose
    this.#firstHeaders = encodeFirstHeaders(path, `127.0.0.1:${port}`)
    const address = { port, host: '127.0.0.1' }
    this.#socket =
      secureContext === undefined
        ? net.connect(address)
        : tls.connect({ ...address, secureContext, ALPNProtocols: ['h2'] })
    this.#socket.setNoDelay(true)
    this.#socket.on('data', (chunk: Buffer) => this.#read(chunk))
    this.#socket.on('error', (error) => onClose(error))
    this.#socket.on('close', () => onClose(new Error('the server closed the connection')))
    const settings = Buffer.from([0, 2, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0])
    settings.writeUInt32BE(windowBytes, 8)
    this.#send(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'))
    this.#send(encodeFrame({ type: frameType.settings, flags: 0, stream: 0 }, settings))
    this.#openWindow(windowBytes)
  }

  /** The number of calls in flight. */
  get size(): number {
    return this.#calls.size
  }

  call(message: Uint8Array, done: CallCallback): void {
    const stream = this.#nextStream
    this.#nextStream += 2
    this.#calls.add(stream, { hasMessage: false, done })
    const headers = stream === 1 ? this.#firstHeaders : this.#laterHeaders
    const size = messageHeaderBytes + message.length
    this.#sendWindow -= size
    if (this.#sendWindow < 0) this.#onClose(new Error('the flow control window is exhausted'))
    const frames = Buffer.alloc(2 * frameHeaderBytes + headers.length + size)
    const header = { type: frameType.headers, flags: flag.endHeaders, stream }
    const offset =
      writeFrameHeader(frames, 0, header, headers.length) + headers.copy(frames, frameHeaderBytes)
    const bodyOffset = writeFrameHeader(
      frames,
      offset,
      { type: frameType.data, flags: flag.endStream, stream },
      size,
    )
    frames.writeUInt32BE(message.length, bodyOffset + 1)
    frames.set(message, bodyOffset + messageHeaderBytes)
    this.#send(frames)
  }

  close(): void {
    this.#socket.removeAllListeners('close')
    this.#socket.destroy()
  }

  #read(chunk: Buffer): void {
    const input =
      this.#partialFrame === undefined ? chunk : Buffer.concat([this.#partialFrame, chunk])
    let offset = 0
    this.#isBatching = true
    while (input.length - offset >= frameHeaderBytes) {
      const end = offset + frameHeaderBytes + input.readUIntBE(offset, 3)
      if (end > input.length) break
      this.#handleFrame(input, offset, end)
      offset = end
    }
    this.#partialFrame = offset === input.length ? undefined : input.subarray(offset)
    this.#isBatching = false
    this.#flush()
  }

  #handleFrame(input: Buffer, offset: number, end: number): void {
    const type = input[offset + 3]
    const flags = input[offset + 4] ?? 0
    const stream = input.readUInt32BE(offset + 5)
    const body = input.subarray(offset + frameHeaderBytes, end)
    if (type === frameType.data || type === frameType.headers) {
      this.#handleResponseFrame(stream, type === frameType.data ? body.length : 0, flags)
    } else if (type === frameType.window && stream === 0) {
      this.#sendWindow += body.readUInt32BE()
    } else if (type === frameType.settings && (flags & flag.ack) === 0) {
      this.#send(encodeFrame({ type, flags: flag.ack, stream: 0 }, Buffer.alloc(0)))
    } else if (type === frameType.ping && (flags & flag.ack) === 0) {
      this.#send(encodeFrame({ type, flags: flag.ack, stream: 0 }, body))
    } else if (type === frameType.goaway) {
      this.#onClose(new Error('the server sent GOAWAY'))
    } else if (type === frameType.reset) {
      this.#completeCall(stream)
    }
  }

  #handleResponseFrame(stream: number, bodyBytes: number, flags: number): void {
    const call = this.#calls.get(stream)
    if (call !== undefined && bodyBytes >= messageHeaderBytes) call.hasMessage = true
    this.#receivedBytes += bodyBytes
    if (this.#receivedBytes > windowBytes / 2) this.#openWindow(this.#receivedBytes)
    if ((flags & flag.endStream) !== 0) this.#completeCall(stream)
  }

  /** Completes a call. A response without a message is an error status. */
  #completeCall(stream: number): void {
    const call = this.#calls.remove(stream)
    call?.done(call.hasMessage)
  }

  #openWindow(bytes: number): void {
    const increment = Buffer.alloc(4)
    increment.writeUInt32BE(bytes)
    this.#receivedBytes = 0
    this.#send(encodeFrame({ type: frameType.window, flags: 0, stream: 0 }, increment))
  }

  #send(frame: Buffer): void {
    if (this.#pendingFrames.length === 0 && !this.#isBatching) process.nextTick(() => this.#flush())
    this.#pendingFrames.push(frame)
  }

  #flush(): void {
    if (this.#pendingFrames.length === 0) return
    this.#socket.write(
      this.#pendingFrames.length === 1
        ? (this.#pendingFrames[0] as Buffer)
        : Buffer.concat(this.#pendingFrames),
    )
    this.#pendingFrames = []
  }
}

/**
 * Encodes the headers of the first call. `:method POST` and `:scheme http` come from the static
 * table, and four more headers are added to the dynamic table. The last one added gets index 62,
 * which `#laterHeaders` relies on.
 */
function encodeFirstHeaders(path: string, authority: string): Buffer {
  return Buffer.concat([
    Buffer.from([0x83, 0x86]),
    Buffer.from([0x40 | 4]),
    hpackString(path),
    Buffer.from([0x40 | 1]),
    hpackString(authority),
    Buffer.from([0x40 | 31]),
    hpackString('application/grpc'),
    Buffer.from([0x40]),
    hpackString('te'),
    hpackString('trailers'),
  ])
}

/** Encodes an HPACK string literal of up to 126 bytes, without Huffman coding. */
const hpackString = (text: string): Buffer =>
  Buffer.concat([Buffer.from([text.length]), Buffer.from(text)])

interface FrameHeader {
  type: number
  flags: number
  stream: number
}

function encodeFrame(header: FrameHeader, body: Uint8Array): Buffer {
  const frame = Buffer.alloc(frameHeaderBytes + body.length)
  frame.set(body, writeFrameHeader(frame, 0, header, body.length))
  return frame
}

function writeFrameHeader(
  target: Buffer,
  offset: number,
  header: FrameHeader,
  size: number,
): number {
  target.writeUIntBE(size, offset, 3)
  target[offset + 3] = header.type
  target[offset + 4] = header.flags
  target.writeUInt32BE(header.stream, offset + 5)
  return offset + frameHeaderBytes
}
