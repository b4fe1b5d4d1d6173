// This module implements the server side of streaming calls. A handler reads the client's messages
// as an async iterable, and writes responses with backpressure.

import { Fifo } from '../fifo.js'
import type { Metadata } from '../header-fields.js'
import {
  type FramedMessages,
  frameMessages,
  MessageReader,
  splitMessages,
} from '../message-framing.js'
import { MessageQueue } from '../message-queue.js'
import { RpcError, Status } from '../status.js'
import {
  canceledError,
  type GzipModule,
  type IncomingCall,
  type ServerCall,
} from './server-call.js'
import type { Peer } from './server-session.js'

/** The number of queued outgoing bytes above which `write()` makes the handler wait. */
const highWaterMarkBytes = 256 * 1024

/**
 * A streaming call as its handler sees it. Iteration yields the client's messages and ends when the
 * client half-closes the stream.
 */
export interface ServerStream extends ServerCall, AsyncIterable<Buffer> {
  /**
   * Sends one or more messages. It waits while the client is slow, and rejects once the call has
   * ended.
   */
  write(...messages: Uint8Array[]): Promise<void>
  /**
   * Like `write()`, but takes messages that already have their gRPC prefixes, and avoids creating a
   * promise, for high-volume senders. Returns undefined if more can be written immediately. The
   * caller may reuse the buffer afterward. Implementations that do not send over gRPC omit this
   * method.
   */
  readonly writeFramed?: ((messages: FramedMessages) => Promise<void> | undefined) | undefined
}

/**
 * Handles a streaming call. Returning sends status OK. A thrown `RpcError`, or an error with a
 * numeric `status` (1 to 16) and a `message`, is sent as that status. Any other error is sent as
 * Unknown.
 */
export type StreamHandler = (stream: ServerStream) => Promise<void>

/** Runs a streaming handler for `call`. `maxBytes` limits the size of each request message. */
export function serveStream(call: IncomingCall, handle: StreamHandler, maxBytes: number): void {
  try {
    call.awaitHandler(handle(new IncomingStream(call, maxBytes)))
  } catch (error) {
    call.fail(error)
  }
}

interface BlockedWriter {
  resolve(): void
  reject(error: RpcError): void
}

class IncomingStream implements ServerStream {
  readonly #call: IncomingCall
  readonly #queue: MessageQueue
  readonly #blockedWriters: BlockedWriter[] = [] // Blocked by backpressure.
  readonly #maxBytes: number
  /**
   * The compressed flag of each queued message. It stays empty if the client does not use
   * compression.
   */
  readonly #compressedFlags = new Fifo<boolean>()

  constructor(call: IncomingCall, maxBytes: number) {
    this.#call = call
    this.#maxBytes = maxBytes
    const { stream } = call
    this.#queue = new MessageQueue({
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      onReturn: ignore, // A handler that stops reading may continue to write.
    })
    const { encoding, gzip } = call
    const acceptsCompressed = gzip !== undefined
    const readerOptions = { maxBytes, encoding, side: 'server', acceptsCompressed } as const
    const reader = new MessageReader(readerOptions, (message, isCompressed) => {
      if (acceptsCompressed) this.#compressedFlags.push(isCompressed)
      this.#queue.push(message)
    })
    stream.reader = {
      onData: (chunk) => {
        const error = call.isDone ? undefined : reader.push(chunk)
        if (error !== undefined) this.#reject(error)
      },
      onEnd: () => {
        if (call.isDone || reader.isAtMessageBoundary) this.#queue.end()
        else this.#reject(new RpcError(Status.internal, 'unexpected EOF'))
      },
      onDrain: () => {
        for (const writer of this.#blockedWriters.splice(0)) writer.resolve()
      },
    }
    call.onAbort((reason) => this.#abort(reason))
  }

  get path(): string {
    return this.#call.path
  }

  get metadata(): Metadata {
    return this.#call.metadata
  }

  get signal(): AbortSignal {
    return this.#call.signal
  }

  get isAborted(): boolean {
    return this.#call.isAborted
  }

  get peer(): Peer {
    return this.#call.peer
  }

  [Symbol.asyncIterator](): AsyncIterator<Buffer> {
    const { gzip } = this.#call
    return gzip === undefined ? this.#queue : this.#decompressedMessages(gzip)
  }

  /**
   * Decompresses each message only when it is read, because a short queue could otherwise expand to
   * gigabytes.
   */
  async *#decompressedMessages({ decompress }: GzipModule): AsyncGenerator<Buffer, void, void> {
    for await (const message of { [Symbol.asyncIterator]: () => this.#queue }) {
      if (this.#compressedFlags.shift() !== true) yield message
      else yield this.#runOrReject(() => decompress(message, this.#maxBytes))
    }
  }

  #runOrReject<T>(action: () => T): T {
    try {
      return action()
    } catch (error) {
      if (error instanceof RpcError) this.#reject(error)
      throw error
    }
  }

  write(...messages: Uint8Array[]): Promise<void> {
    const { gzip } = this.#call
    return this.#send((gzip?.compressMessages ?? frameMessages)(messages)) ?? Promise.resolve()
  }

  writeFramed(framed: FramedMessages): Promise<void> | undefined {
    const { gzip } = this.#call
    if (gzip !== undefined) return this.#send(gzip.compressMessages(splitMessages(framed)))
    return this.#send(framed.bytes, { isBorrowed: true })
  }

  /** Returns undefined if more can be written immediately, and otherwise a promise to wait for. */
  #send(framed: Buffer, options?: { isBorrowed: boolean }): Promise<void> | undefined {
    const { stream, isDone } = this.#call
    if (isDone || stream.isClosed) return Promise.reject(canceledError)
    if (this.#call.send(framed, options) || stream.queuedBytes <= highWaterMarkBytes)
      return undefined
    return new Promise((resolve, reject) => {
      this.#blockedWriters.push({ resolve, reject })
    })
  }

  /** Ends the call because of an invalid message, regardless of what the handler is doing. */
  #reject(error: RpcError): void {
    this.#call.end(error)
    this.#call.abort(error)
  }

  #abort(reason: RpcError): void {
    this.#queue.abort(reason)
    for (const writer of this.#blockedWriters.splice(0)) writer.reject(reason)
  }
}

function ignore(): void {}
