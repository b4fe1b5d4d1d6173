// `SnapshotSender` sends a snapshot to a peer with POST /raft/snapshot: the Raft message, then the
// database, as fast as the peer reads it. While one snapshot is being sent, any other is reported
// as failed, and Raft retries if it still needs one.
//
// The idle timeout is long, because a peer that writes a large file to a slow disk may be
// unresponsive for minutes. A network partition also stalls the transfer, but then the connection
// may stay stalled long after the partition has ended. The peer's Raft streams distinguish the two
// cases: if they were lost and have recovered while the transfer made no progress, the transfer is
// aborted, and Raft starts a new one.

import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { buildIdentityHeaders } from './identity.js'
import { encodeFramed } from './message-stream.js'
import type { PeerContext } from './pipeline.js'
import { sendRequest } from './request.js'
import type { SnapshotBody } from './transport.js'

/**
 * The idle timeout of a transfer, which equals etcd's timeout for the whole request. It is long
 * because a peer sends nothing while it syncs a large file.
 */
const snapshotIdleMs = 5 * 60 * 1000
/**
 * The time that a transfer gets to resume after the peer reconnects, in case the peer was only
 * busy.
 */
const resumeGraceMs = 500

export class SnapshotSender {
  readonly #context: PeerContext
  readonly #onDone: (ok: boolean) => void
  #abort: AbortController | undefined
  /** Whether the transfer has made no progress since the peer's stream was lost. */
  #mayBeStalled = false

  constructor(context: PeerContext, onDone: (ok: boolean) => void) {
    this.#context = context
    this.#onDone = onDone
  }

  /** Sends a snapshot. It never rejects; the outcome is reported to `onDone`. */
  async send(message: Message, database: SnapshotBody): Promise<void> {
    const { peerId, log, clock, metrics } = this.#context
    if (this.#abort !== undefined) {
      this.#onDone(false)
      return
    }
    const abort = new AbortController()
    this.#abort = abort
    const index = message.snapshot?.metadata?.index
    const fields = { 'to-member-id': hexId(peerId), 'snapshot-index': index }
    log.info('sending database snapshot', { ...fields, bytes: database.sizeBytes })
    const recordEnd = metrics.snapshotsSent.start(clock.now())
    let error: string | undefined
    try {
      await this.#post(message, database, abort.signal)
      log.info('sent database snapshot', fields)
    } catch (thrown) {
      error = errorMessage(thrown)
      log.warn('failed to send database snapshot', { ...fields, error })
    }
    this.#abort = undefined
    this.#mayBeStalled = false
    recordEnd(clock.now(), error === undefined)
    if (error === undefined) metrics.sentBytes += database.sizeBytes
    else metrics.sentFailures++
    this.#onDone(error === undefined)
  }

  /** Aborts the transfer in progress, if any. */
  cancel(): void {
    this.#abort?.abort()
  }

  /** Called when the stream from the peer is lost. */
  onPeerLost(): void {
    this.#mayBeStalled = this.#abort !== undefined
  }

  /**
   * Called when the stream from the peer is back. Aborts a stalled transfer unless it resumes
   * within `resumeGraceMs`.
   */
  onPeerReconnected(): void {
    const abort = this.#abort
    if (!this.#mayBeStalled) return
    this.#context.clock.after(resumeGraceMs, () => {
      if (this.#mayBeStalled)
        abort?.abort(new GeneralError('the transfer did not resume after a network interruption'))
    })
  }

  async #post(message: Message, database: SnapshotBody, signal: AbortSignal): Promise<void> {
    const { urls, tls, identity, clock, dialTimeoutMs: dialMs } = this.#context
    const url = urls.pick()
    const headers = {
      ...buildIdentityHeaders(identity()),
      'Content-Type': 'application/octet-stream',
    }
    // Use a dedicated connection, so that the long body does not block short messages.
    const target = { url, path: '/raft/snapshot', method: 'POST', tls } as const
    const onProgress = () => {
      this.#mayBeStalled = false
    }
    const limits = { clock, idleMs: snapshotIdleMs, dialMs, signal, onProgress }
    try {
      const body = snapshotBody(message, database)
      const response = await sendRequest({ ...target, ...limits, headers, body })
      if (response.status === 204) return
      throw new GeneralError(`${response.status} ${response.body.toString().trimEnd()}`)
    } catch (error) {
      urls.reportFailure(url)
      throw error
    }
  }
}

/**
 * Yields the message and then the database. Throws if the database does not have its declared size,
 * so that the receiver does not accept it as complete.
 */
async function* snapshotBody(message: Message, database: SnapshotBody): AsyncIterable<Uint8Array> {
  yield Buffer.concat(encodeFramed(message))
  let bytes = 0
  for await (const chunk of database.chunks()) {
    bytes += chunk.length
    yield chunk
  }
  if (bytes !== database.sizeBytes) {
    throw new GeneralError(`the database has ${bytes} bytes, not ${database.sizeBytes}`)
  }
}
