// This module writes and parses the length-prefixed messages in the byte stream of a gRPC call.
// Each message has a five-byte prefix:
//
//     offset   0                 1                    5
//     field    | compressed flag | length, big endian | message ... |
//
// HTTP/2 may split the stream anywhere, so `MessageReader` buffers partial messages. On a server, a
// message that arrives within one chunk is passed on as a view of that chunk. A client must copy
// it, because its socket reuses the read buffer.
import { allocateWithMargins } from './message-margins.js'
import { RpcError, Status } from './status.js'

export const messagePrefixBytes = 5

/**
 * A server's buffer for an incomplete message is at most this many times as large as the part that
 * has arrived. The first full frame therefore gets a message of up to 128 kB its final buffer.
 */
const bodyGrowthFactor = 8

/** Consecutive messages in wire format, each with its prefix. */
export interface FramedMessages {
  readonly bytes: Buffer
  readonly count: number
}

/** Writes the prefix of an uncompressed message of `size` bytes. */
export function writeMessagePrefix(target: Buffer, offset: number, size: number): void {
  target[offset] = 0
  target[offset + 1] = size >>> 24
  target[offset + 2] = size >>> 16
  target[offset + 3] = size >>> 8
  target[offset + 4] = size
}

/**
 * Returns a view of the message if `chunk` holds exactly one complete, uncompressed message of at
 * most `maxBytes`. Otherwise returns undefined.
 */
export function parseSingleMessage(chunk: Buffer, maxBytes: number): Buffer | undefined {
  const size = chunk.length - messagePrefixBytes
  if (size < 0 || size > maxBytes || chunk[0] !== 0) return undefined
  return chunk.readUInt32BE(1) === size ? chunk.subarray(messagePrefixBytes) : undefined
}

/** Returns a view of each message, without its prefix. */
export function splitMessages({ bytes, count }: FramedMessages): Buffer[] {
  let offset = 0
  return Array.from({ length: count }, () => {
    const start = offset + messagePrefixBytes
    offset = start + bytes.readUInt32BE(offset + 1)
    return bytes.subarray(start, offset)
  })
}

/** Returns the message with its five-byte prefix. */
export function frameMessage(message: Uint8Array): Buffer {
  return frameMessages([message])
}

/** Frames several messages into one buffer, so that they need only one write. */
export function frameMessages(messages: readonly Uint8Array[]): Buffer {
  let size = 0
  for (const { length } of messages) size += messagePrefixBytes + length
  const framed = Buffer.allocUnsafe(size)
  let offset = 0
  for (const message of messages) {
    writeMessagePrefix(framed, offset, message.length)
    framed.set(message, offset + messagePrefixBytes)
    offset += messagePrefixBytes + message.length
  }
  return framed
}

interface MessageReaderOptions {
  readonly maxBytes: number
  /** The peer's grpc-encoding header, if it sent one. */
  readonly encoding?: string | undefined
  /**
   * Selects how messages are buffered, and the status for an unsupported encoding: Unimplemented on
   * a server, and Internal on a client, which never requests compression.
   */
  readonly side: 'client' | 'server'
  /** Whether the consumer of the messages can decompress `encoding`. */
  readonly acceptsCompressed?: boolean
  /**
   * On a client, the buffers of messages that are no longer needed. They are reused for later
   * messages.
   */
  readonly spare?: Buffer[] | undefined
}

/**
 * Receives one message. If `isCompressed` is true, only its compressed size has been checked
 * against `maxBytes`.
 */
type OnMessage = (message: Buffer, isCompressed: boolean) => void

/**
 * Reassembles messages from the chunks of a stream. It must not be used again after it has returned
 * an error.
 */
export class MessageReader {
  readonly #options: MessageReaderOptions
  readonly #onMessage: OnMessage
  /** The buffer for a prefix that is split across chunks, which is rare. */
  #prefix: Buffer | undefined
  #prefixFilledBytes = 0
  #body: Buffer | undefined // The message being assembled, once its prefix is complete.
  #bodyFilledBytes = 0
  /**
   * The length of the current message. Invariant: #bodyFilledBytes <= #body.length <= #bodyBytes.
   */
  #bodyBytes = 0
  #isCompressed = false

  constructor(options: MessageReaderOptions, onMessage: OnMessage) {
    this.#options = options
    this.#onMessage = onMessage
  }

  /** Whether no message is partially read. The stream may end only when this is true. */
  get isAtMessageBoundary(): boolean {
    return this.#prefixFilledBytes === 0
  }

  /**
   * Parses a chunk and emits the messages that it completes. Returns the error that ends the call
   * if the data is invalid.
   */
  push(chunk: Buffer): RpcError | undefined {
    const isClient = this.#options.side === 'client'
    let offset = 0
    while (offset < chunk.length) {
      if (this.#body !== undefined) {
        offset += this.#fillBody(this.#body, chunk, offset)
        continue
      }
      const hasWholePrefix =
        this.#prefixFilledBytes === 0 && chunk.length - offset >= messagePrefixBytes
      const prefix = hasWholePrefix ? chunk : this.#prefixBuffer()
      const prefixOffset = hasWholePrefix ? offset : 0
      offset += hasWholePrefix ? messagePrefixBytes : this.#fillPrefix(prefix, chunk, offset)
      if (!hasWholePrefix && this.#prefixFilledBytes < messagePrefixBytes) return undefined
      const compressedFlag = prefix[prefixOffset] ?? 0
      const length = prefix.readUInt32BE(prefixOffset + 1)
      const error = this.#validatePrefix(compressedFlag, length)
      if (error !== undefined) return error
      if (chunk.length - offset >= length) {
        this.#prefixFilledBytes = 0
        const message = chunk.subarray(offset, offset + length)
        this.#onMessage(isClient ? this.#copyMessage(message) : message, compressedFlag === 1)
        offset += length
      } else {
        this.#prefixFilledBytes = messagePrefixBytes
        this.#isCompressed = compressedFlag === 1
        this.#bodyFilledBytes = 0
        this.#bodyBytes = length
        // A server starts with a small buffer and grows it as data arrives, instead of trusting the
        // declared length. Otherwise ten thousand calls that each declare two megabytes and send
        // nothing would use 20 GB.
        try {
          this.#body = isClient
            ? (this.#takeSpareBuffer(length) ?? Buffer.allocUnsafeSlow(length))
            : allocateWithMargins(Math.min(length, bodyGrowthFactor * (chunk.length - offset)))
        } catch (cause) {
          // If `maxBytes` is in the gigabytes, a peer can declare more than can be allocated.
          const details = `no memory for a message of ${length} bytes`
          return new RpcError(Status.resourceExhausted, details, { cause })
        }
      }
    }
    return undefined
  }

  #copyMessage(message: Buffer): Buffer {
    const spare = this.#takeSpareBuffer(message.length)
    spare?.set(message)
    return spare ?? Buffer.from(message)
  }

  /**
   * Returns a spare buffer of exactly `size` bytes, if there is one. A buffer of another size is
   * discarded, because most messages of a large response have the same size.
   */
  #takeSpareBuffer(size: number): Buffer | undefined {
    const spare = this.#options.spare?.pop()
    return spare?.length === size ? spare : undefined
  }

  #prefixBuffer(): Buffer {
    this.#prefix ??= Buffer.alloc(messagePrefixBytes)
    return this.#prefix
  }

  #fillPrefix(prefix: Buffer, chunk: Buffer, offset: number): number {
    const copiedBytes = chunk.copy(
      prefix,
      this.#prefixFilledBytes,
      offset,
      offset + messagePrefixBytes - this.#prefixFilledBytes,
    )
    this.#prefixFilledBytes += copiedBytes
    return copiedBytes
  }

  #fillBody(buffer: Buffer, chunk: Buffer, offset: number): number {
    const end = Math.min(this.#bodyBytes, this.#bodyFilledBytes + chunk.length - offset)
    const body = end <= buffer.length ? buffer : this.#growBody(buffer, end)
    const copiedBytes = chunk.copy(
      body,
      this.#bodyFilledBytes,
      offset,
      offset + end - this.#bodyFilledBytes,
    )
    this.#bodyFilledBytes += copiedBytes
    if (this.#bodyFilledBytes === this.#bodyBytes) {
      this.#body = undefined
      this.#prefixFilledBytes = 0
      this.#onMessage(body, this.#isCompressed)
    }
    return copiedBytes
  }

  /** Replaces the message buffer by one with capacity for at least `minBytes`. */
  #growBody(buffer: Buffer, minBytes: number): Buffer {
    const size = Math.min(this.#bodyBytes, bodyGrowthFactor * minBytes)
    const body = allocateWithMargins(size)
    buffer.copy(body, 0, 0, this.#bodyFilledBytes)
    this.#body = body
    return body
  }

  #validatePrefix(compressedFlag: number, length: number): RpcError | undefined {
    const { maxBytes, encoding, side, acceptsCompressed } = this.#options
    if (compressedFlag > 1) {
      return new RpcError(
        Status.internal,
        `grpc: received unexpected payload format ${compressedFlag}`,
      )
    }
    if (compressedFlag === 1 && (encoding === undefined || encoding === 'identity')) {
      const details = 'grpc: compressed flag set with identity or empty encoding'
      return new RpcError(Status.internal, details)
    }
    if (compressedFlag === 1 && acceptsCompressed !== true) {
      const code = side === 'server' ? Status.unimplemented : Status.internal
      const details = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`
      return new RpcError(code, details)
    }
    return length > maxBytes ? tooLargeError('received message', length, maxBytes) : undefined
  }
}

/** Returns an error if the message is too large to send, and otherwise undefined. */
export function checkSendSize(message: Uint8Array, maxBytes: number): RpcError | undefined {
  return message.length <= maxBytes ? undefined : sendSizeError(message.length, maxBytes)
}

export const sendSizeError = (bytes: number, maxBytes: number): RpcError =>
  tooLargeError('trying to send message', bytes, maxBytes)

function tooLargeError(subject: string, bytes: number, maxBytes: number): RpcError {
  // Both texts are from grpc-go, where only the one for receiving starts with "grpc: ". A message
  // that was too large to send never reached the server, so that error is marked as unprocessed.
  const prefix = subject.startsWith('received') ? 'grpc: ' : ''
  const details = `${prefix}${subject} larger than max (${bytes} vs. ${maxBytes})`
  const options = prefix === '' ? ({ unprocessed: true, origin: 'request' } as const) : {}
  return new RpcError(Status.resourceExhausted, details, options)
}
