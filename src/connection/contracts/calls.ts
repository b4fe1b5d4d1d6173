// This module declares the options of a call, and `Calls`, through which watches, leases and the
// service clients send their requests. `../calls.ts` implements it.
import type { Random } from '../../platform/random.js'
import type { Secret } from '../../platform/secret.js'
import type { Clock } from '../../platform/time/clock.js'
import type { ClientStream } from '../../protocol/grpc/client/channel.js'
import type { CallEffect } from '../codecs/method-codec.js'

/** Options for one RPC on a `Connection`. */
export interface CallOptions {
  /** gRPC metadata to send in addition to the connection's own. Names must be lowercase. */
  metadata?: Readonly<Record<string, string>>
  /**
   * The time limit in milliseconds from now, including retries and waiting for a connection. If it
   * is absent there is no limit; 0 means already expired.
   */
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
  /** Rejects a larger response as soon as its size is known. Defaults to the connection's limit. */
  receiveMaxBytes?: number | undefined
  /** Marks a write as idempotent, so that it is retried like a read. */
  isRepeatable?: boolean | undefined
  /** Retries without a limit on the attempts, for a step of a lock or an election. */
  isLongLived?: boolean | undefined
  /**
   * Called when an attempt of a write may have been applied without a response, even if a later
   * attempt succeeds. An operation of several calls needs this to report its own outcome.
   */
  onUnknownOutcome?: (() => void) | undefined
  /** @internal Called whenever response data arrives, also within a message. */
  onData?: (() => void) | undefined
}

export interface StreamedOptions extends CallOptions {
  /**
   * Reuses buffers, so that each chunk is only lent to the consumer: it is valid until the next one
   * is requested.
   */
  isLent?: boolean
}

/** The options of a login that precedes the calls. They have the meaning that a call's have. */
export interface LoginOptions {
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
  isLongLived?: boolean | undefined
}

export interface StreamOptions {
  deadlineMs?: number | undefined
  /** The signal of a controller from `Calls.createController`. */
  signal: AbortSignal
  /** Makes the server end the stream when the cluster has no leader. */
  needsLeader?: boolean
  /** Fails the stream if a message is larger than this. */
  receiveMaxBytes?: number
  /** Called whenever data arrives, also within a message. */
  onData?: () => void
  /** Buffers that the transport may reuse for incoming messages. */
  spare?: Buffer[]
  /**
   * Called when the member has lost a race or has a new leader, so that the requests that are
   * waiting for a response should be sent again on another stream. This stream continues.
   */
  onRepeat?: () => void
}

export interface TokenCheckOptions {
  /** How long each request of the check waits for its response. */
  timeoutMs?: number
  signal?: AbortSignal | undefined
}

export interface CallStream extends ClientStream {
  /** Reports a failure of the stream to the login, and returns `Calls.isTokenRenewable(error)`. */
  reportFailure(error: unknown): boolean
}

export interface RecoveredFailure {
  readonly error: Error
  readonly atMs: number
}

/** Sends encoded RPCs over a connection, handling authentication, deadlines and retries. */
export interface Calls {
  unary(
    path: string,
    request: Uint8Array,
    effect: CallEffect,
    options?: CallOptions,
  ): Promise<Buffer>
  /**
   * Opens a stream, after one attempt to log in if that is necessary. Errors of both steps are
   * neither retried nor converted, because each kind of stream resumes in its own way.
   */
  stream(path: string, options: StreamOptions): Promise<CallStream>
  /** Logs in before any call needs it. Does nothing if there is no user, or already a token. */
  login(options: LoginOptions): Promise<void>
  /** Returns the token that calls send, if there is one. */
  getToken(): Secret | undefined
  /**
   * Throws the status for an invalid token if the server leaves requests with a fixed token
   * unanswered. Calls without a deadline do this first, because they would wait forever.
   */
  checkToken(options: TokenCheckOptions): Promise<void>
  /** Returns true if a call failed because of its token, and a retry will have a new one. */
  isTokenRenewable(error: unknown): boolean
  /**
   * Sends later calls to another endpoint, if there is one, because the current server cannot serve
   * them. `failure` is the error that showed this, and identifies the server.
   */
  switchAddress(failure?: unknown): void
  /**
   * Applies the rules in `failure-rules.ts` to a long-lived stream that has failed: switches the
   * endpoint if they say so, and returns whether to open a new stream. `error` may be converted.
   */
  recoverStream(error: unknown): boolean
  /** Returns the last failure for which `recoverStream` returned true. */
  getLastStreamFailure(): RecoveredFailure | undefined
  /** Converts a transport error into the error to report. */
  convertError(error: unknown, options?: CallOptions): unknown
  /**
   * Returns a controller, for streams and delays, that is aborted when one of the signals is
   * aborted or the connection closes. The caller aborts it when its work has ended.
   */
  createController(...signals: readonly (AbortSignal | undefined)[]): AbortController
  /** Cancels all calls and any delays between them. */
  close(): void
  readonly clock: Clock
  readonly random: Random
}
