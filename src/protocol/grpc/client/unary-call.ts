// unary-call.ts: one request, one answer, on top of a call.

import { frame, sendError } from '../frame.js'
import type { Stream } from '../h2/stream.js'
import { RpcError, Status } from '../status.js'
import { Call, type CallOptions, type CallParts, type CallSink } from './call.js'

export function unaryCall(
  parts: CallParts,
  path: string,
  request: Uint8Array,
  options: CallOptions,
): Promise<Buffer> {
  const refusal = sendError(request, parts.sendMaxBytes)
  if (refusal !== undefined) return Promise.reject(refusal)
  return new Promise((resolve, reject) => {
    const asked = {
      parts,
      path,
      options,
      request: frame(request),
      resolve,
      reject,
      copies: undefined,
    }
    new UnarySink(asked).begin()
  })
}

interface Asked {
  readonly parts: CallParts
  readonly path: string
  readonly options: CallOptions
  readonly request: Buffer
  resolve(answer: Buffer): void
  reject(error: RpcError): void
  /** All copies; undefined as long as there is one. */
  copies: UnarySink[] | undefined
}

/** One for each member of most clusters. */
const copiesMax = 3

/**
 * One copy of a call. When its peer is silent there is another one beside it, and the first end
 * counts, an error as well: whoever made the call may try again, without the silent one.
 */
class UnarySink implements CallSink {
  readonly #asked: Asked
  readonly #call: Call
  #isOver = false
  #answer: Buffer | undefined
  #count = 0

  constructor(asked: Asked) {
    this.#asked = asked
    this.#call = new Call(asked.parts, asked.path, asked.options, this)
  }

  begin(): void {
    this.#call.begin()
  }

  /** Not instead of the first one: it may be that the answer just takes its time. */
  onSilence(): void {
    this.#asked.copies ??= [this]
    const { copies } = this.#asked
    if (copies.at(-1) !== this || copies.length === copiesMax) return
    const next = new UnarySink(this.#asked)
    copies.push(next)
    next.begin()
  }

  onStream(stream: Stream): void {
    stream.writeLast(this.#asked.request)
  }

  onStreamLost(): void {}

  onDrain(): void {}

  onMessage(message: Buffer): void {
    this.#answer = message
    this.#count++
  }

  onEnd(error: RpcError | undefined): void {
    if (this.#isOver) return
    const { copies, resolve, reject } = this.#asked
    const failure = error ?? this.#shapeError()
    if (failure === undefined) resolve(this.#answer as Buffer)
    else reject(failure)
    if (copies === undefined) return
    for (const other of copies) if (other !== this) other.#leave()
  }

  #leave(): void {
    this.#isOver = true
    this.#call.end(new RpcError(Status.canceled, 'another server has answered'))
  }

  #shapeError(): RpcError | undefined {
    if (this.#answer !== undefined && this.#count === 1) return undefined
    const details = `the answer to a unary call holds ${this.#count} messages`
    return new RpcError(Status.internal, details)
  }

  isReplayable(): boolean {
    return true
  }
}
