// message-queue.ts: received messages between the connection that brings them and the loop that
// takes them. It holds little: past `bytesMax` it asks for a pause, which closes the flow-control
// window of the call, so that a slow reader slows its peer and nothing else.
import { Fifo } from './fifo.js'
import type { RpcError } from './status.js'

/** Enough to keep a reader busy while the next window update travels. */
const highWaterMarkBytes = 256 * 1024

/** What a queued message costs beside its bytes: many tiny ones must count too. */
const overheadBytes = 64

interface PendingRead {
  resolve(result: IteratorResult<Buffer, undefined>): void
  reject(error: RpcError): void
}

/**
 * A message that has to wait must not keep all that came from the socket with it: a client could
 * send ever so little of each piece to a call that nobody reads.
 */
function detachFromChunk(message: Buffer): Buffer {
  const isSmallView = message.length + overheadBytes < message.buffer.byteLength / 2
  return isSmallView ? Buffer.from(message) : message
}

/** One reader only: next() is called again after the last answer was given. */
export class MessageQueue implements AsyncIterator<Buffer, undefined> {
  readonly #source: { pause(): void; resume(): void; onReturn(): void }
  readonly #messages = new Fifo<Buffer>()
  #queuedBytes = 0
  #isPaused = false
  #finalStatus: { error: RpcError | undefined } | undefined
  #pendingRead: PendingRead | undefined

  /** `leave` is called when the reader breaks off its loop. */
  constructor(source: { pause(): void; resume(): void; onReturn(): void }) {
    this.#source = source
  }

  push(message: Buffer): void {
    if (this.#finalStatus !== undefined) return
    const pendingRead = this.#pendingRead
    if (pendingRead !== undefined) {
      this.#pendingRead = undefined
      pendingRead.resolve({ value: message, done: false })
      return
    }
    this.#messages.push(detachFromChunk(message))
    this.#queuedBytes += message.length + overheadBytes
    if (this.#queuedBytes > highWaterMarkBytes && !this.#isPaused) {
      this.#isPaused = true
      this.#source.pause()
    }
  }

  /** No more messages. Those already here are still delivered, then the error if there is one. */
  end(error?: RpcError): void {
    if (this.#finalStatus !== undefined) return
    this.#finalStatus = { error }
    const pendingRead = this.#pendingRead
    this.#pendingRead = undefined
    if (pendingRead === undefined) return
    if (error === undefined) pendingRead.resolve({ value: undefined, done: true })
    else pendingRead.reject(error)
  }

  /** Ends at once: messages that nobody took are dropped. Without effect after the last one. */
  abort(error: RpcError): void {
    if (this.#finalStatus !== undefined && this.#messages.length === 0) return
    this.#messages.clear()
    this.#queuedBytes = 0
    this.#finalStatus = undefined
    this.end(error)
  }

  next(): Promise<IteratorResult<Buffer, undefined>> {
    const message = this.#messages.shift()
    if (message !== undefined) {
      this.#onConsumed(message.length)
      return Promise.resolve({ value: message, done: false })
    }
    if (this.#finalStatus !== undefined) {
      const { error } = this.#finalStatus
      this.#finalStatus = { error: undefined } // an error is told once, as by a generator
      return error === undefined
        ? Promise.resolve({ value: undefined, done: true })
        : Promise.reject(error)
    }
    return new Promise((resolve, reject) => {
      this.#pendingRead = { resolve, reject }
    })
  }

  return(): Promise<IteratorResult<Buffer, undefined>> {
    this.#messages.clear()
    this.#finalStatus ??= { error: undefined }
    this.#finalStatus.error = undefined
    this.#pendingRead?.resolve({ value: undefined, done: true })
    this.#pendingRead = undefined
    this.#source.onReturn()
    return Promise.resolve({ value: undefined, done: true })
  }

  #onConsumed(size: number): void {
    this.#queuedBytes -= size + overheadBytes
    // Half empty before it flows again, so that the window does not stutter.
    if (this.#isPaused && this.#queuedBytes <= highWaterMarkBytes / 2) {
      this.#isPaused = false
      this.#source.resume()
    }
  }
}
