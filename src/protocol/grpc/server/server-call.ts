// `IncomingCall` holds the server-side state that unary and streaming calls have in common:
// metadata, a deadline, an abort signal and exactly one final status. It is optimized for many
// small calls, so the signal, which a handler may never use, is created lazily.

import type { Log } from '../../../platform/log.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import type { HeaderField } from '../h2/literals.js'
import { grpcResponseHeaders, type HeaderFields, okTrailers, type Stream } from '../h2/stream.js'
import { type Metadata, parseTimeout, percentEncode } from '../header-fields.js'
import { isStatusCode, RpcError, Status } from '../status.js'
import { largeResponseBytes, type Peer, type ServerSession } from './server-session.js'

/** A call as its handler sees it. */
export interface ServerCall {
  readonly path: string
  readonly metadata: Metadata
  /**
   * Aborted when the client cancels, the deadline passes, the connection breaks or the server
   * stops.
   */
  readonly signal: AbortSignal
  /** The value of `signal.aborted`, on calls that create their signal lazily. */
  readonly isAborted?: boolean
  readonly peer: Peer
  /**
   * Reserves `bytes` for a response before the handler builds it. Each connection has a memory
   * budget for responses that its client has not read yet. The promise resolves when enough of the
   * budget is free, and the handler must then send the response. The promise rejects if too many
   * calls are waiting or the call is canceled. Returns undefined if the response is too small to
   * need a reservation.
   */
  reserveResponse?(bytes: number): Promise<void> | undefined
}

/** The part of a call that shows whether its client still waits for the response. */
export type Caller = Pick<ServerCall, 'signal' | 'isAborted'>

/** Returns whether the call is aborted, if possible without the cost of creating its signal. */
export const isAborted = (caller: Caller): boolean => caller.isAborted ?? caller.signal.aborted

// All calls share these two errors, because capturing a stack trace costs more than a small call.
export const canceledError = new RpcError(Status.canceled, 'context canceled')
const deadlineError = new RpcError(Status.deadlineExceeded, 'context deadline exceeded')

/** The exports of the gzip module, which is loaded lazily. */
export type GzipModule = typeof import('../gzip.js')

interface ServerCallDeps {
  readonly clock: Clock
  readonly log: Log
  readonly receiveMaxBytes: number
}

export class IncomingCall implements ServerCall {
  readonly path: string
  readonly metadata: Metadata
  readonly peer: Peer
  readonly stream: Stream
  readonly #session: ServerSession
  readonly #deps: ServerCallDeps
  #controller: AbortController | undefined
  #abortReason: RpcError | undefined
  #timer: Timer | undefined
  #onAbort: ((reason: RpcError) => void) | undefined
  /** The bytes that this call's response adds to the session's count of unread bytes. */
  #unreadBytes = 0
  /** The callbacks to run when the stream closes. */
  #closeCallbacks: (() => void)[] | undefined
  #isDone = false
  /** Whether the handler is running. If the call is also done, the handler is abandoned. */
  #isHandlerRunning = false
  /** The gzip functions for requests and responses, set if the client uses compression. */
  gzip: GzipModule | undefined

  constructor(stream: Stream, session: ServerSession, deps: ServerCallDeps) {
    this.stream = stream
    const { headers } = stream
    this.path = headers[':path'] ?? ''
    this.peer = session.peer
    this.metadata = headers
    this.#session = session
    this.#deps = deps
    session.onCallStart()
    stream.owner = this
    const timeout = headers['grpc-timeout']
    if (timeout !== undefined) this.#startDeadline(timeout)
  }

  get isDone(): boolean {
    return this.#isDone
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      if (this.#abortReason !== undefined) this.#controller.abort(this.#abortReason)
    }
    return this.#controller.signal
  }

  get isAborted(): boolean {
    return this.#abortReason !== undefined
  }

  get encoding(): string | undefined {
    return this.metadata['grpc-encoding']
  }

  /**
   * Sets the single listener that is called once when the call is aborted. This is cheaper than
   * using `signal`.
   */
  onAbort(listener: (reason: RpcError) => void): void {
    this.#onAbort = listener
    if (this.#abortReason !== undefined) listener(this.#abortReason)
  }

  /**
   * Ends the call when its handler settles: with the response of a unary call, with status OK if
   * there is none, or with the error.
   */
  awaitHandler(result: Promise<Uint8Array> | Promise<void>): void {
    this.#onHandlerStart()
    result.then(
      (response) => {
        this.#onHandlerEnd()
        if (response instanceof Uint8Array) this.reply(response)
        else this.end(undefined)
      },
      (thrown: unknown) => {
        this.#onHandlerEnd()
        this.fail(thrown)
      },
    )
  }

  #onHandlerStart(): void {
    this.#isHandlerRunning = true
    if (this.#isDone) this.#session.handlerLimiter.onAbandoned()
  }

  #onHandlerEnd(): void {
    this.#isHandlerRunning = false
    if (this.#isDone) this.#session.handlerLimiter.onAbandonedEnd()
  }

  /** Sends the response message of a unary call, followed by status OK. */
  reply(message: Uint8Array): void {
    if (this.gzip !== undefined && !this.#isDone) {
      void this.#replyCompressed(this.gzip, message)
      return
    }
    if (!this.#markDone()) return
    this.#session.resetPingStrikes()
    this.#countUnread(message.length)
    this.stream.reply(message)
  }

  async #replyCompressed({ compressMessage }: GzipModule, message: Uint8Array): Promise<void> {
    let framed: Buffer
    // Compression continues after a cancellation, so it counts as part of the handler.
    this.#onHandlerStart()
    try {
      framed = await compressMessage(message)
    } catch (error) {
      this.fail(error)
      return
    } finally {
      this.#onHandlerEnd()
    }
    if (!this.#markDone()) return
    this.#countUnread(framed.length)
    this.send(framed)
    this.stream.end(okTrailers)
  }

  #countUnread(bytes: number): void {
    if (this.#unreadBytes > 0 || bytes === 0) return
    this.#unreadBytes = bytes
    this.#session.countUnread(bytes)
  }

  reserveResponse(bytes: number): Promise<void> | undefined {
    if (bytes < largeResponseBytes) return undefined
    return new Promise((resolve, reject) => {
      const grant = () => {
        this.#unreadBytes = bytes
        resolve()
      }
      const cancel = () => reject(canceledError)
      if (this.stream.isClosed) {
        cancel()
        return
      }
      const reservation = { bytes, grant }
      if (this.#session.reserveBudget(reservation)) {
        // If the stream closes first, cancel the reservation, so that the response is never built.
        this.#closeCallbacks ??= []
        this.#closeCallbacks.push(() => this.#session.cancelReservation(reservation) && cancel())
        return
      }
      reject(tooMuchUnreadError())
    })
  }

  /** Ends the call and returns true if the client has left too many responses unread. */
  rejectIfOverBudget(): boolean {
    if (!this.#session.isOverBudget) return false
    this.end(tooMuchUnreadError())
    return true
  }

  /** Called when the stream has sent the whole response. */
  onSent(): void {
    if (this.#unreadBytes >= largeResponseBytes) this.#releaseUnread()
  }

  #releaseUnread(): void {
    const bytes = this.#unreadBytes
    this.#unreadBytes = 0
    if (bytes > 0) this.#session.releaseBudget(bytes)
  }

  /**
   * Sends one or more framed messages. Returns false if the caller should wait for `onDrain` before
   * sending more. With `isBorrowed`, the caller may reuse the buffer afterward.
   */
  send(framed: Buffer, { isBorrowed } = ownedBuffer): boolean {
    this.#session.resetPingStrikes()
    if (this.gzip !== undefined) this.stream.sendHeaders(gzipResponseHeaders)
    return isBorrowed ? this.stream.writeCopy(framed) : this.stream.write(framed)
  }

  /** Sends the final status. Any further data from the client is discarded. */
  end(error: RpcError | undefined): void {
    if (!this.#markDone()) return
    const { stream } = this
    this.#session.resetPingStrikes()
    stream.end(error === undefined ? okTrailers : errorTrailers(error))
    stream.resume()
  }

  /** Ends the call with the status for a value that its handler threw. */
  fail(thrown: unknown): void {
    if (this.#isDone) return
    const error = toRpcError(thrown)
    if (error !== thrown && error.code === Status.unknown) {
      this.#deps.log.warn('rpc handler failed', { method: this.path, error: error.details })
    }
    this.end(error)
  }

  /**
   * Marks the call as done, and returns whether the caller should send the status. Returns false if
   * the call was already done or its stream is closed.
   */
  #markDone(): boolean {
    if (this.#isDone) return false
    this.#isDone = true
    this.#timer?.cancel()
    if (this.#isHandlerRunning) this.#session.handlerLimiter.onAbandoned()
    return !this.stream.isClosed
  }

  /**
   * etcd's Go client repeats even a write that fails with `deadlineError` while its own context has
   * not expired. The error must therefore never be early. That client may also notice its deadline
   * late, and then repeats the write with a timeout of zero, so such a call must not start.
   */
  #startDeadline(text: string): void {
    const timeoutMs = parseTimeout(text)
    if (timeoutMs === undefined) {
      this.end(new RpcError(Status.internal, `malformed grpc-timeout: ${text}`))
      return
    }
    const expire = () => {
      this.end(deadlineError)
      this.abort(deadlineError)
    }
    if (timeoutMs === 0) expire()
    else this.#timer = this.#deps.clock.after(timeoutMs, expire)
  }

  /** Called when the stream closes, for whatever reason. */
  onClose(): void {
    this.#session.onCallEnd()
    this.#session.handlerLimiter.onStreamClosed(this.stream)
    this.#releaseUnread()
    if (this.#closeCallbacks !== undefined) for (const callback of this.#closeCallbacks) callback()
    if (this.#isDone) return
    this.#markDone()
    this.abort(canceledError)
  }

  /** Notifies the handler that its response is no longer needed. */
  abort(reason: RpcError): void {
    if (this.#abortReason !== undefined) return
    this.#abortReason = reason
    this.#controller?.abort(reason)
    this.#onAbort?.(reason)
  }
}

const ownedBuffer = { isBorrowed: false }

const gzipResponseHeaders: HeaderFields = [...grpcResponseHeaders, ['grpc-encoding', 'gzip']]

/** Returns the error for a client that keeps sending requests without reading the responses. */
function tooMuchUnreadError(): RpcError {
  const details = 'too many calls are waiting for the client to read earlier responses'
  return new RpcError(Status.resourceExhausted, details)
}

function errorTrailers(error: RpcError): HeaderField[] {
  return [
    ['grpc-status', String(error.code)],
    ['grpc-message', percentEncode(error.details)],
  ]
}

/** Converts a value that a handler threw to the status of its call. */
export function toRpcError(thrown: unknown): RpcError {
  if (thrown instanceof RpcError) return thrown
  if (typeof thrown !== 'object' || thrown === null) {
    return new RpcError(Status.unknown, String(thrown))
  }
  const text = 'message' in thrown ? String(thrown.message) : String(thrown)
  const status = 'status' in thrown ? thrown.status : undefined
  if (isStatusCode(status) && status !== Status.ok) return new RpcError(status, text)
  return new RpcError(Status.unknown, text, { cause: thrown })
}
