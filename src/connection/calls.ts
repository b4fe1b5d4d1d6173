// This module sends the RPCs of a connection. It adds metadata and the auth token, applies
// deadlines and retries, and converts errors. Its callers deal only in method paths and encoded
// messages.

import { toCallSignal } from '../platform/abort/call-signal.js'
import { ContextError } from '../platform/abort/context-error.js'
import { LinkedAbortController } from '../platform/abort/linked-abort.js'
import type { Random } from '../platform/random.js'
import type { Secret } from '../platform/secret.js'
import type { Clock } from '../platform/time/clock.js'
import { waitAtMost } from '../platform/time/pause.js'
import { apiVersion } from '../protocol/etcd/version.js'
import type {
  Channel,
  CallOptions as ChannelCallOptions,
  ClientStream,
} from '../protocol/grpc/client/channel.js'
import { closingError, RpcError } from '../protocol/grpc/status.js'
import type { AttemptOptions, Login, LoginDeps, LoginOptions, Token } from './auth/login.js'
import type { CallEffect } from './codecs/method-codec.js'
import {
  convertCallError,
  isAuthOldRevision,
  isUnavailable,
  NoAddressError,
  withFailedCall,
  withUnknownOutcome,
} from './errors.js'
import { chooseRecovery, classifyFailure, mayHaveBeenApplied, statusOf } from './failure-rules.js'
import { pendingConfirmation } from './lease/lease-signal.js'
import { withRetry } from './retry.js'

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

export interface CallDeps {
  /** Undefined if no endpoint is a valid address; `problems` then gives the reasons. */
  channel: Channel | undefined
  problems: readonly string[]
  endpointCount: number
  /** Whether the endpoints use TLS. */
  isSecure?: boolean
  clock: Clock
  random: Random
  signal: AbortSignal | undefined
  /** Receives each result of `Calls.convertError`. */
  onError?: ((error: unknown) => void) | undefined
  /** An existing auth token, for a connection without a user. */
  token: Secret | undefined
  /** Creates the login of the user. Undefined if there is no user. */
  createLogin: ((transport: Pick<LoginDeps, 'send' | 'getLossCount'>) => Login) | undefined
}

interface StreamOptions {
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

interface TokenCheckOptions {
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
   * Throws the status for an invalid token if the server leaves requests with `CallDeps.token`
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

export function createCalls(deps: CallDeps): Calls {
  return new Caller(deps)
}

/** A member checks a token without a quorum or a disk, so even a busy one needs less time. */
const tokenCheckTimeoutMs = 2000

/** The check of a login's token may be shorter, because a wrong result costs only a login. */
const loginTokenCheck = { minMs: 500, roundTrips: 3 }

/** Unlike a JWT, a simple token ends with a log index. */
const isSimpleToken = (token: Secret): boolean => /^[^.]*\.\d+$/.test(token.reveal())

/** With `needsLeader`, a member that has no leader rejects the call or ends the stream. */
function createMetadata(
  token: Secret | undefined,
  { needsLeader }: { needsLeader: boolean },
): Readonly<Record<string, string>> {
  return {
    'client-api-version': apiVersion,
    ...(token !== undefined && { token: token.reveal() }),
    ...(needsLeader && { hasleader: 'true' }),
  }
}

class Caller implements Calls {
  readonly clock: Clock
  readonly random: Random
  readonly #deps: CallDeps
  readonly #login: Login | undefined
  /** The token of a connection without a user. */
  readonly #fixedToken: Token
  readonly #closeController: AbortController
  #pendingTokenCheck: Promise<void> | undefined
  /** The running check of a login's token, which resolves with the error for an invalid one. */
  #overdueCheck: { token: Secret; error: Promise<unknown> } | undefined
  /** The channel's `disconnectCount` when the server last responded to `#fixedToken`. */
  #tokenCheckedAt: number | undefined
  #lastStreamFailure: RecoveredFailure | undefined

  constructor(deps: CallDeps) {
    this.clock = deps.clock
    this.random = deps.random
    this.#deps = { ...deps, signal: toCallSignal(deps.signal) }
    this.#fixedToken = { text: deps.token }
    this.#closeController = new LinkedAbortController(deps.signal)
    this.#login = deps.createLogin?.({
      send: (path, request, options) => this.#sendLogin(path, request, options),
      getLossCount: () => deps.channel?.lossCount ?? 0,
    })
  }

  close(): void {
    this.#closeController.abort(closingError({ unprocessed: false }))
  }

  createController(...signals: readonly (AbortSignal | undefined)[]): AbortController {
    return new LinkedAbortController(this.#closeController.signal, ...signals)
  }

  async unary(
    path: string,
    request: Uint8Array,
    effect: CallEffect,
    options: CallOptions = {},
  ): Promise<Buffer> {
    const deadline = this.#deadline(options.deadlineMs)
    const isRepeatable = effect === 'read' || effect === 'repeatable'
    const needsLeader = effect === 'write' || effect === 'repeatable'
    const callSignal = toCallSignal(options.signal)
    // The signal of `#closeController` is not needed, because closing the channel ends its calls.
    const linked =
      callSignal && this.#deps.signal && new LinkedAbortController(callSignal, this.#deps.signal)
    const signal = linked?.signal ?? callSignal ?? this.#deps.signal
    let attempt = 0
    let isOutcomeUnknown = false
    const recordUnknownOutcome = (): void => {
      isOutcomeUnknown = true
      options.onUnknownOutcome?.()
    }
    const call = async (): Promise<Buffer> => {
      if (deadline === undefined && this.#needsTokenCheck()) await this.checkToken({ signal })
      const token =
        this.#trustedToken() ??
        (await this.#waitForToken({ deadline, signal, acceptsSuspect: effect === 'read' }))
      // Every attempt checks the lease, because the machine may have slept since the call began.
      for (;;) {
        const pending = pendingConfirmation(callSignal) ?? pendingConfirmation(this.#deps.signal)
        if (pending === undefined) break
        const ms = this.#timeLeft(deadline).deadlineMs
        await waitAtMost(pending, { clock: this.clock, ms, signal })
      }
      attempt++
      try {
        return await this.#channel().unary(path, request, {
          attempt,
          metadata: { ...createMetadata(token.text, { needsLeader }), ...options.metadata },
          idempotent: effect === 'read',
          isRepeatable,
          ...(effect === 'repeatable' && { isForwarded: true, onRepeat: recordUnknownOutcome }),
          ...(isRepeatable && this.#overdueOption(token)),
          ...(options.receiveMaxBytes !== undefined && {
            receiveMaxBytes: options.receiveMaxBytes,
          }),
          ...(options.onData && { onData: options.onData }),
          ...(signal && { signal }),
          ...this.#timeLeft(deadline),
        })
      } catch (error) {
        if (effect !== 'read' && mayHaveBeenApplied(error, { needsLeader })) recordUnknownOutcome()
        this.#login?.reportFailure(token, error)
        throw error
      }
    }
    try {
      return await withRetry(call, this.#retryDeps(), {
        isRepeatable,
        needsLeader,
        isLongLived: options.isLongLived,
        deadline,
        signals: [callSignal, this.#closeController.signal],
        isTokenRenewable: this.isTokenRenewable,
      })
    } catch (error) {
      const converted = withFailedCall({ path, request }, this.convertError(error, options))
      throw isOutcomeUnknown ? withUnknownOutcome(converted) : converted
    } finally {
      linked?.abort()
    }
  }

  /**
   * A member holds a call with a simple token from before a restore forever, and nothing else may
   * reveal the restore, for example behind a proxy. If the member serves other calls meanwhile, the
   * token is therefore checked, and a call with an invalid one is retried after a login.
   */
  #overdueOption({ text: token }: Token): Pick<ChannelCallOptions, 'onOverdue'> | undefined {
    if (this.#login === undefined || token === undefined || !isSimpleToken(token)) return undefined
    const onOverdue = async (end: (error: RpcError) => void): Promise<void> => {
      if (this.#overdueCheck?.token !== token) {
        const { minMs, roundTrips } = loginTokenCheck
        const timeoutMs = minMs + roundTrips * (this.#deps.channel?.roundTripMs ?? 0)
        const error = this.#respondsToToken(token, timeoutMs).catch((error: unknown) => error)
        this.#overdueCheck = { token, error }
      }
      const check = this.#overdueCheck
      const error = await check.error
      if (this.#overdueCheck === check) this.#overdueCheck = undefined
      if (error instanceof RpcError) end(error)
    }
    return { onOverdue: (end) => void onOverdue(end) }
  }

  async #respondsToToken(token: Secret, timeoutMs: number): Promise<boolean> {
    const { respondsToToken } = await import('./auth/token-check.js')
    return respondsToToken(token, { channel: this.#channel(), clock: this.clock, timeoutMs })
  }

  async stream(path: string, options: StreamOptions): Promise<CallStream> {
    const { deadlineMs, needsLeader = false, ...rest } = options
    const deadline = this.#deadline(deadlineMs)
    if (deadline === undefined && this.#needsTokenCheck())
      await this.checkToken({ signal: options.signal })
    const token =
      this.#trustedToken() ??
      (await this.#waitForToken({ deadline, signal: options.signal, acceptsSuspect: false }))
    const stream = this.#channel().stream(path, {
      ...rest,
      metadata: createMetadata(token.text, { needsLeader }),
      // All of etcd's streams are read-only or renew a lease, so they are safe to repeat.
      isRepeatable: true,
      isForwarded: options.onRepeat !== undefined,
      ...this.#overdueOption(token),
      ...this.#timeLeft(deadline),
    })
    return Object.assign(stream, {
      reportFailure: (error: unknown): boolean => {
        this.#login?.reportFailure(token, error, { isWatch: path.endsWith('/Watch') })
        return this.isTokenRenewable(error)
      },
    })
  }

  async login({ deadlineMs, signal, isLongLived }: LoginOptions): Promise<void> {
    const login = this.#login
    if (login?.state.name !== 'loggedOut') return
    const deadline = this.#deadline(deadlineMs)
    // Each attempt has all of the remaining time and waits for a leader, as etcdctl's does.
    const attempt = () => {
      const options = { timeoutMs: this.#timeLeft(deadline).deadlineMs, needsLeader: false }
      return waitAtMost(login.attempt(options), { clock: this.clock, ms: undefined, signal })
    }
    try {
      const signals = [signal, this.#closeController.signal]
      const options = { isRepeatable: true, isLongLived, deadline, signals }
      await withRetry(attempt, this.#retryDeps(), options)
    } catch (error) {
      throw this.convertError(error)
    }
  }

  getToken(): Secret | undefined {
    return (this.#login?.state.token ?? this.#fixedToken).text
  }

  async checkToken({ timeoutMs = tokenCheckTimeoutMs, signal }: TokenCheckOptions): Promise<void> {
    const { channel, token } = this.#deps
    if (channel === undefined || token === undefined || !this.#needsTokenCheck()) return
    const check = async (): Promise<void> => {
      if (await this.#respondsToToken(token, timeoutMs))
        this.#tokenCheckedAt = channel.disconnectCount
    }
    this.#pendingTokenCheck ??= check().finally(() => {
      this.#pendingTokenCheck = undefined
    })
    await waitAtMost(this.#pendingTokenCheck, { clock: this.clock, ms: undefined, signal })
  }

  /** A token is checked again after a lost connection, because of a possible restore. */
  #needsTokenCheck(): boolean {
    const { channel, token } = this.#deps
    if (token === undefined || !isSimpleToken(token)) return false
    return this.#tokenCheckedAt !== channel?.disconnectCount
  }

  /** Returns the token to send, or undefined if a login is needed first. */
  #trustedToken(): Token | undefined {
    if (this.#login === undefined) return this.#fixedToken
    const { name, token } = this.#login.state
    return name === 'loggedIn' ? token : undefined
  }

  /**
   * Waits for one attempt to log in. With `acceptsSuspect`, it returns the suspect token if the
   * cluster is unavailable: a login needs a quorum, but a member can serve some reads without one.
   */
  async #waitForToken({
    deadline,
    signal,
    acceptsSuspect,
  }: {
    deadline: number | undefined
    signal: AbortSignal | undefined
    acceptsSuspect: boolean
  }): Promise<Token> {
    const login = this.#login
    if (login === undefined) return this.#fixedToken
    try {
      const ms = this.#timeLeft(deadline).deadlineMs
      const token = await waitAtMost(login.attemptFor(ms), { clock: this.clock, ms, signal })
      if (token === undefined) throw this.#deadlineError()
      return token
    } catch (error) {
      const { token } = login.state
      if (acceptsSuspect && token !== undefined && isUnavailable(error)) return token
      throw error
    }
  }

  #sendLogin(
    path: string,
    request: Uint8Array,
    { timeoutMs, needsLeader }: AttemptOptions,
  ): Promise<Buffer> {
    const { signal } = this.#deps
    return this.#channel()
      .unary(path, request, {
        metadata: createMetadata(undefined, { needsLeader }),
        // Without TLS, the password waits until the port has turned out to speak plain HTTP/2.
        idempotent: this.#deps.isSecure === true,
        isRepeatable: true,
        isForwarded: true,
        ...(signal && { signal }),
        ...(timeoutMs !== undefined && { deadlineMs: timeoutMs }),
      })
      .catch((error: unknown) => {
        // The waiting calls get an error of their own, which does not identify the server.
        const { endpointCount } = this.#deps
        if (chooseRecovery(error, { isRepeatable: true, endpointCount }) === 'switch')
          this.switchAddress(error)
        throw error
      })
  }

  readonly isTokenRenewable = (error: unknown): boolean => {
    if (this.#login !== undefined) return this.#login.isRenewable(error)
    // A client that authenticates by certificate can still retry `authOldRevision`, which means
    // that users or roles changed after the server checked the certificate and before it applied
    // the request. The call had no effect, and the retry is checked against the new users and
    // roles.
    return this.#fixedToken.text === undefined && isAuthOldRevision(error)
  }

  #retryDeps() {
    const { clock, random, switchAddress } = this
    return { clock, random, switchAddress, endpointCount: this.#deps.endpointCount }
  }

  readonly switchAddress = (failure?: unknown): void => {
    if (this.#deps.endpointCount <= 1) return
    const keepsRejecting = classifyFailure(failure) === 'wrongMember'
    this.#deps.channel?.switchAddress(statusOf(failure), { keepsRejecting })
  }

  recoverStream(error: unknown): boolean {
    const { endpointCount } = this.#deps
    const recovery = chooseRecovery(error, { isRepeatable: true, isLongLived: true, endpointCount })
    if (recovery === 'switch') this.switchAddress(error)
    if (recovery === 'giveUp') return false
    const converted = this.convertError(error)
    if (converted instanceof Error)
      this.#lastStreamFailure = { error: converted, atMs: this.clock.now() }
    return true
  }

  getLastStreamFailure(): RecoveredFailure | undefined {
    return this.#lastStreamFailure
  }

  convertError(error: unknown, { signal }: CallOptions = {}): unknown {
    const converted = convertCallError(error, {
      aborted: toCallSignal(signal)?.aborted === true || this.#deps.signal?.aborted === true,
      lastConnectError: this.#deps.channel?.lastConnectError,
    })
    this.#deps.onError?.(converted)
    return converted
  }

  #channel(): Channel {
    const { channel, problems } = this.#deps
    if (channel !== undefined) return channel
    throw new ContextError('deadlineExceeded', { cause: new NoAddressError(problems.join('; ')) })
  }

  #deadline(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.clock.now() + ms
  }

  #timeLeft(deadline: number | undefined): { deadlineMs?: number } {
    if (deadline === undefined) return {}
    const deadlineMs = deadline - this.clock.now()
    if (deadlineMs > 0) return { deadlineMs }
    throw this.#deadlineError()
  }

  #deadlineError(): ContextError {
    return new ContextError('deadlineExceeded', { cause: this.#deps.channel?.lastConnectError })
  }
}
