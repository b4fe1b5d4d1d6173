// This module writes the sentences below the tables of `top`: what is wrong with the cluster, and
// what is missing from the report. It does no I/O.

import { diagnose, type Observation } from '../../../connection/diagnosis/diagnosis.js'
import { type KeyRange, prefixEnd } from '../../../connection/key-range.js'
import {
  assessMetrics,
  formatRoughDuration,
  quotaWarningPercent,
} from '../../../connection/metrics/assess-metrics.js'
import type { MemberPeriod } from '../../../connection/metrics/member-period.js'
import type { WritePeriod } from '../../../data/keyspace/writes/write-watch.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../framework/command.js'
import { withCommandFacts } from '../../framework/explain-error.js'
import { quoteForLocalShell } from '../../framework/suggested-command.js'
import { displayText } from '../../output/display-text.js'
import { humanSize } from '../../output/numbers.js'
import type { Activity } from './monitor.js'

export interface TopFinding {
  /** A warning is about the cluster. The other kind says what the report lacks. */
  readonly kind: 'warning' | 'missing'
  /** A stable identifier, for scripts. */
  readonly problem: string
  readonly message: string
  readonly remedy?: string | undefined
}

export type TimedTally = Pick<WritePeriod, 'tally' | 'durationMs'>

const warning = (problem: string, message: string, remedy?: string): TopFinding => ({
  kind: 'warning',
  problem,
  message,
  remedy,
})

export const missingFinding = (problem: string, message: string, remedy?: string): TopFinding => ({
  ...warning(problem, message, remedy),
  kind: 'missing',
})

/** What is missing comes first, because it qualifies everything else. */
export function activityFindings(ctx: CommandContext, activity: Activity): TopFinding[] {
  const { members, writes } = activity
  const observations = [...assessMetrics(members, ctx.clock.wall()), ...assessQuota(members)]
  const diagnoses = observations.map((observation) => {
    const { cause, remedy } = diagnose(withCommandFacts(observation, ctx), quoteForLocalShell)
    return warning(observation.symptom, cause, remedy)
  })
  return [
    ...watchFindings(activity),
    ...members.flatMap((member) => memberFindings(member, members)),
    ...diagnoses,
    ...leaderFindings(members),
    ...tallyFindings(writes),
    ...growthFindings(members),
  ]
}

/** A shorter delay changes the rates of a 10-second report by less than 5%. */
const delayMsMin = 500

function watchFindings({ writes, readableRanges, isWatchStalled }: Activity): TopFinding[] {
  if (writes.error !== undefined) {
    const isDenied = writes.error instanceof EtcdError && writes.error.code === 'permissionDenied'
    const cause = isDenied ? 'this user may not read these keys' : writes.error.message
    const remedy = isDenied ? 'name a prefix that this user may read' : undefined
    return [missingFinding('noWatch', `the writes by prefix are missing: ${cause}`, remedy)]
  }
  const findings: TopFinding[] = []
  if (readableRanges !== undefined) {
    const ranges = readableRanges.map(describeRange).join(', ')
    const message = `only the keys that this user may read are counted by prefix: ${ranges}`
    findings.push(missingFinding('partlyReadable', message))
  }
  const consequence = 'so the rates of the prefixes are too low'
  const remedy = 'name a longer prefix, or run top closer to the cluster'
  if (writes.isInterrupted) {
    const message = `no member with a leader serves the watch, ${consequence}`
    findings.push(missingFinding('watchInterrupted', message))
  } else if (isWatchStalled) {
    const message = `the connection of the watch does not respond, ${consequence}`
    findings.push(missingFinding('watchInterrupted', message))
  } else if (writes.hasSkipped) {
    const message = `top fell behind and skipped writes, ${consequence}`
    findings.push(missingFinding('behind', message, remedy))
  } else if (writes.delayMs >= delayMsMin) {
    const seconds = (writes.delayMs / 1000).toFixed(1)
    const message = `top is at least ${seconds} s behind the writes, ${consequence}`
    findings.push(missingFinding('behind', message, remedy))
  }
  return findings
}

function describeRange({ key, range_end: end }: KeyRange): string {
  const isSingleKey = end.equals(Buffer.concat([key, Buffer.of(0)]))
  if (isSingleKey || end.equals(prefixEnd(key))) return displayText(key)
  return `${displayText(key)} to ${end.equals(Buffer.of(0)) ? 'the end' : displayText(end)}`
}

function memberFindings(member: MemberPeriod, members: readonly MemberPeriod[]): TopFinding[] {
  const { name, problem, hasRestarted, hasGap, measuredMs } = member
  const coverage =
    measuredMs === 0 ? '' : `; its rates cover ${Math.max(1, Math.round(measuredMs / 1000))} s`
  if (problem !== undefined) {
    const hasNone = members.every(({ sample, counts }) => !sample && !counts)
    const remedy = hasNone ? 'give the URLs that serve them with --metrics-endpoints' : undefined
    const message = `the metrics of member ${name} are missing: ${problem}${coverage}`
    return [missingFinding('noMetrics', message, remedy)]
  }
  if (hasRestarted) return [missingFinding('restarted', `member ${name} was restarted${coverage}`)]
  const message = `member ${name} did not respond all the time${coverage}`
  return hasGap ? [missingFinding('metricsInterrupted', message)] : []
}

function leaderFindings(members: readonly MemberPeriod[]): TopFinding[] {
  const most = (name: 'leaderChanges' | 'failedProposals'): number =>
    Math.max(0, ...members.map(({ counts }) => counts?.[name] ?? 0))
  const [changes, failures] = [most('leaderChanges'), most('failedProposals')]
  const times = changes === 1 ? 'once' : `${changes} times`
  const proposals = failures === 1 ? '1 proposal' : `${failures} proposals`
  return [
    changes > 0 && warning('leaderChanged', `the leader changed ${times}; writes wait meanwhile`),
    failures > 0 && warning('failedProposals', `${proposals} of a member failed or timed out`),
  ].filter((finding) => finding !== false)
}

const assessQuota = (members: readonly MemberPeriod[]): Observation[] =>
  members.flatMap(({ name, sample }) => {
    const { sizeBytes = 0, quotaBytes = Number.POSITIVE_INFINITY } = sample?.metrics ?? {}
    const percent = Math.round((100 * sizeBytes) / quotaBytes)
    const facts = { where: `member ${name}`, percent: String(percent) }
    return percent < quotaWarningPercent ? [] : [{ symptom: 'quotaNearlyFull', facts }]
  })

/** The database grows in steps, so a shorter period gives no usable rate. */
const growthPeriodMsMin = 5000
const forecastMsMax = 3_600_000

/** Returns a forecast for the member that reaches its quota first. */
function growthFindings(members: readonly MemberPeriod[]): TopFinding[] {
  const forecasts = members.flatMap(({ sample, counts, growthBytes, measuredMs, hasCompacted }) => {
    const { quotaBytes, inUseBytes, revision = 0, compactRevision = 0 } = sample?.metrics ?? {}
    if (quotaBytes === undefined || inUseBytes === undefined || inUseBytes >= quotaBytes) return []
    if (hasCompacted || growthBytes <= 0 || measuredMs < growthPeriodMsMin) return []
    const remainingMs = ((quotaBytes - inUseBytes) / growthBytes) * measuredMs
    // With regular compactions the size is a sawtooth. The age of the retained history shows how
    // often they happen, and whether the next one comes in time.
    const historyMs = ((revision - compactRevision) / (counts?.writes ?? 0)) * measuredMs
    return compactRevision > 0 && historyMs < remainingMs ? [] : [remainingMs]
  })
  const remainingMs = Math.min(...forecasts)
  if (remainingMs > forecastMsMax) return []
  const time = formatRoughDuration(remainingMs)
  const message = `without a compaction, the quota is reached in about ${time}`
  const remedy = 'write less, or start the members with a shorter --auto-compaction-retention'
  return [warning('quotaForecast', message, remedy)]
}

/** A prefix is reported if at least half of its writes change nothing, and at least this many. */
const unchangedMin = { count: 20, perSecond: 1 }
const largeValueBytes = 100_000
const largeValueCountMin = 2
/** Only the heaviest prefixes are assessed, which keeps the findings few. */
const assessedPrefixCount = 5

export function tallyFindings({ tally, durationMs }: TimedTally): TopFinding[] {
  const findings: TopFinding[] = []
  const display = (prefix: string): string => displayText(Buffer.from(prefix, 'latin1'))
  if (tally.hasDropped) {
    const message = 'there are too many prefixes to track, so the figures of small ones are too low'
    findings.push(missingFinding('manyPrefixes', message, 'use a smaller --depth'))
  }
  for (const [prefix, counts] of tally.heaviest('writes', assessedPrefixCount).prefixes) {
    const { unchanged, compared } = counts
    const countMin = Math.max(unchangedMin.count, (unchangedMin.perSecond * durationMs) / 1000)
    if (unchanged < countMin || 2 * unchanged < compared) continue
    const percent = Math.floor((100 * unchanged) / compared)
    const message = `${display(prefix)} is rewritten with the same values (${percent}% of writes)`
    const remedy = 'let its client write only when a value changes; every write takes space'
    findings.push(warning('unchangedWrites', message, remedy))
  }
  for (const [prefix, counts] of tally.heaviest('bytes', assessedPrefixCount).prefixes) {
    const puts = counts.writes - counts.deletions
    if (puts < largeValueCountMin || counts.bytes / puts < largeValueBytes) continue
    const size = humanSize(Math.round(counts.bytes / puts))
    const message = `${display(prefix)} is written with large values (${size} on average)`
    const remedy = 'split such values or store them elsewhere; every write keeps a full copy'
    findings.push(warning('largeValues', message, remedy))
  }
  return findings
}

/** Turns a message into a sentence. One that starts with a key or a path keeps its case. */
export function toSentence({ problem, message }: TopFinding): string {
  const startsWithPath = problem === 'backupIncomplete' && !/^the (backup|cluster) /.test(message)
  const keepsCase = startsWithPath || ['unchangedWrites', 'largeValues'].includes(problem)
  const isCommandName = message.startsWith('top ')
  return `${keepsCase || isCommandName ? message : capitalize(message)}.`
}

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
