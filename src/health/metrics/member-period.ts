// This module sums up what each member did in a period, from consecutive readings of its metrics.
// The time in which a member did not respond or was restarting counts for no rate.
import { addCounts, countsBetween, type MemberCounts } from './member-metrics.js'
import type { MemberReading, MetricsSample } from './metrics-reader.js'
import { flatTrend, joinTrends, type Trend, trendBetween } from './trend.js'

/** What clients create on a member, and must end again. */
export const resources = ['watchers', 'watchStreams', 'leases'] as const
export type Resource = (typeof resources)[number]

export interface MemberPeriod extends MemberReading {
  /** It is undefined if there are no two consecutive samples of the same process. */
  readonly counts: MemberCounts | undefined
  /** The part of the period that `counts` and `growthBytes` cover. */
  readonly measuredMs: number
  /** The change of the database's size in use. */
  readonly growthBytes: number
  /** The number of intervals between two samples in which the member was compacted. */
  readonly compactionCount: number
  /** The number of intervals between two samples in which a request was slow. */
  readonly slowIntervalCount: number
  readonly trends: Readonly<Record<Resource, Trend>>
  /** The time at the end of the period in which a snapshot was open, but none of it was sent. */
  readonly snapshotStallMs: number
  readonly hasRestarted: boolean
  /** Whether the metrics were missing at some time. `problem` is only about the period's end. */
  readonly hasGap: boolean
  /** The lowest number of slow watchers. Every watcher that starts in the past is briefly slow. */
  readonly slowWatchersMin: number
}

/** Converts each round of readings to the members' periods since the previous round. */
export class PeriodTracker {
  /** The last sample of each member, and whether it is from the previous round. */
  #previous = new Map<string, { sample: MetricsSample; isCurrent: boolean }>()

  advance(readings: readonly MemberReading[]): MemberPeriod[] {
    const periods = readings.map((reading) => this.#periodOf(reading))
    const entries = readings.flatMap(({ id, sample: current }) => {
      const sample = current ?? this.#previous.get(id)?.sample
      return sample === undefined ? [] : [[id, { sample, isCurrent: sample === current }] as const]
    })
    this.#previous = new Map(entries)
    return periods
  }

  #periodOf(reading: MemberReading): MemberPeriod {
    const unmeasured = {
      ...reading,
      counts: undefined,
      measuredMs: 0,
      growthBytes: 0,
      compactionCount: 0,
      slowIntervalCount: 0,
      trends: mapResources(() => flatTrend),
      snapshotStallMs: 0,
      hasRestarted: false,
      hasGap: true,
      slowWatchersMin: 0,
    }
    const previous = this.#previous.get(reading.id)
    if (reading.sample === undefined || previous === undefined) return unmeasured
    const [earlier, later] = [previous.sample.metrics, reading.sample.metrics]
    const counts = countsBetween(earlier, later)
    if (counts === undefined) return { ...unmeasured, hasRestarted: true }
    if (!previous.isCurrent) return unmeasured
    const measuredMs = reading.sample.atMs - previous.sample.atMs
    const isSnapshotStalled =
      earlier.openSnapshots > 0 && later.openSnapshots > 0 && counts.snapshotChunks === 0
    return {
      ...unmeasured,
      counts,
      measuredMs,
      growthBytes:
        later.inUseBytes === undefined || earlier.inUseBytes === undefined
          ? 0
          : later.inUseBytes - earlier.inUseBytes,
      compactionCount: Number(later.compactRevision !== earlier.compactRevision),
      slowIntervalCount: Math.min(1, counts.slowRequests ?? 0),
      trends: mapResources((name) => trendBetween(earlier[name], later[name], measuredMs)),
      snapshotStallMs: isSnapshotStalled ? measuredMs : 0,
      hasGap: false,
      slowWatchersMin: Math.min(earlier.slowWatchers ?? 0, later.slowWatchers ?? 0),
    }
  }
}

const mapResources = (trendOf: (name: Resource) => Trend): MemberPeriod['trends'] => ({
  watchers: trendOf('watchers'),
  watchStreams: trendOf('watchStreams'),
  leases: trendOf('leases'),
})

/** Joins two consecutive periods of all members. The result has the members of the later one. */
export const joinPeriods = (
  earlierPeriods: readonly MemberPeriod[],
  laterPeriods: readonly MemberPeriod[],
): MemberPeriod[] =>
  laterPeriods.map((later) => {
    const earlier = earlierPeriods.find(({ id }) => id === later.id)
    if (earlier === undefined) return later
    const [a, b] = [earlier.counts, later.counts]
    const isStalledThroughout = !later.hasGap && later.snapshotStallMs === later.measuredMs
    return {
      ...later,
      counts: a && b ? addCounts(a, b) : (a ?? b),
      measuredMs: earlier.measuredMs + later.measuredMs,
      growthBytes: earlier.growthBytes + later.growthBytes,
      compactionCount: earlier.compactionCount + later.compactionCount,
      slowIntervalCount: earlier.slowIntervalCount + later.slowIntervalCount,
      trends: mapResources((name) => joinTrends(earlier.trends[name], later.trends[name])),
      snapshotStallMs: later.snapshotStallMs + (isStalledThroughout ? earlier.snapshotStallMs : 0),
      hasRestarted: earlier.hasRestarted || later.hasRestarted,
      hasGap: earlier.hasGap || later.hasGap,
      slowWatchersMin: Math.min(earlier.slowWatchersMin, later.slowWatchersMin),
    }
  })
