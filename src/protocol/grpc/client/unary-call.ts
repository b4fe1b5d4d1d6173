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
 * One attempt of a unary call. A repeated call is hedged: the new attempt runs alongside the
 * earlier ones, so it is never slower than the first alone. The first attempt to finish decides the
 * result, even if it fails, because the caller can then retry without waiting for the silent
 * server. Only the unavailability of a server that was already left is ignored.
 */
class UnaryAttempt implements CallDelegate {
  readonly isUnary = true
  readonly #state: UnaryCallState
  readonly #call: Call
  #isCanceled = false
  #response: Buffer | undefined
  #messageCount = 0

  constructor(state: UnaryCallState, options = state.options) {
    this.#state = state
    this.#call = new Call(state.deps, state.path, options, this)
  }

  start(): void {
    this.#call.dispatch()
  }

  repeat(): void {
    this.#state.attempts ??= [this]
    const { attempts } = this.#state
    if (attempts.at(-1) !== this) return
    if (attempts.length === maxAttempts)
      for (const second of attempts.splice(1, 1)) second.#cancel()
    this.#state.options.onRepeat?.()
    const nextAttempt = new UnaryAttempt(this.#state, this.#call.remainingOptions())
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
    if (error?.code === Status.unavailable && attempts !== undefined && attempts.at(-1) !== this)
      return
    const failure = error ?? this.#messageCountError()
    if (failure === undefined) resolve(this.#response as Buffer)
    else reject(failure)
    if (attempts !== undefined) for (const other of attempts) if (other !== this) other.#cancel()
    if (this.#response !== undefined) this.#call.recordResponse(this.#response)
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
