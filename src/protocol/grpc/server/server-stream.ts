// server-stream.ts: serves the streaming kinds: the client's messages as an async iterable, and
// write() that waits while the client is slow.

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
import type { GzipModule, IncomingCall, ServerCall } from './server-call.js'
import type { Peer } from './server-session.js'

/** Bytes on their way out before write() makes the handler wait. */
const highWaterMarkBytes = 256 * 1024

/** Iteration gives the client's messages and ends when the client has no more to say. */
export interface ServerStream extends ServerCall, AsyncIterable<Buffer> {
  /** Sends one or several messages. Waits while the client is slow; fails after the call. */
  write(...messages: Uint8Array[]): Promise<void>
  /**
   * As write(), for who sends so much that promises count: undefined is room for more. The bytes
   * may be used again afterwards. Streams that are not a call of gRPC do without.
   */
  writeFramed?(messages: FramedMessages): Promise<void> | undefined
}

/**
 * Returning is status OK. Thrown errors with a numeric `status` (1 to 16) and a `message`, and
 * RpcErrors, are sent as that status; anything else is Unknown.
 */
export type StreamHandler = (stream: ServerStream) => Promise<void>

export function serveStream(call: IncomingCall, handle: StreamHandler, maxBytes: number): void {
  const stream = new IncomingStream(call, maxBytes)
  // Called inside the chain, so that a handler which throws before its first await is caught too.
  Promise.resolve(stream)
    .then(handle)
    .then(
      () => stream.finish(),
      (error: unknown) => stream.fail(error),
    )
}

interface BlockedWriter {
  resolve(): void
  reject(error: RpcError): void
}

class IncomingStream implements ServerStream {
  readonly #call: IncomingCall
  readonly #queue: MessageQueue
  readonly #blockedWriters: BlockedWriter[] = [] // waiting for room
  readonly #maxBytes: number
  /** One for each message in the queue; none where the client never compresses. */
  readonly #compressedFlags = new Fifo<boolean>()

  constructor(call: IncomingCall, maxBytes: number) {
    this.#call = call
    this.#maxBytes = maxBytes
    const { stream } = call
    this.#queue = new MessageQueue({
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      onReturn: ignore, // a handler that stops reading may well go on writing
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

  get peer(): Peer {
    return this.#call.peer
  }

  [Symbol.asyncIterator](): AsyncIterator<Buffer> {
    const { gzip } = this.#call
    return gzip === undefined ? this.#queue : this.#decompressedMessages(gzip)
  }

  /** Each when its turn comes: a queue that holds little could hold gigabytes otherwise. */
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
    return this.#send(Buffer.from(framed.bytes))
  }

  /** Undefined: there is room for more. */
  #send(framed: Buffer): Promise<void> | undefined {
    const { stream, isDone } = this.#call
    if (isDone || stream.isClosed) {
      return Promise.reject(new RpcError(Status.canceled, 'context canceled'))
    }
    if (this.#call.send(framed) || stream.queuedBytes <= highWaterMarkBytes) return undefined
    return new Promise((resolve, reject) => {
      this.#blockedWriters.push({ resolve, reject })
    })
  }

  finish(): void {
    this.#call.end(undefined)
  }

  fail(thrown: unknown): void {
    this.#call.fail(thrown)
  }

  /** A message that breaks the rules ends the call, whatever the handler is doing. */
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
