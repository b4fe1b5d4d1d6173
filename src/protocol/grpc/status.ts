// This module defines the gRPC status codes, their Go names (which etcd's tools print), the
// `RpcError` that carries a status, and the mapping from HTTP status codes.

import { OperatingError } from '../../platform/operating-error.js'

export const Status = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const

export type StatusCode = (typeof Status)[keyof typeof Status]

/** The Go name of each status, indexed by code. */
export const statusNames = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
] as const

export function statusName(code: StatusCode): string {
  return statusNames[code]
}

export function isStatusCode(value: unknown): value is StatusCode {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 16
}

/**
 * What ended a call, where its status code does not show that. `caller`: the caller canceled it or
 * closed the channel. `stream`: the peer reset or ended the HTTP/2 stream without a status. `http`:
 * the response was not a gRPC response. `request`: the request exceeds the sender's size limit.
 * `response`: the client could not accept the response. `failover`: the client left a server that
 * had lost a race.
 */
export type ErrorOrigin = 'caller' | 'stream' | 'http' | 'request' | 'response' | 'failover'

interface RpcErrorOptions {
  unprocessed?: boolean
  isPartial?: boolean
  cause?: unknown
  origin?: ErrorOrigin | undefined
  httpStatus?: number | undefined
}

/** The error of a call that ended with a status other than OK. */
export class RpcError extends OperatingError {
  override readonly name = 'RpcError'
  readonly code: StatusCode
  /** The status message as the peer sent it, without the prefix that `message` adds. */
  readonly details: string
  /**
   * True only if it is certain that no server handler received the call, so that it is safe to
   * retry.
   */
  readonly unprocessed: boolean
  /** True if the deadline passed while the response was arriving. */
  readonly isPartial: boolean
  readonly origin: ErrorOrigin | undefined
  /** The HTTP status of a response that was not a gRPC response. */
  readonly httpStatus: number | undefined

  constructor(code: StatusCode, details: string, options: RpcErrorOptions = {}) {
    const cause = options.cause === undefined ? {} : { cause: options.cause }
    super(`rpc error: code = ${statusName(code)} desc = ${details}`, cause)
    this.code = code
    this.details = details
    this.unprocessed = options.unprocessed ?? false
    this.isPartial = options.isPartial ?? false
    this.origin = options.origin
    this.httpStatus = options.httpStatus
  }
}

/**
 * Returns the error for a call on a channel that is closing. `unprocessed` is true if the call had
 * not been sent.
 */
export function closingError(options: { unprocessed: boolean }): RpcError {
  const details = 'grpc: the client connection is closing'
  return new RpcError(Status.canceled, details, { ...options, origin: 'caller' })
}

/**
 * Maps the HTTP status of a response without grpc-status to a gRPC status, as the gRPC
 * specification defines.
 */
export function statusFromHttp(httpStatus: number): StatusCode {
  switch (httpStatus) {
    case 400:
      return Status.internal
    case 401:
      return Status.unauthenticated
    case 403:
      return Status.permissionDenied
    case 404:
      return Status.unimplemented
    case 429:
    case 502:
    case 503:
    case 504:
      return Status.unavailable
    default:
      return Status.unknown
  }
}
