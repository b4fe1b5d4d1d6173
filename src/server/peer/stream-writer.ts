// `StreamWriter` is the sending end of a Raft stream: the endless body of the response to a peer's
// stream request. Messages queued in the same tick are written together. While the peer is slow
// they are queued, up to a limit. A write that blocks for too long ends the stream, and the peer
// redials.
import type { ServerResponse } from 'node:http'
import type { Clock, Timer } from '../../platform/time/clock.js'
import type { Message } from '../../protocol/etcd/gen/raft.js'
import type { StreamEncoder } from './message-stream.js'
import { operationTimeoutMs } from './request.js'

// `queueMicrotask` is captured at load time, so that fake timers that a test installs later do not
// affect the stream.
const { queueMicrotask } = globalThis

/**
 * The interval between link heartbeats, which keep an idle stream alive and are unrelated to Raft's
 * heartbeats. As in etcd, it is a third of the reader's idle timeout.
 */
export const linkHeartbeatIntervalMs = operationTimeoutMs / 3
/**
 * The maximum number of messages queued for a slow peer, as in etcd. Any more would be stale on
 * arrival.
 */
const queueMax = 4096
/**
 * The number of bytes encoded per write. The rest stays queued as unencoded messages, which take
 * little memory because they share their entries with the log.
 */
const writeBatchBytes = 1024 * 1024

interface StreamWriterDeps {
  response: ServerResponse
  encoder: StreamEncoder
  clock: Clock
  onSent(bytes: number): void
  /**
   * Called when the stream ends other than through `end`, with the number of queued messages that
   * were lost.
   */
  onLost(lostCount: number): void
}

export class StreamWriter {
  readonly #deps: StreamWriterDeps
  readonly #heartbeatTimer: Timer
  #queue: Message[] = []
  #isFlushScheduled = false
  #isClosed = false
  /** The write timeout, which is set only while the connection is applying backpressure. */
  #blockedTimer: Timer | undefined

  constructor(deps: StreamWriterDeps) {
    this.#deps = deps
    const { response, clock, encoder } = deps
    this.#heartbeatTimer = clock.every(linkHeartbeatIntervalMs, () => {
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

  /** Queues a message. Returns false if it was dropped because the queue is full. */
  send(message: Message): boolean {
    if (this.#queue.length >= queueMax) return false
    this.#queue.push(message)
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true
      queueMicrotask(() => this.#flush())
    }
    return true
  }

  /**
   * Ends the response cleanly, or destroys it if the peer is not reading. Queued messages are
   * dropped.
   */
  end(): void {
    if (this.#isClosed) return
    const isBlocked = this.#blockedTimer !== undefined
    this.#stop()
    if (isBlocked) this.#deps.response.destroy()
    else this.#deps.response.end()
  }

  /** Destroys the connection, as if it had failed. */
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
