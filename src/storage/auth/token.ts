// token.ts: what a client shows instead of its password. Two kinds, chosen by --auth-token:
//
//     simple   gteFjsFZBjklslUe.42        16 letters, and the index of the entry that made it
//     jwt      eyJhbGciOi...              signed, and bound to the auth revision (jwt.ts)
//
// Simple tokens are known to every member, because the entry in the log carries the letters. They
// live in memory only, end some time after their last use, and do not survive a restart.
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'

/** Who asks, and how old what they know of users and roles is. */
export interface Identity {
  readonly user: string
  /** Auth revision that the permissions of this call go by. */
  readonly revision: number
}

/** An authentication that came out of the log. */
export interface Login {
  readonly user: string
  /** Chosen by the member that checked the password. */
  readonly tokenPrefix: string
  /** Of the entry in the log. */
  readonly index: number
  readonly revision: number
}

export interface TokenProvider {
  /** What goes into the log with an authentication; empty when the token needs nothing there. */
  generatePrefix(): string
  /** Every member remembers a login, in the order of the log. */
  register(login: Login): void
  /** The token for the client that logged in. @throws TokenError */
  issue(login: Login): string
  /** Index that this member must have applied before it can tell whether the token is good. */
  requiredIndex(token: string): number
  /** Undefined: no token of ours, or not any more. `revision`: of the auth store now. */
  identify(token: string, revision: number): Identity | undefined
  /** The user is gone or has another password. */
  invalidateUser(user: string): void
  invalidateAll(): void
}

/** A token cannot be made, or the setting that says how cannot be followed. */
export class TokenError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'TokenError'
  }
}

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
const prefixLength = 16

export class SimpleTokens implements TokenProvider {
  readonly #clock: Pick<Clock, 'now'>
  readonly #random: Random
  readonly #ttlMs: number
  /** Those used last stand last, so those that end first stand first. */
  readonly #entriesByToken = new Map<string, { user: string; expiresMs: number }>()

  constructor(deps: { clock: Pick<Clock, 'now'>; random: Random }, ttlSeconds: number) {
    this.#clock = deps.clock
    this.#random = deps.random
    this.#ttlMs = ttlSeconds * 1000
  }

  generatePrefix(): string {
    const randomLetter = () => alphabet[this.#random.below(alphabet.length)]
    return Array.from({ length: prefixLength }, randomLetter).join('')
  }

  register(login: Login): void {
    this.#removeExpired()
    this.#touch(this.issue(login), login.user)
  }

  issue({ tokenPrefix, index }: Login): string {
    return `${tokenPrefix}.${index}`
  }

  requiredIndex(token: string): number {
    return Number(parseTokenIndex(token) ?? 0)
  }

  identify(token: string, revision: number): Identity | undefined {
    const entry = this.#entriesByToken.get(token)
    if (entry === undefined || entry.expiresMs <= this.#clock.now()) return undefined
    this.#touch(token, entry.user)
    return { user: entry.user, revision }
  }

  invalidateUser(user: string): void {
    for (const [text, token] of this.#entriesByToken)
      if (token.user === user) this.#entriesByToken.delete(text)
  }

  invalidateAll(): void {
    this.#entriesByToken.clear()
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

/** Two parts only, the second an index that a log can reach. */
const parseTokenIndex = (token: string): string | undefined =>
  /^[^.]*\.(\d{1,16})$/.exec(token)?.[1]
