// A probe is a small call that the channel itself sends on one connection, to learn about the
// server behind it. It is never retried, and it has no deadline.

import { errorCode } from '../h2/frames.js'
import type { Stream } from '../h2/stream.js'
import type { Metadata } from '../header-fields.js'
import { frameMessage } from '../message-framing.js'
import { RpcError, Status } from '../status.js'
import { errorFromTrailers, nonGrpcResponseError } from './response-status.js'

export interface ProbeRequest {
  readonly path: string
  readonly message: Uint8Array
  readonly metadata?: Metadata
}

export interface ProbeResult {
  /** Undefined if the status was OK. */
  readonly error?: RpcError | undefined
  /** The beginning of the response message. */
  readonly response?: Buffer | undefined
}

/** What a service with several servers and a leader tells the channel about itself. */
export interface Probes {
  /** A request to which a server responds only while it can serve calls, and then quickly. */
  readonly service: ProbeRequest
  /** A request that a server serves by itself and to any client. Its response has the term. */
  readonly term: ProbeRequest
  /** Returns whether a server that rejects `service` in this way can serve calls. */
  isServed(error: RpcError): boolean
  /** Returns whether this failure of `service` shows that the leader was lost or replaced. */
  showsElection(error: RpcError): boolean
  /** Returns the number in a unary response that grows with each election, or 0 if it has none. */
  readTerm(response: Buffer): number
}

/** A gRPC message begins with a compression flag and a length of four bytes. */
const messagePrefixBytes = 5

/** Sends `message` on `stream`, and calls `onResult` once. */
export function sendProbe(
  stream: Stream,
  message: Uint8Array,
  onResult: (result: ProbeResult) => void,
): void {
  let hasResult = false
  let response: Buffer | undefined
  const report = (error: RpcError | undefined): void => {
    if (hasResult) return
    hasResult = true
    onResult({ error, response })
  }
  const ignore = (): void => {}
  stream.reader = {
    onHeaders(headers) {
      const error = nonGrpcResponseError(headers)
      if (error !== undefined) report(error)
    },
    onData(chunk) {
      // The socket reuses the memory of `chunk`.
      response ??= Buffer.from(chunk.subarray(messagePrefixBytes))
    },
    onTrailers: (headers) => report(errorFromTrailers(headers)),
    onEnd: () => report(errorFromTrailers({})),
    onDrain: ignore,
  }
  stream.owner = {
    onSent: ignore,
    onClose() {
      if (stream.isRemoteDone) return
      // A server that refuses the stream is at its limit of streams.
      const isRefused = stream.resetCode === errorCode.refusedStream
      report(isRefused ? undefined : new RpcError(Status.unavailable, 'the stream was reset'))
    },
  }
  stream.writeLast(frameMessage(message))
}
