// frame-writer.ts: puts frames one behind the other, for one write to the socket. Small ones are
// copied together; a large payload is kept as it is, so that nobody may change it afterwards.
import { frameHeaderBytes } from './frames.js'

/** What a connection with little to say keeps for its frames; doubled as need be. */
const initialBufferBytes = 1024

/** Of these a buffer with nothing in it is given up. */
const maxRetainedBytes = 16 * 1024

/** Payloads from this on are not copied. */
const minZeroCopyBytes = 4096

export class FrameWriter {
  #buffer = Buffer.allocUnsafeSlow(initialBufferBytes)
  #filledBytes = 0
  /** What stands before the buffer. */
  #chunks: Buffer[] = []
  #chunkBytes = 0

  get size(): number {
    return this.#chunkBytes + this.#filledBytes
  }

  writeFrame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.writeHeader(type, flags, streamId, payload.length)
    this.writeBytes(payload)
  }

  /** What follows with put() has `length` bytes in all. */
  writeHeader(type: number, flags: number, streamId: number, length: number): void {
    this.#reserve(frameHeaderBytes)
    const buffer = this.#buffer
    let offset = this.#filledBytes
    buffer[offset++] = length >>> 16
    buffer[offset++] = length >>> 8
    buffer[offset++] = length
    buffer[offset++] = type
    buffer[offset++] = flags
    this.#filledBytes = offset
    this.#putUint32(streamId)
  }

  writeBytes(bytes: Uint8Array): void {
    const { length } = bytes
    if (length >= minZeroCopyBytes) {
      this.#finishChunk()
      this.#chunks.push(Buffer.from(bytes.buffer, bytes.byteOffset, length))
      this.#chunkBytes += length
      return
    }
    this.#reserve(length)
    if (length < 32) {
      // A call of set() costs more than this.
      const buffer = this.#buffer
      let offset = this.#filledBytes
      for (let i = 0; i < length; i++) buffer[offset++] = bytes[i] as number
    } else this.#buffer.set(bytes, this.#filledBytes)
    this.#filledBytes += length
  }

  /** The head of a message of gRPC: not compressed, and its length. */
  writeMessagePrefix(length: number): void {
    this.#reserve(5)
    this.#buffer[this.#filledBytes++] = 0
    this.#putUint32(length)
  }

  writeUint32(value: number): void {
    this.#reserve(4)
    this.#putUint32(value)
  }

  /** Byte by byte: the first call of writeUInt32BE() takes a tenth of a millisecond. */
  #putUint32(value: number): void {
    const buffer = this.#buffer
    let offset = this.#filledBytes
    buffer[offset++] = value >>> 24
    buffer[offset++] = value >>> 16
    buffer[offset++] = value >>> 8
    buffer[offset++] = value
    this.#filledBytes = offset
  }

  /** All of it, as few pieces. */
  take(): Buffer[] {
    this.#finishChunk()
    const chunks = this.#chunks
    this.#chunks = []
    this.#chunkBytes = 0
    if (this.#buffer.length > maxRetainedBytes)
      this.#buffer = Buffer.allocUnsafeSlow(initialBufferBytes)
    return chunks
  }

  #finishChunk(): void {
    if (this.#filledBytes === 0) return
    // Copied: the socket may keep it for a while, and the buffer is used again.
    this.#chunks.push(Buffer.from(this.#buffer.subarray(0, this.#filledBytes)))
    this.#chunkBytes += this.#filledBytes
    this.#filledBytes = 0
  }

  #reserve(bytes: number): void {
    const requiredBytes = this.#filledBytes + bytes
    if (requiredBytes <= this.#buffer.length) return
    const grownBuffer = Buffer.allocUnsafeSlow(Math.max(requiredBytes, 2 * this.#buffer.length))
    this.#buffer.copy(grownBuffer, 0, 0, this.#filledBytes)
    this.#buffer = grownBuffer
  }
}
