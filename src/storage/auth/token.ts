// This module defines the interface for auth tokens, which a client presents instead of its
// password, and implements simple tokens. --auth-token selects one of two kinds:
//
//     kind     example                    contents
//     simple   gteFjsFZBjklslUe.42        a prefix of 16 letters and a log index
//     jwt      eyJhbGciOi...              signed and bound to the auth revision (JwtTokens)
//
// Every member can validate a simple token, because the login's log entry contains the prefix.
// Simple tokens are kept only in memory, expire some time after their last use, and do not survive
// a restart.
//
// Up to etcd 3.5.2, a simple token ends with the index of the login. Since 3.5.3, it ends with the
// index before that. Each etcd accepts only its own form. This server accepts both.

import { OperatingError } from '../../platform/operating-error.js'
import type { Random } from '../../platform/random.js'
import type { Clock } from '../../platform/time/clock.js'

/**
 * The authenticated user who makes a request, and the auth revision at which the user was
 * authenticated.
 */
export interface Identity {
  readonly user: string
  /** The auth revision against which the request's permissions are checked. */
  readonly revision: number
}

/** A login that has been applied from the Raft log. */
export interface Login {
  readonly user: string
  /** The random part of a simple token, chosen by the member that verified the password. */
  readonly tokenPrefix: string
  /** The index of the login's log entry. */
  readonly index: number
  readonly revision: number
}

/** The log index that a simple token ends with. */
export type TokenIndex = 'login' | 'beforeLogin'

export interface TokenProvider {
  /** The number of tokens that are held in memory. */
  readonly storedCount: number
  /**
   * Generates the token prefix for a login's log entry. Returns an empty string if this kind of
   * token needs none.
   */
  generatePrefix(): string
  /** Registers a login. Every member calls this, in log order. */
  register(login: Login): void
  /**
   * Returns the token to send to the client that logged in.
   * @throws TokenError if the token cannot be created.
   */
  issue(login: Login, tokenIndex?: TokenIndex): string
  /**
   * Returns the log index that this member must have applied before it can validate the token, or 0
   * if there is none. The login may also be the entry after that index.
   */
  requiredIndex(token: string): number
  /**
   * Returns the token's identity, or undefined if the token is unknown or has expired. `revision`
   * is the current auth revision.
   */
  identify(token: string, revision: number): Identity | undefined
  /** Returns the forms in which other members may know a valid token. */
  equivalents(token: string): readonly string[]
  /**
   * Invalidates a user's stored tokens, because the user was deleted or the password was changed.
   */
  invalidateUser(user: string): void
  invalidateAll(): void
}

/** Reports that a token cannot be created or that the token configuration is invalid. */
export class TokenError extends OperatingError {
  readonly code = 'tokenNotCreated'
}

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
const prefixLength = 16

export class SimpleTokens implements TokenProvider {
  readonly #clock: Pick<Clock, 'now'>
  readonly #random: Random
  readonly #ttlMs: number
  /** The valid tokens in order of last use, so the first one expires first. */
  readonly #entriesByToken = new Map<string, { user: string; expiresMs: number }>()

  constructor(deps: { clock: Pick<Clock, 'now'>; random: Random }, ttlSeconds: number) {
    this.#clock = deps.clock
    this.#random = deps.random
    this.#ttlMs = ttlSeconds * 1000
  }

  get storedCount(): number {
    return this.#entriesByToken.size
  }

  generatePrefix(): string {
    const randomLetter = () => alphabet[this.#random.below(alphabet.length)]
    return Array.from({ length: prefixLength }, randomLetter).join('')
  }

  register(login: Login): void {
    this.#removeExpired()
    this.#touch(this.issue(login), login.user)
  }

  issue({ tokenPrefix, index }: Login, tokenIndex: TokenIndex = 'login'): string {
    return `${tokenPrefix}.${tokenIndex === 'login' ? index : index - 1}`
  }

  requiredIndex(token: string): number {
    return Number(parseTokenIndex(token) ?? 0)
  }

  identify(token: string, revision: number): Identity | undefined {
    const storedToken = this.#storedForm(token)
    const entry = this.#entriesByToken.get(storedToken)
    if (entry === undefined || entry.expiresMs <= this.#clock.now()) return undefined
    this.#touch(storedToken, entry.user)
    return { user: entry.user, revision }
  }

  equivalents(token: string): readonly string[] {
    const storedToken = this.#storedForm(token)
    return [storedToken, shiftTokenIndex(storedToken, -1)]
  }

  invalidateUser(user: string): void {
    for (const [text, token] of this.#entriesByToken)
      if (token.user === user) this.#entriesByToken.delete(text)
  }

  invalidateAll(): void {
    this.#entriesByToken.clear()
  }

  /** Converts either form of a token to the one that ends with the index of the login. */
  #storedForm(token: string): string {
    return this.#entriesByToken.has(token) ? token : shiftTokenIndex(token, 1)
  }

  #touch(text: string, user: string): void {
    this.#entriesByToken.delete(text)
    this.#entriesByToken.set(text, { user, expiresMs: this.#clock.now() + this.#ttlMs })
  }

  #removeExpired(): void {
    const now = this.#clock.now()
    for (const [text, { expiresMs }] of this.#entriesByToken) {
      if (expiresMs > now) return
      this.#entriesByToken.delete(text)
    }
  }
}

/**
 * Extracts the log index from a simple token. Returns undefined unless the token has the form
 * PREFIX.INDEX, with an index of at most 16 digits.
 */
const parseTokenIndex = (token: string): string | undefined =>
  /^[^.]*\.(\d{1,16})$/.exec(token)?.[1]

const shiftTokenIndex = (token: string, delta: number): string =>
  token.replace(/(?<=\.)(0|[1-9]\d{0,15})$/, (index) => String(Number(index) + delta))
