// snapshot-sender.ts: a snapshot to a peer: POST /raft/snapshot, the message and then the database,
// as fast as the peer takes it. One at a time to each peer: raft asks again for what it needs.
//
// A peer may be silent for minutes because it writes a large file to a slow disk, or because it was
// cut off. When it was, the connection may never get going again, or only after a pause as long as
// the cut, while the peer is back and waits. So a transfer that stood still from the moment when
// the streams of the peer broke until they are up again is ended, and raft begins another one.
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { memberHex } from '../../storage/schema.js'
import { identityHeaders } from './identity.js'
import { framed } from './message-stream.js'
import type { PeerLine } from './pipeline.js'
import { exchange } from './post.js'
import type { SnapshotBody } from './transport.js'

/** As etcd's limit for a whole request: a peer that syncs a large file says nothing meanwhile. */
const snapshotIdleMs = 5 * 60 * 1000
/** For a peer that is back to go on by itself: it may only have been busy. */
const resumeMs = 500

export class SnapshotSender {
  readonly #line: PeerLine
  readonly #onDone: (ok: boolean) => void
  #abort: AbortController | undefined
  /** Nothing of it has moved since the peer was last heard. */
  #isInDoubt = false

  constructor(line: PeerLine, onDone: (ok: boolean) => void) {
    this.#line = line
    this.#onDone = onDone
  }

  /** Never rejects: how it went is told to onDone. */
  async send(message: Message, database: SnapshotBody): Promise<void> {
    const { peerId, log, clock, figures } = this.#line
    if (this.#abort !== undefined) {
      this.#onDone(false)
      return
    }
    const abort = new AbortController()
    this.#abort = abort
    const index = message.snapshot?.metadata?.index
    const fields = { 'to-member-id': memberHex(peerId), 'snapshot-index': index }
    log.info('sending database snapshot', { ...fields, bytes: database.sizeBytes })
    const done = figures.snapshotsSent.begin(clock.now())
    let error: string | undefined
    try {
      await this.#post(message, database, abort.signal)
      log.info('sent database snapshot', fields)
    } catch (problem) {
      error = (problem as Error).message
      log.warn('failed to send database snapshot', { ...fields, error })
    }
    this.#abort = undefined
    this.#isInDoubt = false
    done(clock.now(), error === undefined)
    if (error === undefined) figures.sentBytes += database.sizeBytes
    else figures.sentFailures++
    this.#onDone(error === undefined)
  }

  /** Breaks off what is under way. */
  cancel(): void {
    this.#abort?.abort()
  }

  /** The peer is heard no more. */
  peerLost(): void {
    this.#isInDoubt = this.#abort !== undefined
  }

  /** The peer is heard again. */
  peerBack(): void {
    const abort = this.#abort
    if (!this.#isInDoubt) return
    this.#line.clock.after(resumeMs, () => {
      if (this.#isInDoubt) abort?.abort(new Error('the connection did not outlast a cut'))
    })
  }

  async #post(message: Message, database: SnapshotBody, signal: AbortSignal): Promise<void> {
    const { urls, tls, identity, clock, dialTimeoutMs: dialMs } = this.#line
    const url = urls.pick()
    const headers = { ...identityHeaders(identity()), 'Content-Type': 'application/octet-stream' }
    // Its own connection: a long body must not be in the way of short messages.
    const to = { url, path: '/raft/snapshot', method: 'POST', tls, agents: undefined } as const
    const onProgress = () => {
      this.#isInDoubt = false
    }
    const limits = { clock, idleMs: snapshotIdleMs, dialMs, signal, onProgress }
    try {
      const body = snapshotBody(message, database)
      const answer = await exchange({ ...to, ...limits, headers, body })
      if (answer.status === 204) return
      throw new Error(`${answer.status} ${answer.body.toString().trimEnd()}`)
    } catch (error) {
      urls.failed(url)
      throw error
    }
  }
}

/** @throws when the database is not as long as was said: the receiver must not take it for whole */
async function* snapshotBody(message: Message, database: SnapshotBody): AsyncIterable<Uint8Array> {
  yield Buffer.concat(framed(message))
  let bytes = 0
  for await (const chunk of database.chunks()) {
    bytes += chunk.length
    yield chunk
  }
  if (bytes !== database.sizeBytes) {
    throw new Error(`the database has ${bytes} bytes, not ${database.sizeBytes}`)
  }
}
