// This module derives the gRPC status of a call from the way in which the call ended. It serves the
// fast path, which runs the simplest commands without loading the full CLI, and reports the same
// status as the full CLI's transport would. The module is loaded lazily, because a call that
// succeeds in the usual way does not need it.

import {
  errorFromReset,
  errorFromTrailers,
  nonGrpcResponseError,
} from '../../protocol/grpc/client/response-status.js'
import { errorCode } from '../../protocol/grpc/h2/frames.js'
import { HpackDecoder } from '../../protocol/grpc/h2/hpack-decoder.js'
import { Status } from '../../protocol/grpc/status.js'
import type { CallStatus } from '../runtime/streams/fast-path-result.js'

/** The contents of an HTTP/2 stream that the server has ended normally. */
export interface CompletedStream {
  readonly kind: 'complete'
  /** The HPACK-encoded headers, followed by the trailers unless the response has only headers. */
  readonly headerBlocks: readonly Buffer[]
  readonly body: Buffer
}

/**
 * The ways in which a call can end without a status from the server: our timer fired, the server
 * reset the stream with an HTTP/2 error code, or the connection was lost.
 */
export type CallFailure =
  | { readonly kind: 'timeout' }
  | { readonly kind: 'reset'; readonly code: number; readonly isDeadlineNear: boolean }
  | { readonly kind: 'lost'; readonly peer: string; readonly reason: string }

export const malformedResponse: CallStatus = {
  code: Status.internal,
  details: 'the server sent a malformed response',
}

const deadlineExceeded: CallStatus = {
  code: Status.deadlineExceeded,
  details: 'context deadline exceeded',
}

/** The limit for the decoded size of one header block. */
const headerListBytesMax = 64 * 1024

/** Returns the error with which a call ended, or undefined if its status is OK. */
export function callError(end: CompletedStream | CallFailure): CallStatus | undefined {
  switch (end.kind) {
    case 'complete':
      return decodeStatus(end.headerBlocks)
    case 'timeout':
      return deadlineExceeded
    case 'reset':
      // The server enforces the deadline too, and may cancel the stream before our timer fires.
      if (end.code === errorCode.cancel && end.isDeadlineNear) return deadlineExceeded
      return errorFromReset(end.code, { hasNoResponse: false })
    case 'lost':
      return { code: Status.unavailable, details: `connection to ${end.peer} lost: ${end.reason}` }
  }
}

function decodeStatus(headerBlocks: readonly Buffer[]): CallStatus | undefined {
  try {
    const decoder = new HpackDecoder({ maxHeaderListBytes: headerListBytesMax })
    const sections = headerBlocks.map((block) => decoder.decode(block, 0, block.length).headers)
    return nonGrpcResponseError(sections[0] ?? {}) ?? errorFromTrailers(sections.at(-1) ?? {})
  } catch {
    return malformedResponse
  }
}
