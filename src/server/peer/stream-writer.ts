// stream-writer.ts: the sending end of a stream that a peer has dialled: the body of a response
// that never ends. Messages of one turn go out together. While the peer is slow they wait, up to a
// limit; a write that takes too long ends the stream, and the peer dials again.
import type { ServerResponse } from 'node:http'
import type { Clock, Timer } from '../../platform/clock.js'
import type { Message } from '../../protocol/etcd/gen/raft.js'
import type { StreamEncoder } from './message-stream.js'
import { operationTimeoutMs } from './request.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { queueMicrotask } = globalThis

/** As etcd: a third of what the other end waits for before it gives up. */
export const heartbeatIntervalMs = operationTimeoutMs / 3
/** As etcd: messages that wait for a slow peer. More would be old news when they arrive. */
const queueMax = 4096
/** Encoded at once; what is more waits as messages, which share their entries with the log. */
const writeBatchBytes = 1024 * 1024

interface StreamWriterDeps {
  response: ServerResponse
  encoder: StreamEncoder
  clock: Clock
  onSent(bytes: number): void
  /** The stream ended, not by end(); messages that were not written are lost. */
  onLost(lostCount: number): void
}

export class StreamWriter {
  readonly #deps: StreamWriterDeps
  readonly #heartbeatTimer: Timer
  #queue: Message[] = []
  #isFlushScheduled = false
  #isClosed = false
  /** Set while the connection takes no more. */
  #blockedTimer: Timer | undefined

  constructor(deps: StreamWriterDeps) {
    this.#deps = deps
    const { response, clock, encoder } = deps
    this.#heartbeatTimer = clock.every(heartbeatIntervalMs, () => {
      if (this.#blockedTimer === undefined) this.#write(encoder.heartbeat)
    })
    response.on('drain', () => {
      this.#blockedTimer?.cancel()
      this.#blockedTimer = undefined
      this.#flush()
    })
    response.on('close', () => {
      if (!this.#isClosed) deps.onLost(this.#stop())
    })
    response.on('error', () => response.destroy())
  }

  /** False: too many wait already, the message is dropped. */
  send(message: Message): boolean {
    if (this.#queue.length >= queueMax) return false
    this.#queue.push(message)
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true
      queueMicrotask(() => this.#flush())
    }
    return true
  }

  /** Ends the body as a whole one, unless the peer does not take it; what waits is dropped. */
  end(): void {
    if (this.#isClosed) return
    const isBlocked = this.#blockedTimer !== undefined
    this.#stop()
    if (isBlocked) this.#deps.response.destroy()
    else this.#deps.response.end()
  }

  /** Breaks the connection, as if it had failed. */
  destroy(): void {
    this.#deps.response.destroy()
  }

  #flush(): void {
    this.#isFlushScheduled = false
    while (this.#queue.length > 0 && this.#blockedTimer === undefined && !this.#isClosed) {
      const chunks: Uint8Array[] = []
      let bytes = 0
      let count = 0
      for (const message of this.#queue) {
        if (bytes >= writeBatchBytes) break
        count++
        for (const chunk of this.#deps.encoder.encode(message)) {
          chunks.push(chunk)
          bytes += chunk.length
        }
      }
      this.#queue = this.#queue.slice(count)
      const [first] = chunks
      this.#write(chunks.length === 1 && first ? first : Buffer.concat(chunks, bytes))
    }
  }

  #write(bytes: Uint8Array): void {
    const { response, clock, onSent } = this.#deps
    onSent(bytes.length)
    if (response.write(bytes)) return
    this.#blockedTimer = clock.after(operationTimeoutMs, () => response.destroy())
  }

  #stop(): number {
    const { length } = this.#queue
    this.#isClosed = true
    this.#queue = []
    this.#heartbeatTimer.cancel()
    this.#blockedTimer?.cancel()
    this.#blockedTimer = undefined
    return length
  }
}
