// server-stream.ts: serves the streaming kinds: the client's messages as an async iterable, and
// write() that waits while the client is slow.

import { Fifo } from '../fifo.js'
import { type Framed, FrameReader, frames, unframed } from '../frame.js'
import type { Metadata } from '../header-fields.js'
import { MessageQueue } from '../message-queue.js'
import { RpcError, Status } from '../status.js'
import type { IncomingCall, Packing, ServerCall } from './server-call.js'
import type { Peer } from './server-session.js'

/** Bytes on their way out before write() makes the handler wait. */
const roomBytes = 256 * 1024

/** Iteration gives the client's messages and ends when the client has no more to say. */
export interface ServerStream extends ServerCall, AsyncIterable<Buffer> {
  /** Sends one or several messages. Waits while the client is slow; fails after the call. */
  write(...messages: Uint8Array[]): Promise<void>
  /**
   * As write(), for who sends so much that promises count: undefined is room for more. The bytes
   * may be used again afterwards. Streams that are not a call of gRPC do without.
   */
  writeFramed?(messages: Framed): Promise<void> | undefined
}

/**
 * Returning is status OK. Thrown errors with a numeric `status` (1 to 16) and a `message`, and
 * RpcErrors, are sent as that status; anything else is Unknown.
 */
export type StreamHandler = (stream: ServerStream) => Promise<void>

export function serveStream(call: IncomingCall, handle: StreamHandler, maxBytes: number): void {
  const stream = new Serving(call, maxBytes)
  // Called inside the chain, so that a handler which throws before its first await is caught too.
  Promise.resolve(stream)
    .then(handle)
    .then(
      () => stream.finish(),
      (error: unknown) => stream.fail(error),
    )
}

interface Writer {
  resolve(): void
  reject(error: RpcError): void
}

class Serving implements ServerStream {
  readonly #call: IncomingCall
  readonly #queue: MessageQueue
  readonly #writers: Writer[] = [] // waiting for room
  readonly #maxBytes: number
  /** One for each message in the queue; none where the client never compresses. */
  readonly #arePacked = new Fifo<boolean>()

  constructor(call: IncomingCall, maxBytes: number) {
    this.#call = call
    this.#maxBytes = maxBytes
    const { stream } = call
    this.#queue = new MessageQueue({
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      leave: ignore, // a handler that stops reading may well go on writing
    })
    const { encoding, packing } = call
    const takesPacked = packing !== undefined
    const settings = { maxBytes, encoding, side: 'server', takesPacked } as const
    const reader = new FrameReader(settings, (message, isPacked) => {
      if (takesPacked) this.#arePacked.push(isPacked)
      this.#queue.push(message)
    })
    stream.reader = {
      onData: (piece) => {
        const error = call.isOver ? undefined : reader.push(piece)
        if (error !== undefined) this.#refuse(error)
      },
      onEnd: () => {
        if (call.isOver || reader.isBetween) this.#queue.end()
        else this.#refuse(new RpcError(Status.internal, 'unexpected EOF'))
      },
      onDrain: () => {
        for (const writer of this.#writers.splice(0)) writer.resolve()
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
    const { packing } = this.#call
    return packing === undefined ? this.#queue : this.#unpacked(packing)
  }

  /** Each when its turn comes: a queue that holds little could hold gigabytes otherwise. */
  async *#unpacked({ unpacked }: Packing): AsyncGenerator<Buffer, void, void> {
    for await (const message of { [Symbol.asyncIterator]: () => this.#queue }) {
      if (this.#arePacked.shift() !== true) yield message
      else yield this.#orRefuse(() => unpacked(message, this.#maxBytes))
    }
  }

  #orRefuse<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      if (error instanceof RpcError) this.#refuse(error)
      throw error
    }
  }

  write(...messages: Uint8Array[]): Promise<void> {
    const { packing } = this.#call
    return this.#send((packing?.packedFrames ?? frames)(messages)) ?? Promise.resolve()
  }

  writeFramed(framed: Framed): Promise<void> | undefined {
    const { packing } = this.#call
    if (packing !== undefined) return this.#send(packing.packedFrames(unframed(framed)))
    return this.#send(Buffer.from(framed.bytes))
  }

  /** Undefined: there is room for more. */
  #send(framed: Buffer): Promise<void> | undefined {
    const { stream, isOver } = this.#call
    if (isOver || stream.isClosed) {
      return Promise.reject(new RpcError(Status.canceled, 'context canceled'))
    }
    if (this.#call.send(framed) || stream.queuedBytes <= roomBytes) return undefined
    return new Promise((resolve, reject) => {
      this.#writers.push({ resolve, reject })
    })
  }

  finish(): void {
    this.#call.end(undefined)
  }

  fail(thrown: unknown): void {
    this.#call.fail(thrown)
  }

  /** A message that breaks the rules ends the call, whatever the handler is doing. */
  #refuse(error: RpcError): void {
    this.#call.end(error)
    this.#call.abort(error)
  }

  #abort(reason: RpcError): void {
    this.#queue.abort(reason)
    for (const writer of this.#writers.splice(0)) writer.reject(reason)
  }
}

function ignore(): void {}
