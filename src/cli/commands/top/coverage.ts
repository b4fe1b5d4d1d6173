// This module says what a report of `top` has examined and what it could not measure, so that
// "No findings" claims no more than is known.

import { describeUnlisted, isBehindGrpcProxy } from '../../../health/health-summary.js'
import { loadPeriodMsMin } from '../../../health/metrics/assess-load.js'
import { observationCount } from '../../../health/metrics/histogram.js'
import type { MemberPeriod } from '../../../health/metrics/member-period.js'
import { displayText } from '../../output/text/display-text.js'
import { measurableSpace } from './findings/growth.js'
import type { Activity } from './monitor.js'

export interface Coverage {
  readonly examined: readonly string[]
  /** Each entry is a subject with the reason in parentheses. */
  readonly notMeasured: readonly string[]
}

/** Each function returns why its subject could not be measured on a member, if that is so. */
const memberSubjects: Readonly<Record<string, (member: MemberPeriod) => string | undefined>> = {
  calls: ({ counts, measuredMs }) =>
    unreported(counts?.calls) ??
    (measuredMs < loadPeriodMsMin ? 'needs at least 1 s of observation' : undefined),
  'sent bytes': ({ counts }) => unreported(counts?.sentBytes),
  'disk latency': ({ counts }) =>
    observationCount(counts?.fsync ?? []) === 0 ? 'no disk write to measure' : undefined,
  elections: ({ counts }) => unreported(counts?.leaderChanges),
  watchers: (member) => unusable(member, member.sample?.metrics.slowWatchers),
  quota: (member) =>
    member.sample?.metrics.quotaBytes === undefined
      ? 'none is set'
      : unusable(member, member.sample.metrics.sizeBytes),
}

/** These subjects do not exist in a cluster of one member. */
const peerSubjects: typeof memberSubjects = {
  heartbeats: ({ counts }) => unreported(counts?.lateHeartbeats),
  'peer latency': ({ sample }) =>
    [...(sample?.metrics.roundTrips.values() ?? [])].some((it) => observationCount(it) > 0)
      ? undefined
      : 'no probe yet',
}

const unreported = (figure: unknown): string | undefined =>
  figure === undefined ? 'not in the metrics' : undefined

function unusable({ sample }: MemberPeriod, figure: number | undefined): string | undefined {
  const names = sample?.metrics.impossibleGauges ?? []
  if (figure !== undefined || names.length === 0) return unreported(figure)
  return `impossible value of ${names.join(' and ')}`
}

export function activityCoverage(activity: Activity): Coverage {
  const { members, alarms } = activity
  const examined: string[] = []
  const notMeasured: string[] = []
  const add = (subject: string, reason: string | undefined): void => {
    if (reason === undefined) examined.push(subject)
    else notMeasured.push(`${subject} (${reason})`)
  }
  for (const [subject, reason] of writeSubjects(activity)) add(subject, reason)
  add('health', explainUnknownHealth(activity))
  add('alarms', alarms === undefined ? 'the request failed' : undefined)
  const measured = members.filter(({ counts }) => counts !== undefined)
  for (const { name } of members.filter((member) => !measured.includes(member))) {
    add(`member ${name}`, 'no metrics')
  }
  if (measured.length === 0) return { examined, notMeasured }
  const subjects = { ...memberSubjects, ...(members.length > 1 && peerSubjects) }
  for (const [subject, reasonOf] of Object.entries(subjects)) {
    const lacking = measured.filter((member) => reasonOf(member) !== undefined)
    const reason = lacking[0] && reasonOf(lacking[0])
    if (lacking.length === 0 || lacking.length === measured.length) add(subject, reason)
    else {
      add(subject, undefined)
      add(`${subject} of ${lacking.map(({ name }) => name).join(' and ')}`, reason)
    }
  }
  add(
    'quota forecast',
    measurableSpace(members).length > 0
      ? undefined
      : 'it needs at least 5 s of observation and a known quota',
  )
  return { examined, notMeasured }
}

function explainUnknownHealth({ health }: Activity): string | undefined {
  if (health === undefined) return 'not assessed yet'
  if (isBehindGrpcProxy(health)) return describeUnlisted(health)
  if (health.uncompared.includes('reads')) return 'a member has rejected the test read'
  if (health.verdict !== 'unknown') return undefined
  const problem = health.members.find(({ state }) => state === 'unknown')?.problem
  return `not every member has returned its status${problem === undefined ? '' : `: ${problem}`}`
}

/** Returns the writes and their missed parts, each with the reason why it was not measured. */
function writeSubjects(activity: Activity): [subject: string, reason: string | undefined][] {
  const { writes, unwatchedMs = 0 } = activity
  const subject = describeWrites(activity)
  const reason = 'top could not watch any member'
  if (writes.error !== undefined) return [[subject, 'no watch']]
  if (unwatchedMs > 0 && unwatchedMs >= writes.durationMs) return [[subject, reason]]
  const subjects: ReturnType<typeof writeSubjects> = [[subject, undefined]]
  if (unwatchedMs > 0) {
    subjects.push([`writes of the last ${Math.max(1, Math.round(unwatchedMs / 1000))} s`, reason])
  }
  if (writes.hasSkipped) subjects.push(['some writes', 'top fell behind'])
  return subjects
}

export function describeWrites({
  grouping,
  readableRanges,
}: Pick<Activity, 'grouping' | 'readableRanges'>): string {
  const { prefix } = grouping.directory
  if (readableRanges !== undefined) return 'writes to the readable keys'
  return `writes to ${prefix.length === 0 ? 'all keys' : displayText(prefix)}`
}
