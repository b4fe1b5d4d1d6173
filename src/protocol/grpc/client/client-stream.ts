// client-stream.ts: the streaming kinds, on top of a call: messages out with back-pressure,
// messages in as an async iterable.

import type { Stream } from '../h2/stream.js'
import { checkSendSize, frameMessage } from '../message-framing.js'
import { MessageQueue } from '../message-queue.js'
import { RpcError, Status } from '../status.js'
import { Call, type CallDelegate, type CallDeps, type CallOptions } from './call.js'

/** Bytes on their way out before write() makes its caller wait. */
const highWaterMarkBytes = 256 * 1024

/**
 * What is kept to send the call anew when no handler saw it. A watch or a snapshot request is far
 * smaller; a stream that sent more has had an answer or is not worth the memory.
 */
const maxReplayBytes = 64 * 1024

/** Iteration ends at status OK; any other status is thrown as an RpcError. */
export interface ClientStream extends AsyncIterable<Buffer> {
  /** Resolves when there is room for the next message. */
  write(message: Uint8Array): Promise<void>
  /** No more requests; answers may still come. */
  end(): void
  cancel(): void
  /** Ends it because an answer is overdue: later calls avoid this server until it speaks. */
  abandon(): void
}

interface BlockedWriter {
  resolve(): void
  reject(error: RpcError): void
}

export class StreamingCall implements ClientStream, CallDelegate {
  readonly #call: Call
  readonly #sendMaxBytes: number
  readonly #queue: MessageQueue
  readonly #blockedWriters: BlockedWriter[] = [] // waiting for room
  #stream: Stream | undefined
  #replayBuffer: Buffer[] = [] // since the start, as long as the call may have to be sent anew
  #replayBytes = 0
  #isReplayable = true
  #hasFailedOver = false
  #isHalfClosed = false
  #isPaused = false
  #finalStatus: { error: RpcError | undefined } | undefined

  constructor(deps: CallDeps, path: string, options: CallOptions) {
    this.#sendMaxBytes = deps.sendMaxBytes
    this.#queue = new MessageQueue({
      pause: () => this.#setPaused({ isPaused: true }),
      resume: () => this.#setPaused({ isPaused: false }),
      onReturn: () => this.cancel(),
    })
    this.#call = new Call(deps, path, options, this)
    this.#call.dispatch()
  }

  [Symbol.asyncIterator](): AsyncIterator<Buffer> {
    return this.#queue
  }

  write(message: Uint8Array): Promise<void> {
    const sizeError = checkSendSize(message, this.#sendMaxBytes)
    if (sizeError !== undefined) {
      this.#call.end(sizeError)
      return Promise.reject(sizeError)
    }
    if (this.#finalStatus !== undefined)
      return Promise.reject(this.#finalStatus.error ?? callEndedError())
    if (this.#isHalfClosed) {
      return Promise.reject(new RpcError(Status.internal, 'write() after end()'))
    }
    const framed = frameMessage(message)
    if (this.#stream === undefined || this.#isReplayable) this.#bufferForReplay(framed)
    this.#stream?.write(framed)
    if (this.#stream !== undefined && this.#stream.queuedBytes <= highWaterMarkBytes) {
      return Promise.resolve()
    }
    return new Promise((resolve, reject) => {
      this.#blockedWriters.push({ resolve, reject })
    })
  }

  end(): void {
    this.#isHalfClosed = true
    if (this.#finalStatus === undefined) this.#stream?.end(undefined)
  }

  cancel(): void {
    this.#call.end(new RpcError(Status.canceled, 'context canceled'))
  }

  abandon(): void {
    this.#call.abandon()
  }

  /** Once: a server may need its time for the first message. */
  onStall(): void {
    if (!this.#isReplayable || this.#hasFailedOver) return
    this.#hasFailedOver = true
    this.#call.failOver()
  }

  onStream(stream: Stream): void {
    this.#stream = stream
    if (this.#isPaused) stream.pause()
    for (const framed of this.#replayBuffer) stream.write(framed)
    if (this.#replayBytes > maxReplayBytes) this.#disableReplay()
    if (this.#isHalfClosed) stream.end(undefined)
    if (stream.queuedBytes <= highWaterMarkBytes) this.onDrain()
  }

  /** What is written meanwhile is kept, however much, as before the first stream. */
  onStreamLost(): void {
    this.#stream = undefined
  }

  /** Of the stream: there is room again. */
  onDrain(): void {
    for (const writer of this.#blockedWriters.splice(0)) writer.resolve()
  }

  onMessage(message: Buffer): void {
    if (this.#isReplayable) this.#disableReplay()
    this.#queue.push(message)
  }

  onEnd(error: RpcError | undefined, isLocal: boolean): void {
    this.#finalStatus = { error }
    this.#disableReplay()
    for (const writer of this.#blockedWriters.splice(0)) writer.reject(error ?? callEndedError())
    if (isLocal && error !== undefined) this.#queue.abort(error)
    else this.#queue.end(error)
  }

  isReplayable(): boolean {
    return this.#isReplayable
  }

  #bufferForReplay(framed: Buffer): void {
    this.#replayBuffer.push(framed)
    this.#replayBytes += framed.length
    // Before the call has a stream nothing is sent yet, so all of it is needed.
    if (this.#stream !== undefined && this.#replayBytes > maxReplayBytes) this.#disableReplay()
  }

  #disableReplay(): void {
    this.#isReplayable = false
    this.#replayBuffer = []
  }

  #setPaused(state: { isPaused: boolean }): void {
    this.#isPaused = state.isPaused
    if (state.isPaused) this.#stream?.pause()
    else this.#stream?.resume()
  }
}

function callEndedError(): RpcError {
  return new RpcError(Status.unavailable, 'the server has ended the call')
}
