// This module finds space that compactions do not free, and the snapshots that cause it. It does no
// I/O.
//
// etcd sends a snapshot from one read transaction. Until that ends, no page that is freed can be
// reused, and a defragmentation waits for it while it blocks all requests.

import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import { formatRoughDuration } from '../../platform/time/durations.js'
import { formatFigure } from './assess-load.js'
import type { MemberPeriod } from './member-period.js'
import type { MemberReading } from './metrics-reader.js'

/** A client that reads a snapshot slowly still accepts a chunk more often than this. */
const snapshotStallMsMin = 2500

/** The database grows in steps, so a shorter period gives no usable rate. */
export const growthPeriodMsMin = 4500

/** Growth is a finding if it reaches the quota within this time. */
export const forecastMsMax = 3_600_000

/** The snapshots of tsctl's server hold no pages, and delay no defragmentation. */
export const holdsSnapshot = ({ sample }: MemberReading): boolean =>
  sample?.metrics.isEtcd === true && sample.metrics.openSnapshots > 0

export const hasStalledSnapshot = (period: MemberPeriod): boolean =>
  holdsSnapshot(period) && period.snapshotStallMs >= snapshotStallMsMin

export function assessSnapshot(period: MemberPeriod): Observation[] {
  if (!hasStalledSnapshot(period)) return []
  const facts = { member: period.name, duration: formatRoughDuration(period.snapshotStallMs) }
  return [{ symptom: 'stalledSnapshot', facts }]
}

/** Returns the fact {beforeDefrag} if a defragmentation would have to wait for a snapshot. */
export function defragPrecaution(readings: readonly MemberReading[]): Observation['facts'] {
  const names = readings.filter(holdsSnapshot).map(({ name }) => `member ${name}`)
  if (names.length === 0) return {}
  const beforeDefrag =
    `first stop the snapshot download from ${names.join(' and ')}, ` +
    'or let it finish, because defrag blocks all requests until the download ends\n'
  return { beforeDefrag }
}

/**
 * Returns whether a database has kept most of `writtenBytes` although it was compacted repeatedly.
 * If two compactions or more free the history before them, at most a third of it remains.
 */
export const outgrowsCompactions = (period: MemberPeriod, writtenBytes: number): boolean =>
  period.compactionCount >= 2 && period.growthBytes > writtenBytes / 2

/**
 * Reports the member that reaches its quota first in spite of compactions. It is for callers that
 * do not watch the writes, and therefore cannot tell current keys from history.
 */
export function assessUnfreedGrowth(periods: readonly MemberPeriod[]): Observation[] {
  const receivedBytes = periods.reduce((sum, { counts }) => sum + (counts?.receivedBytes ?? 0), 0)
  const [first] = periods
    .filter((it) => it.measuredMs >= growthPeriodMsMin && outgrowsCompactions(it, receivedBytes))
    .map(({ name, sample, growthBytes, measuredMs }) => {
      const { quotaBytes = Number.POSITIVE_INFINITY, inUseBytes = 0 } = sample?.metrics ?? {}
      const bytesPerMs = growthBytes / measuredMs
      return { name, bytesPerMs, remainingMs: Math.max(0, quotaBytes - inUseBytes) / bytesPerMs }
    })
    .sort((a, b) => a.remainingMs - b.remainingMs)
  if (first === undefined || first.remainingMs > forecastMsMax) return []
  const facts = {
    member: first.name,
    kb: formatFigure(first.bytesPerMs),
    duration: formatRoughDuration(first.remainingMs),
  }
  return [{ symptom: 'growthNotFreed', facts }]
}
