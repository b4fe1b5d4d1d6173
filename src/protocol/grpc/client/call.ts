// call.ts: one call of a client from first to last: it waits for a connection, runs on it, runs
// again on another when it is certain that no handler saw it, and ends exactly once. What is sent
// and what becomes of the messages is its sink's business.
import type { Clock, Timer } from '../../../platform/clock.js'
import type { Headers } from '../h2/field-section.js'
import { errorCode } from '../h2/frames.js'
import type { Stream, StreamOwner, StreamReader } from '../h2/stream.js'
import { encodeTimeout, type Metadata, type RequestHeaders } from '../header-fields.js'
import { MessageReader } from '../message-framing.js'
import { closingError, RpcError, Status } from '../status.js'
import type { ClientSession } from './client-session.js'
import type { Dialer, WaitingCall } from './dialer.js'
import { errorFromReset, errorFromTrailers, nonGrpcResponseError } from './response-status.js'
import type { PendingCall } from './stall-detector.js'

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

/** Timers hold 31 bits of milliseconds, which are 24 days; a longer one is due at once. */
const maxTimerMs = 2 ** 31 - 1

/**
 * A server cancels a call at the deadline, too. For the caller it is the same end, whoever comes
 * first. The server's timer may fire earlier than ours by up to this much, but never by more than
 * half of the time that the call was given.
 */
const deadlineToleranceMs = 1000

/** A server that sends every call back unread must not keep us busy for ever. */
const maxTransparentRetries = 5

export interface CallOptions {
  readonly metadata?: Metadata
  /** From now. Without it the call waits for ever. */
  readonly deadlineMs?: number
  /** Its abort ends the call as Canceled, or with its reason if that is an RpcError. */
  readonly signal?: AbortSignal
  /**
   * True: the call may reach a handler twice without harm. It is then sent before the peer has
   * shown that it speaks HTTP/2, which saves a round trip on a new connection, and again if the
   * peer turns out not to.
   */
  readonly idempotent?: boolean
  /** True: when the peer falls silent before its answer another one is asked. */
  readonly isRepeatable?: boolean
  /** For whoever stands between the caller and the channel: how often this was asked, from 1. */
  readonly attempt?: number
  /** Called with the name of each server that is asked, and again when it answers. */
  readonly onPeer?: (name: string) => void
  /** Less than the channel takes. A larger message is refused before any of it is kept. */
  readonly receiveMaxBytes?: number
  /** Whoever has read a message of a stream may put it here, for a later one to take its place. */
  readonly spare?: Buffer[]
}

/** What the calls of a channel have in common. */
export interface CallDeps {
  readonly sendMaxBytes: number
  readonly receiveMaxBytes: number
  readonly dialer: Dialer
  readonly clock: Clock
}

export interface CallDelegate {
  /** The place to write the requests to. Comes again when the call is sent anew. */
  onStream(stream: Stream): void
  /** Nobody saw what went to the stream; onStream() comes with another. */
  onStreamLost(): void
  /** All that was written has gone, after a write() that said there was no room. */
  onDrain(): void
  onMessage(message: Buffer): void
  /** The last event; undefined is status OK. `isLocal`: we ended it, not waiting for the peer. */
  onEnd(error: RpcError | undefined, isLocal: boolean): void
  /** Whether onStream() can still write all requests again. */
  isReplayable(): boolean
  /** Of a call that may reach a handler twice: the peer is silent, somebody else may answer. */
  onStall(): void
}

export class Call implements WaitingCall, PendingCall, StreamReader, StreamOwner {
  readonly isEager: boolean
  readonly #deps: CallDeps
  readonly #path: string
  readonly #options: CallOptions
  readonly #delegate: CallDelegate
  readonly #deadline: number | undefined // on the clock
  #timer: Timer | undefined
  #connection: ClientSession | undefined
  #stream: Stream | undefined
  #reader: MessageReader | undefined // from the first headers on
  #finalStatus: { error: RpcError | undefined } | undefined // the status, once it is here
  #isDone = false
  #unprocessedCount = 0

  constructor(deps: CallDeps, path: string, options: CallOptions, delegate: CallDelegate) {
    this.#deps = deps
    this.#path = path
    this.#options = options
    this.#delegate = delegate
    this.isEager = options.idempotent === true
    const { deadlineMs } = options
    this.#deadline = deadlineMs === undefined ? undefined : deps.clock.now() + deadlineMs
  }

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
    // Its timer may be late, as when the whole process was suspended.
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
    connection.trackCall(this)
    this.#options.onPeer?.(connection.name)
    this.#delegate.onStream(stream)
  }

  onStall(): void {
    if (this.#options.isRepeatable === true) this.#delegate.onStall()
  }

  /** Begins anew on another connection. Nothing has come on this one. */
  failOver(): void {
    const stream = this.#stream
    if (stream === undefined) return
    this.#detachStream()
    stream.reader = undefined
    stream.owner = undefined
    stream.reset(errorCode.cancel)
    this.#deps.dialer.schedule(this)
  }

  /** Ends the call because an answer is overdue: later ones avoid this peer until it speaks. */
  abandon(): void {
    const connection = this.#connection
    this.end(new RpcError(Status.unavailable, 'the server does not answer'))
    connection?.markStalled()
  }

  /** Ends the call from this side. */
  end(error: RpcError): void {
    this.#finish(error, true)
  }

  readonly #onAbort = (): void => {
    const cause: unknown = this.#options.signal?.reason
    if (cause instanceof RpcError) {
      this.end(cause)
      return
    }
    this.end(
      new RpcError(Status.canceled, 'context canceled', { cause, ...this.#unprocessedFlag() }),
    )
  }

  #startDeadlineTimer(): void {
    if (this.#deadline === undefined) return
    const { clock } = this.#deps
    const remainingMs = this.#deadline - clock.now()
    this.#timer = clock.after(Math.max(0, Math.min(remainingMs, maxTimerMs)), () => {
      if (remainingMs > maxTimerMs) this.#startDeadlineTimer()
      // A program that was busy until then has its timers called before it reads what has come.
      else setImmediate(() => this.#expire())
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
    const errorOptions = { cause, ...this.#unprocessedFlag() }
    this.end(new RpcError(Status.deadlineExceeded, 'context deadline exceeded', errorOptions))
  }

  #unprocessedFlag(): { unprocessed: boolean } {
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
    this.#connection?.untrackCall(this)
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
    const error = this.#reader?.push(chunk)
    if (error !== undefined) this.#finish(error, true)
  }

  onTrailers(headers: Headers): void {
    this.#finalStatus = { error: errorFromTrailers(headers) }
  }

  onEnd(): void {
    let error = this.#finalStatus === undefined ? errorFromTrailers({}) : this.#finalStatus.error
    if (error === undefined && this.#reader?.isAtMessageBoundary === false) {
      error = new RpcError(Status.internal, 'unexpected EOF')
    }
    this.#finish(error, false)
  }

  onDrain(): void {
    this.#delegate.onDrain()
  }

  onSent(): void {}

  /** Of the stream. An answer that is whole is still read, if its reader has paused. */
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
      // Sent on trust before the peer had said a word, and allowed to reach a handler twice.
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

  /** The call came back, and no handler saw it. */
  #retryUnprocessed(cause: RpcError): void {
    this.#unprocessedCount++
    if (this.#unprocessedCount <= maxTransparentRetries && this.#delegate.isReplayable()) {
      this.#detachStream()
      this.#deps.dialer.schedule(this)
      return
    }
    this.#finish(cause, false)
  }

  #detachStream(): void {
    this.#connection?.untrackCall(this)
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
    this.#connection?.untrackCall(this)
    const stream = this.#stream
    // Neither requests not yet sent nor what may still come interest anybody any more.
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
