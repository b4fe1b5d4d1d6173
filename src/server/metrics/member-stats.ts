// `MemberStats` holds the counters and histograms that a member updates as it works.
// `registerMemberMetrics` exposes them to Prometheus. The statistics never influence the replicated
// state, so it is safe for this class to read the clock while entries are applied.

import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import { formatMilliseconds } from '../../protocol/etcd/duration.js'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { hexId } from '../../protocol/etcd/ids.js'
import type { Platform } from '../platform.js'
import { Counter, exponentialBuckets, Histogram } from './registry.js'

/** etcd's histogram buckets for disk operations, in seconds. */
export const diskBuckets = exponentialBuckets(0.001, 14)

export class MemberStats {
  readonly #clock: Clock
  #lastApplyMs = 0
  /** The apply durations by operation name, separately for successful and failed operations. */
  readonly applyDurations = new Map<string, { success: Histogram; failure: Histogram }>()
  readonly lateHeartbeats: LateHeartbeatDetector
  readonly slowApplies = new Counter()
  readonly leasesGranted = new Counter()
  readonly leasesRevoked = new Counter()
  /** The number of leases that this member, as the leader, revoked because they had expired. */
  readonly leasesExpired = new Counter()
  readonly leaseTtlSeconds = new Histogram(exponentialBuckets(1, 24))
  readonly watchEvents = new Counter()
  /**
   * The durations of saving the database file, which is the equivalent of etcd's backend commit.
   */
  readonly databaseSaves = new Histogram(diskBuckets)
  readonly snapFileSaves = new Histogram(diskBuckets)
  /** The durations of receiving a database from a leader. */
  readonly databasesReceived = new Histogram(exponentialBuckets(0.1, 10))
  snapshotsBeingApplied = 0
  readonly compactedRecords = new Counter()
  readonly compactionMs = new Histogram(exponentialBuckets(100, 14))
  readonly compactionSliceMs = new Histogram(exponentialBuckets(1, 13))
  /** The Unix time of the last compaction, or 0 if this process has not compacted yet. */
  lastCompactionSeconds = 0

  constructor(platform: Pick<Platform, 'clock' | 'log'>, heartbeatIntervalMs: number) {
    this.#clock = platform.clock
    this.lateHeartbeats = new LateHeartbeatDetector(platform, heartbeatIntervalMs)
  }

  /**
   * Starts the timer for a batch of entries. Each call to `recordApply` measures the time since the
   * previous one.
   */
  startApplying(): void {
    this.#lastApplyMs = this.#clock.now()
  }

  /**
   * Records an applied operation. Returns the milliseconds since the previous one, or since
   * `startApplying`.
   */
  recordApply(operation: string, isSuccess: boolean): number {
    const nowMs = this.#clock.now()
    const elapsedMs = nowMs - this.#lastApplyMs
    this.#lastApplyMs = nowMs
    let histograms = this.applyDurations.get(operation)
    if (histograms === undefined) {
      histograms = { success: new Histogram(applyBuckets), failure: new Histogram(applyBuckets) }
      this.applyDurations.set(operation, histograms)
    }
    histograms[isSuccess ? 'success' : 'failure'].observe(elapsedMs / 1000)
    return elapsedMs
  }

  recordLeaseGrant(ttlSeconds: number): void {
    this.leasesGranted.add()
    this.leaseTtlSeconds.observe(ttlSeconds)
  }

  /** Runs `work` and records its duration in seconds in `histogram`, whether or not it succeeds. */
  async timed<T>(histogram: Histogram, work: () => Promise<T>): Promise<T> {
    const startedMs = this.#clock.now()
    try {
      return await work()
    } finally {
      histogram.observe((this.#clock.now() - startedMs) / 1000)
    }
  }
}

const applyBuckets = exponentialBuckets(0.0001, 20)

/**
 * Detects, counts and logs heartbeats that a leader sends late. A late heartbeat means that this
 * member was busy, usually with a slow disk, and that the others may soon start an election.
 */
export class LateHeartbeatDetector {
  readonly #clock: Clock
  readonly #log: Log
  readonly #limitMs: number
  readonly #lastSentMs = new Map<bigint, number>()
  #count = 0

  /**
   * As in etcd, a heartbeat is late if it is sent more than two intervals after the previous one.
   */
  constructor({ clock, log }: Pick<Platform, 'clock' | 'log'>, heartbeatIntervalMs: number) {
    this.#clock = clock
    this.#log = log
    this.#limitMs = 2 * heartbeatIntervalMs
  }

  get count(): number {
    return this.#count
  }

  onSend(messages: readonly Message[]): void {
    for (const { type, to } of messages) {
      if (type !== MessageType.MsgHeartbeat) continue
      const nowMs = this.#clock.now()
      const exceededMs = nowMs - (this.#lastSentMs.get(to) ?? nowMs) - this.#limitMs
      if (exceededMs > 0) this.#onLate(to, exceededMs)
      this.#lastSentMs.set(to, nowMs)
    }
  }

  #onLate(to: bigint, exceededMs: number): void {
    this.#count++
    this.#log.warn(lateHeartbeatMessage, {
      to: hexId(to),
      'heartbeat-interval': formatMilliseconds(this.#limitMs / 2),
      'expected-duration': formatMilliseconds(this.#limitMs),
      'exceeded-duration': formatMilliseconds(exceededMs),
    })
  }

  /**
   * Resets the timers when the leader changes, so that the gap between two terms does not count as
   * a delay.
   */
  onLeader(): void {
    this.#lastSentMs.clear()
  }
}

const lateHeartbeatMessage =
  'leader failed to send out heartbeat on time; took too long, ' +
  'leader is overloaded likely from slow disk'
