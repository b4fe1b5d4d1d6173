// This module has the findings that say what is missing from a report of `top`.

import type { MemberPeriod } from '../../../../health/metrics/member-period.js'
import { keyAfter, prefixEnd } from '../../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import { displayText } from '../../../output/text/display-text.js'
import type { Activity } from '../monitor.js'
import { missingFinding, startingWithName, type TopFinding } from './finding.js'

export const gapFindings = (activity: Activity): TopFinding[] => [
  ...watchFindings(activity),
  ...activity.members.flatMap((member) => memberFindings(member, activity.members)),
]

/** A shorter delay changes the rates of a 10-second report by less than 5%. */
const delayMsMin = 500

function watchFindings({ writes, readableRanges, isWatchStalled }: Activity): TopFinding[] {
  if (writes.error !== undefined) {
    const isDenied = isEtcdError(writes.error, 'permissionDenied')
    const cause = isDenied ? 'this user may not read these keys' : writes.error.message
    const remedy = isDenied ? 'specify a prefix that this user may read' : undefined
    return [missingFinding('noWatch', `writes cannot be counted by prefix: ${cause}`, remedy)]
  }
  const findings: TopFinding[] = []
  if (readableRanges !== undefined) {
    const ranges = readableRanges.map(describeRange).join(', ')
    const message = `only the keys that this user may read are counted by prefix: ${ranges}`
    findings.push(missingFinding('partlyReadable', message))
  }
  const consequence = 'so some or all writes were not counted'
  const remedy = 'specify a narrower prefix, or run top on a host with a faster link to the cluster'
  if (writes.isInterrupted) {
    const message = `top cannot watch writes on any member with a leader, ${consequence}`
    findings.push(missingFinding('watchInterrupted', message))
  } else if (isWatchStalled) {
    const message = `the watch connection is not responding, ${consequence}`
    findings.push(missingFinding('watchInterrupted', message))
  } else if (writes.hasSkipped) {
    const message = `top fell behind and skipped writes, ${consequence}`
    findings.push(startingWithName(missingFinding('behind', message, remedy)))
  } else if (writes.delayMs >= delayMsMin) {
    const seconds = (writes.delayMs / 1000).toFixed(1)
    const message = `top is at least ${seconds} s behind the writes, ${consequence}`
    findings.push(startingWithName(missingFinding('behind', message, remedy)))
  }
  return findings
}

function describeRange({ key, range_end: end }: KeyRange): string {
  const isSingleKey = end.equals(keyAfter(key))
  if (isSingleKey || end.equals(prefixEnd(key))) return displayText(key)
  return `${displayText(key)} to ${end.equals(Buffer.of(0)) ? 'the end' : displayText(end)}`
}

function memberFindings(member: MemberPeriod, members: readonly MemberPeriod[]): TopFinding[] {
  const { name, problem, hasRestarted, hasGap, measuredMs } = member
  const coverage =
    measuredMs === 0 ? '' : `; its rates cover ${Math.max(1, Math.round(measuredMs / 1000))} s`
  if (problem !== undefined) {
    const hasNone = members.every(({ sample, counts }) => !sample && !counts)
    const remedy = hasNone
      ? "make --metrics-endpoints match the members' --listen-metrics-urls"
      : undefined
    const message = `the metrics of member ${name} are missing: ${problem}${coverage}`
    return [missingFinding('noMetrics', message, remedy)]
  }
  if (hasRestarted) return [missingFinding('restarted', `member ${name} was restarted${coverage}`)]
  const message = `member ${name} did not respond for part of the period${coverage}`
  return hasGap ? [missingFinding('metricsInterrupted', message)] : []
}
