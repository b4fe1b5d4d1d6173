// stream.ts: one request and its answer, at either end. The connection says what came; what is to
// go waits here until the outflow finds room for it.
//
// Either end of a stream ends by itself (isRemoteDone, isLocalDone); when both have, or either
// side resets it, it is closed and its owner is told, once.
import { Fifo } from '../fifo.js'
import type { Headers } from './field-section.js'
import type { ErrorCode } from './frames.js'
import type { HeaderField } from './literals.js'

export type HeaderFields = readonly HeaderField[]

/** Who reads what the peer sends: a request, or an answer. */
export interface StreamReader {
  /** The headers of an answer; those of a request were there before its reader. */
  onHeaders?(headers: Headers): void
  /** A view of what was received. */
  onData(chunk: Buffer): void
  /** Behind all data, and told at once: a server may still hold some of those. */
  onTrailers?(headers: Headers): void
  /** It is whole. */
  onEnd(): void
  /** All that was written has gone, after a write() that said there was no room. */
  onDrain(): void
}

/** Who is told how the stream fares. */
export interface StreamOwner {
  /** What we had to say has left, to its end. */
  onSent(): void
  onClose(): void
}

/** The connection, as its streams see it. */
export interface StreamHost {
  /** False: there is no room for all of it at once. */
  trySendUnaryResponse(stream: Stream, message: Uint8Array): boolean
  sendHeaders(stream: Stream, headers: HeaderFields): void
  /** The stream has something to send that it had not before. */
  send(stream: Stream): void
  /** So many bytes of what came are no longer held. */
  onConsumed(stream: Stream, bytes: number): void
  reset(stream: Stream, code: ErrorCode): void
}

/** Of an answer of gRPC. */
export const grpcResponseHeaders: HeaderFields = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]

export const okTrailers: HeaderFields = [['grpc-status', '0']]

const noHeaders: Headers = {}

interface StreamOptions {
  /** Windows. */
  readonly sendWindowBytes: number
  readonly receiveWindowBytes: number
  /** Nothing is handed on during a pause. Else its reader takes another window at most. */
  readonly buffersWhilePaused: boolean
}

export class Stream {
  readonly id: number
  /** Of the peer; empty before begin(). */
  headers: Headers = noHeaders
  hasReceivedHeaders = false
  reader: StreamReader | undefined
  owner: StreamOwner | undefined
  isRemoteDone = false
  isLocalDone = false
  isClosed = false
  /** Why it was closed before its end, by whomever; undefined: the connection is gone. */
  resetCode: number | undefined

  // For the connection and its outflow alone.
  /** What the peer takes; negative after it has made its window smaller. */
  sendWindow: number
  readonly receiveWindow: ReceiveWindow
  queue: Buffer[] | undefined
  queuedBytes = 0
  hasSentHeaders = false
  isEnding = false
  /** Behind the queue; undefined: the data are the end. */
  trailers: HeaderFields | undefined
  needsDrain = false
  readonly #host: StreamHost
  /** What is left of a content-length; undefined: the peer named none. */
  #expectedBytes: number | undefined
  #isPaused = false
  readonly #buffersWhilePaused: boolean
  /** What was handed on although it is paused. */
  #unreleasedBytes = 0
  #isEndDelivered = false
  /** Made for a stream that is paused: most are not. */
  #pausedData: CoalescingBuffer | undefined

  constructor(
    host: StreamHost,
    id: number,
    { sendWindowBytes, receiveWindowBytes, buffersWhilePaused }: StreamOptions,
  ) {
    this.#host = host
    this.id = id
    this.#buffersWhilePaused = buffersWhilePaused
    this.sendWindow = sendWindowBytes
    this.receiveWindow = new ReceiveWindow(receiveWindowBytes)
  }

  /** Of the connection: the peer's headers are here. */
  receiveHeaders(headers: Headers): void {
    this.headers = headers
    this.hasReceivedHeaders = true
    const length = headers['content-length']
    if (length !== undefined) this.#expectedBytes = /^\d+$/.test(length) ? Number(length) : -1
  }

  /** Headers, one message and status OK, together where there is room. */
  reply(message: Uint8Array): void {
    if (!this.#isWritable || this.#host.trySendUnaryResponse(this, message)) return
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE(message.length, 1)
    this.write(prefix, Buffer.from(message.buffer, message.byteOffset, message.length))
    this.end(okTrailers)
  }

  /** Our headers; without this they are those of an answer of gRPC. */
  sendHeaders(headers: HeaderFields): void {
    if (this.#isWritable && !this.hasSentHeaders) this.#host.sendHeaders(this, headers)
  }

  /** False: not all could go yet; the reader is told when it has. Pieces must not change. */
  write(...chunks: Buffer[]): boolean {
    if (!this.#isWritable) return true
    if (!this.hasSentHeaders) this.sendHeaders(grpcResponseHeaders)
    for (const chunk of chunks) this.#enqueue(chunk)
    this.#host.send(this)
    this.needsDrain = this.queuedBytes > 0
    return !this.needsDrain
  }

  /** The piece is the end, and goes as such; the headers went before. */
  writeLast(chunk: Buffer): void {
    if (!this.#isWritable) return
    this.#enqueue(chunk)
    this.end(undefined)
  }

  /** Nothing follows but these; where nothing was before, they go with the headers. */
  end(trailers: HeaderFields | undefined): void {
    if (!this.#isWritable) return
    this.isEnding = true
    if (!this.hasSentHeaders)
      this.#host.sendHeaders(this, [...grpcResponseHeaders, ...(trailers ?? [])])
    else {
      this.trailers = trailers
      this.#host.send(this)
    }
  }

  reset(code: ErrorCode): void {
    if (!this.isClosed) this.#host.reset(this, code)
  }

  /** The window holds the peer up until resume(). */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    if (this.#unreleasedBytes > 0) this.#host.onConsumed(this, this.#unreleasedBytes)
    this.#unreleasedBytes = 0
    while (!this.#isPaused) {
      const chunk = this.#pausedData?.shift()
      if (chunk === undefined) break
      this.#deliver(chunk)
    }
    if (this.isRemoteDone) this.#deliverEnd()
  }

  /** Of the connection: so much content came. False: it is not what content-length says. */
  checkContentLength(bytes: number, endsStream: boolean): boolean {
    if (this.#expectedBytes === undefined) return true
    this.#expectedBytes -= bytes
    return endsStream ? this.#expectedBytes === 0 : this.#expectedBytes >= 0
  }

  /** Of the connection: data came. */
  receive(chunk: Buffer): void {
    if (!this.#isPaused) {
      this.#deliver(chunk)
    } else if (this.#buffersWhilePaused) {
      this.#pausedData ??= new CoalescingBuffer()
      this.#pausedData.push(chunk)
    } else {
      this.#unreleasedBytes += chunk.length
      this.reader?.onData(chunk)
    }
  }

  /** Of the connection: nothing more comes. */
  receiveEnd(): void {
    this.isRemoteDone = true
    this.#deliverEnd()
  }

  /** Of the connection: over, by whomever. Returns the bytes that nobody will read. */
  close(): number {
    this.isClosed = true
    this.queue = undefined
    this.queuedBytes = 0
    const unreadBytes = this.#pausedData?.sizeBytes ?? 0
    this.#pausedData?.clear()
    this.#isEndDelivered = true
    this.owner?.onClose()
    return unreadBytes
  }

  get #isWritable(): boolean {
    return !this.isClosed && !this.isLocalDone && !this.isEnding
  }

  #enqueue(chunk: Buffer): void {
    if (chunk.length === 0) return
    this.queue ??= []
    this.queue.push(chunk)
    this.queuedBytes += chunk.length
  }

  #deliverEnd(): void {
    if ((this.#isPaused && this.#buffersWhilePaused) || this.#isEndDelivered) return
    this.#isEndDelivered = true
    this.reader?.onEnd()
  }

  #deliver(chunk: Buffer): void {
    this.#host.onConsumed(this, chunk.length)
    this.reader?.onData(chunk)
  }
}

/**
 * How much a peer may still send, on a stream or on the whole connection. What was received is
 * given back when it is no longer held, and the peer is told when half a window came together: few
 * frames, and it never has to stop.
 */
export class ReceiveWindow {
  readonly #size: number
  /** Invariant: left + what is held + givenBack = size. */
  #availableBytes: number
  #releasedBytes = 0

  constructor(size: number) {
    this.#size = size
    this.#availableBytes = size
  }

  /** False: the peer sent more than it may. */
  consume(bytes: number): boolean {
    this.#availableBytes -= bytes
    return this.#availableBytes >= 0
  }

  /** What to tell the peer that it may send in addition; 0: nothing yet. */
  release(bytes: number): number {
    this.#releasedBytes += bytes
    if (this.#releasedBytes < this.#size / 2) return 0
    const increment = this.#releasedBytes
    this.#availableBytes += increment
    this.#releasedBytes = 0
    return increment
  }
}

/** Of a block that takes several pieces; the first is smaller, as most streams hold little. */
const maxBlockBytes = 16 * 1024

const firstBlockBytes = 256

/**
 * What came for a stream that nobody reads at the moment. A peer may send its window in pieces of
 * one byte, and each may be a view of all that the socket gave at once: they are copied together,
 * so that what is held takes the memory that the window says, and not more.
 */
export class CoalescingBuffer {
  readonly #fullBlocks = new Fifo<Buffer>()
  /** Behind the full ones: the block that is being filled, so far. */
  #currentBlock: Buffer | undefined
  #filledBytes = 0
  sizeBytes = 0
  /** Of the next block. */
  #nextBlockBytes = firstBlockBytes

  push(chunk: Buffer): void {
    this.sizeBytes += chunk.length
    for (let offset = 0; offset < chunk.length; ) {
      const block = this.#currentBlock ?? this.#newBlock(chunk.length - offset)
      const copiedBytes = chunk.copy(block, this.#filledBytes, offset)
      this.#filledBytes += copiedBytes
      offset += copiedBytes
      if (this.#filledBytes === block.length) this.#finishBlock()
    }
  }

  /** The oldest of it, which is the taker's from now on. */
  shift(): Buffer | undefined {
    if (this.#fullBlocks.length === 0) this.#finishBlock()
    const block = this.#fullBlocks.shift()
    if (block === undefined) return undefined
    this.sizeBytes -= block.length
    if (this.sizeBytes === 0) this.clear()
    return block
  }

  clear(): void {
    this.#fullBlocks.clear()
    this.#currentBlock = undefined
    this.#filledBytes = 0
    this.sizeBytes = 0
    this.#nextBlockBytes = firstBlockBytes
  }

  #finishBlock(): void {
    if (this.#currentBlock !== undefined)
      this.#fullBlocks.push(this.#currentBlock.subarray(0, this.#filledBytes))
    this.#currentBlock = undefined
    this.#filledBytes = 0
  }

  #newBlock(minBytes: number): Buffer {
    const block = Buffer.allocUnsafeSlow(Math.max(minBytes, this.#nextBlockBytes))
    this.#nextBlockBytes = Math.min(2 * block.length, maxBlockBytes)
    this.#currentBlock = block
    return block
  }
}
