// This module converts failures into the errors that the client library throws. There are three
// classes, each with a `code`:
//
//   class            meaning
//   EtcdError        etcd responded with an error
//   TimeoutError     no response arrived within the timeout, or a lock stayed held
//   ConnectionError  the connection was lost, could not be established, or was closed
//
// The lower layers have more error classes and use the wording of etcd's Go client. Each is mapped
// to one of the three, with a message that starts with the call (`put "a"`) and ends with advice
// where there is any. `isOutcomeUnknown` says whether a write may have been applied nevertheless.

import { ConnectionError, withUnknownOutcome } from '../../connection/errors.js'
import { classifyFailure, isTransientFailure } from '../../connection/failure-rules.js'
import { SourceError } from '../../data/keyspace/sources/source.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { OperatingError } from '../../platform/operating-error.js'
import { EtcdError, type EtcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { DialError } from '../../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

/**
 * Thrown when a call does not complete within its timeout. `cause` holds the underlying error, if
 * it is known.
 */
export class TimeoutError extends OperatingError {
  override readonly name = 'TimeoutError'
  readonly code = 'timeout'
  /**
   * True if another client held the lock or the leadership for the whole wait; false if etcd did
   * not respond.
   */
  readonly isHeld: boolean
  /** True if the call was a write that etcd may have applied despite this error. */
  readonly isOutcomeUnknown: boolean = false

  constructor(message: string, { isHeld = false, ...options }: TimeoutErrorOptions = {}) {
    super(message, options)
    this.isHeld = isHeld
  }
}

interface TimeoutErrorOptions extends ErrorOptions {
  isHeld?: boolean
}

/**
 * Returns whether a retry may succeed: etcd is unreachable, has no leader, or a lease has expired
 * in the meantime.
 */
export function isTransient(error: unknown): boolean {
  if (error instanceof TimeoutError) return true
  if (error instanceof ConnectionError) return error.code === 'connectionLost'
  if (!(error instanceof EtcdError)) return false
  if (error.status === Status.unavailable || error.code === 'leaseNotFound') return true
  return isTransientFailure(error)
}

/** The details of a call that appear in its error message. */
export interface CallContext {
  /** Names the call, such as `put "a"`. */
  label: string
  endpoints: readonly string[]
  timeoutMs: number
  /** Whether an attempt of one of the call's writes may have been applied. */
  isOutcomeUnknown?: boolean
  /** Whether the client has a user, but does not log in because the password is empty. */
  isPasswordMissing?: boolean
}

const unknownOutcomeAdvice =
  'the request may or may not have been applied: check before you retry it'

const adviceByCode: Partial<Record<EtcdErrorCode, string>> = {
  authFailed: 'check `user` and `password` of the client',
  compacted: 'this revision was compacted: start again at the current revision',
  corrupt: 'run `tsctl doctor`',
  duplicateKey: 'a transaction cannot put the same key more than once',
  historyChanged: 'read the keys again, for example with `initial: true`',
  leaseNotFound: 'the lease has expired or was revoked: create a new one',
  noSpace: 'the database is full: run `tsctl doctor`, which explains how to free space',
  permissionDenied: 'the user needs a role with a permission for these keys',
  requestTooLarge: 'etcd limits a request to 1.5 MiB by default (--max-request-bytes)',
  tooManyOps: 'etcd limits a transaction to 128 operations by default (--max-txn-ops)',
  userEmpty:
    'this etcd requires a user: set the `user` and `password` options ' +
    '(credentials in a URL are not used)',
}

const missingPasswordAdvice =
  'the `password` option is missing or empty (`user` takes only the name)'

/**
 * The errors that have already been converted, so that none is converted twice. That could happen
 * because calls can be nested, as in `transact()` or when a lock requests its lease.
 */
const convertedErrors = new WeakSet<object>()

/**
 * Converts an error from the lower layers into a client error. Other errors are returned unchanged.
 */
export function toClientError(error: unknown, call: CallContext): unknown {
  const isConverted = error instanceof Error && convertedErrors.has(error)
  const converted = isConverted ? error : convertError(error, call)
  if (converted instanceof Error) convertedErrors.add(converted)
  const isOurs =
    converted instanceof EtcdError ||
    converted instanceof TimeoutError ||
    converted instanceof ConnectionError
  return isOurs && call.isOutcomeUnknown ? withUnknownOutcomeAdvice(converted) : converted
}

/** Sets `isOutcomeUnknown` on an error, and says the same in its message. */
export function withUnknownOutcomeAdvice(error: EtcdError | TimeoutError | ConnectionError): Error {
  if (error.isOutcomeUnknown) return error
  const message = `${error.message}; ${unknownOutcomeAdvice}`
  // The stack begins with the message, and is what Node prints for an uncaught error.
  if (error.stack !== undefined) error.stack = error.stack.replace(error.message, () => message)
  error.message = message
  return withUnknownOutcome(error)
}

function convertError(error: unknown, call: CallContext): unknown {
  const { label } = call
  const inner = unwrapError(error)
  if (inner instanceof ContextError) return timeoutError(inner.cause, call)
  if (inner instanceof EtcdError) {
    // Without a login, a request is denied as the user of the client certificate.
    const isRefusal = inner.code === 'userEmpty' || inner.code === 'permissionDenied'
    const lacksPassword = isRefusal && call.isPasswordMissing
    const hint = lacksPassword ? missingPasswordAdvice : undefined
    return etcdErrorWithAdvice(inner.code, inner.message, { label, cause: inner, hint })
  }
  if (inner instanceof ConnectionError) {
    return new ConnectionError(`${label}: ${inner.message}`, { code: inner.code, cause: inner })
  }
  if (!(inner instanceof RpcError)) return inner
  const { code, details, origin } = inner
  if (origin === 'request') {
    const advice = 'raise the option `maxRequestBytes`, if etcd accepts more (--max-request-bytes)'
    const message = `${label}: ${details}; ${advice}`
    return new EtcdError('requestTooLarge', { message, cause: inner })
  }
  if (code === Status.resourceExhausted && inner.unprocessed)
    return etcdErrorWithAdvice('tooManyRequests', details, { label, cause: inner })
  // The server's gRPC library rejects a request that is far above the limit before etcd sees it.
  if (origin === undefined && details.startsWith('grpc: received message larger than max'))
    return etcdErrorWithAdvice('requestTooLarge', details, { label, cause: inner })
  if (code !== Status.unavailable && code !== Status.canceled) {
    // A stopping member sends the errors of its Raft library, for which etcd defines no code.
    const isStopping = code === Status.unknown && classifyFailure(inner) === 'memberFailed'
    return etcdErrorWithAdvice(isStopping ? 'stopped' : 'unknown', details, { label, cause: inner })
  }
  return new ConnectionError(`${label}: ${details}`, { code: 'connectionLost', cause: inner })
}

/**
 * Returns the cause of a wrapping error, such as a failed login or an unavailable revision, if that
 * cause is more specific.
 */
function unwrapError(error: unknown): unknown {
  if (!(error instanceof ConnectionError || error instanceof SourceError)) return error
  const { cause } = error
  return causeClasses.some((errorClass) => cause instanceof errorClass) ? cause : error
}

const causeClasses = [EtcdError, ContextError, RpcError]

function etcdErrorWithAdvice(
  code: EtcdErrorCode,
  text: string,
  {
    label,
    cause,
    hint = adviceByCode[code],
  }: { label: string; cause: Error; hint?: string | undefined },
): EtcdError {
  const message = `${label}: ${text}${hint === undefined ? '' : `; ${hint}`}`
  return new EtcdError(code, { message, cause: cause.cause ?? cause })
}

/** Creates the error for a call that timed out. `cause` is the last failure, if there was one. */
export function timeoutError(
  cause: unknown,
  { label, endpoints, timeoutMs }: CallContext,
): TimeoutError {
  // Unless the cause is a failure to connect, the request was sent and no response arrived.
  const isSent = !(cause instanceof Error) || cause instanceof RpcError
  const reason = isSent
    ? 'the connection is open, but the server does not respond'
    : describeConnectError(cause)
  const endpointList = endpoints.join(', ')
  const problem = `no response from ${endpointList} within ${timeoutMs / 1000} s`
  const message = `${label}: ${problem}: ${reason}`
  return new TimeoutError(message, { cause })
}

/**
 * Describes a connection failure. A server without TLS closes the connection on a TLS handshake, so
 * that case gets a hint.
 */
const describeConnectError = (cause: Error): string =>
  cause instanceof DialError && cause.usesTls && cause.fault === 'hungUp'
    ? `${cause.message} (if the server does not use TLS, use an http:// endpoint)`
    : cause.message
