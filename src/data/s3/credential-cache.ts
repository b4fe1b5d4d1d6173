// `CredentialCache` keeps the credentials of a source and renews them before they expire.
//
// The SDK's own cache is not used, because it never rereads keys that are stored in a file.
import type { Clock } from '../../platform/time/clock.js'
import type { CredentialSource } from './credential-sources.js'
import type { Credentials } from './credentials.js'
import { BucketError } from './errors.js'

/** How long before their expiry credentials are renewed. The AWS tools use the same time. */
const renewalMarginMs = 5 * 60_000

export class CredentialCache {
  readonly #source: CredentialSource
  readonly #clock: Clock
  #current: Credentials | undefined
  /** The wall-clock time from which `get()` fetches again. */
  #renewAtMs = Number.NEGATIVE_INFINITY
  /** The running fetch, which concurrent requests share. */
  #renewal: Promise<Credentials> | undefined

  constructor(source: CredentialSource, clock: Clock) {
    this.#source = source
    this.#clock = clock
  }

  /** Whether the source may have new credentials when the current ones have expired. */
  get isRenewable(): boolean {
    return this.#source.kind !== 'fixed'
  }

  /** @throws BucketError, which is always transient if the source has worked before */
  async get(): Promise<Credentials> {
    if (this.#current !== undefined && this.#clock.wall() < this.#renewAtMs) return this.#current
    this.#renewal ??= this.#renew().finally(() => {
      this.#renewal = undefined
    })
    return this.#renewal
  }

  /** Makes the next `get()` fetch again. Call it when a server reports an expired session. */
  invalidate(): void {
    this.#renewAtMs = Number.NEGATIVE_INFINITY
  }

  async #renew(): Promise<Credentials> {
    try {
      this.#current = await this.#source.fetch()
    } catch (error) {
      if (this.#current === undefined || !(error instanceof BucketError)) throw error
      // A service may be down or a file half written. The old credentials work until they expire.
      if (expiryMs(this.#current) <= this.#clock.wall()) {
        throw new BucketError(error.message, { code: error.code, isTransient: true, cause: error })
      }
    }
    // Within the margin, wait for half of the remaining time, so that not every request fetches.
    const remainingMs = expiryMs(this.#current) - this.#clock.wall()
    const reuseMs = Math.max(remainingMs - renewalMarginMs, remainingMs / 2)
    if (this.#source.kind !== 'file') this.#renewAtMs = this.#clock.wall() + reuseMs
    return this.#current
  }
}

const expiryMs = ({ expiration }: Credentials): number =>
  expiration?.getTime() ?? Number.POSITIVE_INFINITY
