// figures.ts: what a member counts and times where it happens; member.ts shows it to
// Prometheus. Nothing is decided by these figures, and applying takes no other notice of the clock.

import type { Clock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import { formatMilliseconds } from '../../protocol/etcd/duration.js'
import { type Message, MessageType } from '../../protocol/etcd/gen/raft.js'
import { formatMemberHex } from '../../storage/schema.js'
import type { Platform } from '../platform.js'
import { Counter, exponentialBuckets, Histogram } from './registry.js'

/** Steps in seconds that etcd has for what touches the disk. */
export const diskBuckets = exponentialBuckets(0.001, 14)

export class MemberStats {
  readonly #clock: Clock
  #lastApplyMs = 0
  /** By the name of the operation, each with those that succeeded and those that were refused. */
  readonly applies = new Map<string, { success: Histogram; failure: Histogram }>()
  readonly lateHeartbeats: LateHeartbeatDetector
  readonly slowApplies = new Counter()
  readonly leasesGranted = new Counter()
  readonly leasesRevoked = new Counter()
  /** Of those that were revoked because their time was over, by this member as the leader. */
  readonly leasesExpired = new Counter()
  readonly leaseTtlSeconds = new Histogram(exponentialBuckets(1, 24))
  readonly watchEvents = new Counter()
  /** The database was written anew and is on disk: what stands for a commit here. */
  readonly databaseSaves = new Histogram(diskBuckets)
  readonly snapFileSaves = new Histogram(diskBuckets)
  /** Databases that a leader sent. */
  readonly databasesReceived = new Histogram(exponentialBuckets(0.1, 10))
  snapshotsBeingApplied = 0
  readonly compactedRecords = new Counter()
  readonly compactionMs = new Histogram(exponentialBuckets(100, 14))
  readonly compactionSliceMs = new Histogram(exponentialBuckets(1, 13))
  /** Since 1970; 0 before the first compaction of this process. */
  lastCompactionSeconds = 0

  constructor(platform: Pick<Platform, 'clock' | 'log'>, heartbeatIntervalMs: number) {
    this.#clock = platform.clock
    this.lateHeartbeats = new LateHeartbeatDetector(platform, heartbeatIntervalMs)
  }

  /** Entries are applied from now on; each applied() tells of the time since the last. */
  startApplying(): void {
    this.#lastApplyMs = this.#clock.now()
  }

  /** The milliseconds since then. */
  recordApply(operation: string, isSuccess: boolean): number {
    const nowMs = this.#clock.now()
    const elapsedMs = nowMs - this.#lastApplyMs
    this.#lastApplyMs = nowMs
    let histograms = this.applies.get(operation)
    if (histograms === undefined) {
      histograms = { success: new Histogram(applyBuckets), failure: new Histogram(applyBuckets) }
      this.applies.set(operation, histograms)
    }
    histograms[isSuccess ? 'success' : 'failure'].observe(elapsedMs / 1000)
    return elapsedMs
  }

  recordLeaseGrant(ttlSeconds: number): void {
    this.leasesGranted.add()
    this.leaseTtlSeconds.observe(ttlSeconds)
  }

  /** Seconds that `work` takes, whether it succeeds or not. */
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
 * Whether a leader's heartbeats leave in time. One that is late means that this member was busy
 * with something else, a slow disk as a rule, and that others may soon vote.
 */
export class LateHeartbeatDetector {
  readonly #clock: Clock
  readonly #log: Log
  readonly #limitMs: number
  readonly #lastSentMs = new Map<bigint, number>()
  count = 0

  /** As etcd: more than two intervals after the last one is late. */
  constructor({ clock, log }: Pick<Platform, 'clock' | 'log'>, heartbeatIntervalMs: number) {
    this.#clock = clock
    this.#log = log
    this.#limitMs = 2 * heartbeatIntervalMs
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
    this.count++
    this.#log.warn(lateHeartbeatMessage, {
      to: formatMemberHex(to),
      'heartbeat-interval': formatMilliseconds(this.#limitMs / 2),
      'expected-duration': formatMilliseconds(this.#limitMs),
      'exceeded-duration': formatMilliseconds(exceededMs),
    })
  }

  /** Another leader: a silence between two terms is none. */
  onLeader(): void {
    this.#lastSentMs.clear()
  }
}

const lateHeartbeatMessage =
  'leader failed to send out heartbeat on time; took too long, ' +
  'leader is overloaded likely from slow disk'
