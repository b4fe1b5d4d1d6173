// This module has the rules of logging in with a password:
//
//   when           while connecting, or at the first call if the connection logs in lazily
//   for how long   for the dial timeout, or for as long as the command waits: `waitForLogin`
//   when again     after a rejected or suspect token, and after a denial that a login may cure
//   giving up      when the password is rejected, or the new login is denied too: `isAccessRefused`
//                  but not while a password command may be out of date: `isAwaitingPassword`
//
// `Login` is the state machine that provides the auth token of a connection.
//
//   state       meaning                           changes to
//   loggedOut   there is no token                 loggedIn: an attempt succeeds
//   loggedIn    calls send the token              loggedOut: a failure is renewable
//                                                 suspect: a network connection is lost, or a call
//                                                 with the token misses its deadline
//   suspect     the token may be from before a    loggedIn: an attempt succeeds
//               restore of the cluster            loggedOut: a server rejects the password or token
//
// A restored cluster does not reject a simple token from before the restore. It waits until its log
// reaches the index in the token, which may take forever, so a suspect token has to be replaced.
//
// `Login` never retries. A call that needs a token starts an attempt or joins the current one, and
// treats a failure as a failed attempt of its own. A login therefore has the deadline and the
// retries of the call that needs it.

import { Secret } from '../../platform/secret.js'
import type { Clock } from '../../platform/time/clock.js'
import { waitAtMost } from '../../platform/time/pause.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { DialError, type DialFault } from '../../protocol/grpc/client/dial-error.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { LoginOptions } from '../contracts/calls.js'
import type { Attempt, SharedLogin, Token } from '../contracts/shared-login.js'
import type { Observation, Symptom } from '../diagnosis/diagnosis.js'
import { isTokenRejected, isUnavailable, UnsupportedError } from '../errors.js'
import { classifyFailure, statusOf } from '../failure-rules.js'
import { attemptTimeoutMs } from '../retry.js'
import { unnamedErrorCode } from '../unnamed-errors.js'

export interface User {
  name: string
  password: Secret
  /** Fetches the password again, after a login has failed with one that was valid before. */
  refreshPassword?(): Promise<Secret>
}

export interface AttemptOptions {
  /** The time limit, or undefined for none. */
  timeoutMs: number | undefined
  /** Makes a member without a leader reject the attempt at once. */
  needsLeader: boolean
}

export interface LoginDeps {
  endpoints: readonly string[]
  isPinned: boolean
  user: User
  clock: Clock
  shared: SharedLogin
  send(path: string, request: Uint8Array, options: AttemptOptions): Promise<Buffer>
  /** Returns a number that grows whenever a network connection is lost, but not for a failover. */
  getLossCount(): number
}

/**
 * The age up to which another connection's login is reused. Older tokens are not shared, because
 * the cluster may have been restored in the meantime. A slow login is reused for longer.
 */
const maxSharedAgeMs = ({ durationMs = 0 }: SharedLogin): number =>
  Math.max(10_000, 20 * durationMs)

/**
 * Returns how long to wait for another connection's login before logging in separately. That login
 * may be stuck on an unresponsive member.
 */
const sharedWaitMs = ({ durationMs = 0 }: SharedLogin): number => Math.max(500, 2 * durationMs)

/** A login that took longer has probably waited for the cluster to start or to elect a leader. */
const slowLoginMsMax = 3000

/** The limit of a login for a caller without a deadline. etcd gives up after 7 s by default. */
const unlimitedLoginMs = 30_000

/** For this long, the denials of a token that has replaced a denied one are final. */
const finalDenialMs = 5000

/** A password cannot be changed in the cluster and in its store at once, so they may differ. */
const passwordGraceMs = 60_000

const renewableFailures = new WeakSet<RpcError>()
const rejectionsInGrace = new WeakSet<RpcError>()

/**
 * Returns whether a password that was valid has been rejected, but its command may still print the
 * new one. An agent then logs `awaitingPasswordMessage` and retries. `error` may be converted.
 */
export function isAwaitingPassword(error: unknown): boolean {
  const status = statusOf(error)
  return status !== undefined && rejectionsInGrace.has(status)
}

export const awaitingPasswordMessage =
  'the password was rejected; retrying the password command ' +
  `for a grace period of ${passwordGraceMs / 1000} s`

/**
 * Returns whether a call or stream has failed only because of its token, and the next one will have
 * another. That is routine, so it is reported only if it persists. `error` may be converted.
 */
export function isRenewable(error: unknown): boolean {
  const status = statusOf(error)
  return status !== undefined && renewableFailures.has(status)
}

/**
 * Returns whether the cluster has refused the password, the token or a permission. If a unary call
 * ends in this way, its connection has already tried a new login, so waiting does not help.
 */
export const isAccessRefused = (error: unknown): boolean =>
  refusalCodes.has(codeOf(error)) || isPermissionDenied(error) || isTokenRejected(error)

/**
 * Returns whether no endpoint could be reached, and one has refused the client certificate. Unlike
 * for `isAccessRefused`, waiting may help, because each new connection reads the files again.
 */
export function isCertificateRefused(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(isCertificateRefused)
  if (error instanceof DialError) return certificateRefusals.has(error.fault)
  if (!(error instanceof Error)) return false
  // If a server closes the first connection without a TLS alert, a probe supplies the cause.
  const { observation } = error as { observation?: Observation }
  return certificateRefusals.has(observation?.symptom) || isCertificateRefused(error.cause)
}

const certificateRefusals: ReadonlySet<DialFault | Symptom | undefined> = new Set([
  'certificateMissing',
  'certificateRefused',
  'ownChainIncomplete',
  'ownExpired',
  'ownWrongPurpose',
] as const)

/** A call that needs root fails with `userNotFound` if the client certificate names no user. */
export const isPermissionDenied = (error: unknown): boolean =>
  ['permissionDenied', 'userNotFound'].includes(codeOf(error) ?? '')

const refusalCodes: ReadonlySet<string | undefined> = new Set([
  'authFailed',
  'authOldRevision',
  'invalidAuthToken',
  'noPasswordUser',
  'userEmpty',
])

function codeOf(error: unknown): string | undefined {
  if (error instanceof RpcError) return etcdErrorCode(error.details) ?? unnamedErrorCode(error)
  return error instanceof EtcdError ? error.code : undefined
}

interface LazyConnection {
  readonly clock: Clock
  readonly userName?: string | undefined
  login(options: LoginOptions): Promise<void>
}

interface WaitOptions {
  /** How long the command waits for its cluster. It may be infinite. */
  waitMs: number
  dialTimeoutMs: number
  signal?: AbortSignal | undefined
}

/**
 * Logs in on a connection that logs in lazily, for a command that waits for its cluster. Returns
 * what is left of `waitMs`. The dial timeout is not deducted, so a short wait survives its login.
 * @throws ConnectionError if the time has passed, and at once if the password is rejected
 */
export async function waitForLogin(
  connection: LazyConnection,
  { waitMs, dialTimeoutMs, signal }: WaitOptions,
): Promise<number> {
  if (connection.userName === undefined) return waitMs
  const { clock } = connection
  const startMs = clock.now()
  const dialMs = dialTimeoutMs > 0 ? dialTimeoutMs : Number.POSITIVE_INFINITY
  const limitMs = Math.max(waitMs, dialMs)
  const deadlineMs = Number.isFinite(limitMs) ? limitMs : undefined
  await connection.login({ deadlineMs, signal, isLongLived: true })
  return Math.max(0, waitMs - Math.max(0, clock.now() - startMs - dialMs))
}

type State =
  | { readonly name: 'loggedOut'; readonly token?: undefined }
  | { readonly name: 'loggedIn'; readonly token: Token; readonly lossCount: number }
  | { readonly name: 'suspect'; readonly token: Token }

export class Login {
  readonly #deps: LoginDeps
  #state: State = { name: 'loggedOut' }
  #pending: Promise<Token> | undefined
  /** The last attempt whose token this connection has used or tried to use. */
  #lastAttempt: Attempt | undefined
  #failureCount = 0
  /** The password of the last successful login, also if another connection has made it. */
  #password: Secret | undefined
  /** Set by the first rejection of a refreshed password since the last login. */
  #passwordGraceUntilMs: number | undefined
  #isAfterDenial = false
  #denialIsFinalUntilMs = Number.NEGATIVE_INFINITY

  constructor(deps: LoginDeps) {
    this.#deps = deps
  }

  get state(): State {
    const state = this.#state
    if (state.name === 'loggedIn' && state.lossCount !== this.#deps.getLossCount())
      this.#suspect(state.token)
    return this.#state
  }

  /**
   * Like `attempt`, for a call that has `remainingMs` left. The attempt has at least that long. It
   * continues if its callers stop waiting, so that calls whose timeout is shorter than a password
   * check succeed eventually.
   */
  attemptFor(remainingMs = unlimitedLoginMs): Promise<Token> {
    const timeoutMs = Math.max(remainingMs, attemptTimeoutMs(this.#failureCount + 1))
    return this.attempt({ timeoutMs, needsLeader: true })
  }

  /** Starts an attempt to log in, or joins the current one, in which case `options` are ignored. */
  attempt(options: AttemptOptions): Promise<Token> {
    this.#pending ??= this.#logIn(options).finally(() => {
      this.#pending = undefined
    })
    return this.#pending
  }

  /**
   * Updates the state after a call with `token` has failed, and decides whether the failure is
   * renewable. A denial is so in two cases. A call without a token may have been denied as the user
   * of the client certificate, after authentication was enabled. And etcd 3.4 denies a watch whose
   * token has expired.
   */
  reportFailure(token: Token, error: unknown, { isWatch = false } = {}): void {
    if (!(error instanceof RpcError)) return
    // The failure says nothing about a newer token.
    const isCurrent = token === this.#state.token
    const isDoubtfulDenial =
      isPermissionDenied(error) &&
      (token.text === undefined || isWatch) &&
      !(isCurrent && this.#deps.clock.now() < this.#denialIsFinalUntilMs)
    if (isTokenRejected(error) || isDoubtfulDenial) {
      renewableFailures.add(error)
      if (!isCurrent) return
      this.#state = { name: 'loggedOut' }
      this.#isAfterDenial = isDoubtfulDenial
    } else if (isCurrent && gotNoResponse(error)) this.#suspect(token)
  }

  #suspect(token: Token): void {
    if (token.text !== undefined) this.#state = { name: 'suspect', token }
  }

  async #logIn(options: AttemptOptions): Promise<Token> {
    try {
      const token = await this.#obtainToken(options)
      this.#state = { name: 'loggedIn', token, lossCount: this.#deps.getLossCount() }
      this.#failureCount = 0
      this.#passwordGraceUntilMs = undefined
      this.#denialIsFinalUntilMs = this.#isAfterDenial
        ? this.#deps.clock.now() + finalDenialMs
        : Number.NEGATIVE_INFINITY
      this.#isAfterDenial = false
      this.#password ??= this.#deps.user.password
      return token
    } catch (error) {
      if (gotNoResponse(error)) this.#failureCount++
      if (error instanceof RpcError && classifyFailure(error) !== 'final') {
        // The call that waits for the token has not been sent, so even a write may be retried.
        throw asUnsent(error)
      }
      this.#state = { name: 'loggedOut' }
      throw error
    }
  }

  /** Reuses a recent login of another connection if there is one, and otherwise authenticates. */
  async #obtainToken(options: AttemptOptions): Promise<Token> {
    const { shared, clock, endpoints, isPinned } = this.#deps
    shared.attempts ??= new Map()
    const { attempts } = shared
    const key = endpoints.join()
    const other = attempts.get(key) ?? (isPinned ? newestOf(attempts.values()) : undefined)
    const startedAtMs = clock.now()
    const isRecent = other !== undefined && startedAtMs - other.startedAtMs < maxSharedAgeMs(shared)
    if (isRecent && other !== this.#lastAttempt) {
      this.#lastAttempt = other
      const ms = sharedWaitMs(shared)
      const token = await waitAtMost(other.token, { clock, ms }).catch(() => {})
      if (token?.text !== undefined) return token
    }
    this.#lastAttempt = { token: this.#authenticateOrRefresh(options), startedAtMs }
    attempts.set(key, this.#lastAttempt)
    const sentAtMs = clock.now()
    const token = await this.#lastAttempt.token
    shared.durationMs = Math.min(clock.now() - sentAtMs, slowLoginMsMax)
    return token
  }

  /** A password may be rotated while a long-running command uses it. */
  async #authenticateOrRefresh(options: AttemptOptions): Promise<Token> {
    const { user, clock } = this.#deps
    try {
      return await this.#authenticate(this.#password ?? user.password, options)
    } catch (error) {
      const mayBeRotated = isPasswordRejected(error) && this.#password !== undefined
      if (!mayBeRotated || user.refreshPassword === undefined) throw error
    }
    try {
      return await this.#authenticate(await user.refreshPassword(), options)
    } catch (error) {
      if (!isPasswordRejected(error)) throw error
      this.#passwordGraceUntilMs ??= clock.now() + passwordGraceMs
      if (clock.now() < this.#passwordGraceUntilMs) rejectionsInGrace.add(error)
      throw error
    }
  }

  async #authenticate(password: Secret, options: AttemptOptions): Promise<Token> {
    const { user, send } = this.#deps
    // Commands without a user import this module too, and must not load the codecs.
    const codec = (await import('../codecs/auth.js')).authCodecs.authenticate
    const request = codec.request.encode({ name: user.name, password: password.reveal() }).finish()
    try {
      const response = await send('/etcdserverpb.Auth/Authenticate', request, options)
      this.#password = password
      return { text: new Secret(codec.response.decode(response).token) }
    } catch (error) {
      const code = error instanceof RpcError ? etcdErrorCode(error.details) : undefined
      // kine has no users, so it is like a cluster whose authentication is off.
      if (code === 'authNotEnabled' || error instanceof UnsupportedError) return { text: undefined }
      throw error
    }
  }
}

const isPasswordRejected = (error: unknown): error is RpcError =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'authFailed'

const newestOf = (attempts: Iterable<Attempt>): Attempt | undefined =>
  [...attempts].sort((a, b) => b.startedAtMs - a.startedAtMs)[0]

/**
 * Returns a transient failure of a login as a failure of the call that waited for it.
 */
function asUnsent({ details, cause }: RpcError): RpcError {
  return new RpcError(Status.unavailable, details, { cause, unprocessed: true })
}

/** Returns whether a request was sent, and then timed out or lost its connection. */
const gotNoResponse = (error: unknown): boolean =>
  isUnavailable(error) &&
  !error.unprocessed &&
  !error.isPartial &&
  error.origin !== 'failover' &&
  (etcdErrorCode(error.details) ?? 'deadlineExceeded') === 'deadlineExceeded'
