// This module collects the findings of `top` about a running cluster. It does no I/O.

import {
  diagnose,
  diagnosisTable,
  problemOf,
  type Symptom,
} from '../../../connection/diagnosis/diagnosis.js'
import { assessCluster, type Violation } from '../../../health/cluster-health.js'
import { quotasOf } from '../../../health/database-space.js'
import { assessMetrics, countLateHeartbeats } from '../../../health/metrics/assess-metrics.js'
import { defragPrecaution } from '../../../health/metrics/assess-retention.js'
import type { MemberPeriod } from '../../../health/metrics/member-period.js'
import { withCommandFacts } from '../../advice/explain-error.js'
import type { CommandContext } from '../../command.js'
import {
  formatSuggestedCommand,
  quoteForLocalShell,
  settingsAsUser,
} from '../../runtime/suggested/suggested-command.js'
import type { Alarms } from './alarms.js'
import { type TopFinding, warning } from './findings/finding.js'
import { gapFindings } from './findings/gaps.js'
import { growthFindings } from './findings/growth.js'
import { massDeletionFindings } from './findings/mass-deletion.js'
import { assessSpace } from './findings/space.js'
import { tallyFindings } from './findings/writes.js'
import type { Activity } from './monitor.js'

/** What is missing comes first, because it qualifies everything else. */
export function activityFindings(ctx: CommandContext, activity: Activity): TopFinding[] {
  const { members, writes, alarms = [], lacksRoot, maintenanceFacts } = activity
  // The remedies maintain the cluster or read all keys.
  const admin = lacksRoot ? settingsAsUser('root', ctx) : ctx
  const keysHint = `\`doctor\` shows their size${lacksRoot ? ' to the etcd user root' : ''}`
  // The alarms of the last sample are newer than those of the assessment.
  const violations = findViolations(activity).filter(({ symptom }) => !isSampled(symptom, alarms))
  const full = violations.filter(({ symptom }) => symptom === 'quotaReached')
  // The remedy of a full database includes that of a nearly full one.
  const space = assessSpace(alarms, members).filter(
    (it) => full.length === 0 || diagnosisTable[it.symptom].step !== 'quota',
  )
  const observations = [
    ...violations.filter((violation) => !full.includes(violation)),
    ...[...full, ...space].map((it) => ({
      ...it,
      facts: { ...it.facts, ...maintenanceFacts, keysHint, ...defragPrecaution(members) },
    })),
    ...assessMetrics(members, ctx.clock.wall()),
  ]
  const diagnoses = observations.map((observation) => {
    const { cause, remedy } = diagnose(withCommandFacts(observation, admin), quoteForLocalShell)
    return warning(problemOf(observation.symptom), cause, remedy)
  })
  return [
    ...gapFindings(activity),
    ...outageFindings(ctx, activity),
    ...diagnoses,
    ...leaderFindings(members),
    ...massDeletionFindings(writes.tally, members),
    ...tallyFindings(writes),
    ...(alarms.includes('NOSPACE') ? [] : growthFindings(admin, activity)),
  ]
}

/** Before etcd 3.6, only the metrics have the quotas. */
function findViolations({ health, members }: Activity): readonly Violation[] {
  const quotas = quotasOf(members)
  return health === undefined ? [] : assessCluster({ ...health.reports, quotas }).violations
}

/** Only the member that `top` samples reports its own shortage of disk space or memory. */
const isSampled = (symptom: Symptom, alarms: Alarms): boolean =>
  symptom === 'noSpace' ||
  symptom === 'corrupt' ||
  alarms.includes(symptom === 'quotaReached' ? 'NOSPACE' : symptom)

/** A stalled watch alone may be due to its own connection, if the metrics show a leader. */
function outageFindings(ctx: CommandContext, activity: Activity): TopFinding[] {
  const { writes, isWatchStalled, members } = activity
  const hasLeader = members.some(({ sample }) => sample?.metrics.isLeader)
  const isUnavailable = writes.isInterrupted || (isWatchStalled && !hasLeader)
  if (!isUnavailable || writes.error !== undefined) return []
  const message = 'the cluster is not serving requests, and may have lost its quorum'
  const remedy = `find the cause: ${formatSuggestedCommand(['doctor'], ctx)}`
  return [warning('unavailable', message, remedy)]
}

function leaderFindings(members: readonly MemberPeriod[]): TopFinding[] {
  const changes = Math.max(0, ...members.map(({ counts }) => counts?.leaderChanges ?? 0))
  if (changes === 0) return []
  const times = changes === 1 ? 'once' : `${changes} times`
  const stalled = members.find(
    (member) => !member.sample?.metrics.isLeader && countLateHeartbeats(member, members) > 0,
  )
  const cause = stalled ? `, after member ${stalled.name} sent its heartbeats late` : ''
  const remedy = stalled && `give ${stalled.name} more CPU time, and check its disk`
  const message = `the leader changed ${times}${cause}; writes wait during an election`
  return [warning('leaderChanged', message, remedy)]
}
