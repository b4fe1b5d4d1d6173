// This module declares the result of a login, and the record through which connections share it.
import type { Secret } from '../../platform/secret.js'

/**
 * The result of one login. Tokens are compared by identity, since two logins may return the same
 * text.
 */
export interface Token {
  /** Undefined if authentication is not enabled; calls are then sent without a token. */
  readonly text: Secret | undefined
}

export interface Attempt {
  readonly token: Promise<Token>
  readonly startedAtMs: number
}

/**
 * Lets connections of one user share a login, because checking a password is slow. Two endpoints
 * may belong to two clusters, and a member does not respond to a simple token of a cluster with a
 * longer log. A login is therefore shared only for the same endpoints, and with pinned connections,
 * which lead to the members that a cluster has listed.
 */
export interface SharedLogin {
  /** The last attempt for each list of endpoints. */
  attempts?: Map<string, Attempt>
  /** How long the last successful attempt took. */
  durationMs?: number
}
