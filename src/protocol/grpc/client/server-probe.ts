// A probe is a call that shows whether a server is behind a connection. An HTTP/2 proxy accepts a
// connection even if its server is down, and then responds to each call with a status such as 502.
// A call that is not idempotent cannot be sent again after that status, because the proxy may have
// forwarded it. The probe is sent with the connection preface, so it adds no round trip.

import type { Headers } from '../h2/field-section.js'
import { errorCode } from '../h2/frames.js'
import type { Stream } from '../h2/stream.js'
import { frameMessage } from '../message-framing.js'
import { RpcError, Status } from '../status.js'
import { errorFromTrailers, nonGrpcResponseError } from './response-status.js'

/**
 * Sends an empty request on `stream`, and calls `onResult` once: with an error if the server is
 * unavailable. Any other response counts as success, because a server may deny the call.
 */
export function sendProbe(stream: Stream, onResult: (error: RpcError | undefined) => void): void {
  let hasResult = false
  const report = (error: RpcError | undefined): void => {
    if (hasResult) return
    hasResult = true
    onResult(error?.code === Status.unavailable ? error : undefined)
  }
  const ignore = (): void => {}
  stream.reader = {
    onHeaders: (headers) => report(errorFromHeaders(headers)),
    onData: ignore,
    onEnd: ignore,
    onDrain: ignore,
  }
  stream.owner = {
    onSent: ignore,
    onClose() {
      // A lost connection is reported by its socket, with a more precise reason. A server that
      // refuses the stream is at its limit of streams.
      if (stream.resetCode === undefined) return
      const isRefused = stream.resetCode === errorCode.refusedStream
      report(isRefused ? undefined : new RpcError(Status.unavailable, 'the stream was reset'))
    },
  }
  stream.writeLast(frameMessage(Buffer.alloc(0)))
}

const errorFromHeaders = (headers: Headers): RpcError | undefined =>
  nonGrpcResponseError(headers) ??
  (headers['grpc-status'] === undefined ? undefined : errorFromTrailers(headers))
