// `FrameWriter` collects outgoing HTTP/2 frames for a single socket write. Small payloads are
// copied into one buffer. A large payload is kept by reference, so the caller must not modify it
// afterward.
import { frameHeaderBytes } from './frames.js'

/**
 * The initial size of the buffer, which is enough for a connection with little traffic. It doubles
 * as needed.
 */
const initialBufferBytes = 1024

/** A buffer that has grown beyond this size is released when it is emptied. */
const maxRetainedBytes = 16 * 1024

/** Payloads of at least this size are not copied. */
export const minZeroCopyBytes = 4096

export class FrameWriter {
  #buffer = Buffer.allocUnsafeSlow(initialBufferBytes)
  #filledBytes = 0
  /** The completed chunks, which precede the contents of `#buffer`. */
  #chunks: Buffer[] = []
  #chunkBytes = 0

  get size(): number {
    return this.#chunkBytes + this.#filledBytes
  }

  writeFrame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.writeHeader(type, flags, streamId, payload.length)
    this.writeBytes(payload)
  }

  /** Writes a frame header. The caller must then write exactly `length` bytes of payload. */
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
      // For so few bytes, a loop is faster than `set()`.
      const buffer = this.#buffer
      let offset = this.#filledBytes
      for (let i = 0; i < length; i++) buffer[offset++] = bytes[i] as number
    } else this.#buffer.set(bytes, this.#filledBytes)
    this.#filledBytes += length
  }

  /** Writes the prefix of an uncompressed gRPC message of `length` bytes. */
  writeMessagePrefix(length: number): void {
    this.#reserve(5)
    this.#buffer[this.#filledBytes++] = 0
    this.#putUint32(length)
  }

  writeUint32(value: number): void {
    this.#reserve(4)
    this.#putUint32(value)
  }

  /**
   * Writes byte by byte, because the first call of `writeUInt32BE()` takes a tenth of a
   * millisecond.
   */
  #putUint32(value: number): void {
    const buffer = this.#buffer
    let offset = this.#filledBytes
    buffer[offset++] = value >>> 24
    buffer[offset++] = value >>> 16
    buffer[offset++] = value >>> 8
    buffer[offset++] = value
    this.#filledBytes = offset
  }

  /** Removes and returns everything that has been written, in as few chunks as possible. */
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
    // Copy the data, because the socket may hold on to it while the buffer is being reused.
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
