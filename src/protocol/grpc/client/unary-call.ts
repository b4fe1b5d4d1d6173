// This module implements the client side of unary calls (one request, one response) on top of
// `Call`.

import type { Stream } from '../h2/stream.js'
import { checkSendSize, frameMessage } from '../message-framing.js'
import { RpcError, Status } from '../status.js'
import { Call, type CallDelegate, type CallDeps, type CallOptions } from './call.js'

/** Sends one request, and resolves with the response message or rejects with an `RpcError`. */
export function sendUnaryCall(
  deps: CallDeps,
  path: string,
  request: Uint8Array,
  options: CallOptions,
): Promise<Buffer> {
  const sizeError = checkSendSize(request, deps.sendMaxBytes)
  if (sizeError !== undefined) return Promise.reject(sizeError)
  return new Promise((resolve, reject) => {
    const state = {
      deps,
      path,
      options,
      request: frameMessage(request),
      resolve,
      reject,
      attempts: undefined,
    }
    new UnaryAttempt(state).start()
  })
}

interface UnaryCallState {
  readonly deps: CallDeps
  readonly path: string
  readonly options: CallOptions
  readonly request: Buffer
  resolve(response: Buffer): void
  reject(error: RpcError): void
  /**
   * All concurrent attempts of the call (see `UnaryAttempt`), or undefined while there is only one.
   */
  attempts: UnaryAttempt[] | undefined
}

/** The limit on concurrent attempts, which is one for each member of a typical cluster. */
const maxAttempts = 3

/**
 * One attempt of a unary call. If its connection stalls (receives no data) and the call has
 * `isRepeatable`, the call is hedged: another attempt is started on another server alongside it.
 * The first attempt to finish decides the result, even if it fails, because the caller can then
 * retry without waiting for the stalled server.
 */
class UnaryAttempt implements CallDelegate {
  readonly #state: UnaryCallState
  readonly #call: Call
  #isCanceled = false
  #response: Buffer | undefined
  #messageCount = 0

  constructor(state: UnaryCallState) {
    this.#state = state
    this.#call = new Call(state.deps, state.path, state.options, this)
  }

  start(): void {
    this.#call.dispatch()
  }

  /** Starts another attempt. This one keeps running, because its response may just be slow. */
  onStall(): void {
    this.#state.attempts ??= [this]
    const { attempts } = this.#state
    if (attempts.at(-1) !== this || attempts.length === maxAttempts) return
    this.#state.options.onHedge?.()
    const nextAttempt = new UnaryAttempt(this.#state)
    attempts.push(nextAttempt)
    nextAttempt.start()
  }

  onStream(stream: Stream): void {
    stream.writeLast(this.#state.request)
  }

  onStreamLost(): void {}

  onDrain(): void {}

  onMessage(message: Buffer): void {
    this.#response = message
    this.#messageCount++
  }

  onEnd(error: RpcError | undefined): void {
    if (this.#isCanceled) return
    const { attempts, resolve, reject } = this.#state
    const failure = error ?? this.#messageCountError()
    if (failure === undefined) resolve(this.#response as Buffer)
    else reject(failure)
    if (attempts === undefined) return
    for (const other of attempts) if (other !== this) other.#cancel()
  }

  #cancel(): void {
    this.#isCanceled = true
    this.#call.end(
      new RpcError(
        Status.canceled,
        'canceled because another server responded to the same request first',
      ),
    )
  }

  #messageCountError(): RpcError | undefined {
    if (this.#response !== undefined && this.#messageCount === 1) return undefined
    const details = `the response to a unary call contains ${this.#messageCount} messages`
    return new RpcError(Status.internal, details)
  }

  isReplayable(): boolean {
    return true
  }
}
