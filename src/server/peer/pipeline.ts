// pipeline.ts: messages to a peer as requests of their own: POST /raft, a few at a time. The way
// for a message while the peer has not dialled the stream for it, and the only way to one that is
// no member yet.

import type { Clock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { identityHeaders, type PeerIdentity } from './identity.js'
import { encodeMessage } from './message-stream.js'
import type { PeerTlsSource, UrlPicker } from './peer-url.js'
import { destroyAgents, newAgents, type PeerAgents, sendRequest } from './request.js'
import type { PeerMetrics } from './traffic.js'

/** As etcd: posts under way at a time, and messages that wait for one of them to end. */
const concurrentPostsMax = 4
const queuedMessagesMax = 64
/** A peer that stands still must not hold the few posters until its connection dies. */
const postTimeoutMs = 10_000

/** What all ways to one peer work with. */
export interface PeerContext {
  readonly peerId: bigint
  readonly urls: UrlPicker
  readonly tls: PeerTlsSource | undefined
  readonly identity: () => PeerIdentity
  readonly dialTimeoutMs: number
  /** No connection keeps the process alive. */
  readonly isBackground: boolean
  readonly clock: Clock
  readonly log: Log
  readonly metrics: PeerMetrics
  /** The peer says that this member was removed from the cluster. */
  onRemoved(): void
}

export class Pipeline {
  readonly context: PeerContext
  readonly #onUnreachable: () => void
  /** Shared with other short requests to the peer, which keep connections from idling out. */
  readonly agents: PeerAgents = newAgents()
  readonly #abort = new AbortController()
  readonly #queue: Message[] = []
  #activePostCount = 0

  constructor(context: PeerContext, onUnreachable: () => void) {
    this.context = context
    this.#onUnreachable = onUnreachable
  }

  /** False: too many wait already, the message is dropped. */
  send(message: Message): boolean {
    if (this.#activePostCount < concurrentPostsMax) {
      void this.#postUntilEmpty(message)
      return true
    }
    if (this.#queue.length >= queuedMessagesMax) return false
    this.#queue.push(message)
    return true
  }

  /** Drops what waits and breaks off what is under way. */
  close(): void {
    this.#queue.length = 0
    this.#abort.abort()
    destroyAgents(this.agents)
  }

  /** Posts one message after the other, until none waits. Never rejects. */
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
    const { agents } = this
    const { signal } = this.#abort
    const url = urls.pick()
    try {
      const headers = { ...identityHeaders(identity()), 'Content-Type': 'application/protobuf' }
      const body = encodeMessage(message)
      const target = { url, path: '/raft', method: 'POST', tls, agents } as const
      const limits = { clock, idleMs: postTimeoutMs, signal }
      const { status } = await sendRequest({ ...target, ...limits, headers, body })
      if (status === 204) {
        metrics.sentBytes += body.length
        return
      }
      if (status === 403) onRemoved()
    } catch {
      // As good as an answer that says no: raft tries again.
    }
    if (signal.aborted) return
    urls.reportFailure(url)
    metrics.sentFailures++
    this.#onUnreachable()
  }
}
