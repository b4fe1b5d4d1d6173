// snapshot-sender.ts: a snapshot to a peer: POST /raft/snapshot, the message and then the database,
// as fast as the peer takes it. One at a time to each peer: raft asks again for what it needs.
//
// A peer may be silent for minutes because it writes a large file to a slow disk, or because it was
// cut off. When it was, the connection may never get going again, or only after a pause as long as
// the cut, while the peer is back and waits. So a transfer that stood still from the moment when
// the streams of the peer broke until they are up again is ended, and raft begins another one.
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { formatMemberHex } from '../../storage/schema.js'
import { identityHeaders } from './identity.js'
import { encodeFramed } from './message-stream.js'
import type { PeerContext } from './pipeline.js'
import { sendRequest } from './request.js'
import type { SnapshotBody } from './transport.js'

/** As etcd's limit for a whole request: a peer that syncs a large file says nothing meanwhile. */
const snapshotIdleMs = 5 * 60 * 1000
/** For a peer that is back to go on by itself: it may only have been busy. */
const resumeGraceMs = 500

export class SnapshotSender {
  readonly #context: PeerContext
  readonly #onDone: (ok: boolean) => void
  #abort: AbortController | undefined
  /** Nothing of it has moved since the peer was last heard. */
  #mayBeStalled = false

  constructor(context: PeerContext, onDone: (ok: boolean) => void) {
    this.#context = context
    this.#onDone = onDone
  }

  /** Never rejects: how it went is told to onDone. */
  async send(message: Message, database: SnapshotBody): Promise<void> {
    const { peerId, log, clock, metrics } = this.#context
    if (this.#abort !== undefined) {
      this.#onDone(false)
      return
    }
    const abort = new AbortController()
    this.#abort = abort
    const index = message.snapshot?.metadata?.index
    const fields = { 'to-member-id': formatMemberHex(peerId), 'snapshot-index': index }
    log.info('sending database snapshot', { ...fields, bytes: database.sizeBytes })
    const recordEnd = metrics.snapshotsSent.start(clock.now())
    let error: string | undefined
    try {
      await this.#post(message, database, abort.signal)
      log.info('sent database snapshot', fields)
    } catch (thrown) {
      error = (thrown as Error).message
      log.warn('failed to send database snapshot', { ...fields, error })
    }
    this.#abort = undefined
    this.#mayBeStalled = false
    recordEnd(clock.now(), error === undefined)
    if (error === undefined) metrics.sentBytes += database.sizeBytes
    else metrics.sentFailures++
    this.#onDone(error === undefined)
  }

  /** Breaks off what is under way. */
  cancel(): void {
    this.#abort?.abort()
  }

  /** The peer is heard no more. */
  onPeerLost(): void {
    this.#mayBeStalled = this.#abort !== undefined
  }

  /** The peer is heard again. */
  onPeerReconnected(): void {
    const abort = this.#abort
    if (!this.#mayBeStalled) return
    this.#context.clock.after(resumeGraceMs, () => {
      if (this.#mayBeStalled) abort?.abort(new Error('the connection did not outlast a cut'))
    })
  }

  async #post(message: Message, database: SnapshotBody, signal: AbortSignal): Promise<void> {
    const { urls, tls, identity, clock, dialTimeoutMs: dialMs } = this.#context
    const url = urls.pick()
    const headers = { ...identityHeaders(identity()), 'Content-Type': 'application/octet-stream' }
    // Its own connection: a long body must not be in the way of short messages.
    const target = { url, path: '/raft/snapshot', method: 'POST', tls, agents: undefined } as const
    const onProgress = () => {
      this.#mayBeStalled = false
    }
    const limits = { clock, idleMs: snapshotIdleMs, dialMs, signal, onProgress }
    try {
      const body = snapshotBody(message, database)
      const response = await sendRequest({ ...target, ...limits, headers, body })
      if (response.status === 204) return
      throw new Error(`${response.status} ${response.body.toString().trimEnd()}`)
    } catch (error) {
      urls.reportFailure(url)
      throw error
    }
  }
}

/** @throws when the database is not as long as was said: the receiver must not take it for whole */
async function* snapshotBody(message: Message, database: SnapshotBody): AsyncIterable<Uint8Array> {
  yield Buffer.concat(encodeFramed(message))
  let bytes = 0
  for await (const chunk of database.chunks()) {
    bytes += chunk.length
    yield chunk
  }
  if (bytes !== database.sizeBytes) {
    throw new Error(`the database has ${bytes} bytes, not ${database.sizeBytes}`)
  }
}
