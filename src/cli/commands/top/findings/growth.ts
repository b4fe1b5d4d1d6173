// This module has the findings of `top` about the quota: when it will be reached, and by what.
//
// A database grows by current keys, which stay until they are deleted, and by history, which the
// next compaction frees. The metrics show only the sum. The watch tells the two apart, and
// shows when the writes do not explain the growth, as with leases.

import { segmentEnd } from '../../../../data/keyspace/key-directory.js'
import type { WriteCounts } from '../../../../data/keyspace/writes/write-tally.js'
import { leaseRecordBytes, recordOverheadBytes } from '../../../../health/database-space.js'
import {
  forecastMsMax,
  growthPeriodMsMin,
  hasStalledSnapshot,
  outgrowsCompactions,
} from '../../../../health/metrics/assess-retention.js'
import type { MemberPeriod } from '../../../../health/metrics/member-period.js'
import { formatNumber } from '../../../../platform/plural.js'
import { formatRoughDuration } from '../../../../platform/time/durations.js'
import { readOnlyPrecondition } from '../../../advice/maintenance-commands.js'
import { bytesToArg } from '../../../command.js'
import { displayText } from '../../../output/text/display-text.js'
import { humanSize } from '../../../output/text/numbers.js'
import type { ClusterSettings } from '../../../runtime/suggested/cluster-args.js'
import { formatSuggestedCommand } from '../../../runtime/suggested/suggested-command.js'
import type { Activity } from '../monitor.js'
import { missingFinding, type TopFinding, warning } from './finding.js'

/** Kubernetes compacts at this interval, and few clusters are compacted more often. */
const compactionIntervalMsMin = 300_000

/** Growth that exceeds the written bytes by this factor is not due to them. */
const unexplainedFactor = 5

/** A suggested compaction keeps up to this many revisions, so that watchers can catch up. */
const keptRevisionsMax = 1000

interface Space {
  readonly member: MemberPeriod
  readonly freeBytes: number
}

/** Returns the free space of the members whose growth could be measured, the least first. */
export const measurableSpace = (members: readonly MemberPeriod[]): Space[] =>
  members
    .flatMap((member) => {
      const { quotaBytes, inUseBytes } = member.sample?.metrics ?? {}
      if (quotaBytes === undefined || inUseBytes === undefined) return []
      const freeBytes = Math.max(0, quotaBytes - inUseBytes)
      return member.measuredMs < growthPeriodMsMin ? [] : [{ member, freeBytes }]
    })
    .sort((a, b) => a.freeBytes - b.freeBytes)

/** Returns the forecasts for the member that has the least free space. */
export function growthFindings(ctx: ClusterSettings, activity: Activity): TopFinding[] {
  const [space] = measurableSpace(activity.members)
  if (space === undefined) return []
  const { member, freeBytes } = space
  const { current, history, unwatched, other } = splitGrowth(activity, member)
  const total = current + history + unwatched + other
  const totalMs = freeBytes / total
  const isUnfreed =
    hasStalledSnapshot(member) || outgrowsCompactions(member, (total + current) * member.measuredMs)
  const isCompactedInTime = !isUnfreed && expectsCompaction(member, { total, totalMs })
  const findings: TopFinding[] = []
  const currentMs = freeBytes / current
  const isDue = totalMs <= forecastMsMax
  if (
    currentMs <= forecastMsMax ||
    (isDue && !isCompactedInTime && current > history + unwatched)
  ) {
    const remainingMs = isCompactedInTime ? currentMs : totalMs
    findings.push(currentKeysForecast(ctx, activity, { remainingMs, bytesPerMs: current }))
  }
  if (isDue && other > current + history) {
    findings.push(otherForecast(member, { remainingMs: totalMs, bytesPerMs: other }))
  } else if (isDue && unwatched > current + history) {
    const time = formatRoughDuration(totalMs)
    const message =
      'the database is growing because of keys that top does not watch; unless a compaction ' +
      `frees that space, the quota will be reached in about ${time}`
    findings.push(
      isCompactedInTime
        ? missingFinding('growthNotWatched', message, unwatchedRemedy(ctx))
        : warning('quotaForecast', message, unwatchedRemedy(ctx)),
    )
  } else if (isDue && !isCompactedInTime && history >= current) {
    const forecast = { member, remainingMs: totalMs }
    findings.push(
      isUnfreed ? unfreedForecast(activity, forecast) : historyForecast(ctx, activity, forecast),
    )
  }
  return findings
}

const unwatchedRemedy = (ctx: ClusterSettings): string =>
  'to see whether the growth is in current keys or in old revisions, ' +
  'run this as a user who may read all keys: ' +
  formatSuggestedCommand(['top'], ctx)

/** Returns the growth of a member's database by its cause, in bytes per millisecond. */
function splitGrowth(
  { writes: { tally, durationMs }, grouping, readableRanges }: Activity,
  { growthBytes, measuredMs, compactionCount, counts }: MemberPeriod,
): { current: number; history: number; unwatched: number; other: number } {
  const { prefixes, others } = tally.heaviest('bytes', Number.POSITIVE_INFINITY)
  const rows = [...prefixes.map(([, row]) => row), others]
  const rateOf = (amountOf: (row: WriteCounts) => number): number =>
    durationMs === 0 ? 0 : rows.reduce((sum, row) => sum + amountOf(row), 0) / durationMs
  const written = rateOf((row) => row.bytes + recordOverheadBytes * row.writes)
  const current = Math.max(
    0,
    rateOf((row) => row.growthBytes + recordOverheadBytes * (row.createdKeys - row.deletions)),
  )
  // A compaction frees space meanwhile, so the metrics then show less than what was added.
  const measured = Math.max(0, growthBytes / measuredMs)
  const total = compactionCount > 0 ? Math.max(measured, written) : measured
  const watchedWrites = rateOf((row) => row.writes)
  const coversAllKeys = grouping.directory.prefix.length === 0 && readableRanges === undefined
  // The periods of the watch and of the metrics differ slightly, and so do their counts.
  const hasUnwatchedWrites =
    !coversAllKeys || 2 * watchedWrites < (counts?.writes ?? 0) / measuredMs
  // Pages are not full, so the database grows by up to twice what is written.
  const explained = Math.min(total, 2 * written)
  // Large growth without matching writes has another cause. A smaller excess is imprecision.
  const watched = hasUnwatchedWrites || total > unexplainedFactor * written ? explained : total
  const share = written === 0 ? 0 : Math.min(1, current / written)
  return {
    current: Math.max(current, share * watched),
    history: (1 - share) * watched,
    unwatched: hasUnwatchedWrites ? total - watched : 0,
    other: hasUnwatchedWrites ? 0 : total - watched,
  }
}

/**
 * With regular compactions the size is a sawtooth. The age of the retained history shows how often
 * they happen, and whether the next one comes in time.
 */
function expectsCompaction(
  member: MemberPeriod,
  { total, totalMs: remainingMs }: { total: number; totalMs: number },
): boolean {
  const { sample, counts, measuredMs, compactionCount, growthBytes } = member
  // A single compaction that has freed little says nothing about the next one.
  const hasFreedSpace = growthBytes < (total * measuredMs) / 2
  if (compactionCount > 1 || (compactionCount === 1 && hasFreedSpace)) return true
  const { revision = 0, compactRevision = 0 } = sample?.metrics ?? {}
  const historyMs = ((revision - compactRevision) / (counts?.revisions ?? 0)) * measuredMs
  return compactRevision > 0 && Math.max(historyMs, compactionIntervalMsMin) < remainingMs
}

function currentKeysForecast(
  ctx: ClusterSettings,
  activity: Activity,
  { remainingMs, bytesPerMs }: { remainingMs: number; bytesPerMs: number },
): TopFinding {
  const prefix = findMainPrefix(activity, (row) => row.growthBytes)
  const message =
    `current keys${describePrefix(prefix)} grow by ${humanSize(Math.round(1000 * bytesPerMs))} ` +
    `per second, and the quota will be reached in about ${formatRoughDuration(remainingMs)}`
  const { separator } = activity.grouping.directory
  const flags = separator.toString() === '/' ? [] : [`--separator=${bytesToArg(separator)}`]
  const args = prefix === undefined ? [] : [bytesToArg(prefix)]
  const terminator = args[0]?.startsWith('-') ? ['--'] : []
  const remedy =
    'compaction does not free current keys, so stop the client that writes them, ' +
    'or make it delete old keys or use leases; to see what is stored: ' +
    formatSuggestedCommand(['du', ...flags, ...terminator, ...args], ctx)
  return warning('quotaForecast', message, remedy)
}

function historyForecast(
  ctx: ClusterSettings,
  activity: Activity,
  { member, remainingMs }: { member: MemberPeriod; remainingMs: number },
): TopFinding {
  const prefix = findMainPrefix(activity, (row) => row.bytes - row.growthBytes)
  const message =
    `the history of the keys${describePrefix(prefix)} grows; without a compaction, the quota ` +
    `will be reached in about ${formatRoughDuration(remainingMs)}`
  // With large values, even 1,000 revisions can be all of the history, so a second's are kept.
  const revisionsPerSecond = (1000 * (member.counts?.revisions ?? 0)) / member.measuredMs
  const keep = String(Math.min(keptRevisionsMax, Math.ceil(revisionsPerSecond)))
  const remedy =
    'reduce writes, or restart the members with a shorter --auto-compaction-retention; ' +
    `to free space now, remove all but the newest ${keep} revisions: ` +
    formatSuggestedCommand(['compaction', '--keep', keep], ctx)
  const precondition = readOnlyPrecondition(ctx)
  return warning('quotaForecast', message, precondition ? `${precondition}; ${remedy}` : remedy)
}

const openReadRemedy =
  'check for a snapshot download or a long read, which prevents the reuse of freed space'

function unfreedForecast(
  activity: Activity,
  { member, remainingMs }: { member: MemberPeriod; remainingMs: number },
): TopFinding {
  const prefix = findMainPrefix(activity, (row) => row.bytes - row.growthBytes)
  const message =
    `old revisions of the keys${describePrefix(prefix)} accumulate on member ${member.name} ` +
    'despite compactions, and the quota will be ' +
    `reached in about ${formatRoughDuration(remainingMs)}`
  const remedy = hasStalledSnapshot(member)
    ? 'a stalled snapshot download prevents the reuse of freed space; stop its client'
    : `reduce writes, or make compactions keep fewer revisions; also ${openReadRemedy}`
  return warning('quotaForecast', message, remedy)
}

/** Describes growth that is not due to keys. */
function otherForecast(
  { trends, measuredMs }: MemberPeriod,
  { remainingMs, bytesPerMs }: { remainingMs: number; bytesPerMs: number },
): TopFinding {
  const leasesPerMs = trends.leases.change / measuredMs
  const forecast = `the quota will be reached in about ${formatRoughDuration(remainingMs)}`
  if (unexplainedFactor * leasesPerMs * leaseRecordBytes >= bytesPerMs) {
    const rate = formatNumber(Math.round(1000 * leasesPerMs))
    const message = `the number of leases grows by ${rate} per second, and ${forecast}`
    const remedy =
      'make clients reuse or revoke their leases, because compaction does not free them'
    return warning('quotaForecast', message, remedy)
  }
  const size = humanSize(Math.round(1000 * bytesPerMs))
  const growth = `the database grows by ${size} per second, more than the writes explain`
  const message = `${growth}, and ${forecast}`
  return warning('quotaForecast', message, openReadRemedy)
}

const describePrefix = (prefix: Buffer | undefined): string =>
  prefix === undefined ? '' : ` in ${displayText(prefix)}`

/** Returns the longest row, or directory above rows, that has more than half of all weight. */
function findMainPrefix(
  { writes: { tally }, grouping }: Activity,
  weightOf: (row: WriteCounts) => number,
): Buffer | undefined {
  const weights = new Map<string, number>()
  let total = 0
  for (const [prefix, row] of tally.heaviest('bytes', Number.POSITIVE_INFINITY).prefixes) {
    const weight = Math.max(0, weightOf(row))
    total += weight
    const bytes = Buffer.from(prefix, 'latin1')
    for (let end = 0; end < bytes.length; ) {
      end = segmentEnd(bytes, end, grouping.directory.separator) ?? bytes.length
      const ancestor = prefix.slice(0, end)
      weights.set(ancestor, (weights.get(ancestor) ?? 0) + weight)
    }
  }
  const [longest] = [...weights]
    .filter(([, weight]) => 2 * weight > total)
    .sort(([a], [b]) => b.length - a.length)
  return longest && Buffer.from(longest[0], 'latin1')
}
