// server-call.ts: what every call has on the server, whatever its kind: metadata, a deadline, a
// signal, and exactly one status at the end. Made for many small calls: what a handler may never
// ask for (the signal) is made when it asks.
import type { Clock, Timer } from '../../../platform/clock.js'
import type { Log } from '../../../platform/log.js'
import type { HeaderField } from '../h2/literals.js'
import { grpcResponseHeaders, type HeaderFields, okTrailers, type Stream } from '../h2/stream.js'
import { type Metadata, parseTimeout, percentEncode } from '../header-fields.js'
import { isStatusCode, RpcError, Status } from '../status.js'
import { largeResponseBytes, type Peer, type ServerSession } from './server-session.js'

export interface ServerCall {
  readonly path: string
  readonly metadata: Metadata
  /** Aborted: the client cancelled, the deadline passed, the connection broke, the server stops. */
  readonly signal: AbortSignal
  readonly peer: Peer
  /**
   * Waits until the client has room for an answer of so many bytes, which it then has to get.
   * Undefined: it has, or the answer is too small to matter. Fails when too many wait.
   */
  reserveResponse?(bytes: number): Promise<void> | undefined
}

/** The module gzip.ts, which is loaded when it is needed. */
export type GzipModule = typeof import('../gzip.js')

interface ServerCallDeps {
  readonly clock: Clock
  readonly log: Log
  readonly receiveMaxBytes: number
}

/** No timer can be set for longer: 24 days. A client that gives more ends the call itself. */
const maxTimerMs = 2 ** 31 - 1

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
  /** What its answer adds to the unread bytes of its session. */
  #unreadBytes = 0
  /** Called when the stream is closed. */
  #closeCallbacks: (() => void)[] | undefined
  isDone = false
  /** For a client that compresses: how it is read and answered. */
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

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      if (this.#abortReason !== undefined) this.#controller.abort(this.#abortReason)
    }
    return this.#controller.signal
  }

  get encoding(): string | undefined {
    return this.metadata['grpc-encoding']
  }

  /** One listener, told once when the signal aborts; costs less than the signal. */
  onAbort(listener: (reason: RpcError) => void): void {
    this.#onAbort = listener
    if (this.#abortReason !== undefined) listener(this.#abortReason)
  }

  /** The only message of a unary answer, and status OK. */
  reply(message: Uint8Array): void {
    if (this.gzip !== undefined) {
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
    try {
      framed = await compressMessage(message)
    } catch (error) {
      this.fail(error)
      return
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
      const cancel = () => reject(new RpcError(Status.canceled, 'context canceled'))
      if (this.stream.isClosed) {
        cancel()
        return
      }
      const reservation = { bytes, grant }
      if (this.#session.reserve(reservation)) {
        // Nobody is left to read it: it must not be made when its turn comes.
        this.#closeCallbacks ??= []
        this.#closeCallbacks.push(() => this.#session.cancelReservation(reservation) && cancel())
        return
      }
      reject(tooMuchUnreadError())
    })
  }

  /** Ends the call of a client that leaves all its answers unread. */
  rejectIfOverBudget(): boolean {
    if (!this.#session.isOverBudget) return false
    this.end(tooMuchUnreadError())
    return true
  }

  /** Of the stream: the answer was sent to its end. */
  onSent(): void {
    if (this.#unreadBytes >= largeResponseBytes) this.#releaseUnread()
  }

  #releaseUnread(): void {
    const bytes = this.#unreadBytes
    this.#unreadBytes = 0
    if (bytes > 0) this.#session.release(bytes)
  }

  /** Some of the call's messages, framed. False: the client takes no more now; wait for drain. */
  send(framed: Buffer): boolean {
    this.#session.resetPingStrikes()
    if (this.gzip !== undefined) this.stream.sendHeaders(gzipResponseHeaders)
    return this.stream.write(framed)
  }

  /** The status. What the client still sends is dropped. */
  end(error: RpcError | undefined): void {
    if (!this.#markDone()) return
    const { stream } = this
    this.#session.resetPingStrikes()
    stream.end(error === undefined ? okTrailers : errorTrailers(error))
    stream.resume()
  }

  /** Ends the call with whatever a handler threw. */
  fail(thrown: unknown): void {
    if (this.isDone) return
    const error = toRpcError(thrown)
    if (error !== thrown && error.code === Status.unknown) {
      this.#deps.log.warn('rpc handler failed', { method: this.path, error: error.details })
    }
    this.end(error)
  }

  /** Claims the right to send the status; false if the call is over already. */
  #markDone(): boolean {
    if (this.isDone) return false
    this.isDone = true
    this.#timer?.cancel()
    return !this.stream.isClosed
  }

  #startDeadline(text: string): void {
    const timeoutMs = parseTimeout(text)
    if (timeoutMs === undefined) {
      this.end(new RpcError(Status.internal, `malformed grpc-timeout: ${text}`))
      return
    }
    if (timeoutMs > maxTimerMs) return
    this.#timer = this.#deps.clock.after(timeoutMs, () => {
      const error = new RpcError(Status.deadlineExceeded, 'context deadline exceeded')
      this.end(error)
      this.abort(error)
    })
  }

  /** Of the stream: it is closed, by whomever. */
  onClose(): void {
    this.#session.onCallEnd()
    this.#releaseUnread()
    for (const callback of this.#closeCallbacks ?? []) callback()
    if (this.isDone) return
    this.isDone = true
    this.#timer?.cancel()
    this.abort(new RpcError(Status.canceled, 'context canceled'))
  }

  /** Tells the handler that nobody wants its answer. */
  abort(reason: RpcError): void {
    if (this.#abortReason !== undefined) return
    this.#abortReason = reason
    this.#controller?.abort(reason)
    this.#onAbort?.(reason)
  }
}

const gzipResponseHeaders: HeaderFields = [...grpcResponseHeaders, ['grpc-encoding', 'gzip']]

/** For a client that goes on to ask without reading. */
function tooMuchUnreadError(): RpcError {
  const details = 'too many calls wait for earlier answers to be read'
  return new RpcError(Status.resourceExhausted, details)
}

function errorTrailers(error: RpcError): HeaderField[] {
  return [
    ['grpc-status', String(error.code)],
    ['grpc-message', percentEncode(error.details)],
  ]
}

/** The status that a call ends with when its handler threw this. */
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
