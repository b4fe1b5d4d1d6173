// stream.ts: one request and its answer, at either end. The connection says what came; what is to
// go waits here until the outflow finds room for it.
//
// Either end of a stream ends by itself (isRemoteDone, isLocalDone); when both have, or either
// side resets it, it is closed and its owner is told, once.
import { Fifo } from '../fifo.js'
import type { Headers } from './field-section.js'
import type { ErrorCode } from './frames.js'
import type { HeaderField } from './literals.js'

export type Fields = readonly HeaderField[]

/** Who reads what the peer sends: a request, or an answer. */
export interface StreamReader {
  /** The headers of an answer; those of a request were there before its reader. */
  onHead?(headers: Headers): void
  /** A view of what was received. */
  onData(piece: Buffer): void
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
export interface Carrier {
  /** False: there is no room for all of it at once. */
  reply(stream: Stream, message: Uint8Array): boolean
  respond(stream: Stream, headers: Fields): void
  /** The stream has something to send that it had not before. */
  send(stream: Stream): void
  /** So many bytes of what came are no longer held. */
  consumed(stream: Stream, bytes: number): void
  reset(stream: Stream, code: ErrorCode): void
}

/** Of an answer of gRPC. */
export const answerHeaders: Fields = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]

export const okTrailers: Fields = [['grpc-status', '0']]

const noHeaders: Headers = {}

interface StreamOptions {
  /** Windows. */
  readonly send: number
  readonly receive: number
  /** Nothing is handed on during a pause. Else its reader takes another window at most. */
  readonly holdsPaused: boolean
}

export class Stream {
  readonly id: number
  /** Of the peer; empty before begin(). */
  headers: Headers = noHeaders
  hasHead = false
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
  trailers: Fields | undefined
  wantsDrain = false
  readonly #carrier: Carrier
  /** What is left of a content-length; undefined: the peer named none. */
  #expectedBytes: number | undefined
  #isPaused = false
  readonly #holdsPaused: boolean
  /** What was handed on although it is paused. */
  #owedBytes = 0
  #isEndHanded = false
  /** Made for a stream that is paused: most are not. */
  #held: HeldBytes | undefined

  constructor(carrier: Carrier, id: number, { send, receive, holdsPaused }: StreamOptions) {
    this.#carrier = carrier
    this.id = id
    this.#holdsPaused = holdsPaused
    this.sendWindow = send
    this.receiveWindow = new ReceiveWindow(receive)
  }

  /** Of the connection: the peer's headers are here. */
  begin(headers: Headers): void {
    this.headers = headers
    this.hasHead = true
    const length = headers['content-length']
    if (length !== undefined) this.#expectedBytes = /^\d+$/.test(length) ? Number(length) : -1
  }

  /** Headers, one message and status OK, together where there is room. */
  reply(message: Uint8Array): void {
    if (!this.#isWritable || this.#carrier.reply(this, message)) return
    const head = Buffer.alloc(5)
    head.writeUInt32BE(message.length, 1)
    this.write(head, Buffer.from(message.buffer, message.byteOffset, message.length))
    this.end(okTrailers)
  }

  /** Our headers; without this they are those of an answer of gRPC. */
  respond(headers: Fields): void {
    if (this.#isWritable && !this.hasSentHeaders) this.#carrier.respond(this, headers)
  }

  /** False: not all could go yet; the reader is told when it has. Pieces must not change. */
  write(...pieces: Buffer[]): boolean {
    if (!this.#isWritable) return true
    if (!this.hasSentHeaders) this.respond(answerHeaders)
    for (const piece of pieces) this.#enqueue(piece)
    this.#carrier.send(this)
    this.wantsDrain = this.queuedBytes > 0
    return !this.wantsDrain
  }

  /** The piece is the end, and goes as such; the headers went before. */
  writeLast(piece: Buffer): void {
    if (!this.#isWritable) return
    this.#enqueue(piece)
    this.end(undefined)
  }

  /** Nothing follows but these; where nothing was before, they go with the headers. */
  end(trailers: Fields | undefined): void {
    if (!this.#isWritable) return
    this.isEnding = true
    if (!this.hasSentHeaders) this.#carrier.respond(this, [...answerHeaders, ...(trailers ?? [])])
    else {
      this.trailers = trailers
      this.#carrier.send(this)
    }
  }

  reset(code: ErrorCode): void {
    if (!this.isClosed) this.#carrier.reset(this, code)
  }

  /** The window holds the peer up until resume(). */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    if (this.#owedBytes > 0) this.#carrier.consumed(this, this.#owedBytes)
    this.#owedBytes = 0
    while (!this.#isPaused) {
      const piece = this.#held?.shift()
      if (piece === undefined) break
      this.#hand(piece)
    }
    if (this.isRemoteDone) this.#handEnd()
  }

  /** Of the connection: so much content came. False: it is not what content-length says. */
  expects(bytes: number, isEnd: boolean): boolean {
    if (this.#expectedBytes === undefined) return true
    this.#expectedBytes -= bytes
    return isEnd ? this.#expectedBytes === 0 : this.#expectedBytes >= 0
  }

  /** Of the connection: data came. */
  receive(piece: Buffer): void {
    if (!this.#isPaused) {
      this.#hand(piece)
    } else if (this.#holdsPaused) {
      this.#held ??= new HeldBytes()
      this.#held.push(piece)
    } else {
      this.#owedBytes += piece.length
      this.reader?.onData(piece)
    }
  }

  /** Of the connection: nothing more comes. */
  receiveEnd(): void {
    this.isRemoteDone = true
    this.#handEnd()
  }

  /** Of the connection: over, by whomever. Returns the bytes that nobody will read. */
  close(): number {
    this.isClosed = true
    this.queue = undefined
    this.queuedBytes = 0
    const unreadBytes = this.#held?.bytes ?? 0
    this.#held?.clear()
    this.#isEndHanded = true
    this.owner?.onClose()
    return unreadBytes
  }

  get #isWritable(): boolean {
    return !this.isClosed && !this.isLocalDone && !this.isEnding
  }

  #enqueue(piece: Buffer): void {
    if (piece.length === 0) return
    this.queue ??= []
    this.queue.push(piece)
    this.queuedBytes += piece.length
  }

  #handEnd(): void {
    if ((this.#isPaused && this.#holdsPaused) || this.#isEndHanded) return
    this.#isEndHanded = true
    this.reader?.onEnd()
  }

  #hand(piece: Buffer): void {
    this.#carrier.consumed(this, piece.length)
    this.reader?.onData(piece)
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
  #left: number
  #givenBack = 0

  constructor(size: number) {
    this.#size = size
    this.#left = size
  }

  /** False: the peer sent more than it may. */
  take(bytes: number): boolean {
    this.#left -= bytes
    return this.#left >= 0
  }

  /** What to tell the peer that it may send in addition; 0: nothing yet. */
  giveBack(bytes: number): number {
    this.#givenBack += bytes
    if (this.#givenBack < this.#size / 2) return 0
    const more = this.#givenBack
    this.#left += more
    this.#givenBack = 0
    return more
  }
}

/** Of a block that takes several pieces; the first is smaller, as most streams hold little. */
const blockBytesMax = 16 * 1024

const firstBlockBytes = 256

/**
 * What came for a stream that nobody reads at the moment. A peer may send its window in pieces of
 * one byte, and each may be a view of all that the socket gave at once: they are copied together,
 * so that what is held takes the memory that the window says, and not more.
 */
export class HeldBytes {
  readonly #full = new Fifo<Buffer>()
  /** Behind the full ones: the block that is being filled, so far. */
  #open: Buffer | undefined
  #fill = 0
  bytes = 0
  /** Of the next block. */
  #blockBytes = firstBlockBytes

  push(piece: Buffer): void {
    this.bytes += piece.length
    for (let at = 0; at < piece.length; ) {
      const open = this.#open ?? this.#newBlock(piece.length - at)
      const copied = piece.copy(open, this.#fill, at)
      this.#fill += copied
      at += copied
      if (this.#fill === open.length) this.#seal()
    }
  }

  /** The oldest of it, which is the taker's from now on. */
  shift(): Buffer | undefined {
    if (this.#full.length === 0) this.#seal()
    const block = this.#full.shift()
    if (block === undefined) return undefined
    this.bytes -= block.length
    if (this.bytes === 0) this.clear()
    return block
  }

  clear(): void {
    this.#full.clear()
    this.#open = undefined
    this.#fill = 0
    this.bytes = 0
    this.#blockBytes = firstBlockBytes
  }

  #seal(): void {
    if (this.#open !== undefined) this.#full.push(this.#open.subarray(0, this.#fill))
    this.#open = undefined
    this.#fill = 0
  }

  #newBlock(needed: number): Buffer {
    const block = Buffer.allocUnsafeSlow(Math.max(needed, this.#blockBytes))
    this.#blockBytes = Math.min(2 * block.length, blockBytesMax)
    this.#open = block
    return block
  }
}
