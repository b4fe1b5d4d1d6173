// peer.ts: all ways to one other member, and the choice between them. Whoever receives dials, so
// a stream to the peer is one that it has dialled:
//
//     an append         the stream for appends, if attached, else
//     anything          the stream for messages, if attached, else
//                       a request of its own (pipeline.ts)
//     a snapshot        a request of its own (snapshot-sender.ts)
import type { ServerResponse } from 'node:http'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { formatMemberHex } from '../../storage/schema.js'
import {
  newAppendEncoder,
  newMessageEncoder,
  parseAppends,
  parseMessages,
} from './message-stream.js'
import { UrlPicker } from './peer-url.js'
import { type PeerContext, Pipeline } from './pipeline.js'
import { Prober } from './prober.js'
import { SnapshotSender } from './snapshot-sender.js'
import { type StreamKind, StreamReader } from './stream-reader.js'
import { StreamWriter } from './stream-writer.js'
import type { PeerMetrics, PeerTraffic } from './traffic.js'
import type { SnapshotBody } from './transport.js'

/** etcd's words: scripts that wait for a cluster to stand look for them in its log. */
const streamEstablishedMessage = 'established TCP streaming connection with remote peer'
const streamLostMessage = 'lost TCP streaming connection with remote peer'

/** What every peer needs alike. */
export interface PeerDeps extends Omit<PeerContext, 'peerId' | 'urls' | 'metrics'> {
  onMessage(from: bigint, message: Message): void
  onUnreachable(id: bigint): void
  onSnapshotDone(id: bigint, ok: boolean): void
  traffic: PeerTraffic
}

/** A way to one that may be no member yet; a peer takes it over. */
export function newPipeline(id: bigint, urls: readonly string[], deps: PeerDeps): Pipeline {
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
  /** Clock time since when messages go both ways; undefined while they do not. */
  activeSinceMs: number | undefined

  constructor(id: bigint, pipeline: Pipeline, deps: PeerDeps) {
    this.#id = id
    this.#deps = deps
    this.#pipeline = pipeline
    const { context, agents } = pipeline
    this.#metrics = context.metrics
    this.#snapshots = new SnapshotSender(context, (ok) => deps.onSnapshotDone(id, ok))
    this.#prober = new Prober(context, agents)
    this.#readers = [this.#newReader('message'), this.#newReader('msgapp')]
    for (const reader of this.#readers) reader.start()
  }

  updateUrls(urls: readonly string[]): void {
    this.#pipeline.context.urls.update(urls)
  }

  /** False: dropped, because too many wait already. */
  send(message: Message): boolean {
    const isAppend = message.type === MessageType.MsgApp
    const appendWriter = isAppend ? this.#writers.get('msgapp') : undefined
    const sender = appendWriter ?? this.#writers.get('message') ?? this.#pipeline
    const isQueued = sender.send(message)
    if (!isQueued) this.#metrics.sentFailures++
    return isQueued
  }

  /** Never rejects: how it went is told to onSnapshotDone. */
  async sendSnapshot(message: Message, database: SnapshotBody): Promise<void> {
    await this.#snapshots.send(message, database)
  }

  /** The peer has dialled: the response that it waits for becomes a stream, the newest one wins. */
  attach(kind: StreamKind, response: ServerResponse): void {
    const { clock, log } = this.#deps
    this.#writers.get(kind)?.end()
    const writer = new StreamWriter({
      response,
      encoder: kind === 'message' ? newMessageEncoder() : newAppendEncoder(),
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

  /** As if the network between had failed, until resume(). */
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

  #newReader(kind: StreamKind): StreamReader {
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
      newParser: () =>
        kind === 'message' ? parseMessages(deliver) : parseAppends(ends(), deliver),
      onUp: () => onStateChange(true),
      onDown: () => onStateChange(false),
    })
  }

  /** The streams for messages count: they carry everything. */
  #updateActivity(): void {
    const isActive = this.#isReading && this.#writers.has('message')
    this.#metrics.setActive(isActive)
    if (!isActive) this.activeSinceMs = undefined
    else this.activeSinceMs ??= this.#deps.clock.now()
  }

  #logFields(kind: StreamKind, side: 'reader' | 'writer') {
    return { 'remote-peer-id': formatMemberHex(this.#id), [`stream-${side}-type`]: kind }
  }
}
