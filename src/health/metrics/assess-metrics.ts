// This module compares the members' metrics with thresholds for `top` and `doctor`, without I/O.
//
// etcd's guidance is a 99th percentile below 10 ms for a sync of the log, and below 25 ms for a
// commit of the database. The limits here are bucket bounds well above that, so that a finding is
// certain and a busy but healthy cluster has none.

import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import { formatCount } from '../../platform/plural.js'
import { formatRoughDuration, hourMs } from '../../platform/time/durations.js'
import { assessLeaks } from './assess-leaks.js'
import { assessLoad } from './assess-load.js'
import { assessSnapshot } from './assess-retention.js'
import { type Histogram, observationCount, observationsAbove, quantileBounds } from './histogram.js'
import type { MemberPeriod } from './member-period.js'
import type { MetricsSample } from './metrics-reader.js'

interface LatencyLimits {
  readonly medianMs: number
  readonly p99Ms: number
  /** Slow operations that took this long together are enough for a finding, however few. */
  readonly stallMs: number
}

const latencyLimits = {
  fsync: { medianMs: 16, p99Ms: 32, stallMs: 1000 },
  /** The time of a sync in tsctl's server includes waiting for its event loop, which has peaks. */
  bundledFsync: { medianMs: 16, p99Ms: 128, stallMs: 1000 },
  commit: { medianMs: 64, p99Ms: 128, stallMs: 1000 },
  /** Heartbeats are 100 ms apart by default. One probe may be slow because its peer restarted. */
  roundTrip: { medianMs: 102.4, p99Ms: 204.8, stallMs: Number.POSITIVE_INFINITY },
} as const satisfies Record<string, LatencyLimits>

/** Fewer slow operations may be chance. */
const slowCountMin = 5

/** Starting a cluster and restarting each of three members takes up to this many elections. */
const electionsPerHourMax = 4

/** An operator has time to act before writes are rejected if the warning comes at this usage. */
export const quotaWarningPercent = 80

/** Returns the problems in a period. `now` is in milliseconds since the Unix epoch. */
export const assessMetrics = (periods: readonly MemberPeriod[], now: number): Observation[] => [
  ...periods.flatMap(assessDisk),
  ...periods.flatMap((period) => assessPeers(period, periods)),
  ...periods.flatMap((period) => assessHeartbeats(period, periods)),
  ...assessElections(periods, now),
  ...periods.flatMap(assessWatchers),
  ...assessLeaks(periods),
  ...assessLoad(periods),
  ...periods.flatMap(assessSnapshot),
  ...assessLongApplies(periods),
  ...assessFailedProposals(periods),
  ...periods.flatMap((period) => assessSlowRequests(period, periods)),
]

interface Excess {
  readonly facts: Observation['facts']
  /** Whether there are enough slow operations to rule out chance. */
  readonly isCertain: boolean
}

/** Returns the quantiles that are above their limits. */
function findExcesses(histogram: Histogram, { medianMs, p99Ms, stallMs }: LatencyLimits): Excess[] {
  const rules = [
    { quantile: 0.99, percentile: 'the 99th percentile', limitMs: p99Ms },
    { quantile: 0.5, percentile: 'the median', limitMs: medianMs },
  ]
  return rules.flatMap(({ quantile, percentile, limitMs }) => {
    const { aboveMs = 0 } = quantileBounds(histogram, quantile) ?? {}
    if (aboveMs < limitMs) return []
    const slow = observationsAbove(histogram, limitMs)
    const [ms, limit] = [String(Math.floor(aboveMs)), String(Math.floor(limitMs))]
    const facts = { percentile, ms, limit, count: String(observationCount(histogram)) }
    return [{ facts, isCertain: slow.count >= slowCountMin || slow.totalMs >= stallMs }]
  })
}

function findDiskExcesses({ counts, sample }: MemberPeriod): (Excess & Observation)[] {
  const { fsync = [], commit = [] } = counts ?? {}
  const isEtcd = sample?.metrics.isEtcd ?? false
  const syncs = findExcesses(fsync, isEtcd ? latencyLimits.fsync : latencyLimits.bundledFsync)
  // In tsctl's server, a commit is a checkpoint in the background, for which no request waits.
  const commits = isEtcd ? findExcesses(commit, latencyLimits.commit) : []
  return [
    ...syncs.map((excess) => ({ ...excess, symptom: 'slowDisk' as const })),
    ...commits.map((excess) => ({ ...excess, symptom: 'slowCommit' as const })),
  ]
}

/** Returns whether a disk is above a limit, even if too few operations show it for a finding. */
export const looksSlow = (period: MemberPeriod): boolean => findDiskExcesses(period).length > 0

function assessDisk(period: MemberPeriod): Observation[] {
  const excess = findDiskExcesses(period).find(({ isCertain }) => isCertain)
  return excess
    ? [{ symptom: excess.symptom, facts: { member: period.name, ...excess.facts } }]
    : []
}

/**
 * Reports a member's slowest peer. It probes a peer only every few seconds, so all round trips
 * since its start are used.
 */
function assessPeers(
  { name: member, sample }: MemberPeriod,
  members: readonly MemberPeriod[],
): Observation[] {
  const observations = members.flatMap(({ id, name: peer }): Observation[] => {
    const excesses = findExcesses(sample?.metrics.roundTrips.get(id) ?? [], latencyLimits.roundTrip)
    const facts = excesses.find(({ isCertain }) => isCertain)?.facts
    return facts === undefined ? [] : [{ symptom: 'slowPeer', facts: { member, peer, ...facts } }]
  })
  return observations.sort((a, b) => Number(b.facts.ms) - Number(a.facts.ms)).slice(0, 1)
}

/** A healthy leader is late now and then, for example while it saves a snapshot. */
const lateHeartbeatLimit = { countMin: 3, intervalMs: 10_000 }

/** Returns how often a member's heartbeats were late, or 0 if that was rare enough to be chance. */
export function countLateHeartbeats(
  { counts, measuredMs }: MemberPeriod,
  members: readonly MemberPeriod[],
): number {
  const count = Math.round((counts?.lateHeartbeats ?? 0) / Math.max(1, members.length - 1))
  const { countMin, intervalMs } = lateHeartbeatLimit
  return count >= Math.max(countMin, measuredMs / intervalMs) ? count : 0
}

/** Reports a leader that stalls, and proposes the most advanced follower as its successor. */
function assessHeartbeats(leader: MemberPeriod, members: readonly MemberPeriod[]): Observation[] {
  const count = countLateHeartbeats(leader, members)
  if (count === 0 || leader.sample?.metrics.isLeader !== true) return []
  const facts = {
    member: leader.name,
    count: String(count),
    duration: formatRoughDuration(leader.measuredMs),
  }
  const [successor] = members
    .filter(({ id, sample, isLearner }) => id !== leader.id && sample && !isLearner)
    .sort((a, b) => (b.sample?.metrics.revision ?? 0) - (a.sample?.metrics.revision ?? 0))
  const leaderUrl = leader.clientUrl
  if (successor === undefined || leaderUrl === undefined)
    return [{ symptom: 'leaderStalls', facts }]
  return [{ symptom: 'lateHeartbeats', facts: { ...facts, leaderUrl, id: successor.id } }]
}

/** A slow disk or a stalling process makes every request slow, and is reported itself. */
function assessSlowRequests(period: MemberPeriod, members: readonly MemberPeriod[]): Observation[] {
  const { name: member, counts, measuredMs } = period
  const count = counts?.slowRequests ?? 0
  if (count < Math.max(slowCountMin, measuredMs / slowRequestIntervalMs)) return []
  if (period.slowIntervalCount < slowIntervalCountMin) return []
  if (assessDisk(period).length > 0 || countLateHeartbeats(period, members) > 0) return []
  const facts = { member, count: String(count), duration: formatRoughDuration(measuredMs) }
  return [{ symptom: 'slowRequests', facts }]
}

/** Slow requests that are further apart on average hold up few others. */
const slowRequestIntervalMs = 2000

/** One pause of a busy member delays many requests, which end in at most two intervals. */
const slowIntervalCountMin = 3

/** The bound of a bucket. A member applies one entry at a time, so one such entry is a stall. */
const longApplyMs = 819.2

/** All members apply the same entries, so only the longest one is reported. */
function assessLongApplies(periods: readonly MemberPeriod[]): Observation[] {
  const [longest] = periods
    .flatMap(({ name, counts }) =>
      [...(counts?.applies ?? [])].map(([method, histogram]) => ({
        member: name,
        method,
        ms: quantileBounds(histogram, 1)?.aboveMs ?? 0,
      })),
    )
    .sort((a, b) => b.ms - a.ms)
  if (longest === undefined || longest.ms < longApplyMs) return []
  return [{ symptom: 'longApply', facts: { ...longest, ms: String(Math.floor(longest.ms)) } }]
}

function assessFailedProposals(periods: readonly MemberPeriod[]): Observation[] {
  const [worst] = periods
    .map(({ name, counts }) => ({ member: name, count: counts?.failedProposals ?? 0 }))
    .sort((a, b) => b.count - a.count)
  if (worst === undefined || worst.count === 0) return []
  const proposals = formatCount(worst.count, 'proposal')
  return [{ symptom: 'failedProposals', facts: { member: worst.member, proposals } }]
}

/** The start time is by the member's clock, so the local time `now` is only a substitute. */
export function uptimeMs({ metrics, memberTime }: MetricsSample, now: number): number {
  return metrics.startTime === undefined ? 0 : (memberTime ?? now) - metrics.startTime
}

/** All members see the same elections, so only the one with the highest rate is reported. */
function assessElections(periods: readonly MemberPeriod[], now: number): Observation[] {
  const rates = periods.map(({ name, sample, counts, measuredMs }) => {
    const { startTime, counts: totals } = sample?.metrics ?? {}
    const total = startTime === undefined ? 0 : (totals?.leaderChanges ?? 0)
    const candidates = [
      { name, count: total, ms: sample ? uptimeMs(sample, now) : 0 },
      { name, count: counts?.leaderChanges ?? 0, ms: measuredMs },
    ]
    return candidates.map((it) => ({ ...it, perHour: it.count / Math.max(1, it.ms / hourMs) }))
  })
  const [worst] = rates.flat().sort((a, b) => b.perHour - a.perHour)
  if (worst === undefined || worst.perHour <= electionsPerHourMax) return []
  const facts = {
    member: worst.name,
    count: String(worst.count),
    duration: formatRoughDuration(worst.ms),
    limit: String(electionsPerHourMax),
  }
  return [{ symptom: 'frequentElections', facts }]
}

const assessWatchers = ({ name: member, slowWatchersMin }: MemberPeriod): Observation[] =>
  slowWatchersMin === 0
    ? []
    : [{ symptom: 'slowWatchers', facts: { member, count: String(slowWatchersMin) } }]
