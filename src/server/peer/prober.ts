// `Prober` periodically checks the health and clock of a peer, over both a pooled connection and a
// new one. The results are only diagnostic: they go to the log and the metrics. The pooled probe
// also keeps the connections for messages from idling out.

import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Timer } from '../../platform/time/clock.js'
import { hexId } from '../../protocol/etcd/ids.js'
import type { ConnectionPool } from './connection-pool.js'
import type { PeerContext } from './pipeline.js'
import { operationTimeoutMs, sendRequest } from './request.js'

/**
 * The interval between probes, as in etcd. It is below the 5 s after which an etcd peer closes an
 * idle connection.
 */
const probeIntervalMs = 4_000
/** A clock drift above this is logged as a warning. */
const clockDriftMaxMs = 1_000

export class Prober {
  readonly #context: PeerContext
  readonly #timer: Timer
  readonly #abort = new AbortController()
  #isHealthy = true
  #isClockInSync = true

  constructor(context: PeerContext, pool: ConnectionPool) {
    this.#context = context
    this.#timer = context.clock.every(probeIntervalMs, () => {
      void this.#probe(pool)
      void this.#probe(undefined)
    })
  }

  stop(): void {
    this.#timer.cancel()
    this.#abort.abort()
  }

  /** Sends one probe, on a new connection if `pool` is undefined. It never rejects. */
  async #probe(pool: ConnectionPool | undefined): Promise<void> {
    const { urls, tls, clock, metrics } = this.#context
    const { signal } = this.#abort
    const startedMs = clock.now()
    try {
      const target = {
        url: urls.pick(),
        path: '/raft/probing',
        method: 'GET',
        tls,
        pool,
      } as const
      const limits = { clock, idleMs: operationTimeoutMs, signal }
      const { body } = await sendRequest({
        ...target,
        ...limits,
        headers: {},
        body: Buffer.alloc(0),
      })
      metrics.roundTripSeconds.observe((clock.now() - startedMs) / 1000)
      this.#onResponse(body.toString())
    } catch (error) {
      if (!signal.aborted) this.#recordHealth(errorMessage(error))
    }
  }

  /** Checks the body of a probe response. Throws if the peer does not report that it is healthy. */
  #onResponse(text: string): void {
    const { OK: isOk, Now: now } = JSON.parse(text) as { OK?: boolean; Now?: string }
    if (isOk !== true) throw new GeneralError('the peer reports that it is unhealthy')
    this.#recordHealth(undefined)
    const driftMs = Date.parse(now ?? '') - this.#context.clock.wall()
    const isInSync = !(Math.abs(driftMs) > clockDriftMaxMs)
    if (!isInSync && this.#isClockInSync) {
      this.#warn('prober found high clock drift', { 'clock-drift-ms': Math.round(driftMs) })
    }
    this.#isClockInSync = isInSync
  }

  #recordHealth(error: string | undefined): void {
    if (error !== undefined && this.#isHealthy)
      this.#warn('prober detected unhealthy peer', { error })
    this.#isHealthy = error === undefined
  }

  #warn(msg: string, fields: Record<string, string | number>): void {
    this.#context.log.warn(msg, {
      'remote-peer-id': hexId(this.#context.peerId),
      ...fields,
    })
  }
}
