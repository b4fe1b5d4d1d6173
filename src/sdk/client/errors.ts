// errors.ts: what a failed call of the client throws. There are three classes, each with a `code`:
//
//   EtcdError        etcd was asked and said no; nothing was done, unless the message says so
//   TimeoutError     no answer within the time limit
//   ConnectionError  the connection broke, or the client cannot have one
//
// The layers below have more of them, and Go's words. Here each becomes one of the three; its
// message begins with the call (`put "a"`) and ends with what to do, where there is something.

import { ConnectionError, ContextError } from '../../connection/errors.js'
import { SourceError } from '../../data/keyspace/source.js'
import { EtcdError, type EtcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { DialError } from '../../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

/** No answer within the time limit. `cause` says what was in the way, where that is known. */
export class TimeoutError extends Error {
  override readonly name = 'TimeoutError'
  readonly code = 'timeout'
  /** Somebody else held the lock, or led, all the time. False: etcd did not answer. */
  readonly isHeld: boolean

  constructor(message: string, { isHeld = false, ...options }: TimeoutErrorOptions = {}) {
    super(message, options)
    this.isHeld = isHeld
  }
}

interface TimeoutErrorOptions extends ErrorOptions {
  isHeld?: boolean
}

/**
 * Whether it may pass by itself: etcd is away, or has no leader, or a lease has run out meanwhile.
 */
export function isTransient(error: unknown): boolean {
  if (error instanceof TimeoutError) return true
  if (error instanceof ConnectionError) return error.code === 'connectionLost'
  if (!(error instanceof EtcdError)) return false
  return error.status === Status.unavailable || error.code === 'leaseNotFound'
}

/** What was asked, for the message. */
export interface CallContext {
  /** `put "a"` */
  label: string
  endpoints: readonly string[]
  timeoutMs: number
}

const unknownOutcomeAdvice = 'it may have been done or not: look before you repeat it'

const adviceByCode: Partial<Record<EtcdErrorCode, string>> = {
  authFailed: 'check `user` and `password` of the client',
  compacted: 'this history was removed: start again at the current revision',
  corrupt: 'run `tsctl doctor`',
  duplicateKey: 'a transaction may put each key once',
  leaderChanged: unknownOutcomeAdvice,
  leaseNotFound: 'the lease has run out or was revoked: make a new one',
  noSpace: 'the database is full: run `tsctl doctor`, which says how to make room',
  permissionDenied: 'the user needs a role with a permission for these keys',
  requestTooLarge: 'etcd takes 1.5 MiB in one request, unless --max-request-bytes says otherwise',
  timeout: unknownOutcomeAdvice,
  timeoutDueToConnectionLost: unknownOutcomeAdvice,
  timeoutDueToLeaderFail: unknownOutcomeAdvice,
  tooManyOps: 'etcd takes 128 operations in one transaction, unless --max-txn-ops says otherwise',
  userEmpty: 'this etcd requires a user: give the client `user` and `password`',
}

/** A call may be made within another: in transact(), or to get the lease of a lock. */
const convertedErrors = new WeakSet<object>()

/** The error that a program gets for one of the layers below; others pass as they are. */
export function toClientError(error: unknown, call: CallContext): unknown {
  if (error instanceof Error && convertedErrors.has(error)) return error
  const converted = convertError(error, call)
  if (converted instanceof Error) convertedErrors.add(converted)
  return converted
}

function convertError(error: unknown, call: CallContext): unknown {
  const { label } = call
  const inner = unwrapError(error)
  if (inner instanceof ContextError) return timeoutError(inner.cause, call)
  if (inner instanceof EtcdError)
    return etcdErrorWithAdvice(inner.code, inner.message, { label, cause: inner })
  if (inner instanceof ConnectionError) {
    return new ConnectionError(`${label}: ${inner.message}`, { code: inner.code, cause: inner })
  }
  if (!(inner instanceof RpcError)) return inner
  const { code, details, unprocessed } = inner
  if (code === Status.resourceExhausted && unprocessed) {
    return etcdErrorWithAdvice('requestTooLarge', details, { label, cause: inner })
  }
  if (code !== Status.unavailable && code !== Status.canceled) {
    return etcdErrorWithAdvice('unknown', details, { label, cause: inner })
  }
  const message = `${label}: ${details}; ${unknownOutcomeAdvice}`
  return new ConnectionError(message, { code: 'connectionLost', cause: inner })
}

/** A failed login, or a revision that is not there, is told by what was behind it. */
function unwrapError(error: unknown): unknown {
  if (!(error instanceof ConnectionError || error instanceof SourceError)) return error
  const { cause } = error
  return causeClasses.some((errorClass) => cause instanceof errorClass) ? cause : error
}

const causeClasses = [EtcdError, ContextError, RpcError]

function etcdErrorWithAdvice(
  code: EtcdErrorCode,
  text: string,
  { label, cause }: { label: string; cause: Error },
): EtcdError {
  const hint = adviceByCode[code]
  const message = `${label}: ${text}${hint === undefined ? '' : `; ${hint}`}`
  return new EtcdError(code, { message, cause: cause.cause ?? cause })
}

/** Calls that change something begin with one of these words. */
const writeLabelPattern = /^(put|update|delete|transaction|proclaim)\b/

export function timeoutError(
  cause: unknown,
  { label, endpoints, timeoutMs }: CallContext,
): TimeoutError {
  // Without another cause it was sent, and the answer did not come.
  const isSent = !(cause instanceof Error) || cause instanceof RpcError
  const outcomeWarning = writeLabelPattern.test(label) ? `; ${unknownOutcomeAdvice}` : ''
  const reason = isSent
    ? `the connection is open, but no answer arrives${outcomeWarning}`
    : describeConnectError(cause)
  const endpointList = endpoints.join(', ')
  const message = `${label}: no answer from ${endpointList} within ${timeoutMs / 1000} s: ${reason}`
  return new TimeoutError(message, { cause })
}

/** A server without TLS hangs up on whoever begins with it. */
const describeConnectError = (cause: Error): string =>
  cause instanceof DialError && cause.usesTls && cause.fault === 'hungUp'
    ? `${cause.message} (does it use TLS? If not, it is an http:// endpoint)`
    : cause.message
