// `Call` manages the life cycle of one client call. It waits for a connection, runs on it, is
// retried transparently if it is certain that no server handler received it, and ends exactly once.
// Its `CallDelegate` supplies the request messages and consumes the response messages.
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { afterPendingInput } from '../../../platform/time/pending-input.js'
import type { Headers } from '../h2/field-section.js'
import { errorCode } from '../h2/frames.js'
import type { Stream, StreamOwner, StreamReader } from '../h2/stream.js'
import { encodeTimeout, type Metadata, type RequestHeaders } from '../header-fields.js'
import { MessageReader } from '../message-framing.js'
import { closingError, RpcError, Status } from '../status.js'
import type { ClientSession } from './client-session.js'
import type { Dialer, WaitingCall } from './dialer.js'
import { errorFromReset, errorFromTrailers, nonGrpcResponseError } from './response-status.js'
import type { PendingCall } from './silence-monitor.js'

/**
 * The server also cancels a call at its deadline, with a reset or with the status Canceled, and the
 * caller should get DeadlineExceeded whichever side is first. A cancellation by the server
 * therefore counts as an expired deadline if it comes at most this long before the deadline. For a
 * short call, the tolerance is at most half of `deadlineMs`.
 */
const deadlineToleranceMs = 1000

/**
 * The limit on transparent retries, so that a server that refuses every stream cannot cause an
 * endless loop.
 */
const maxTransparentRetries = 5

export interface CallOptions {
  readonly metadata?: Metadata
  /**
   * The time limit, measured from the start of the call. Without it, the call waits indefinitely.
   */
  readonly deadlineMs?: number
  /**
   * Aborting this signal ends the call with status Canceled, or with the abort reason if that is an
   * `RpcError`.
   */
  readonly signal?: AbortSignal
  /**
   * Whether the call can safely be executed twice. If so, the call is sent before the peer has
   * confirmed HTTP/2 with its SETTINGS, which saves a round trip on a new connection. If that
   * connection then fails to become ready, the call is sent again.
   */
  readonly idempotent?: boolean
  /**
   * Whether the call may be sent a second time, if there is evidence that its server will not
   * respond; see `silence-monitor.ts`.
   */
  readonly isRepeatable?: boolean
  /**
   * Whether a server passes a repeatable call on to its leader, so that an election can lose it.
   */
  readonly isForwarded?: boolean
  /**
   * Called when a unary call is sent again while the first attempt may still be executed. A stream
   * that has this option is not restarted: it continues, and its owner repeats the requests.
   */
  readonly onRepeat?: () => void
  /**
   * Called, at most once a second, while the server serves probes but not this call. It may end the
   * call with `end`.
   */
  readonly onOverdue?: (end: (error: RpcError) => void) => void
  /**
   * The number of this attempt, starting at 1, if the caller retries. The channel itself ignores
   * it; it is for wrappers that report each attempt.
   */
  readonly attempt?: number
  /**
   * Called with the address of each server that the call is sent to, and again when that server
   * responds.
   */
  readonly onPeer?: (name: string) => void
  /** Called whenever response data arrives, also if it does not complete a message. */
  readonly onData?: () => void
  /**
   * A limit on the size of a response message that replaces the channel's limit for this call. A
   * larger message is rejected before any of it is buffered.
   */
  readonly receiveMaxBytes?: number
  /**
   * A pool of reusable buffers. The reader of a stream may add a message that it no longer needs,
   * so that a later message of the same size reuses its memory.
   */
  readonly spare?: Buffer[]
}

/** The dependencies and limits that all calls of a channel share. */
export interface CallDeps {
  readonly sendMaxBytes: number
  readonly receiveMaxBytes: number
  readonly dialer: Dialer
  readonly clock: Clock
}

/**
 * The part of a call that depends on its kind (unary or streaming): it writes the request messages
 * and receives the call's events.
 */
export interface CallDelegate {
  readonly isUnary: boolean
  /** Provides the stream to write the request messages to. It is called again for each retry. */
  onStream(stream: Stream): void
  /** Reports that the stream was abandoned for a retry. `onStream()` follows with a new stream. */
  onStreamLost(): void
  /** Reports that all queued data has been sent, after a `write()` that returned false. */
  onDrain(): void
  onMessage(message: Buffer): void
  /**
   * Reports the end of the call, and is always the last event. `error` is undefined for status OK.
   * `isLocal` is true if the client ended the call without waiting for the server.
   */
  onEnd(error: RpcError | undefined, isLocal: boolean): void
  /** Returns whether `onStream()` can still write all request messages again. */
  isReplayable(): boolean
  /** Sends the call again. It is called only for calls with `isRepeatable`. */
  repeat(): void
}

export class Call implements WaitingCall, PendingCall, StreamReader, StreamOwner {
  readonly isEager: boolean
  readonly isForwarded: boolean
  readonly isUnary: boolean
  readonly #deps: CallDeps
  readonly #path: string
  readonly #options: CallOptions
  readonly #delegate: CallDelegate
  readonly #deadline: number | undefined // In `clock.now()` time.
  #timer: Timer | undefined
  #connection: ClientSession | undefined
  #stream: Stream | undefined
  #reader: MessageReader | undefined // Set when the response headers arrive.
  #finalStatus: { error: RpcError | undefined } | undefined // Set when the trailers arrive.
  #hasData = false
  #isDone = false
  #unprocessedAttempts = 0

  constructor(deps: CallDeps, path: string, options: CallOptions, delegate: CallDelegate) {
    this.#deps = deps
    this.#path = path
    this.#options = options
    this.#delegate = delegate
    this.isEager = options.idempotent === true
    this.isForwarded = options.isForwarded === true
    this.isUnary = delegate.isUnary
    const { deadlineMs } = options
    this.#deadline = deadlineMs === undefined ? undefined : deps.clock.now() + deadlineMs
  }

  /**
   * Starts the deadline timer and passes the call to the dialer, which calls `start()` once a
   * connection is available.
   */
  dispatch(): void {
    const { signal, deadlineMs } = this.#options
    if (signal?.aborted === true) {
      this.#onAbort()
      return
    }
    if (deadlineMs !== undefined && deadlineMs <= 0) {
      this.#expire()
      return
    }
    this.#startDeadlineTimer()
    signal?.addEventListener('abort', this.#onAbort)
    this.#deps.dialer.schedule(this)
  }

  start(connection: ClientSession): void {
    // The timer that aborts the signal may fire late, for example after the process was suspended,
    // so check the signal again.
    if (this.#options.signal?.aborted) {
      this.#onAbort()
      return
    }
    let stream: Stream
    try {
      stream = connection.request(this.#requestHeaders())
    } catch (cause) {
      const errorOptions = { cause, unprocessed: true }
      this.end(new RpcError(Status.internal, 'the request cannot be sent', errorOptions))
      return
    }
    this.#connection = connection
    this.#stream = stream
    this.#reader = undefined
    stream.reader = this
    stream.owner = this
    this.expectResponse()
    this.#options.onPeer?.(connection.name)
    this.#delegate.onStream(stream)
  }

  /** Returns the options for another attempt of this call, which has the same deadline. */
  remainingOptions(): CallOptions {
    if (this.#deadline === undefined) return this.#options
    return { ...this.#options, deadlineMs: this.#deadline - this.#deps.clock.now() }
  }

  /** Lets the connection observe this call while it waits for a response, if that can help it. */
  expectResponse(): void {
    const connection = this.#connection
    if (this.#isDone || connection === undefined) return
    if (connection.hasOtherAddresses || this.isForwarded || this.#options.onOverdue !== undefined)
      connection.monitor?.add(this)
  }

  /** Passes the response of a unary call to the connection, which takes the term from it. */
  recordResponse(response: Buffer): void {
    this.#connection?.monitor?.recordResponse(response)
  }

  repeat(): void {
    if (this.#options.isRepeatable === true) this.#delegate.repeat()
  }

  onOverdue(): void {
    this.#options.onOverdue?.((error) => {
      if (!this.#hasData) this.end(error)
    })
  }

  /**
   * Cancels the current stream, which has not received a response yet, and restarts the call on
   * another connection.
   */
  failOver(): void {
    const stream = this.#stream
    if (stream === undefined) return
    this.#detachStream()
    stream.reader = undefined
    stream.owner = undefined
    stream.reset(errorCode.cancel)
    this.#deps.dialer.schedule(this)
  }

  /** Ends the call from the client side. */
  end(error: RpcError): void {
    this.#finish(error, true)
  }

  readonly #onAbort = (): void => {
    const cause: unknown = this.#options.signal?.reason
    if (cause instanceof RpcError) {
      this.end(cause)
      return
    }
    const options = { cause, origin: 'caller', ...this.#unprocessedOption() } as const
    this.end(new RpcError(Status.canceled, 'context canceled', options))
  }

  #startDeadlineTimer(): void {
    if (this.#deadline === undefined) return
    const { clock } = this.#deps
    const remainingMs = this.#deadline - clock.now()
    this.#timer = clock.after(Math.max(0, remainingMs), () => {
      // After the event loop was blocked, timers run before pending input is read. Read that input
      // first, because it may hold the response.
      afterPendingInput(() => this.#expire())
    })
  }

  #isNearDeadline(): boolean {
    const { deadlineMs } = this.#options
    if (this.#deadline === undefined || deadlineMs === undefined) return false
    const remainingMs = this.#deadline - this.#deps.clock.now()
    return remainingMs <= Math.min(deadlineToleranceMs, deadlineMs / 2)
  }

  #expire(): void {
    const wasConnected = this.#connection?.wasReady === true
    const cause = wasConnected ? undefined : this.#deps.dialer.timeoutCause
    const errorOptions = { cause, isPartial: this.#hasData, ...this.#unprocessedOption() }
    this.end(new RpcError(Status.deadlineExceeded, 'context deadline exceeded', errorOptions))
  }

  #unprocessedOption(): { unprocessed: boolean } {
    return { unprocessed: this.#stream === undefined }
  }

  #requestHeaders(): RequestHeaders {
    const deadline = this.#deadline
    const timeout =
      deadline === undefined ? undefined : encodeTimeout(deadline - this.#deps.clock.now())
    return { path: this.#path, timeout, metadata: this.#options.metadata }
  }

  onHeaders(headers: Headers): void {
    if (this.#isDone) return
    if (this.#connection !== undefined) this.#options.onPeer?.(this.#connection.name)
    const nonGrpcError = nonGrpcResponseError(headers)
    if (nonGrpcError !== undefined) {
      this.#finish(nonGrpcError, false)
      return
    }
    const readerOptions = {
      maxBytes: this.#options.receiveMaxBytes ?? this.#deps.receiveMaxBytes,
      encoding: headers['grpc-encoding'],
      side: 'client',
      spare: this.#options.spare,
    } as const
    this.#reader = new MessageReader(readerOptions, (message) => this.#delegate.onMessage(message))
  }

  onData(chunk: Buffer): void {
    if (this.#isDone) return
    this.#connection?.monitor?.recordData(this, { isFirst: !this.#hasData })
    this.#hasData = true
    this.#options.onData?.()
    const error = this.#reader?.push(chunk)
    if (error === undefined) return
    const { code, details, cause } = error
    this.#finish(new RpcError(code, details, { cause, origin: 'response' }), true)
  }

  onTrailers(headers: Headers): void {
    this.#finalStatus = { error: errorFromTrailers(headers) }
  }

  onEnd(): void {
    let error = this.#finalStatus === undefined ? errorFromTrailers({}) : this.#finalStatus.error
    if (error === undefined && this.#reader?.isAtMessageBoundary === false) {
      error = new RpcError(Status.internal, 'unexpected EOF', { origin: 'stream' })
    }
    if (error?.code === Status.canceled && this.#isNearDeadline()) this.#expire()
    else this.#finish(error, false)
  }

  onDrain(): void {
    this.#delegate.onDrain()
  }

  onSent(): void {}

  /**
   * Called when the stream closes. A complete response is still delivered, even if its reader is
   * paused.
   */
  onClose(): void {
    const connection = this.#connection
    const stream = this.#stream
    if (this.#isDone || connection === undefined || stream === undefined) return
    if (stream.isRemoteDone) return
    if (this.#deps.dialer.isClosed) {
      this.end(closingError({ unprocessed: false }))
      return
    }
    const hasNoResponse = this.#reader === undefined
    if (!connection.wasReady && hasNoResponse && this.#delegate.isReplayable()) {
      // The call is idempotent and was sent before the peer's SETTINGS arrived, so it is safe to
      // retry.
      this.#detachStream()
      this.#deps.dialer.schedule(this)
      return
    }
    const code = stream.resetCode
    if (code === errorCode.cancel && this.#isNearDeadline()) {
      this.#expire()
      return
    }
    const error =
      code === undefined ? connectionLostError(connection) : errorFromReset(code, { hasNoResponse })
    if (error.unprocessed) this.#retryUnprocessed(error)
    else this.#finish(error, false)
  }

  /**
   * Handles a call that no server handler received: retries it if possible, and otherwise fails it
   * with `cause`.
   */
  #retryUnprocessed(cause: RpcError): void {
    this.#unprocessedAttempts++
    if (this.#unprocessedAttempts <= maxTransparentRetries && this.#delegate.isReplayable()) {
      this.#detachStream()
      this.#deps.dialer.schedule(this)
      return
    }
    this.#finish(cause, false)
  }

  #detachStream(): void {
    this.#connection?.monitor?.delete(this)
    this.#stream = undefined
    this.#connection = undefined
    this.#delegate.onStreamLost()
  }

  #finish(error: RpcError | undefined, isLocal: boolean): void {
    if (this.#isDone) return
    this.#isDone = true
    this.#timer?.cancel()
    this.#options.signal?.removeEventListener('abort', this.#onAbort)
    this.#deps.dialer.unschedule(this)
    this.#connection?.monitor?.delete(this)
    if (error !== undefined && this.#connection !== undefined)
      this.#deps.dialer.recordFailure(error, this.#connection)
    const stream = this.#stream
    // Cancel a stream that is still open, because neither unsent requests nor further responses are
    // needed.
    if (stream?.isRemoteDone === false || stream?.isLocalDone === false) {
      stream.reset(errorCode.cancel)
    }
    this.#delegate.onEnd(error, isLocal)
  }
}

function connectionLostError(connection: ClientSession): RpcError {
  const { name, closeReason } = connection
  const explanation = closeReason instanceof Error ? closeReason.message : 'closed by the server'
  const details = `connection to ${name} lost: ${explanation}`
  return new RpcError(Status.unavailable, details, { cause: closeReason })
}
