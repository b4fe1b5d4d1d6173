// `Pipeline` sends Raft messages to a peer as individual POST /raft requests, a few at a time. It
// is the fallback while the peer has not dialed a stream, and the only way to reach a destination
// that is not a member yet.

import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { ConnectionPool } from './connection-pool.js'
import { buildIdentityHeaders, type PeerIdentity, removedSenderText } from './identity.js'
import { encodeMessage } from './message-stream.js'
import type { PeerTlsSource, UrlPicker } from './peer-url.js'
import { sendRequest } from './request.js'
import type { PeerMetrics } from './traffic.js'

/**
 * The maximum number of concurrent requests. This limit and the queue limit below are the same as
 * in etcd.
 */
const concurrentPostsMax = 4
const queuedMessagesMax = 64
/**
 * The idle timeout of a request. Without it, a stalled peer would occupy the few request slots
 * until its connections die.
 */
const postTimeoutMs = 10_000

/** The settings and state that all connections to one peer share. */
export interface PeerContext {
  readonly peerId: bigint
  readonly urls: UrlPicker
  readonly tls: PeerTlsSource | undefined
  readonly identity: () => PeerIdentity
  readonly dialTimeoutMs: number
  /** If true, connections do not keep the process alive. */
  readonly isBackground: boolean
  readonly clock: Clock
  readonly log: Log
  readonly metrics: PeerMetrics
  /** Called when the peer reports that this member was removed from the cluster. */
  onRemoved(): void
}

export class Pipeline {
  readonly context: PeerContext
  readonly #onUnreachable: () => void
  /** The `Prober` shares the pool, and its requests keep the connections from idling out. */
  readonly pool: ConnectionPool
  readonly #abort = new AbortController()
  readonly #queue: Message[] = []
  #activePostCount = 0

  constructor(context: PeerContext, onUnreachable: () => void) {
    this.context = context
    this.pool = new ConnectionPool(context.tls)
    this.#onUnreachable = onUnreachable
  }

  /** Sends or queues a message. Returns false if it was dropped because the queue is full. */
  send(message: Message): boolean {
    if (this.#activePostCount < concurrentPostsMax) {
      void this.#postUntilEmpty(message)
      return true
    }
    if (this.#queue.length >= queuedMessagesMax) return false
    this.#queue.push(message)
    return true
  }

  /** Drops the queued messages and aborts the requests in progress. */
  close(): void {
    this.#queue.length = 0
    this.#abort.abort()
    this.pool.close()
  }

  /**
   * Posts `first` and then queued messages, one at a time, until the queue is empty. It never
   * rejects.
   */
  async #postUntilEmpty(first: Message): Promise<void> {
    this.#activePostCount++
    let next: Message | undefined = first
    while (next !== undefined) {
      await this.#postOne(next)
      next = this.#queue.shift()
    }
    this.#activePostCount--
  }

  async #postOne(message: Message): Promise<void> {
    const { urls, tls, identity, clock, metrics, onRemoved } = this.context
    const { pool } = this
    const { signal } = this.#abort
    const url = urls.pick()
    try {
      const headers = {
        ...buildIdentityHeaders(identity()),
        'Content-Type': 'application/protobuf',
      }
      const body = encodeMessage(message)
      const target = { url, path: '/raft', method: 'POST', tls, pool } as const
      const limits = { clock, idleMs: postTimeoutMs, signal }
      const response = await sendRequest({ ...target, ...limits, headers, body })
      if (response.status === 204) {
        metrics.sentBytes += body.length
        return
      }
      // etcd also responds with 403 to a message for a member that was replaced at the same URL.
      if (response.status === 403 && response.body.includes(removedSenderText)) onRemoved()
    } catch {
      // A failed request is handled like an error status below, and Raft retries.
    }
    if (signal.aborted) return
    urls.reportFailure(url)
    metrics.sentFailures++
    this.#onUnreachable()
  }
}
