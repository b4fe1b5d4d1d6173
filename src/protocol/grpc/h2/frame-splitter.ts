// `FrameSplitter` splits the bytes received from a peer into HTTP/2 frames. On a server it first
// checks the client's connection preface. A frame that arrives within one chunk is passed on as a
// range of that chunk, without copying, and other frames are reassembled. A server may keep views
// of payloads. On a client a payload is valid only until `onFrame()` returns, because the socket
// reuses its read buffer.
import { frameHeaderBytes, frameSizeError, maxFramePayloadBytes, protocolError } from './frames.js'

/** The client connection preface (RFC 9113 §3.4). */
export const connectionPreface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')

export interface FrameHeader {
  readonly type: number
  readonly flags: number
  readonly streamId: number
}

/**
 * Receives a frame whose payload is `bytes` from `start` to `end`. Returns false to stop parsing.
 */
type OnFrame = (header: FrameHeader, bytes: Buffer, start: number, end: number) => boolean

interface FrameSplitterOptions {
  /** Whether the input starts with the client connection preface. */
  readonly expectsPreface: boolean
  readonly onFrame: OnFrame
  /**
   * Whether payloads are used only during `onFrame()`, so that one reassembly buffer can be reused.
   */
  readonly reusesBuffer?: boolean
}

export class FrameSplitter {
  readonly #onFrame: OnFrame
  /** The number of preface bytes that have been matched. */
  #prefaceBytesRead: number
  readonly #header = Buffer.allocUnsafe(frameHeaderBytes)
  #headerFilledBytes = 0
  /** The payload that is being reassembled. */
  #payload: Buffer | undefined
  #payloadFilledBytes = 0
  readonly #reusesBuffer: boolean
  /** The reassembly buffer for all payloads, if `reusesBuffer` is set. */
  #sharedPayload: Buffer | undefined

  constructor({ expectsPreface, onFrame, reusesBuffer = false }: FrameSplitterOptions) {
    this.#onFrame = onFrame
    this.#reusesBuffer = reusesBuffer
    this.#prefaceBytesRead = expectsPreface ? 0 : connectionPreface.length
  }

  push(chunk: Buffer): void {
    let offset = this.#prefaceBytesRead < connectionPreface.length ? this.#readPreface(chunk) : 0
    while (offset < chunk.length) {
      if (this.#payload !== undefined) {
        offset += this.#fillPayload(this.#payload, chunk, offset)
        if (this.#payloadFilledBytes < this.#payload.length) return
        const payload = this.#payload
        this.#payload = undefined
        this.#headerFilledBytes = 0
        if (!this.#onFrame(readFrameHeader(this.#header, 0), payload, 0, payload.length)) return
        continue
      }
      if (this.#headerFilledBytes === 0 && chunk.length - offset >= frameHeaderBytes) {
        const start = offset + frameHeaderBytes
        const end = start + readPayloadLength(chunk, offset)
        if (end <= chunk.length) {
          if (!this.#onFrame(readFrameHeader(chunk, offset), chunk, start, end)) return
          offset = end
          continue
        }
      }
      offset += this.#fillHeader(chunk, offset)
      if (this.#headerFilledBytes < frameHeaderBytes) return
      const length = readPayloadLength(this.#header, 0)
      if (length === 0) {
        this.#headerFilledBytes = 0
        if (!this.#onFrame(readFrameHeader(this.#header, 0), this.#header, 0, 0)) return
      } else {
        this.#payload = this.#reusesBuffer
          ? this.#sharedPayloadView(length)
          : Buffer.allocUnsafe(length)
        this.#payloadFilledBytes = 0
      }
    }
  }

  #readPreface(chunk: Buffer): number {
    const end = Math.min(chunk.length, connectionPreface.length - this.#prefaceBytesRead)
    if (
      connectionPreface.compare(
        chunk,
        0,
        end,
        this.#prefaceBytesRead,
        this.#prefaceBytesRead + end,
      ) !== 0
    ) {
      throw protocolError('invalid HTTP/2 connection preface')
    }
    this.#prefaceBytesRead += end
    return end
  }

  #sharedPayloadView(length: number): Buffer {
    this.#sharedPayload ??= Buffer.allocUnsafeSlow(maxFramePayloadBytes)
    return this.#sharedPayload.subarray(0, length)
  }

  #fillHeader(chunk: Buffer, offset: number): number {
    const copiedBytes = chunk.copy(
      this.#header,
      this.#headerFilledBytes,
      offset,
      offset + frameHeaderBytes - this.#headerFilledBytes,
    )
    this.#headerFilledBytes += copiedBytes
    return copiedBytes
  }

  #fillPayload(payload: Buffer, chunk: Buffer, offset: number): number {
    const copiedBytes = chunk.copy(payload, this.#payloadFilledBytes, offset)
    this.#payloadFilledBytes += copiedBytes
    return copiedBytes
  }
}

function readPayloadLength(bytes: Buffer, offset: number): number {
  const length = readUint32(bytes, offset) >>> 8
  if (length > maxFramePayloadBytes) throw frameSizeError('a frame', length)
  return length
}

const readFrameHeader = (bytes: Buffer, offset: number): FrameHeader => ({
  type: bytes[offset + 3] as number,
  flags: bytes[offset + 4] as number,
  streamId: readUint32(bytes, offset + 5) & 0x7fff_ffff,
})

/**
 * Reads a big-endian 32-bit integer. It replaces `Buffer.readUInt32BE()`, whose first call takes
 * longer than all the parsing that a short CLI command such as `tsctl get` does.
 */
export const readUint32 = (bytes: Buffer, offset: number): number =>
  (((bytes[offset] as number) << 24) |
    ((bytes[offset + 1] as number) << 16) |
    ((bytes[offset + 2] as number) << 8) |
    (bytes[offset + 3] as number)) >>>
  0
