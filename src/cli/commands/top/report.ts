// This module turns the activity of a period into the rows and findings that `top` shows. It does
// no I/O.

import type { WriteCounts, WriteOrder } from '../../../data/keyspace/writes/write-tally.js'
import type { TimedTally } from '../../../data/keyspace/writes/write-watch.js'
import { callRates } from '../../../health/metrics/assess-load.js'
import { countCalls, readMethods } from '../../../health/metrics/call-counts.js'
import { type LatencyBounds, quantileBounds } from '../../../health/metrics/histogram.js'
import type { MemberPeriod } from '../../../health/metrics/member-period.js'
import type { CommandContext } from '../../command.js'
import { activityCoverage, type Coverage } from './coverage.js'
import { findDominantKey } from './dominant-key.js'
import type { TopFinding } from './findings/finding.js'
import { activityFindings } from './findings.js'
import type { Activity } from './monitor.js'

export interface Ranking {
  readonly order: WriteOrder
  /** Whether the lightest prefixes come first. */
  readonly isAscending?: boolean
  /** An order that takes precedence. */
  readonly compare?: (a: PrefixRow, b: PrefixRow) => number
  /** The number of prefixes that get a row of their own. */
  readonly limit: number
}

export interface Report extends Coverage {
  /** The end of the period, in milliseconds since the Unix epoch. */
  readonly endTime: number
  readonly durationMs: number
  readonly members: readonly MemberRow[]
  readonly calls: readonly CallRow[]
  readonly prefixes: readonly PrefixRow[]
  readonly dominantKeys: readonly KeyRow[]
  readonly findings: readonly TopFinding[]
}

/** A figure is undefined if it could not be measured. */
export interface MemberRow {
  readonly id: string
  readonly name: string
  readonly isLeader: boolean | undefined
  readonly readsPerSecond: number | undefined
  readonly writesPerSecond: number | undefined
  readonly fsyncP99: LatencyBounds | undefined
  readonly commitP99: LatencyBounds | undefined
  readonly watchers: number | undefined
  readonly sizeBytes: number | undefined
  readonly quotaBytes: number | undefined
  readonly sentBytesPerSecond: number | undefined
}

export interface CallRow {
  readonly call: string
  readonly callsPerSecond: number
  /** The member that serves the most of these calls, and its share. */
  readonly busiestMember: string
  readonly busiestPercent: number
}

/** A key that has more than half of the bytes or of the writes of its prefix. */
export interface KeyRow {
  readonly key: Buffer
  readonly writesPerSecond: number
  readonly bytesPerSecond: number
  readonly object: string | undefined
  readonly manager: string | undefined
}

export interface PrefixRow {
  /** It is undefined in the last row, which sums up the prefixes that have no row. */
  readonly prefix: Buffer | undefined
  readonly writes: number
  readonly deletions: number
  readonly writesPerSecond: number
  readonly bytesPerSecond: number
  /** The number of different keys that were written. */
  readonly keys: number
  readonly isKeyCountExact: boolean
  /** It is undefined if the previous value is known for no write. */
  readonly unchangedPercent: number | undefined
  /** The change of the size of the current keys and values. */
  readonly growthBytesPerSecond: number
}

export const buildReport = (ctx: CommandContext, activity: Activity, ranking: Ranking): Report => ({
  endTime: ctx.clock.wall(),
  durationMs: activity.writes.durationMs,
  members: activity.members.map(buildMemberRow),
  calls: buildCallRows(activity.members),
  prefixes: buildPrefixRows(activity.writes, ranking),
  dominantKeys: buildKeyRows(activity.writes, ranking),
  findings: activityFindings(ctx, activity),
  ...activityCoverage(activity),
})

const buildCallRows = (members: readonly MemberPeriod[]): CallRow[] =>
  callRates(members).map(({ method, perSecond: rate, busiest }) => ({
    call: method,
    callsPerSecond: perSecond(rate, 1000),
    busiestMember: busiest.name,
    busiestPercent: rate === 0 ? 0 : Math.round((100 * busiest.perSecond) / rate),
  }))

/** Only the first rows are searched for a dominant key, which keeps that table short. */
const searchedRowCount = 5

export const buildKeyRows = (
  { tally, durationMs }: TimedTally,
  { order, limit }: Ranking,
): KeyRow[] =>
  tally.heaviest(order, Math.min(limit, searchedRowCount)).prefixes.flatMap(([prefix, counts]) => {
    const dominant = findDominantKey(counts)
    // A row that is itself a key needs no second one, unless that names its object.
    if (dominant === undefined || (dominant.key === prefix && !dominant.object)) return []
    return {
      key: Buffer.from(dominant.key, 'latin1'),
      writesPerSecond: perSecond(dominant.writes, durationMs),
      bytesPerSecond: perSecond(dominant.bytes, durationMs),
      object: dominant.object,
      manager: dominant.manager,
    }
  })

export function buildMemberRow(period: MemberPeriod): MemberRow {
  const { id, name, sample, counts, measuredMs } = period
  const rate = (count: number | undefined): number | undefined =>
    count === undefined ? undefined : perSecond(count, measuredMs)
  return {
    id,
    name,
    isLeader: sample?.metrics.isLeader,
    readsPerSecond: rate(counts?.calls && countCalls(counts.calls, readMethods)),
    writesPerSecond: rate(counts?.writes),
    fsyncP99: quantileBounds(counts?.fsync ?? [], 0.99),
    commitP99: quantileBounds(counts?.commit ?? [], 0.99),
    watchers: sample?.metrics.watchers,
    sizeBytes: sample?.metrics.sizeBytes,
    quotaBytes: sample?.metrics.quotaBytes,
    sentBytesPerSecond: rate(counts?.sentBytes),
  }
}

export function buildPrefixRows(
  { tally, durationMs }: TimedTally,
  { order, limit, isAscending, compare }: Ranking,
): PrefixRow[] {
  const toRow = (prefix: Buffer | undefined, counts: WriteCounts): PrefixRow => ({
    prefix,
    writes: counts.writes,
    deletions: counts.deletions,
    writesPerSecond: perSecond(counts.writes, durationMs),
    bytesPerSecond: perSecond(counts.bytes, durationMs),
    keys: Math.min(counts.keys.count, counts.writes),
    isKeyCountExact: counts.keys.isExact,
    unchangedPercent:
      counts.compared === 0 ? undefined : Math.floor((100 * counts.unchanged) / counts.compared),
    growthBytesPerSecond: Math.round(perSecond(counts.growthBytes, durationMs)) || 0,
  })
  const isReordered = isAscending || compare !== undefined
  const { prefixes, others } = tally.heaviest(order, isReordered ? Infinity : limit)
  const ranked = prefixes.map(([prefix, counts]) => ({
    counts,
    row: toRow(Buffer.from(prefix, 'latin1'), counts),
  }))
  if (isAscending) ranked.sort((a, b) => a.counts[order] - b.counts[order])
  if (compare) ranked.sort((a, b) => compare(a.row, b.row))
  for (const { counts } of ranked.splice(limit)) others.addAll(counts)
  const rows = ranked.map(({ row }) => row)
  return others.writes === 0 ? rows : [...rows, toRow(undefined, others)]
}

/** Four significant digits are more than a measurement of a few seconds has. */
export function perSecond(count: number, durationMs: number): number {
  const rate = durationMs > 0 ? (1000 * count) / durationMs : 0
  return rate >= 1000 ? Math.round(rate) : Number(rate.toPrecision(4))
}
