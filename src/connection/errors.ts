// This module defines the errors of the connection layer and converts transport errors (`RpcError`)
// into them. An error text that etcd defines becomes an EtcdError, whatever its status code, except
// for the two in `codesUnknownToGo`. A call that timed out or was canceled locally becomes a
// ContextError with Go's wording, which scripts match on. Anything else stays an RpcError.

import { ContextError } from '../platform/abort/context-error.js'
import { causeChain, OperatingError } from '../platform/operating-error.js'
import { ExitCode } from '../platform/process/exit-codes.js'
import type { WatchResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'

/**
 * The kind of a ConnectionError. `notConnected` means that there are no endpoints, the TLS files
 * are invalid, or the login failed.
 */
export type ConnectionErrorCode = 'notConnected' | 'connectionLost' | 'closed'

/**
 * Thrown when the connection could not be established, was lost during a call, or was closed by the
 * program.
 */
export class ConnectionError extends OperatingError {
  override readonly name = 'ConnectionError'
  readonly code: ConnectionErrorCode
  /** The CLI's exit code: 128 for invalid TLS settings, otherwise 2. */
  readonly exitCode: 2 | 128
  /** True if the call was a write that etcd may have applied despite this error. */
  readonly isOutcomeUnknown: boolean = false

  constructor(
    message: string,
    options?: ErrorOptions & { exitCode?: 2 | 128; code?: ConnectionErrorCode },
  ) {
    super(message, options)
    this.code = options?.code ?? 'notConnected'
    this.exitCode = options?.exitCode ?? ExitCode.noConnection
  }
}

/**
 * Returns the server's text from an RpcError, or undefined for any other error. After
 * `convertCallError`, these are the errors that etcd's Go client does not recognize, such as one
 * from a proxy.
 */
export const serverMessageOf = (error: unknown): string | undefined =>
  error instanceof RpcError ? error.details : undefined

/** Thrown when the start revision of a watch has been compacted. */
export class CompactedError extends EtcdError {
  /** The oldest revision that can be read. */
  readonly compactRevision: number

  constructor(compactRevision: number) {
    super('compacted')
    this.compactRevision = compactRevision
  }
}

/** Thrown for a request that kine or etcd's gRPC proxy cannot execute. It had no effect. */
export class UnsupportedError extends EtcdError {
  constructor(message: string) {
    super('unsupported', { message })
  }
}

/** The entries of the diagnosis table that concern a TLS file. */
export type FileSymptom =
  | 'noCertificate'
  | 'noKey'
  | 'keyEncrypted'
  | 'keyOfAnother'
  | 'noKeyInFile'
  | 'unfitFile'

interface FileObservation {
  readonly symptom: FileSymptom
  readonly facts: Readonly<Record<string, string>>
}

/** Describes a problem with the file given for --cert, --key or --cacert. */
export class FileError extends OperatingError {
  override readonly name = 'FileError'
  readonly code = 'invalidTlsFile'
  readonly observation: FileObservation

  constructor(observation: FileObservation, cause?: unknown) {
    super(`${observation.symptom}: ${observation.facts.file}`, cause === undefined ? {} : { cause })
    this.observation = observation
  }
}

/** Thrown when none of the endpoints is a valid address. */
export class NoAddressError extends OperatingError {
  override readonly name = 'NoAddressError'
  readonly code = 'noAddress'
}

/** The method path and the encoded request of a call that failed. */
export interface FailedCall {
  readonly path: string
  readonly request: Uint8Array
}

const failedCalls = new WeakMap<Error, FailedCall>()

/** Records which call caused `error`, for `failedCallOf`, and returns the error. */
export function withFailedCall(call: FailedCall, error: unknown): unknown {
  if (error instanceof Error) failedCalls.set(error, call)
  return error
}

export const failedCallOf = (error: Error): FailedCall | undefined => failedCalls.get(error)

const listedMembers = new WeakMap<Error, string>()

/** Throws `error`, and records that the member list gave its address for member `id`. */
export function throwAtListedMember(id: string, error: unknown): never {
  for (const cause of causeChain(error)) listedMembers.set(cause, id)
  throw error
}

export const listedMemberOf = (error: Error): string | undefined => listedMembers.get(error)

/** Sets `isOutcomeUnknown` on the error of a write that may have been applied, and returns it. */
export function withUnknownOutcome<T>(error: T): T {
  return error instanceof Error ? Object.assign(error, { isOutcomeUnknown: true }) : error
}

/** Returns whether `error`, or one of its causes, ended a write that may have been applied. */
export const isOutcomeUnknown = (error: unknown): boolean =>
  error instanceof Error &&
  (('isOutcomeUnknown' in error && error.isOutcomeUnknown === true) ||
    isOutcomeUnknown(error.cause))

/** The client-side state that may explain why a call ended. */
interface CallState {
  aborted: boolean
  /** The reason why no endpoint could be reached. */
  lastConnectError: Error | undefined
}

/** Converts a transport error into the error that etcd's Go client would report. */
export function convertCallError(error: unknown, state: CallState): unknown {
  if (!(error instanceof RpcError)) return error
  // Go's client does not recognize two of etcd's error texts and prints them as "rpc error: code =
  // … desc = …", so those two stay RpcErrors.
  const code = etcdErrorCode(error.details)
  if (code !== undefined && !codesUnknownToGo.has(code))
    return new EtcdError(code, { cause: error })
  if (error.code === Status.canceled && state.aborted) {
    return new ContextError('canceled', { cause: error })
  }
  if (isDeadlineExceeded(error) || isPermanentDialFailure(error)) {
    return new ContextError('deadlineExceeded', {
      cause: error.cause ?? state.lastConnectError ?? error,
    })
  }
  return error
}

const codesUnknownToGo: ReadonlySet<string> = new Set([
  'permissionNotGiven',
  'timeoutWaitAppliedIndex',
])

/**
 * Returns whether the channel failed the call early because no endpoint can ever work.
 * `convertCallError` reports such a failure as a timeout, because scripts expect that text. A
 * server can send the same status code, but its errors are not marked `unprocessed`.
 */
const isPermanentDialFailure = ({ code, unprocessed }: RpcError): boolean =>
  code === Status.failedPrecondition && unprocessed

/**
 * Returns whether a client or server deadline passed. Servers up to etcd 3.4 report this with the
 * code Unknown.
 */
export const isDeadlineExceeded = ({ code, details }: RpcError): boolean =>
  code === Status.deadlineExceeded || details === 'context deadline exceeded'

/** Returns whether an attempt timed out or found no server that could serve it. */
export const isUnavailable = (error: unknown): error is RpcError =>
  error instanceof RpcError && (error.code === Status.unavailable || isDeadlineExceeded(error))

/** Returns whether the server rejected the call's token, so that a new login may help. */
export const isTokenRejected = (error: unknown): boolean => tokenErrorCode(error) !== undefined

/** Returns whether the call had a token that has expired, is outdated or was never valid. */
export const isTokenInvalid = (error: unknown): boolean =>
  isTokenRejected(error) && !isTokenMissing(error)

/** Returns whether the server needs a login, and the call had none. */
export const isTokenMissing = (error: unknown): boolean => tokenErrorCode(error) === 'userEmpty'

function tokenErrorCode(error: unknown): string | undefined {
  if (!(error instanceof RpcError)) return undefined
  const code = legacyTokenErrorCodes.get(error.details) ?? etcdErrorCode(error.details)
  return code !== undefined && tokenErrorCodes.has(code) ? code : undefined
}

/** Returns whether users or roles changed while the call was in flight. */
export const isAuthOldRevision = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'authOldRevision'

const tokenErrorCodes: ReadonlySet<string> = new Set([
  'invalidAuthToken',
  'authOldRevision',
  'userEmpty',
])

/** etcd 3.4 rejects snapshot and hash requests with these internal error texts. */
const legacyTokenErrorCodes: ReadonlyMap<string, string> = new Map([
  ['auth: invalid auth token', 'invalidAuthToken'],
  ['auth: revision in header is old', 'authOldRevision'],
  ['auth: user name is empty', 'userEmpty'],
])

/** Returns the error message for a watch response that has `canceled` set. */
export function cancelReason({ created, compact_revision, cancel_reason }: WatchResponse): string {
  if (compact_revision !== '0') return 'etcdserver: mvcc: required revision has been compacted'
  if (created || cancel_reason.startsWith('etcdserver: ')) return cancel_reason
  if (cancel_reason === '') return 'etcdserver: mvcc: required revision is a future revision'
  return `rpc error: code = FailedPrecondition desc = ${cancel_reason}`
}

/** Returns the server's own text in a cancel reason, which may be a formatted gRPC status. */
const detailsOf = (reason: string): string => reason.replace(/^rpc error: code = \w+ desc = /, '')

const failedLogins = new WeakMap<WatchResponse, RpcError>()

/** Records that a rejected login ended a watch, so that `cancellationError` has it as its cause. */
export function withFailedLogin(
  response: WatchResponse,
  status: RpcError | undefined,
): WatchResponse {
  if (status) failedLogins.set(response, status)
  return response
}

/** Returns the error for a watch response that has `canceled` set. */
export function cancellationError(response: WatchResponse): EtcdError {
  const { compact_revision: compactRevision } = response
  if (compactRevision !== '0') return new CompactedError(Number(compactRevision))
  const message = cancelReason(response)
  const cause = failedLogins.get(response)
  return new EtcdError(etcdErrorCode(detailsOf(message)) ?? 'unknown', {
    message,
    ...(cause && { cause }),
  })
}

/** Converts the reason of a canceled watch into the status that a unary call would have had. */
export const cancellationStatus = ({ cancel_reason }: WatchResponse): RpcError =>
  new RpcError(Status.unauthenticated, detailsOf(cancel_reason))

/** Returns whether a watch was canceled because the cluster was restored or replaced. */
export const isHistoryChanged = ({ canceled, cancel_reason }: WatchResponse): boolean =>
  canceled && etcdErrorCode(cancel_reason) === 'historyChanged'

/**
 * Returns whether a watch was canceled because it cannot deliver all changes, after a compaction or
 * a restore. The consumer can continue by reading the keys again.
 */
export const needsReread = (response: WatchResponse): boolean =>
  response.compact_revision !== '0' || isHistoryChanged(response)
