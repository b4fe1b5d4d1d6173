// calls.ts: how a connection sends one call: what travels beside it, how often it is tried, when
// its time is over and what its failure is called. Everything above deals in paths and bytes.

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

export interface CallOptions {
  /** Sent beside the connection's own metadata; names in lower case. */
  metadata?: Readonly<Record<string, string>>
  /** From now, retries and waiting for a connection included. Absent: no end; 0: over already. */
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
  /** Refuses a larger answer at its first bytes; absent: as large as the connection takes. */
  receiveMaxBytes?: number | undefined
  /** Of a write that does no harm when it is done twice: it is then sent again like a read. */
  isRepeatable?: boolean | undefined
}

export interface CallDeps {
  /** undefined: no endpoint is one that can be dialled; `problems` says why. */
  channel: Channel | undefined
  problems: readonly string[]
  endpointCount: number
  clock: Clock
  random: Random
  signal: AbortSignal | undefined
  /** A ready-made token; there is then no user. */
  token: string | undefined
  user: User | undefined
  sharedLogin: SharedLogin | undefined
  /** Bounds one authentication; 0: no bound. */
  dialTimeoutMs: number
}

/**
 * What a call does, and so whether it may reach a server twice. A read may; a repeatable write,
 * too; a write never. A local job never, either, and the member does it without a leader.
 */
export type CallEffect = 'read' | 'repeatable' | 'write' | 'local'

interface StreamOptions {
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
  /** The server ends the stream when the cluster has no leader. */
  needsLeader?: boolean
  /** Ends the stream at a larger message. */
  receiveMaxBytes?: number
  /** As in the transport's options. */
  spare?: Buffer[]
}

export interface Calls {
  unary(
    path: string,
    request: Uint8Array,
    effect: CallEffect,
    options?: CallOptions,
  ): Promise<Buffer>
  /** A stream's errors are as the transport throws them: who resumes it must tell them apart. */
  stream(path: string, options?: StreamOptions): ClientStream
  /** Gets a token for the user; nothing without one. */
  login(): Promise<void>
  /** After a failure: true if it was about who calls, and will not come again. */
  renewToken(error: unknown): Promise<boolean>
  /** The server in use cannot serve; later calls go to another, if there is one. */
  switchAddress(): void
  /** The error to show for one that the transport threw. */
  convertError(error: unknown, options?: CallOptions): unknown
  /** Aborted with the caller's own signal, and when the connection ends: for loops and pauses. */
  signal(callerSignal?: AbortSignal): AbortSignal
  /** Ends every call, and all that goes on between calls. */
  close(): void
  readonly clock: Clock
  readonly random: Random
}

export function createCalls(deps: CallDeps): Calls {
  return new Caller(deps)
}

/**
 * How long the first copy of a repeatable write may take; each next one has twice the time. What a
 * member passes on to a leader that dies or hangs is lost, and etcd says so after seven seconds.
 */
const firstAttemptTimeoutMs = 2000

interface Login {
  readonly token: Promise<string | undefined>
  readonly startedAtMs: number
}

/**
 * Of connections to one cluster as one user. A server takes long to check a password, and all
 * members know its tokens.
 */
export interface SharedLogin {
  last?: Login
}

/** After a restore a cluster may wait for the revision of an older token, and never refuse it. */
const maxSharedLoginAgeMs = 10_000

/** Another connection may log in at a silent member, and wait for it as long as it likes. */
const sharedLoginWaitMs = 500

/** A member that knows of no leader refuses the call, and ends the stream. */
const requireLeaderMetadata = { hasleader: 'true' }

class Caller implements Calls {
  readonly clock: Clock
  readonly random: Random
  readonly #deps: CallDeps
  #token: string | undefined
  /** Where the token is from. */
  #login: Login | undefined
  #pendingLogin: Promise<void> | undefined
  readonly #closeController = new AbortController()

  constructor(deps: CallDeps) {
    this.clock = deps.clock
    this.random = deps.random
    this.#deps = deps
    this.#token = deps.token
    allowManyListeners(this.#closeController.signal) // as many as there are watches and pauses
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
   * For the transport, where a closed channel ends its calls by itself: a signal that thousands of
   * calls listen to would be slow, for each looks through all the listeners, and one that each is
   * put together with would remember them all.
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
      // All that etcd streams is read, or a lease that is renewed.
      isRepeatable: true,
      ...this.#transportSignal(signal),
      ...this.#timeLeft(this.#deadline(deadlineMs)),
    })
  }

  async login(): Promise<void> {
    const { user } = this.#deps
    if (user === undefined) return
    const { sharedLogin = {} } = this.#deps
    const lastLogin = sharedLogin.last
    const nowMs = this.clock.now()
    // The one that this connection went by is over.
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
    sharedLogin.last = this.#login
    this.#token = await this.#login.token
  }

  /** Of the login of another connection; undefined where there is none in time. */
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
    // A client certificate is looked at anew with each call. When users or roles were edited
    // between that and the log, nothing was done, and the next call is judged by the new ones.
    if (this.#deps.user === undefined) return this.#token === undefined && isAuthOldRevision(error)
    // Calls that fail together wait for one new token together.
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
