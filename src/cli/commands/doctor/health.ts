// This module turns the result of `assessCluster` into the findings of `doctor`, and compares the
// members' data, which only `doctor` does.

import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  hasNoId,
  type StatusQueryDeps,
} from '../../../connection/diagnosis/endpoint-query.js'
import {
  type AssessedMember,
  assessCluster,
  type ClusterHealth,
} from '../../../health/cluster-health.js'
import {
  indexEndpointViews,
  isUnlisted,
  queryEndpoints,
  queryKnownMembers,
  queryMembers,
} from '../../../health/cluster-view.js'
import { confirmHealth } from '../../../health/confirm-health.js'
import {
  describeRouteRemedy,
  describeTolerance,
  describeUnlisted,
} from '../../../health/health-summary.js'
import { readMemberHashes } from '../../../health/member-hashes.js'
import { isVoter, memberLabel } from '../../../health/member-status.js'
import { type PeerQueryDeps, queryPeerUrls } from '../../../health/peer-cluster.js'
import { type Finding, okFinding, problemFinding, unmeasuredFinding } from './finding.js'

/** Returns the confirmed health of the cluster whose endpoints have returned `views`. */
export async function checkHealth(
  views: readonly EndpointView[],
  deps: StatusQueryDeps & PeerQueryDeps & { signal: AbortSignal },
): Promise<ClusterHealth> {
  const endpoints = views.map(({ endpoint }) => endpoint)
  const health = await confirmHealth(await queryKnownMembers(indexEndpointViews(views), deps), {
    ...deps,
    queryAgain: (_earlier, readCheck) => queryCluster(endpoints, { ...deps, readCheck }),
  })
  const members = health.reports.members.map(async (view) =>
    view.isResponding || view.urlOwner
      ? view
      : { ...view, urlOwner: await queryPeerUrls(view.member, deps) },
  )
  return assessCluster({ ...health.reports, members: await Promise.all(members) })
}

const queryCluster = (endpoints: readonly string[], deps: StatusQueryDeps) =>
  queryKnownMembers(queryEndpoints(endpoints, deps), deps)

/**
 * Returns whether a member that served reads no longer does. A member whose disk hangs serves them
 * until it has something to write, so this follows the test write.
 */
export async function hasStoppedServing(
  { members }: ClusterHealth,
  deps: StatusQueryDeps,
): Promise<boolean> {
  const serving = members.filter(({ result }) => result?.isServing)
  const endpoints = new Set(serving.flatMap(({ result }) => result?.endpoint ?? []))
  const views = await queryMembers(
    serving.map(({ member }) => member),
    queryEndpoints([...endpoints], deps),
    deps,
  )
  return views.some(
    ({ member, result }) =>
      result?.isServing === false && serving.some((it) => it.member.ID === member.ID),
  )
}

/** Returns the findings about the members. `checkAlarms` has those about a full database. */
export function healthFindings(health: ClusterHealth, facts: Observation['facts']): Finding[] {
  const leader = health.members.find(({ isLeader, member }) => isLeader && !hasNoId(member))
  const problems = health.violations
    .filter(
      ({ symptom }) => !['noSpace', 'quotaReached', 'memoryFull', 'corrupt'].includes(symptom),
    )
    .map((violation) => problemFinding({ ...violation, facts: { ...facts, ...violation.facts } }))
  return [
    ...(problems.some(({ step }) => step === 'quorum') ? [] : describeQuorum(health)),
    ...(leader && health.hasQuorum ? [okFinding('leader', memberLabel(leader))] : []),
    ...problems,
  ]
}

function describeQuorum(health: ClusterHealth): Finding[] {
  const { members, toleratedFailureCount, uncompared } = health
  if (isUnlisted(members)) return [unmeasuredFinding('quorum', describeUnlisted(health))]
  if (toleratedFailureCount === undefined) {
    const remedy = describeRouteRemedy(health)
    return members
      .filter(({ state }) => state === 'unknown')
      .map((it): Finding => {
        const seen = `member ${memberLabel(it)} was not checked: ${it.problem}`
        // Such a member may have any fault, so --strict must not pass.
        return it.hasNoRoute && remedy !== undefined
          ? { step: 'quorum', endpoint: '', result: 'warning', problem: 'noRoute', seen, remedy }
          : unmeasuredFinding('quorum', seen)
      })
  }
  const voters = members.filter(isVoter)
  if (voters.some(({ state }) => state !== 'healthy')) return []
  if (uncompared.includes('reads'))
    return [unmeasuredFinding('quorum', 'a member has rejected the test read')]
  const responding = `${voters.length} of ${voters.length} voting members responding`
  const tolerance = describeTolerance(toleratedFailureCount)
  return [okFinding('quorum', `${responding}; the cluster ${tolerance}`)]
}

/**
 * Assesses the cluster again with the hashes of its members. Unless the members are found to
 * differ, `findings` says what was compared.
 */
export async function compareData(
  health: ClusterHealth,
  deps: StatusQueryDeps,
): Promise<{ health: ClusterHealth; findings: Finding[] }> {
  const { members } = health
  // The finding about the quorum already says that a proxy or kine lists no members.
  if (isUnlisted(members)) return { health, findings: [] }
  if (members.some(({ state }) => state === 'inconsistent')) return { health, findings: [] }
  if (members.length === 1)
    return { health, findings: [okFinding('consistency', 'there is only one member')] }
  // etcd rejects the request on a learner.
  const comparable = members.filter((view) => isVoter(view) && view.state === 'healthy')
  const { revision, hashes, gaps } = await readMemberHashes(
    comparable.length > 1 ? comparable : [],
    deps,
  )
  const compared = assessCluster({ ...health.reports, hashes })
  if (compared.members.some(({ state }) => state === 'inconsistent'))
    return { health: compared, findings: [] }
  const leftOut = members.filter((view) => !comparable.includes(view))
  const reasons = [...leftOut.map((it) => `${memberLabel(it)} ${explainOmission(it)}`), ...gaps]
  const agreement = `${hashes.size} members have the same hash at revision ${revision}`
  const subject = hashes.size > 1 ? `${agreement}, but the others were` : "the members' data was"
  const finding =
    reasons.length === 0
      ? okFinding('consistency', agreement)
      : unmeasuredFinding('consistency', `${subject} not compared: ${reasons.join('; ')}`)
  const listFindings = compared.uncompared.includes('member lists')
    ? [unmeasuredFinding('consistency', 'a member did not return its member list')]
    : []
  return { health: compared, findings: [finding, ...listFindings] }
}

function explainOmission(view: AssessedMember): string {
  if (!isVoter(view)) return 'is a learner'
  return view.state === 'unknown' ? 'was not checked' : 'is not healthy'
}
