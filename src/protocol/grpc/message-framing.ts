// frame.ts: messages in the byte stream of a call. Each has a head of five bytes:
//
//     0            1                    5
//     | compressed | length, big endian | message ... |
//
// HTTP/2 cuts that stream anywhere, so the reader keeps what it has. On a server a message that
// arrived whole in one piece is handed on as a view of that piece, without a copy. The pieces of a
// client are soon written over.
import { RpcError, Status } from './status.js'

export const messagePrefixBytes = 5

/** What a server has ready for a message that it knows only the length of. */
const initialBodyBytes = 16 * 1024

/** Messages one behind the other, each with its head: as they go over the wire. */
export interface FramedMessages {
  readonly bytes: Buffer
  readonly count: number
}

/** Of a message that is not compressed. */
export function writeMessagePrefix(target: Buffer, offset: number, size: number): void {
  target[offset] = 0
  target[offset + 1] = size >>> 24
  target[offset + 2] = size >>> 16
  target[offset + 3] = size >>> 8
  target[offset + 4] = size
}

/** The one message that a piece is, if it is that, nothing else and not compressed, as a view. */
export function parseSingleMessage(chunk: Buffer, maxBytes: number): Buffer | undefined {
  const size = chunk.length - messagePrefixBytes
  if (size < 0 || size > maxBytes || chunk[0] !== 0) return undefined
  return chunk.readUInt32BE(1) === size ? chunk.subarray(messagePrefixBytes) : undefined
}

/** The messages themselves, as views. */
export function splitMessages({ bytes, count }: FramedMessages): Buffer[] {
  let offset = 0
  return Array.from({ length: count }, () => {
    const start = offset + messagePrefixBytes
    offset = start + bytes.readUInt32BE(offset + 1)
    return bytes.subarray(start, offset)
  })
}

export function frameMessage(message: Uint8Array): Buffer {
  return frameMessages([message])
}

/** One after the other in one piece, so that several messages cost one write. */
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
  /** A server that cannot decompress says Unimplemented; a client never asked for compression. */
  readonly side: 'client' | 'server'
  /** Who takes the messages can decompress that encoding. */
  readonly acceptsCompressed?: boolean
  /** Of a client: messages that nobody needs any more. Later ones are put together in them. */
  readonly spare?: Buffer[] | undefined
}

/** `isPacked`: it is compressed, and `maxBytes` held for what came over the wire only. */
type OnMessage = (message: Buffer, isCompressed: boolean) => void

/** Turns pieces into messages. After an error it must not be used again. */
export class MessageReader {
  readonly #options: MessageReaderOptions
  readonly #onMessage: OnMessage
  /** Of a message whose head came in pieces, which is rare. */
  #prefix: Buffer | undefined
  #prefixFilledBytes = 0
  #body: Buffer | undefined // the message being put together, once its head is complete
  #bodyFilledBytes = 0
  /** Of the message. Invariant: #bodyFill <= #body.length <= #bodyBytes. */
  #bodyBytes = 0
  #isCompressed = false

  constructor(options: MessageReaderOptions, onMessage: OnMessage) {
    this.#options = options
    this.#onMessage = onMessage
  }

  /** True between messages; false when the stream may not end here. */
  get isAtMessageBoundary(): boolean {
    return this.#prefixFilledBytes === 0
  }

  /** Returns the error that ends the call, if the piece holds one. */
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
        // A server does not take a client's word for what is to come: ten thousand calls that
        // announce two megabytes each, and send none, are to cost nothing.
        try {
          const size = isClient ? length : Math.min(length, initialBodyBytes)
          this.#body = this.#takeSpareBuffer(size) ?? Buffer.allocUnsafeSlow(size)
        } catch (cause) {
          // A limit of gigabytes lets a peer announce more than there is.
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

  /** Those of another size are given up: most messages of a large answer have the same. */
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

  /** Twice as large, so that all in all each byte is copied but a few times. */
  #growBody(buffer: Buffer, minBytes: number): Buffer {
    const size = Math.min(this.#bodyBytes, Math.max(2 * buffer.length, minBytes))
    const body = Buffer.allocUnsafeSlow(size)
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

/** The refusal of a message that this end will not send; undefined if it may go. */
export function checkSendSize(message: Uint8Array, maxBytes: number): RpcError | undefined {
  if (message.length <= maxBytes) return undefined
  return tooLargeError('trying to send message', message.length, maxBytes)
}

function tooLargeError(subject: string, bytes: number, maxBytes: number): RpcError {
  // Both texts are grpc-go's; only the one for receiving carries its prefix.
  const prefix = subject.startsWith('received') ? 'grpc: ' : ''
  const details = `${prefix}${subject} larger than max (${bytes} vs. ${maxBytes})`
  return new RpcError(Status.resourceExhausted, details, { unprocessed: prefix === '' })
}
