// prober.ts: asks a peer now and then whether it is alive, once over a connection that is kept and
// once over a new one. Nothing depends on the answers but lines in the log, for whoever looks for
// the reason of trouble; the first kind also keeps the connections for messages from idling out.
import type { Timer } from '../../platform/clock.js'
import { formatMemberHex } from '../../storage/schema.js'
import type { PeerContext } from './pipeline.js'
import { operationTimeoutMs, type PeerAgents, sendRequest } from './request.js'

/** As etcd. An idle connection is closed after 5 s. */
const probeIntervalMs = 4_000
/** Clocks further apart than this are worth a line. */
const clockDriftMaxMs = 1_000

export class Prober {
  readonly #context: PeerContext
  readonly #timer: Timer
  readonly #abort = new AbortController()
  #isHealthy = true
  #isClockInSync = true

  constructor(context: PeerContext, agents: PeerAgents) {
    this.#context = context
    this.#timer = context.clock.every(probeIntervalMs, () => {
      void this.#probe(agents)
      void this.#probe(undefined)
    })
  }

  stop(): void {
    this.#timer.cancel()
    this.#abort.abort()
  }

  /** Never rejects. */
  async #probe(agents: PeerAgents | undefined): Promise<void> {
    const { urls, tls, clock, metrics } = this.#context
    const { signal } = this.#abort
    const startedMs = clock.now()
    try {
      const target = {
        url: urls.pick(),
        path: '/raft/probing',
        method: 'GET',
        tls,
        agents,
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
      if (!signal.aborted) this.#recordHealth((error as Error).message)
    }
  }

  /** @throws when the peer does not say that it is well */
  #onResponse(text: string): void {
    const { OK: isOk, Now: now } = JSON.parse(text) as { OK?: boolean; Now?: string }
    if (isOk !== true) throw new Error('the peer is not well')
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
      'remote-peer-id': formatMemberHex(this.#context.peerId),
      ...fields,
    })
  }
}
