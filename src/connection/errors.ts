// errors.ts: what a failed call becomes. A text that etcd names is an EtcdError, whatever code it
// came with; a call that ran out of time or was cancelled here is a ContextError with Go's words,
// which scripts match; everything else stays the RpcError that the transport threw.
import type { WatchResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { Observation } from './diagnosis/diagnosis.js'

/** `notConnected`: no endpoints, bad TLS files, or the login was refused. */
export type ConnectionErrorCode = 'notConnected' | 'connectionLost' | 'closed'

/** The connection could not be made, was lost during a call, or was closed by the program. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError'
  readonly code: ConnectionErrorCode
  /** 2 for a failed client, 128 for TLS settings that cannot be. */
  readonly exitCode: 2 | 128

  constructor(
    message: string,
    options?: ErrorOptions & { exitCode?: 2 | 128; code?: ConnectionErrorCode },
  ) {
    super(message, options)
    this.code = options?.code ?? 'notConnected'
    this.exitCode = options?.exitCode ?? 2
  }
}

/** The caller's time ran out, or the caller cancelled. `cause` says what was in the way. */
export class ContextError extends Error {
  override readonly name = 'ContextError'
  readonly code: 'deadlineExceeded' | 'canceled'

  constructor(code: 'deadlineExceeded' | 'canceled', options?: ErrorOptions) {
    super(code === 'canceled' ? 'context canceled' : 'context deadline exceeded', options)
    this.code = code
  }
}

/** What a server said in words that etcd has no name for, or a proxy before it. */
export const serverMessageOf = (error: unknown): string | undefined =>
  error instanceof RpcError ? error.details : undefined

/** What a watch is to begin with was compacted. */
export class CompactedError extends EtcdError {
  /** The oldest revision that can be read. */
  readonly compactRevision: number

  constructor(compactRevision: number) {
    super('compacted')
    this.compactRevision = compactRevision
  }
}

/** What is wrong with a file of --cert, --key or --cacert. */
export class FileError extends Error {
  override readonly name = 'FileError'
  readonly observation: Observation

  constructor(observation: Observation, cause?: unknown) {
    super(`${observation.symptom}: ${observation.facts.file}`, cause === undefined ? {} : { cause })
    this.observation = observation
  }
}

/** No endpoint has the form of an address. */
export class NoAddressError extends Error {
  override readonly name = 'NoAddressError'
}

/** What was asked for when a server gave an error. */
export interface FailedCall {
  readonly path: string
  readonly request: Uint8Array
}

const failedCalls = new WeakMap<Error, FailedCall>()

/** The same error; callOf() knows from now on what it was the answer to. */
export function withFailedCall(call: FailedCall, error: unknown): unknown {
  if (error instanceof Error) failedCalls.set(error, call)
  return error
}

export const failedCallOf = (error: Error): FailedCall | undefined => failedCalls.get(error)

/** What of the caller's own doing may have ended the call. */
interface CallState {
  aborted: boolean
  /** Why no endpoint could be reached. */
  lastConnectError: Error | undefined
}

/** The error to show for `error`, as a Go client would name it. */
export function convertCallError(error: unknown, state: CallState): unknown {
  if (!(error instanceof RpcError)) return error
  // Two texts are not known to Go's client, which therefore prints them in the long form.
  const code = etcdErrorCode(error.details)
  if (code !== undefined && !unknownToGo.has(code)) return new EtcdError(code, { cause: error })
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

const unknownToGo: ReadonlySet<string> = new Set(['permissionNotGiven', 'timeoutWaitAppliedIndex'])

/**
 * Ended before its time, because no endpoint will ever do. A server's refusal of the same code was
 * processed. It is called as if it had waited: scripts know that text.
 */
const isPermanentDialFailure = ({ code, unprocessed }: RpcError): boolean =>
  code === Status.failedPrecondition && unprocessed

/** By whosever time limit. Servers up to etcd 3.4 say so with the code Unknown. */
export const isDeadlineExceeded = ({ code, details }: RpcError): boolean =>
  code === Status.deadlineExceeded || details === 'context deadline exceeded'

export function isTokenRejected(error: unknown): boolean {
  if (!(error instanceof RpcError)) return false
  const { details } = error
  return details === legacyInvalidTokenText || tokenErrorCodes.has(etcdErrorCode(details) ?? '')
}

/** Whether users or roles were edited while the call was on its way. */
export const isAuthOldRevision = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'authOldRevision'

const tokenErrorCodes: ReadonlySet<string> = new Set([
  'invalidAuthToken',
  'authOldRevision',
  'userEmpty',
])

/** Snapshots and hashes of etcd 3.4 are refused in the words of its own inside. */
const legacyInvalidTokenText = 'auth: invalid auth token'

/** For an answer that is `canceled`. */
export function cancelReason({ created, compact_revision, cancel_reason }: WatchResponse): string {
  if (compact_revision !== '0') return 'etcdserver: mvcc: required revision has been compacted'
  if (created || cancel_reason.startsWith('etcdserver: ')) return cancel_reason
  if (cancel_reason === '') return 'etcdserver: mvcc: required revision is a future revision'
  return `rpc error: code = FailedPrecondition desc = ${cancel_reason}`
}
