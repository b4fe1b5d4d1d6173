// `LeaseForwarder` sends a follower's lease requests to one leader. Renewals go in batches: those
// that arrive in one turn of the event loop, or while a batch is in flight, share the next one.
//
// A renewal is sent as etcd's single request instead if the leader has no batches, as etcd does
// not, or if the leader would have to wait for that lease. Single requests have their own
// connections, so slow ones cannot hold up a batch.
import type { Clock, Timer } from '../../platform/time/clock.js'
import type { RenewalAttempt } from '../../storage/lease/lessor.js'
import {
  fetchLeaseTimeToLive,
  type PeerRequestOptions,
  renewLease,
  renewLeaseBatch,
} from './client.js'
import type { ConnectionPool } from './connection-pool.js'
import { batchRenewalsMax } from './renewal-batch.js'
import { RequestQueue } from './request-queue.js'
import type { LeaseTtl } from './transport.js'

/**
 * How long a renewal waits for the batch in flight before it is sent on another connection. This
 * bounds what a distant leader or a dead connection adds to its latency.
 */
export const batchWaitMsMax = 20
/** How long a leader without batches gets single requests. It may be upgraded at the same URL. */
export const batchRetryDelayMs = 60_000

// It is captured at load time, so that the fake timers of a test affect only the test's own code.
const { setImmediate } = globalThis

/** Throws if a request that has waited for a connection must not be sent any more. */
export type AssertWanted = () => void

interface Renewal {
  readonly id: bigint
  readonly assertWanted: AssertWanted
  resolve(attempt: RenewalAttempt): void
  reject(error: unknown): void
}

export class LeaseForwarder {
  readonly urls: readonly string[]
  readonly #clock: Clock
  readonly #options: PeerRequestOptions
  readonly #singleRequests: RequestQueue
  readonly #batchRequests: RequestQueue
  #nextBatch: Renewal[] = []
  #batchesInFlight = 0
  #batchTimer: Timer | undefined
  #noBatchesUntilMs = Number.NEGATIVE_INFINITY

  /** `urls` are the leader's URLs, and must not be empty. */
  constructor(urls: readonly string[], clock: Clock, options: PeerRequestOptions) {
    this.urls = urls
    this.#clock = clock
    this.#options = options
    this.#singleRequests = new RequestQueue(urls, options.tls)
    this.#batchRequests = new RequestQueue(urls, options.tls)
  }

  /** Returns the lease's new TTL in seconds, or undefined if it does not exist. */
  async renew(id: bigint, assertWanted: AssertWanted): Promise<number | undefined> {
    if (this.#clock.now() >= this.#noBatchesUntilMs) {
      const attempt = await new Promise<RenewalAttempt>((resolve, reject) => {
        this.#addToBatch({ id, assertWanted, resolve, reject })
      })
      if (attempt !== 'mustWait') return attempt
    }
    return await this.#singleRequests.run((url, pool) => {
      assertWanted()
      return renewLease(url, id, { ...this.#options, pool })
    })
  }

  timeToLive(id: bigint, keys: boolean, assertWanted: AssertWanted): Promise<LeaseTtl | undefined> {
    return this.#singleRequests.run((url, pool) => {
      assertWanted()
      return fetchLeaseTimeToLive(url, id, keys, { ...this.#options, pool })
    })
  }

  /** Closes the connections, and fails all requests. */
  close(): void {
    this.#singleRequests.close()
    this.#batchRequests.close()
    this.#sendNextBatch()
  }

  #addToBatch(renewal: Renewal): void {
    const count = this.#nextBatch.push(renewal)
    if (count === batchRenewalsMax) this.#sendNextBatch()
    if (count > 1) return
    const send = () => this.#sendNextBatch()
    if (this.#batchesInFlight === 0) setImmediate(send)
    else this.#batchTimer = this.#clock.after(batchWaitMsMax, send)
  }

  #sendNextBatch(): void {
    const batch = this.#nextBatch
    if (batch.length === 0) return
    this.#nextBatch = []
    this.#batchTimer?.cancel()
    this.#batchesInFlight++
    void this.#batchRequests
      .run((url, pool) => this.#postBatch(batch.filter(keepIfWanted), url, pool))
      .catch((error: unknown) => {
        for (const renewal of batch) renewal.reject(error)
      })
      .then(() => {
        this.#batchesInFlight--
        this.#sendNextBatch()
      })
  }

  async #postBatch(batch: readonly Renewal[], url: string, pool: ConnectionPool): Promise<void> {
    if (batch.length === 0) return
    const ids = batch.map(({ id }) => id)
    const attempts = await renewLeaseBatch(url, ids, { ...this.#options, pool })
    if (attempts === undefined) this.#noBatchesUntilMs = this.#clock.now() + batchRetryDelayMs
    for (const [index, renewal] of batch.entries()) {
      renewal.resolve(attempts === undefined ? 'mustWait' : attempts[index])
    }
  }
}

/** Returns whether a renewal is still wanted, and rejects it if it is not. */
function keepIfWanted(renewal: Renewal): boolean {
  try {
    renewal.assertWanted()
    return true
  } catch (error) {
    renewal.reject(error)
    return false
  }
}
