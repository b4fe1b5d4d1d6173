// calls.ts: how a connection sends one call: what travels beside it, how often it is tried, when
// its time is over and what its failure is called. Everything above deals in paths and bytes.

import type { Clock } from '../platform/clock.js'
import { allowManyListeners } from '../platform/listener-limit.js'
import type { Random } from '../platform/random.js'
import { apiVersion } from '../protocol/etcd/version.js'
import type { Channel, ClientStream } from '../protocol/grpc/client/channel.js'
import { closingError } from '../protocol/grpc/status.js'
import {
  answerTo,
  ContextError,
  callError,
  isOldRevision,
  isTokenRefused,
  NoAddressError,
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

export interface CallParts {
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
export type Effect = 'read' | 'repeatable' | 'write' | 'local'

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
  unary(path: string, request: Uint8Array, effect: Effect, options?: CallOptions): Promise<Buffer>
  /** A stream's errors are as the transport throws them: who resumes it must tell them apart. */
  stream(path: string, options?: StreamOptions): ClientStream
  /** Gets a token for the user; nothing without one. */
  login(): Promise<void>
  /** After a failure: true if it was about who calls, and will not come again. */
  renewToken(error: unknown): Promise<boolean>
  /** The server in use cannot serve; later calls go to another, if there is one. */
  switchAddress(): void
  /** The error to show for one that the transport threw. */
  named(error: unknown, options?: CallOptions): unknown
  /** Aborted with the caller's own signal, and when the connection ends: for loops and pauses. */
  signal(own?: AbortSignal): AbortSignal
  /** Ends every call, and all that goes on between calls. */
  close(): void
  readonly clock: Clock
  readonly random: Random
}

export function newCalls(parts: CallParts): Calls {
  return new Caller(parts)
}

/**
 * How long the first copy of a repeatable write may take; each next one has twice the time. What a
 * member passes on to a leader that dies or hangs is lost, and etcd says so after seven seconds.
 */
const patienceMs = 2000

interface Login {
  readonly token: Promise<string | undefined>
  readonly sinceMs: number
}

/**
 * Of connections to one cluster as one user. A server takes long to check a password, and all
 * members know its tokens.
 */
export interface SharedLogin {
  last?: Login
}

/** After a restore a cluster may wait for the revision of an older token, and never refuse it. */
const loginMaxMs = 10_000

/** Another connection may log in at a silent member, and wait for it as long as it likes. */
const othersLoginMs = 500

/** A member that knows of no leader refuses the call, and ends the stream. */
const withLeader = { hasleader: 'true' }

class Caller implements Calls {
  readonly clock: Clock
  readonly random: Random
  readonly #parts: CallParts
  #token: string | undefined
  /** Where the token is from. */
  #login: Login | undefined
  #pendingLogin: Promise<void> | undefined
  readonly #ending = new AbortController()

  constructor(parts: CallParts) {
    this.clock = parts.clock
    this.random = parts.random
    this.#parts = parts
    this.#token = parts.token
    allowManyListeners(this.#ending.signal) // as many as there are watches and pauses
    parts.signal?.addEventListener('abort', this.#follow)
    if (parts.signal?.aborted) this.#follow()
  }

  readonly #follow = (): void => this.#ending.abort(this.#parts.signal?.reason)

  close(): void {
    this.#parts.signal?.removeEventListener('abort', this.#follow)
    this.#ending.abort(closingError({ unprocessed: false }))
  }

  signal(own?: AbortSignal): AbortSignal {
    const { signal } = this.#ending
    return own === undefined ? signal : AbortSignal.any([own, signal])
  }

  /**
   * For the transport, where a closed channel ends its calls by itself: a signal that thousands of
   * calls listen to would be slow, for each looks through all the listeners, and one that each is
   * put together with would remember them all.
   */
  #transportSignal(own: AbortSignal | undefined): { signal?: AbortSignal } {
    const { signal } = this.#parts
    if (own !== undefined && signal !== undefined) return { signal: AbortSignal.any([own, signal]) }
    const one = own ?? signal
    return one === undefined ? {} : { signal: one }
  }

  async unary(
    path: string,
    request: Uint8Array,
    effect: Effect,
    options: CallOptions = {},
  ): Promise<Buffer> {
    const { endpointCount } = this.#parts
    const deadline = this.#deadline(options.deadlineMs)
    const sent = this.#transportSignal(options.signal)
    const signal = () => this.signal(options.signal)
    const isRepeatable = effect === 'read' || effect === 'repeatable'
    const needsLeader = effect === 'write' || effect === 'repeatable'
    let attempt = 0
    const limit = () => {
      if (effect !== 'repeatable') return deadline
      return Math.min(this.clock.now() + patienceMs * 2 ** (attempt - 1), deadline ?? Infinity)
    }
    const call = () =>
      this.#channel().unary(path, request, {
        attempt: ++attempt,
        metadata: this.#metadata({ ...(needsLeader && withLeader), ...options.metadata }),
        idempotent: effect === 'read',
        isRepeatable,
        ...(options.receiveMaxBytes !== undefined && { receiveMaxBytes: options.receiveMaxBytes }),
        ...sent,
        ...this.#timeLeft(limit()),
      })
    const { clock, random, switchAddress, renewToken: repair } = this
    try {
      return await withRetry(
        call,
        { clock, random, endpointCount, switchAddress },
        { isRepeatable, needsLeader, deadline, signal, repair },
      )
    } catch (error) {
      throw answerTo({ path, request }, this.named(error, options))
    }
  }

  stream(path: string, options: StreamOptions = {}): ClientStream {
    const { signal, deadlineMs, needsLeader, ...rest } = options
    return this.#channel().stream(path, {
      ...rest,
      metadata: this.#metadata(needsLeader ? withLeader : undefined),
      // All that etcd streams is read, or a lease that is renewed.
      isRepeatable: true,
      ...this.#transportSignal(signal),
      ...this.#timeLeft(this.#deadline(deadlineMs)),
    })
  }

  async login(): Promise<void> {
    const { user } = this.#parts
    if (user === undefined) return
    const { sharedLogin = {} } = this.#parts
    const known = sharedLogin.last
    const nowMs = this.clock.now()
    // The one that this connection went by is over.
    if (known !== undefined && known !== this.#login && nowMs - known.sinceMs < loginMaxMs) {
      this.#login = known
      this.#token = await this.#tokenOf(known)
      if (this.#token !== undefined) return
    }
    this.#login = { token: this.#authenticated(user), sinceMs: nowMs }
    sharedLogin.last = this.#login
    this.#token = await this.#login.token
  }

  /** Of the login of another connection; undefined where there is none in time. */
  async #tokenOf({ token }: Login): Promise<string | undefined> {
    const over = new AbortController()
    const late = pause(this, othersLoginMs, { signal: this.signal(over.signal) })
    try {
      return (await Promise.race([token, late])) ?? undefined
    } catch {
      return undefined
    } finally {
      over.abort()
    }
  }

  async #authenticated(user: User): Promise<string | undefined> {
    const { dialTimeoutMs } = this.#parts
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
      throw this.named(error)
    }
  }

  readonly renewToken = async (error: unknown): Promise<boolean> => {
    if (!isTokenRefused(error)) return false
    // A client certificate is looked at anew with each call. When users or roles were edited
    // between that and the log, nothing was done, and the next call is judged by the new ones.
    if (this.#parts.user === undefined) return this.#token === undefined && isOldRevision(error)
    // Calls that fail together wait for one new token together.
    this.#pendingLogin ??= this.login().finally(() => {
      this.#pendingLogin = undefined
    })
    await this.#pendingLogin
    return true
  }

  readonly switchAddress = (): void => {
    if (this.#parts.endpointCount > 1) this.#parts.channel?.switchAddress()
  }

  named(error: unknown, { signal }: CallOptions = {}): unknown {
    return callError(error, {
      aborted: signal?.aborted === true || this.#parts.signal?.aborted === true,
      lastConnectError: this.#parts.channel?.lastConnectError,
    })
  }

  #channel(): Channel {
    const { channel, problems } = this.#parts
    if (channel !== undefined) return channel
    throw new ContextError('deadlineExceeded', { cause: new NoAddressError(problems.join('; ')) })
  }

  #metadata(more?: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const token = this.#token === undefined ? {} : { token: this.#token }
    return { 'client-api-version': apiVersion, ...token, ...more }
  }

  #deadline(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.clock.now() + ms
  }

  #timeLeft(deadline: number | undefined): { deadlineMs?: number } {
    if (deadline === undefined) return {}
    const deadlineMs = deadline - this.clock.now()
    if (deadlineMs > 0) return { deadlineMs }
    throw new ContextError('deadlineExceeded', { cause: this.#parts.channel?.lastConnectError })
  }
}
