// `StreamReader` is the receiving end of a Raft stream. It dials a peer, reads until the connection
// breaks or goes idle, and redials for as long as the peer is a member. The only response that
// stops it permanently is 410, which means that this member was removed.
import http from 'node:http'
import https from 'node:https'
import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Timer } from '../../platform/time/clock.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { buildIdentityHeaders, clusterIdMismatch, headerName } from './identity.js'
import { ByteFeed, type ByteParser } from './message-stream.js'
import { buildRequestTarget, tlsOptions } from './peer-url.js'
import type { PeerContext } from './pipeline.js'
import { IdleTimeout, operationTimeoutMs, translateRequestError } from './request.js'

/** The minimum time between two dial attempts, as in etcd. */
const redialIntervalMs = 100
/**
 * The maximum size of `#loggedReasons`. A limit is needed because a reason can include arbitrary
 * text from the peer.
 */
const loggedReasonsMax = 16

/** The type of a Raft stream: 'msgapp' carries only appends, and 'message' carries any message. */
export type StreamKind = 'message' | 'msgapp'

interface StreamReaderDeps extends PeerContext {
  kind: StreamKind
  /** Creates the parser for a new connection. No parser state carries over between connections. */
  createParser(): ByteParser
  onUp(): void
  onDown(): void
}

export class StreamReader {
  readonly #deps: StreamReaderDeps
  #request: http.ClientRequest | undefined
  #redialTimer: Timer | undefined
  #isStopped = true
  /**
   * The failure reasons logged since the last successful dial. Each is logged once rather than ten
   * times a second.
   */
  readonly #loggedReasons = new Set<string>()
  /**
   * Whether the peer has ever responded. Until then it may just not have started, so failures are
   * not logged as warnings.
   */
  #hasResponded = false

  constructor(deps: StreamReaderDeps) {
    this.#deps = deps
  }

  start(): void {
    if (!this.#isStopped) return
    this.#isStopped = false
    this.#dial()
  }

  stop(): void {
    this.#isStopped = true
    this.#redialTimer?.cancel()
    this.#request?.destroy()
  }

  #dial(): void {
    const { urls, clock, dialTimeoutMs } = this.#deps
    const url = urls.pick()
    const dialStartMs = clock.now()
    let reason = 'connection closed'
    const scheduleRedial = () => {
      if (this.#isStopped) return
      urls.reportFailure(url)
      this.#logFailure(url, reason)
      const elapsedMs = clock.now() - dialStartMs
      this.#redialTimer = clock.after(Math.max(redialIntervalMs - elapsedMs, 1), () => this.#dial())
    }
    const setFailureReason = (newReason: string) => {
      reason = newReason
    }
    let request: http.ClientRequest
    try {
      request = this.#openRequest(url)
    } catch (error) {
      // A member's peer URL may be invalid until it is updated, so keep retrying.
      setFailureReason(errorMessage(error))
      scheduleRedial()
      return
    }
    this.#request = request
    const timeout = clock.after(dialTimeoutMs, () =>
      request.destroy(new GeneralError('dial timed out')),
    )
    request.on('error', (error) => setFailureReason(translateRequestError(request, error).message))
    request.on('response', (response) => {
      timeout.cancel()
      this.#onResponse(response, setFailureReason)
    })
    request.on('close', () => {
      timeout.cancel()
      scheduleRedial()
    })
  }

  #openRequest(url: string): http.ClientRequest {
    const { kind, peerId, tls, identity, isBackground } = this.#deps
    const localIdentity = identity()
    const path = `/raft/stream/${kind}/${hexId(localIdentity.localId)}`
    const { isTls, options } = buildRequestTarget(url, path)
    const headers = {
      ...buildIdentityHeaders(localIdentity),
      [headerName.to]: hexId(peerId),
    }
    // A stream needs a dedicated connection, so do not use a pool.
    const request = isTls
      ? https.get({ ...options, ...tlsOptions(tls), headers, agent: false })
      : http.get({ ...options, headers, agent: false })
    request.setNoDelay(true)
    if (isBackground) request.on('socket', (socket) => socket.unref())
    return request
  }

  #onResponse(response: http.IncomingMessage, setFailureReason: (reason: string) => void): void {
    const { clock, onRemoved } = this.#deps
    const { statusCode = 0 } = response
    this.#hasResponded = true
    if (statusCode === 200) {
      this.#read(response, setFailureReason)
      return
    }
    if (statusCode === 410) {
      this.stop()
      onRemoved()
      return
    }
    const timeout = new IdleTimeout(clock, operationTimeoutMs, () => response.destroy())
    let text = ''
    response.on('data', (bytes: Buffer) => {
      text = (text + bytes.toString()).slice(0, 200)
    })
    response.on('close', () => {
      timeout.cancel()
      const reason = text.trimEnd()
      setFailureReason(reason === clusterIdMismatch ? reason : `${statusCode} ${reason}`)
    })
  }

  #read(response: http.IncomingMessage, setFailureReason: (reason: string) => void): void {
    const { clock, metrics, createParser, onUp, onDown } = this.#deps
    const feed = new ByteFeed(createParser())
    const abandon = (reason: string) => {
      setFailureReason(reason)
      response.destroy()
    }
    const idleTimeout = new IdleTimeout(clock, operationTimeoutMs, () =>
      abandon('timed out waiting for data from the peer'),
    )
    response.on('data', (bytes: Buffer) => {
      idleTimeout.touch()
      metrics.receivedBytes += bytes.length
      try {
        if (!response.destroyed) feed.push(bytes)
      } catch (error) {
        metrics.receivedFailures++
        abandon(errorMessage(error))
      }
    })
    response.on('error', (error) => setFailureReason(error.message))
    response.on('close', () => {
      idleTimeout.cancel()
      onDown()
    })
    this.#loggedReasons.clear()
    onUp()
  }

  #logFailure(url: string, reason: string): void {
    const { log, kind, peerId } = this.#deps
    if (this.#loggedReasons.has(reason) || this.#loggedReasons.size >= loggedReasonsMax) return
    this.#loggedReasons.add(reason)
    const fields = {
      'remote-peer-id': hexId(peerId),
      'stream-type': kind,
      url,
      error: reason,
    }
    const msg = 'peer stream is down; reconnecting'
    if (this.#hasResponded) log.warn(msg, fields)
    else log.info(msg, fields)
  }
}
