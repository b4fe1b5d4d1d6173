// `ProxyTokenCheck` detects that etcd's gRPC proxy can no longer create watches. After a token has
// expired, the proxy can stay silent when a client creates a watch, even if that client has a new
// token and its other calls succeed. Without this check, the watch would retry forever.

import type { KvClient } from '../../codecs.js'
import type { Calls } from '../../contracts/calls.js'
import { UnsupportedError } from '../../errors.js'
import { detectGrpcProxy } from './server-bugs.js'

/** One successful read may only mean that an outage has just ended. */
const confirmationCount = 2

const readTimeoutMs = 5000

export class ProxyTokenCheck {
  readonly #calls: Calls
  readonly #kv: KvClient
  readonly #key: Buffer
  #readCount = 0

  constructor(calls: Calls, kv: KvClient, key: Uint8Array | undefined) {
    this.#calls = calls
    this.#kv = kv
    this.#key = key?.length ? Buffer.from(key) : Buffer.of(0)
  }

  /**
   * Records a create request that got no response, and reads the key during the next attempt.
   * @throws UnsupportedError if the proxy has served such reads, but none of the attempts
   */
  recordSilence(signal: AbortSignal): void {
    if (this.#calls.getToken() === undefined) return
    if (this.#readCount >= confirmationCount) {
      throw new UnsupportedError(
        'etcd grpc-proxy serves reads but creates no watch, which happens once a token has ' +
          'expired; connect to a member instead',
      )
    }
    void this.#readsThroughProxy(signal).then((isServed) => {
      this.#readCount = isServed ? this.#readCount + 1 : 0
    })
  }

  async #readsThroughProxy(signal: AbortSignal): Promise<boolean> {
    const options = { signal, deadlineMs: readTimeoutMs }
    try {
      if (!(await detectGrpcProxy(this.#calls, options))) return false
      await this.#kv.range({ key: this.#key, count_only: true }, options)
      return true
    } catch {
      // The cluster is unavailable, which explains the silence, and the watch keeps waiting.
      return false
    }
  }
}
