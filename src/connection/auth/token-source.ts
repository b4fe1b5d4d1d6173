// A `TokenSource` provides the auth token for the calls of a connection. `LoginTokenSource` logs in
// with a password, and `FixedTokenSource` serves a connection that has no user.
import type { Secret } from '../../platform/secret.js'
import type { CallOptions as ChannelCallOptions } from '../../protocol/grpc/client/channel.js'
import type { Transport } from '../channel/transport.js'
import type { LoginOptions, TokenCheckOptions } from '../contracts/calls.js'
import type { Token } from '../contracts/shared-login.js'

export interface TokenRequest {
  readonly deadline: number | undefined
  readonly signal: AbortSignal | undefined
  /**
   * Whether a token that may be outdated is enough if the cluster is unavailable. A login needs a
   * quorum, but a member can serve some reads without one.
   */
  readonly acceptsSuspect: boolean
}

export interface TokenSource {
  /** The last token, even if it may be outdated. */
  readonly text: Secret | undefined
  /** Returns the token for a call, or undefined if the call needs `waitForToken()`. */
  readyToken(request: TokenRequest): Token | undefined
  /** Waits for one attempt to obtain or check the token. */
  waitForToken(request: TokenRequest): Promise<Token>
  /** See `Calls.isTokenRenewable`. */
  isRenewable(error: unknown): boolean
  /** See `Calls.checkToken`. */
  check?(options: TokenCheckOptions): Promise<void>
  /** See `Calls.login`. `closed` ends the retries. */
  login?(options: LoginOptions, closed: AbortSignal): Promise<void>
  /** See `Login.reportFailure`. */
  reportFailure?(token: Token, error: unknown, options?: { isWatch: boolean }): void
  /** Returns the option that ends a repeatable call if a member holds it because of `token`. */
  overdueOption?(token: Token): Pick<ChannelCallOptions, 'onOverdue'> | undefined
}

/** Unlike a JWT, a simple token ends with a log index. */
export const isSimpleToken = (token: Secret): boolean => /^[^.]*\.\d+$/.test(token.reveal())

/** Runs `respondsToToken()`, which is loaded lazily because few commands need it. */
export async function probeToken(
  token: Secret,
  transport: Transport,
  timeoutMs: number,
): Promise<boolean> {
  const { respondsToToken } = await import('./token-check.js')
  const { clock } = transport
  return respondsToToken(token, { channel: transport.requireChannel(), clock, timeoutMs })
}
