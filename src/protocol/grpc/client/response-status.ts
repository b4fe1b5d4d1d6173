// This module derives the outcome of a gRPC call from its HTTP/2 response: from the headers, which
// must be those of a gRPC response, from the trailers, which carry the status, or from an
// RST_STREAM frame.

import type { Headers } from '../h2/field-section.js'
import { errorCode } from '../h2/frames.js'
import { isGrpcContentType, percentDecode } from '../header-fields.js'
import { isStatusCode, RpcError, Status, type StatusCode, statusFromHttp } from '../status.js'

/**
 * Returns an error if the headers do not belong to a gRPC response (for example, a proxy's error
 * page), and otherwise undefined.
 */
export function nonGrpcResponseError(headers: Headers): RpcError | undefined {
  const httpStatus = Number(headers[':status'])
  const contentType = headers['content-type'] ?? ''
  if (httpStatus === 200 && isGrpcContentType(contentType)) return undefined
  // Some servers send a gRPC status together with an HTTP error. It is more specific than the HTTP
  // status, so it takes precedence.
  if (headers['grpc-status'] !== undefined && isGrpcContentType(contentType)) return undefined
  if (httpStatus !== 200) {
    const details = `unexpected HTTP status code received from server: ${httpStatus}`
    return new RpcError(statusFromHttp(httpStatus), details, { origin: 'http', httpStatus })
  }
  // Go's HTTP server sends an empty response if the gRPC server behind it has stopped.
  const code = contentType === '' ? Status.unavailable : Status.unknown
  const details = `transport: received unexpected content-type "${contentType}"`
  return new RpcError(code, details, { origin: 'http', httpStatus })
}

/**
 * Returns the error that the trailers (or the headers of a Trailers-Only response) report, or
 * undefined for status OK.
 */
export function errorFromTrailers(headers: Headers): RpcError | undefined {
  const statusText = headers['grpc-status']
  if (statusText === '0') return undefined
  const message = headers['grpc-message']
  const details = message === undefined ? '' : percentDecode(message)
  if (statusText === undefined) {
    return new RpcError(Status.internal, 'the server ended the call without a status', {
      origin: 'stream',
    })
  }
  const code = /^\d+$/.test(statusText) ? Number(statusText) : Status.unknown
  if (code === Status.ok) return undefined // For example, "00".
  return new RpcError(isStatusCode(code) ? code : Status.unknown, details)
}

/**
 * Returns the error for a stream that the peer reset with `code`. `hasNoResponse` is true if no
 * response headers had arrived. A call that has received them was processed, even if the code is
 * REFUSED_STREAM.
 */
export function errorFromReset(
  code: number,
  { hasNoResponse }: { hasNoResponse: boolean },
): RpcError {
  const name = errorCodeNames[code] ?? String(code)
  const details = `stream terminated by RST_STREAM with error code: ${name}`
  return new RpcError(statusByErrorCode[code] ?? Status.internal, details, {
    unprocessed: hasNoResponse && code === errorCode.refusedStream,
    origin: 'stream',
  })
}

const errorCodeNames: Readonly<Record<number, string>> = {
  [errorCode.none]: 'NO_ERROR',
  [errorCode.protocol]: 'PROTOCOL_ERROR',
  [errorCode.internal]: 'INTERNAL_ERROR',
  [errorCode.flowControl]: 'FLOW_CONTROL_ERROR',
  [errorCode.streamClosed]: 'STREAM_CLOSED',
  [errorCode.frameSize]: 'FRAME_SIZE_ERROR',
  [errorCode.refusedStream]: 'REFUSED_STREAM',
  [errorCode.cancel]: 'CANCEL',
  [errorCode.compression]: 'COMPRESSION_ERROR',
  [errorCode.enhanceYourCalm]: 'ENHANCE_YOUR_CALM',
  [errorCode.inadequateSecurity]: 'INADEQUATE_SECURITY',
}

/** The gRPC status for each HTTP/2 error code. Codes that are not listed map to Internal. */
const statusByErrorCode: Readonly<Record<number, StatusCode>> = {
  [errorCode.refusedStream]: Status.unavailable,
  [errorCode.cancel]: Status.canceled,
  [errorCode.enhanceYourCalm]: Status.resourceExhausted,
  [errorCode.inadequateSecurity]: Status.permissionDenied,
}
