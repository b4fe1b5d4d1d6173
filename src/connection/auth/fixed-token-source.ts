// `FixedTokenSource` serves a connection without a user, which sends a given token or none.
// A member may hold a call with a simple token forever, so a call without a deadline first checks
// the token.
import type { Secret } from '../../platform/secret.js'
import { waitAtMost } from '../../platform/time/pause.js'
import type { Transport } from '../channel/transport.js'
import type { TokenCheckOptions } from '../contracts/calls.js'
import type { Token } from '../contracts/shared-login.js'
import { isAuthOldRevision } from '../errors.js'
import { isSimpleToken, probeToken, type TokenRequest, type TokenSource } from './token-source.js'

/** A member checks a token without a quorum or a disk, so even a busy one needs less time. */
const checkTimeoutMs = 2000

export class FixedTokenSource implements TokenSource {
  readonly text: Secret | undefined
  readonly #transport: Transport
  #pendingCheck: Promise<void> | undefined
  /** The channel's `disconnectCount` when the server last responded to the token. */
  #checkedAt: number | undefined

  constructor(transport: Transport, text: Secret | undefined) {
    this.#transport = transport
    this.text = text
  }

  readyToken({ deadline }: TokenRequest): Token | undefined {
    return deadline === undefined && this.#needsCheck() ? undefined : { text: this.text }
  }

  async waitForToken({ signal }: TokenRequest): Promise<Token> {
    await this.check({ signal })
    return { text: this.text }
  }

  /**
   * A client that authenticates by certificate can retry `authOldRevision`, which means that users
   * or roles changed after the server checked the certificate and before it applied the request.
   * The call had no effect, and the retry is checked against the new users and roles.
   */
  isRenewable(error: unknown): boolean {
    return this.text === undefined && isAuthOldRevision(error)
  }

  async check({ timeoutMs = checkTimeoutMs, signal }: TokenCheckOptions): Promise<void> {
    const { text } = this
    const { channel, clock } = this.#transport
    if (channel === undefined || text === undefined || !this.#needsCheck()) return
    const check = async (): Promise<void> => {
      if (await probeToken(text, this.#transport, timeoutMs))
        this.#checkedAt = channel.disconnectCount
    }
    this.#pendingCheck ??= check().finally(() => {
      this.#pendingCheck = undefined
    })
    await waitAtMost(this.#pendingCheck, { clock, ms: undefined, signal })
  }

  /** A token is checked again after a lost connection, because of a possible restore. */
  #needsCheck(): boolean {
    if (this.text === undefined || !isSimpleToken(this.text)) return false
    return this.#checkedAt !== this.#transport.channel?.disconnectCount
  }
}
