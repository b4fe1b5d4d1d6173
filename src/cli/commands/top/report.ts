// This module turns the activity of a period into the rows and findings that `top` shows. It does
// no I/O.

import { type LatencyBounds, quantileBounds } from '../../../connection/metrics/histogram.js'
import type { MemberPeriod } from '../../../connection/metrics/member-period.js'
import type { WriteCounts, WriteOrder } from '../../../data/keyspace/writes/write-tally.js'
import type { CommandContext } from '../../framework/command.js'
import { activityFindings, type TimedTally, type TopFinding } from './findings.js'
import type { Activity } from './monitor.js'

export interface Ranking {
  readonly order: WriteOrder
  /** The number of prefixes that get a row of their own. */
  readonly limit: number
}

export interface Report {
  /** The end of the period, in milliseconds since the Unix epoch. */
  readonly endTime: number
  readonly durationMs: number
  readonly members: readonly MemberRow[]
  readonly prefixes: readonly PrefixRow[]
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
}

export const buildReport = (ctx: CommandContext, activity: Activity, ranking: Ranking): Report => ({
  endTime: ctx.clock.wall(),
  durationMs: activity.writes.durationMs,
  members: activity.members.map(buildMemberRow),
  prefixes: buildPrefixRows(activity.writes, ranking),
  findings: activityFindings(ctx, activity),
})

export function buildMemberRow(period: MemberPeriod): MemberRow {
  const { id, name, sample, counts, measuredMs } = period
  const rate = (count: number | undefined): number | undefined =>
    count === undefined ? undefined : perSecond(count, measuredMs)
  return {
    id,
    name,
    isLeader: sample?.metrics.isLeader,
    readsPerSecond: rate(counts?.reads),
    writesPerSecond: rate(counts?.writes),
    fsyncP99: quantileBounds(counts?.fsync ?? [], 0.99),
    commitP99: quantileBounds(counts?.commit ?? [], 0.99),
    watchers: sample?.metrics.watchers,
    sizeBytes: sample?.metrics.sizeBytes,
    quotaBytes: sample?.metrics.quotaBytes,
  }
}

export function buildPrefixRows(
  { tally, durationMs }: TimedTally,
  { order, limit }: Ranking,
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
  })
  const { prefixes, others } = tally.heaviest(order, limit)
  const rows = prefixes.map(([prefix, counts]) => toRow(Buffer.from(prefix, 'latin1'), counts))
  return others.writes === 0 ? rows : [...rows, toRow(undefined, others)]
}

/** Four significant digits are more than a measurement of a few seconds has. */
export function perSecond(count: number, durationMs: number): number {
  const rate = durationMs > 0 ? (1000 * count) / durationMs : 0
  return rate >= 1000 ? Math.round(rate) : Number(rate.toPrecision(4))
}
