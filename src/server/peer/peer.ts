// `Peer` owns all connections to one other member and chooses one for each outgoing message. The
// receiver of a stream is the side that dials, so an outgoing stream exists (is attached) only
// after the peer has dialed it. Each message takes the first connection that is available:
//
//     message           connections, in order of preference
//     an append         the append stream, the message stream, a POST request (Pipeline)
//     a snapshot        a POST request of its own (SnapshotSender)
//     any other         the message stream, a POST request (Pipeline)
import type { ServerResponse } from 'node:http'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import {
  createAppendEncoder,
  createMessageEncoder,
  parseAppends,
  parseMessages,
} from './message-stream.js'
import { isOutdatedRelease, outdatedReleaseWarning } from './outdated-release.js'
import { UrlPicker } from './peer-url.js'
import { type PeerContext, Pipeline } from './pipeline.js'
import { Prober } from './prober.js'
import { SnapshotSender } from './snapshot-sender.js'
import { type StreamKind, StreamReader } from './stream-reader.js'
import { StreamWriter } from './stream-writer.js'
import type { PeerMetrics, PeerTraffic } from './traffic.js'
import type { SnapshotBody } from './transport.js'

/**
 * These are etcd's log messages. Scripts that wait for a cluster to start search the log for them.
 */
const streamEstablishedMessage = 'established TCP streaming connection with remote peer'
const streamLostMessage = 'lost TCP streaming connection with remote peer'

/** The dependencies that all peers share. */
export interface PeerDeps extends Omit<PeerContext, 'peerId' | 'urls' | 'metrics'> {
  onMessage(from: bigint, message: Message): void
  onUnreachable(id: bigint): void
  onSnapshotDone(id: bigint, ok: boolean): void
  traffic: PeerTraffic
}

/**
 * Creates the `Pipeline` to a destination that may not be a member yet. A `Peer` can take it over
 * later.
 */
export function createPipeline(id: bigint, urls: readonly string[], deps: PeerDeps): Pipeline {
  const context = {
    ...deps,
    peerId: id,
    urls: new UrlPicker(urls),
    metrics: deps.traffic.forPeer(id),
  }
  return new Pipeline(context, () => deps.onUnreachable(id))
}

export class Peer {
  readonly #id: bigint
  readonly #deps: PeerDeps
  readonly #metrics: PeerMetrics
  readonly #pipeline: Pipeline
  readonly #snapshots: SnapshotSender
  readonly #prober: Prober
  readonly #readers: readonly StreamReader[]
  readonly #writers = new Map<StreamKind, StreamWriter>()
  #isReading = false
  #version: string | undefined
  #activeSinceMs: number | undefined

  constructor(id: bigint, pipeline: Pipeline, deps: PeerDeps) {
    this.#id = id
    this.#deps = deps
    this.#pipeline = pipeline
    const { context, pool } = pipeline
    this.#metrics = context.metrics
    this.#snapshots = new SnapshotSender(context, (ok) => deps.onSnapshotDone(id, ok))
    this.#prober = new Prober(context, pool)
    this.#readers = [this.#createReader('message'), this.#createReader('msgapp')]
    for (const reader of this.#readers) reader.start()
  }

  /**
   * The time at which messages began to flow in both directions, or undefined while they do
   * not.
   */
  get activeSinceMs(): number | undefined {
    return this.#activeSinceMs
  }

  updateUrls(urls: readonly string[]): void {
    this.#pipeline.context.urls.update(urls)
  }

  /** Records the version that the peer has reported, and warns once if it is outdated. */
  recordVersion(version: string): void {
    if (version === this.#version) return
    this.#version = version
    if (!isOutdatedRelease(version)) return
    this.#deps.log.warn(outdatedReleaseWarning, {
      'remote-peer-id': hexId(this.#id),
      'remote-peer-version': version,
    })
  }

  /** Queues a message. Returns false if it was dropped because the queue is full. */
  send(message: Message): boolean {
    const isAppend = message.type === MessageType.MsgApp
    const appendWriter = isAppend ? this.#writers.get('msgapp') : undefined
    const sender = appendWriter ?? this.#writers.get('message') ?? this.#pipeline
    const isQueued = sender.send(message)
    if (!isQueued) this.#metrics.sentFailures++
    return isQueued
  }

  /** Sends a snapshot. It never rejects; the outcome is reported to `onSnapshotDone`. */
  async sendSnapshot(message: Message, database: SnapshotBody): Promise<void> {
    await this.#snapshots.send(message, database)
  }

  /**
   * Uses the response to the peer's stream request as the outgoing stream of that kind, replacing
   * any earlier one.
   */
  attach(kind: StreamKind, response: ServerResponse): void {
    const { clock, log } = this.#deps
    this.#writers.get(kind)?.end()
    const writer = new StreamWriter({
      response,
      encoder: kind === 'message' ? createMessageEncoder() : createAppendEncoder(),
      clock,
      onSent: (bytes) => {
        this.#metrics.sentBytes += bytes
      },
      onLost: (lostCount) => {
        this.#metrics.sentFailures += lostCount
        if (this.#writers.get(kind) !== writer) return
        this.#writers.delete(kind)
        log.warn(streamLostMessage, {
          ...this.#logFields(kind, 'writer'),
          'lost-messages': lostCount,
        })
        this.#updateActivity()
        this.#deps.onUnreachable(this.#id)
      },
    })
    this.#writers.set(kind, writer)
    log.info(streamEstablishedMessage, this.#logFields(kind, 'writer'))
    this.#updateActivity()
  }

  /** Simulates a network failure between the two members until `resume` is called. */
  pause(): void {
    for (const reader of this.#readers) reader.stop()
    for (const writer of this.#writers.values()) writer.destroy()
    this.#snapshots.cancel()
  }

  resume(): void {
    for (const reader of this.#readers) reader.start()
  }

  close(): void {
    for (const reader of this.#readers) reader.stop()
    for (const writer of this.#writers.values()) writer.end()
    this.#writers.clear()
    this.#prober.stop()
    this.#snapshots.cancel()
    this.#pipeline.close()
  }

  #createReader(kind: StreamKind): StreamReader {
    const { identity, log, onMessage } = this.#deps
    const ends = () => ({ from: this.#id, to: identity().localId })
    const deliver = (message: Message) => onMessage(this.#id, message)
    const onStateChange = (isUp: boolean) => {
      log.info(isUp ? streamEstablishedMessage : streamLostMessage, this.#logFields(kind, 'reader'))
      if (kind !== 'message') return
      this.#isReading = isUp
      this.#updateActivity()
      if (isUp) this.#snapshots.onPeerReconnected()
      else this.#snapshots.onPeerLost()
    }
    return new StreamReader({
      ...this.#pipeline.context,
      kind,
      createParser: () =>
        kind === 'message' ? parseMessages(deliver) : parseAppends(ends(), deliver),
      onUp: () => onStateChange(true),
      onDown: () => onStateChange(false),
    })
  }

  /**
   * Updates whether the peer is active. Only the message streams matter, because they can carry
   * every message type.
   */
  #updateActivity(): void {
    const isActive = this.#isReading && this.#writers.has('message')
    this.#metrics.setActive(isActive)
    if (!isActive) this.#activeSinceMs = undefined
    else this.#activeSinceMs ??= this.#deps.clock.now()
  }

  #logFields(kind: StreamKind, side: 'reader' | 'writer') {
    return { 'remote-peer-id': hexId(this.#id), [`stream-${side}-type`]: kind }
  }
}
