// This module sends the RPCs of a connection. It adds metadata and the auth token, applies
// deadlines and retries, and converts errors. Its callers deal only in method paths and encoded
// messages.

import type { Clock } from '../platform/clock.js'
import { allowManyListeners } from '../platform/listener-limit.js'
import type { Random } from '../platform/random.js'
import { apiVersion } from '../protocol/etcd/version.js'
import type { Channel, ClientStream } from '../protocol/grpc/client/channel.js'
import { closingError } from '../protocol/grpc/status.js'
import {
  ContextError,
  convertCallError,
  isAuthOldRevision,
  isTokenRejected,
  NoAddressError,
  withFailedCall,
} from './errors.js'
import { pause, withRetry } from './retry.js'
import type { User } from './token.js'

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
}

export interface CallDeps {
  /** Undefined if no endpoint is a valid address; `problems` then gives the reasons. */
  channel: Channel | undefined
  problems: readonly string[]
  endpointCount: number
  clock: Clock
  random: Random
  signal: AbortSignal | undefined
  /** An existing auth token, which is used instead of `user`. */
  token: string | undefined
  user: User | undefined
  sharedLogin: SharedLogin | undefined
  /** The timeout of one authentication, or 0 for none. */
  dialTimeoutMs: number
}

/**
 * The effect of a call, which determines how it is sent and retried:
 *
 *   effect       meaning                              may be sent twice   requires a leader
 *   read         changes nothing                      yes                 no
 *   repeatable   an idempotent write                  yes                 yes
 *   write        any other write                      no                  yes
 *   local        changes one member (Defragment)      no                  no
 *
 * "Requires a leader" means that the call carries `requireLeaderMetadata`.
 */
export type CallEffect = 'read' | 'repeatable' | 'write' | 'local'

interface StreamOptions {
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
  /** Makes the server end the stream when the cluster has no leader. */
  needsLeader?: boolean
  /** Fails the stream if a message is larger than this. */
  receiveMaxBytes?: number
  /** Buffers that the transport may reuse for incoming messages. */
  spare?: Buffer[]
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
   * Opens a stream. Its errors are not converted, because callers that resume streams need to
   * distinguish them.
   */
  stream(path: string, options?: StreamOptions): ClientStream
  /** Obtains a token for the user. Does nothing if there is no user. */
  login(): Promise<void>
  /**
   * Handles a rejected token by logging in again. Returns true if the failed call can now be
   * retried, and false if the error is of another kind or cannot be remedied.
   */
  renewToken(error: unknown): Promise<boolean>
  /**
   * Sends later calls to another endpoint, if there is one, because the current server cannot serve
   * them.
   */
  switchAddress(): void
  /** Converts a transport error into the error to report. */
  convertError(error: unknown, options?: CallOptions): unknown
  /**
   * Returns a signal, for loops and delays, that is aborted when `callerSignal` is aborted or the
   * connection closes.
   */
  signal(callerSignal?: AbortSignal): AbortSignal
  /** Cancels all calls and any delays between them. */
  close(): void
  readonly clock: Clock
  readonly random: Random
}

export function createCalls(deps: CallDeps): Calls {
  return new Caller(deps)
}

/**
 * The timeout of the first attempt of an idempotent write; it doubles with each retry. Each attempt
 * has its own timeout because a member may forward the request to a dead or hung leader. The
 * request is then lost, and etcd takes seven seconds to report that.
 */
const firstAttemptTimeoutMs = 2000

interface Login {
  readonly token: Promise<string | undefined>
  readonly startedAtMs: number
}

/**
 * Lets connections to one cluster as the same user share a login. Checking a password is slow, and
 * all members accept the same token.
 */
export interface SharedLogin {
  lastLogin?: Login
}

/**
 * The age up to which another connection's login is reused. Older tokens are not shared, because
 * the cluster may have been restored from a backup in the meantime. A restored cluster does not
 * reject such a token, but may wait forever to reach the revision that the token contains.
 */
const maxSharedLoginAgeMs = 10_000

/**
 * How long to wait for another connection's login before logging in separately. That login may be
 * stuck on an unresponsive member indefinitely.
 */
const sharedLoginWaitMs = 500

/** With this metadata, a member that has no leader rejects the call or ends the stream. */
const requireLeaderMetadata = { hasleader: 'true' }

class Caller implements Calls {
  readonly clock: Clock
  readonly random: Random
  readonly #deps: CallDeps
  #token: string | undefined
  /** The login that produced `#token`. */
  #login: Login | undefined
  #pendingLogin: Promise<void> | undefined
  readonly #closeController = new AbortController()

  constructor(deps: CallDeps) {
    this.clock = deps.clock
    this.random = deps.random
    this.#deps = deps
    this.#token = deps.token
    allowManyListeners(this.#closeController.signal) // Every watch and delay adds a listener.
    deps.signal?.addEventListener('abort', this.#forwardAbort)
    if (deps.signal?.aborted) this.#forwardAbort()
  }

  readonly #forwardAbort = (): void => this.#closeController.abort(this.#deps.signal?.reason)

  close(): void {
    this.#deps.signal?.removeEventListener('abort', this.#forwardAbort)
    this.#closeController.abort(closingError({ unprocessed: false }))
  }

  signal(callerSignal?: AbortSignal): AbortSignal {
    const { signal } = this.#closeController
    return callerSignal === undefined ? signal : AbortSignal.any([callerSignal, signal])
  }

  /**
   * Returns the signal option for the channel: the caller's signal combined with `CallDeps.signal`.
   *
   * The signal of `#closeController` is left out, since closing the channel cancels its calls
   * anyway. Sharing that signal among thousands of calls would also be costly: adding a listener
   * scans all other listeners, and a signal retains every signal that is derived from it.
   */
  #transportSignal(callerSignal: AbortSignal | undefined): { signal?: AbortSignal } {
    const { signal } = this.#deps
    if (callerSignal !== undefined && signal !== undefined)
      return { signal: AbortSignal.any([callerSignal, signal]) }
    const onlySignal = callerSignal ?? signal
    return onlySignal === undefined ? {} : { signal: onlySignal }
  }

  async unary(
    path: string,
    request: Uint8Array,
    effect: CallEffect,
    options: CallOptions = {},
  ): Promise<Buffer> {
    const { endpointCount } = this.#deps
    const deadline = this.#deadline(options.deadlineMs)
    const signalOption = this.#transportSignal(options.signal)
    const signal = () => this.signal(options.signal)
    const isRepeatable = effect === 'read' || effect === 'repeatable'
    const needsLeader = effect === 'write' || effect === 'repeatable'
    let attempt = 0
    const attemptDeadline = () => {
      if (effect !== 'repeatable') return deadline
      return Math.min(
        this.clock.now() + firstAttemptTimeoutMs * 2 ** (attempt - 1),
        deadline ?? Infinity,
      )
    }
    const call = () =>
      this.#channel().unary(path, request, {
        attempt: ++attempt,
        metadata: this.#metadata({
          ...(needsLeader && requireLeaderMetadata),
          ...options.metadata,
        }),
        idempotent: effect === 'read',
        isRepeatable,
        ...(options.receiveMaxBytes !== undefined && { receiveMaxBytes: options.receiveMaxBytes }),
        ...signalOption,
        ...this.#timeLeft(attemptDeadline()),
      })
    const { clock, random, switchAddress, renewToken: recover } = this
    try {
      return await withRetry(
        call,
        { clock, random, endpointCount, switchAddress },
        { isRepeatable, needsLeader, deadline, signal, recover },
      )
    } catch (error) {
      throw withFailedCall({ path, request }, this.convertError(error, options))
    }
  }

  stream(path: string, options: StreamOptions = {}): ClientStream {
    const { signal, deadlineMs, needsLeader, ...rest } = options
    return this.#channel().stream(path, {
      ...rest,
      metadata: this.#metadata(needsLeader ? requireLeaderMetadata : undefined),
      // All of etcd's streams are read-only or renew a lease, so they are safe to repeat.
      isRepeatable: true,
      ...this.#transportSignal(signal),
      ...this.#timeLeft(this.#deadline(deadlineMs)),
    })
  }

  async login(): Promise<void> {
    const { user } = this.#deps
    if (user === undefined) return
    const { sharedLogin = {} } = this.#deps
    const lastLogin = sharedLogin.lastLogin
    const nowMs = this.clock.now()
    // Reuse a recent login of another connection. If the last login is the one that we already use,
    // its token has just been rejected, so a new login is needed.
    if (
      lastLogin !== undefined &&
      lastLogin !== this.#login &&
      nowMs - lastLogin.startedAtMs < maxSharedLoginAgeMs
    ) {
      this.#login = lastLogin
      this.#token = await this.#waitForSharedToken(lastLogin)
      if (this.#token !== undefined) return
    }
    this.#login = { token: this.#authenticate(user), startedAtMs: nowMs }
    sharedLogin.lastLogin = this.#login
    this.#token = await this.#login.token
  }

  /**
   * Returns the token of another connection's login, or undefined if it fails or takes too long.
   */
  async #waitForSharedToken({ token }: Login): Promise<string | undefined> {
    const timerController = new AbortController()
    const timeout = pause(this, sharedLoginWaitMs, { signal: this.signal(timerController.signal) })
    try {
      return (await Promise.race([token, timeout])) ?? undefined
    } catch {
      return undefined
    } finally {
      timerController.abort()
    }
  }

  async #authenticate(user: User): Promise<string | undefined> {
    const { dialTimeoutMs } = this.#deps
    const { authenticate } = await import('./token.js')
    const deadline = dialTimeoutMs > 0 ? this.#deadline(dialTimeoutMs) : undefined
    const call = {
      metadata: { 'client-api-version': apiVersion },
      ...this.#transportSignal(undefined),
    }
    try {
      return await authenticate(user, (path, request) =>
        this.#channel().unary(path, request, {
          ...call,
          isRepeatable: true,
          ...this.#timeLeft(deadline),
        }),
      )
    } catch (error) {
      throw this.convertError(error)
    }
  }

  readonly renewToken = async (error: unknown): Promise<boolean> => {
    if (!isTokenRejected(error)) return false
    // Without a user there is no login to repeat. A client that authenticates by certificate can
    // still retry `authOldRevision`, which means that users or roles changed after the server
    // checked the certificate and before it applied the request. The call had no effect, and the
    // retry is checked against the new users and roles.
    if (this.#deps.user === undefined) return this.#token === undefined && isAuthOldRevision(error)
    // Calls that fail at the same time share one login.
    this.#pendingLogin ??= this.login().finally(() => {
      this.#pendingLogin = undefined
    })
    await this.#pendingLogin
    return true
  }

  readonly switchAddress = (): void => {
    if (this.#deps.endpointCount > 1) this.#deps.channel?.switchAddress()
  }

  convertError(error: unknown, { signal }: CallOptions = {}): unknown {
    return convertCallError(error, {
      aborted: signal?.aborted === true || this.#deps.signal?.aborted === true,
      lastConnectError: this.#deps.channel?.lastConnectError,
    })
  }

  #channel(): Channel {
    const { channel, problems } = this.#deps
    if (channel !== undefined) return channel
    throw new ContextError('deadlineExceeded', { cause: new NoAddressError(problems.join('; ')) })
  }

  #metadata(extra?: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const token = this.#token === undefined ? {} : { token: this.#token }
    return { 'client-api-version': apiVersion, ...token, ...extra }
  }

  #deadline(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.clock.now() + ms
  }

  #timeLeft(deadline: number | undefined): { deadlineMs?: number } {
    if (deadline === undefined) return {}
    const deadlineMs = deadline - this.clock.now()
    if (deadlineMs > 0) return { deadlineMs }
    throw new ContextError('deadlineExceeded', { cause: this.#deps.channel?.lastConnectError })
  }
}
