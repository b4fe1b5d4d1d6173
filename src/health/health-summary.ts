// This module describes the result of `assessCluster` in one line.

import { diagnose } from '../connection/diagnosis/diagnosis.js'
import { isKineHeader } from '../connection/kine/known-server.js'
import { formatCount } from '../platform/plural.js'
import type { ClusterHealth } from './cluster-health.js'
import { hasPlaceholders, isUnlisted } from './cluster-view.js'
import { memberLabel } from './member-status.js'

/** Returns a summary such as `3 of 3 members healthy, tolerates 1 failure`. */
export function summarizeCluster(health: ClusterHealth): string {
  const { members } = health
  if (members.length === 0) return noMembersText
  const count = `${members.filter(({ state }) => state === 'healthy').length} of ${members.length}`
  if (hasPlaceholders(members))
    return `${describeEndpointOutage(health)}; ${count} endpoints healthy`
  const summary = isUnlisted(members)
    ? `${count} endpoints healthy (${describeUnlisted(health)})`
    : `${count} members healthy, ${describeQuorum(health)}`
  return [describeRefusedWrites(health), summary].filter(Boolean).join('; ')
}

/** Members that are not among the endpoints may have a quorum, so this claims nothing about it. */
const describeEndpointOutage = (health: ClusterHealth): string =>
  describeSilence(health) ?? 'no leader: the endpoints cannot accept writes or logins'

/** Returns why even healthy members refuse writes, or an empty string if they do not. */
function describeRefusedWrites(health: ClusterHealth): string {
  const alarms = listAlarms(health)
  const causes = [alarms && `alarm: ${alarms}`, describeFullDatabases(health)].filter(Boolean)
  return causes.length === 0 ? '' : `writes are refused (${causes.join('; ')})`
}

function describeQuorum(health: ClusterHealth): string {
  const { hasQuorum, toleratedFailureCount } = health
  if (!hasQuorum) return describeSilence(health) ?? 'no quorum: the cluster cannot accept writes'
  if (toleratedFailureCount === undefined) return 'the others could not all be checked'
  return describeTolerance(toleratedFailureCount)
}

/** Returns whether the endpoints list no members, although a member has sent its status. */
export const isBehindGrpcProxy = ({ members }: ClusterHealth): boolean =>
  isUnlisted(members) &&
  members.some(({ result }) => result !== undefined && !isKineHeader(result.status.header))

/** Returns why only the endpoints were assessed, for a server that lists members without IDs. */
export const describeUnlisted = (health: ClusterHealth): string =>
  isBehindGrpcProxy(health)
    ? 'etcd grpc-proxy hides the members, so they were not checked'
    : 'the server does not list its members'

/** Returns why the verdict is not `healthy`, for an error message. */
export function describeProblems(health: ClusterHealth): string {
  const { members, hasQuorum } = health
  if (hasPlaceholders(members)) return describeEndpointOutage(health)
  const unchecked = members.filter(({ state }) => state === 'unknown')
  const unhealthy = members.filter(({ state }) => state !== 'healthy' && state !== 'unknown')
  const describe = (subset: typeof members, adjective: string) =>
    subset.length > 0 &&
    `${subset.length} of ${members.length} members ${adjective}: ` +
      subset.map(memberLabel).join(', ')
  const problems = [
    members.length === 0 && noMembersText,
    !hasQuorum && (describeSilence(health) ?? 'the cluster has no quorum and cannot accept writes'),
    describeRefusedWrites(health),
    describe(unhealthy, 'unhealthy'),
    describe(unchecked, 'not checked'),
  ]
  return problems.filter(Boolean).join('; ')
}

/** Returns why nothing is known about the quorum, if no member has responded. */
function describeSilence({ violations }: ClusterHealth): string | undefined {
  const violation = violations.find(({ symptom }) => symptom === 'noMemberResponds')
  return violation && diagnose(violation).cause
}

const noMembersText = 'the server lists no members, so its cluster may not have formed yet'

const listAlarms = ({ alarms }: ClusterHealth): string =>
  [...new Set(alarms.map(({ type }) => type))].sort().join(', ')

function describeFullDatabases({ violations }: ClusterHealth): string {
  const violation = violations.find(({ symptom }) => symptom === 'quotaReached')
  return violation === undefined ? '' : `quota reached: ${violation.facts.members}`
}

/** Returns what a verdict of `healthy` does not cover, as a suffix of the summary. */
export function describeLimits({ uncompared }: ClusterHealth): string {
  const reads = uncompared.includes('reads') ? '; reads not checked' : ''
  return reads + (uncompared.includes('member lists') ? '; member lists not compared' : '')
}

/** Returns how to reach the members to which there is no route, if there are any. */
export const describeRouteRemedy = ({ members }: ClusterHealth): string | undefined =>
  members.some(({ hasNoRoute, permanentProblem }) => hasNoRoute && !permanentProblem)
    ? 'to reach every member through a bastion, run `ssh -D 1080 BASTION`, and add ' +
      '--proxy-url socks5://127.0.0.1:1080 with a member in --endpoints'
    : undefined

export function describeTolerance(failureCount: number): string {
  if (failureCount === 0) return 'tolerates no failure'
  return `tolerates ${formatCount(failureCount, 'failure')}`
}
