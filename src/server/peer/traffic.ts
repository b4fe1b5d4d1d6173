// This module holds the traffic counters for each peer, which the transport updates as it sends and
// receives. `registerPeerMetrics` exposes them to Prometheus.
import { exponentialBuckets, Histogram } from '../metrics/registry.js'

export class PeerMetrics {
  /** The bytes of messages, link heartbeats and snapshots that were written to a connection. */
  sentBytes = 0
  receivedBytes = 0
  /** The number of messages that were dropped or lost with a connection. */
  sentFailures = 0
  /** The number of connections that were closed because their data could not be parsed. */
  receivedFailures = 0
  readonly roundTripSeconds = new Histogram(exponentialBuckets(0.0001, 16))
  #isActive = false
  #disconnections = 0
  readonly snapshotsSent = new SnapshotMetrics()
  readonly snapshotsReceived = new SnapshotMetrics()

  /** Whether messages flow in both directions. */
  get isActive(): boolean {
    return this.#isActive
  }

  get disconnections(): number {
    return this.#disconnections
  }

  setActive(isActive: boolean): void {
    if (this.#isActive && !isActive) this.#disconnections++
    this.#isActive = isActive
  }
}

export class SnapshotMetrics {
  #inflight = 0
  #successes = 0
  #failures = 0
  readonly seconds = new Histogram(exponentialBuckets(0.1, 10))

  get inflight(): number {
    return this.#inflight
  }

  get successes(): number {
    return this.#successes
  }

  get failures(): number {
    return this.#failures
  }

  /** Records the start of a transfer and returns the function to call when it ends. */
  start(startedMs: number): (endedMs: number, isSuccess: boolean) => void {
    this.#inflight++
    return (endedMs, isSuccess) => {
      this.#inflight--
      if (!isSuccess) {
        this.#failures++
        return
      }
      this.#successes++
      this.seconds.observe((endedMs - startedMs) / 1000)
    }
  }
}

/** The `PeerMetrics` of every peer, created on first use. */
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
