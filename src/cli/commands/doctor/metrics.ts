// This module has the `doctor` checks that read the members' metrics: disks, peers, elections,
// watchers and load.
//
// Totals since a member's start would hide a disk that became slow today, and keep reporting one
// that has recovered. So the metrics are read before and after the test write, which makes every
// member sync once. Only if that looks slow does `doctor` take the time to measure more syncs.

import type { Connection } from '../../../connection/connect.js'
import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { type MemberQuotas, quotasOf } from '../../../health/database-space.js'
import { hasHighCount } from '../../../health/metrics/assess-leaks.js'
import { callRates, loadPeriodMsMin, looksLoaded } from '../../../health/metrics/assess-load.js'
import {
  assessMetrics,
  countLateHeartbeats,
  looksSlow,
  uptimeMs,
} from '../../../health/metrics/assess-metrics.js'
import { assessUnfreedGrowth, holdsSnapshot } from '../../../health/metrics/assess-retention.js'
import {
  addHistograms,
  formatLatencyBounds,
  type Histogram,
  observationCount,
  quantileBounds,
} from '../../../health/metrics/histogram.js'
import {
  joinPeriods,
  type MemberPeriod,
  PeriodTracker,
} from '../../../health/metrics/member-period.js'
import type { MemberReading } from '../../../health/metrics/metrics-reader.js'
import { formatCount } from '../../../platform/plural.js'
import { formatRoughDuration } from '../../../platform/time/durations.js'
import { waitAtMost } from '../../../platform/time/pause.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { CommandContext } from '../../command.js'
import { createMetricsReader } from '../../runtime/cluster/member-metrics.js'
import { type Finding, okFinding, problemFinding } from './finding.js'
import { TestWrites } from './test-writes.js'

export interface MetricsOptions {
  readonly timeoutMs: number
  readonly metricsEndpoints: readonly string[]
  /** The value of --for. */
  readonly durationMs: number | undefined
}

export interface MetricsCheck {
  readonly quotas: MemberQuotas
  /** The first sample of each member. */
  readonly readings: readonly MemberReading[]
  /** Takes the further samples, and returns the findings. */
  finish(): Promise<readonly Finding[]>
}

/** The steps whose findings come from metrics. */
export const metricSteps = ['disk', 'peers', 'elections', 'watchers', 'load'] as const

/** How long `doctor` keeps measuring if the first sample looks slow. */
const confirmationMs = 1500

/** The samples during a measurement show whether a figure keeps rising. */
const sampleIntervalMs = 900

interface MetricsCheckDeps {
  readonly connection: Connection
  readonly members: readonly Member[]
  /** Sends the write that changes nothing, and returns the findings of its failure. */
  sendTestWrite(): Promise<readonly Finding[]>
}

/** Takes the first sample. It never rejects. */
export async function startMetricsCheck(
  ctx: CommandContext,
  { connection, members, sendTestWrite }: MetricsCheckDeps,
  { durationMs, ...options }: MetricsOptions,
): Promise<MetricsCheck> {
  const { clock } = ctx
  const reader = await createMetricsReader(ctx, { ...options, endpoints: await ctx.endpoints() })
  const isReadOnly = connection.guard?.refusal() !== undefined
  const tracker = new PeriodTracker()
  const first = tracker.advance(await reader.read(members))
  // A member that did not respond is not queried again, so that only one request times out.
  const silent = first.filter(({ sample }) => sample === undefined)
  const responding = members.filter(({ ID }) => !silent.some(({ id }) => id === hexId(ID)))
  const sample = async (): Promise<MemberPeriod[]> => tracker.advance(await reader.read(responding))
  const finish = async (): Promise<readonly Finding[]> => {
    const testWrites = new TestWrites(ctx, sendTestWrite)
    const report = (periods: readonly MemberPeriod[]): Finding[] => [
      ...testWrites.failures,
      ...summarize(periods, {
        now: clock.wall(),
        isReadOnly,
        stalls: testWrites.assessStalls(connection.roundTripMs),
      }),
    ]
    if (silent.length === first.length) {
      await testWrites.repeat(durationMs ?? 0)
      return report(first)
    }
    let periods = await sample()
    const measure = async (ms: number): Promise<void> => {
      const writing = testWrites.repeat(ms).then(() => true)
      while (!(await waitAtMost(writing, { clock, ms: sampleIntervalMs }))) {
        const readings = await reader.read(responding)
        // A member that stalls misses a sample. Skipping it keeps the counts of the stall.
        if (readings.some((reading) => reading.sample === undefined)) continue
        periods = joinPeriods(periods, tracker.advance(readings))
      }
      periods = joinPeriods(periods, await sample())
    }
    if (durationMs !== undefined) await measure(durationMs)
    else if (needsRates(periods, clock.wall())) await measure(2 * confirmationMs)
    else if (isSuspicious(periods)) await measure(confirmationMs)
    if (isAnyStillSyncing(periods)) await measure(2 * confirmationMs)
    const others = silent.filter(({ id }) => !periods.some((period) => period.id === id))
    return report([...periods, ...others])
  }
  return { quotas: quotasOf(first), readings: first, finish }
}

/** A write returns when a majority has synced it, so a slow member may still be busy with it. */
function isAnyStillSyncing(periods: readonly MemberPeriod[]): boolean {
  const syncCounts = periods.flatMap(({ counts, sample }) =>
    counts && observationCount(sample?.metrics.counts.fsync ?? []) > 0
      ? [observationCount(counts.fsync)]
      : [],
  )
  return syncCounts.includes(0) && syncCounts.some((count) => count > 0)
}

const isSuspicious = (periods: readonly MemberPeriod[]): boolean =>
  isAnyStillSyncing(periods) ||
  periods.some((period) => period.slowWatchersMin > 0 || looksSlow(period))

/** Calls, late heartbeats, leaks and snapshots are assessed by rates, which take longer. */
const needsRates = (periods: readonly MemberPeriod[], now: number): boolean =>
  periods.some((period) => {
    if (period.sample === undefined) return false
    if (holdsSnapshot(period) || hasHighCount(period)) return true
    const { isLeader, counts } = period.sample.metrics
    const measuredMs = uptimeMs(period.sample, now)
    const wasOftenLate = countLateHeartbeats({ ...period, counts, measuredMs }, periods) > 0
    const isLate = (period.counts?.lateHeartbeats ?? 0) > 0
    return (isLeader && (isLate || wasOftenLate)) || looksLoaded(period, measuredMs)
  })

const metricsRemedy =
  "--metrics-endpoints must match the members' --listen-metrics-urls " +
  '(k3s and RKE2: 127.0.0.1:2381)'

interface SummaryOptions {
  readonly now: number
  /** Whether the context forbids the test write. */
  readonly isReadOnly: boolean
  /** The test writes that took too long. */
  readonly stalls: readonly Observation[]
}

/** A disk is reported only after this many slow syncs, and only the test write can cause more. */
const syncCountMin = 5

/** Returns why the syncs in a period say nothing about the member's disk, if that is so. */
function explainUnmeasuredDisk({ counts }: MemberPeriod, { isReadOnly }: SummaryOptions) {
  const count = observationCount(counts?.fsync ?? [])
  if (count >= (isReadOnly ? syncCountMin : 1)) return undefined
  const reason = count === 0 ? 'no disk write to measure' : 'too few disk writes to measure'
  return isReadOnly ? `${reason}, and a read-only context allows no test write` : reason
}

/**
 * A majority must sync the test write before it succeeds. If no member has, they run with
 * --unsafe-no-fsync, or the write has failed, which is a finding of its own.
 */
const skipsSyncs = (periods: readonly MemberPeriod[], { isReadOnly }: SummaryOptions): boolean =>
  !isReadOnly &&
  periods.every(
    ({ counts, sample }) =>
      counts !== undefined &&
      (sample?.metrics.counts.fsync.length ?? 0) > 0 &&
      observationCount(counts.fsync) === 0,
  )

function summarize(periods: readonly MemberPeriod[], options: SummaryOptions): Finding[] {
  const { now, stalls } = options
  const observations = [...assessMetrics(periods, now), ...assessUnfreedGrowth(periods), ...stalls]
  const problems = observations.map((observation) => problemFinding(observation))
  const hasNoMetrics = periods.every(({ sample }) => sample === undefined)
  const passed = metricSteps
    .filter((step) => !problems.some((finding) => finding.step === step))
    .map((step) => {
      const incompleteReasons = periods.flatMap((period) => {
        const reason = explainUnmeasuredStep(step, period, options)
        return reason === undefined ? [] : [`member ${period.name}: ${reason}`]
      })
      return {
        ...okFinding(step, describeStep(step, periods, options)),
        ...(step === 'disk' && hasNoMetrics && { remedy: metricsRemedy }),
        isIncomplete: incompleteReasons.length > 0,
        // Without syncs, there is no latency that the user could measure in another way.
        incompleteReasons: step === 'disk' && skipsSyncs(periods, options) ? [] : incompleteReasons,
        lacksMetrics: periods.some(({ sample }) => sample === undefined),
      }
    })
  return [...problems, ...passed]
}

const noSlowWatcherCount = 'the number of slow watchers is missing or invalid'

/** Returns why a step could not check a member, if that is so. */
function explainUnmeasuredStep(
  step: (typeof metricSteps)[number],
  period: MemberPeriod,
  options: SummaryOptions,
): string | undefined {
  const { sample, problem } = period
  if (sample === undefined) return `no metrics (${problem})`
  if (step === 'disk') return explainUnmeasuredDisk(period, options)
  const lacksCount = step === 'watchers' && sample.metrics.slowWatchers === undefined
  return lacksCount ? noSlowWatcherCount : undefined
}

/** Describes the figures of a step that has passed, and names the members that were not checked. */
function describeStep(
  step: (typeof metricSteps)[number],
  periods: readonly MemberPeriod[],
  options: SummaryOptions,
): string {
  const p99 = (histogram: Histogram): string => {
    const bounds = quantileBounds(histogram, 0.99)
    return bounds === undefined ? 'not measured yet' : `p99 ${formatLatencyBounds(bounds)}`
  }
  const descriptions = periods.map((period) => {
    const { name, sample, problem, measuredMs } = period
    if (sample === undefined)
      return `${name}: not checked, no metrics${step === 'disk' ? ` (${problem})` : ''}`
    const { counts, roundTrips, watchers, slowWatchers } = sample.metrics
    const roundTripsToAll = [...roundTrips.values()].reduce(addHistograms, [])
    const uptime = formatRoughDuration(uptimeMs(sample, options.now))
    const diskReason = explainUnmeasuredDisk(period, options)
    const callRate = callRates([period]).reduce((sum, { perSecond }) => sum + perSecond, 0)
    const watcherCount =
      watchers === undefined ? 'watcher count not reported' : formatCount(watchers, 'watcher')
    const figures = {
      disk: diskReason
        ? `not measured (${diskReason})`
        : `fsync ${p99(period.counts?.fsync ?? [])}`,
      peers: periods.length === 1 ? 'no peers' : `round trips ${p99(roundTripsToAll)}`,
      elections: `${formatCount(counts.leaderChanges ?? 0, 'leader change')} in ${uptime}`,
      watchers: slowWatchers === undefined ? noSlowWatcherCount : `${watcherCount}, none lagging`,
      load:
        measuredMs < loadPeriodMsMin
          ? 'use --for 1s or longer to measure request rates'
          : `${Math.round(callRate)} calls per second`,
    }
    return `${name}: ${figures[step]}`
  })
  return descriptions.join('; ')
}
