// traffic.ts: what goes to and comes from each peer, counted where it passes. The names that the
// figures have for Prometheus are in metrics/peers.ts.
import { exponentialBuckets, Histogram } from '../metrics/registry.js'

export class PeerMetrics {
  /** Of messages, signs of life and snapshots, as they were handed to the connection. */
  sentBytes = 0
  receivedBytes = 0
  /** Messages that were dropped, or lost with a connection. */
  sentFailures = 0
  /** Connections of which nothing more could be understood. */
  receivedFailures = 0
  readonly roundTripSeconds = new Histogram(exponentialBuckets(0.0001, 16))
  /** Messages go both ways. */
  isActive = false
  disconnections = 0
  readonly snapshotsSent = new SnapshotMetrics()
  readonly snapshotsReceived = new SnapshotMetrics()

  setActive(isActive: boolean): void {
    if (this.isActive && !isActive) this.disconnections++
    this.isActive = isActive
  }
}

export class SnapshotMetrics {
  inflight = 0
  successes = 0
  failures = 0
  readonly seconds = new Histogram(exponentialBuckets(0.1, 10))

  /** To be called when it is over. */
  start(startedMs: number): (endedMs: number, isSuccess: boolean) => void {
    this.inflight++
    return (endedMs, isSuccess) => {
      this.inflight--
      if (!isSuccess) {
        this.failures++
        return
      }
      this.successes++
      this.seconds.observe((endedMs - startedMs) / 1000)
    }
  }
}

export class PeerTraffic {
  readonly #byId = new Map<bigint, PeerMetrics>()

  forPeer(id: bigint): PeerMetrics {
    const existing = this.#byId.get(id)
    if (existing !== undefined) return existing
    const metrics = new PeerMetrics()
    this.#byId.set(id, metrics)
    return metrics
  }

  all(): Iterable<readonly [bigint, PeerMetrics]> {
    return this.#byId
  }
}
