// `assessCluster` decides whether a running cluster is healthy, for every command and both UIs. It
// does no I/O. These invariants must hold for what the members report:
//
//   1. Every listed member has started, responds, and has its directory, disk space and memory.
//   2. All members have one cluster ID, and each member ID belongs to one server.
//   3. There is one leader, and every member knows it.
//   4. All members list the same members.
//   5. Every member applies the leader's log.
//   6. Every voter serves a linearizable read.
//   7. The same applied index gives the same revision, and the same revision the same hash.
//   8. No alarm is active, whichever member ID it has, and every database is below its quota.
//
// A member that cannot be reached from here is not down. If the cluster has a quorum that it could
// not have without its silent members, they are not checked, and violate nothing.
//
// The reports are not simultaneous, so a healthy cluster can appear to violate some invariants for
// a moment. Such a violation has a `confirmMs`, and `confirmHealth` queries the members again.

import {
  diagnosisTable,
  type Observation,
  type Symptom,
} from '../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  hasNoId,
  type StatusResult,
} from '../connection/diagnosis/endpoint-query.js'
import { isKineHeader } from '../connection/kine/known-server.js'
import { isSameAddress, routeAdvice } from '../connection/reach-member.js'
import type { Member, StatusResponse } from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import { quorumSize } from '../protocol/etcd/quorum-size.js'
import { hasPlaceholders, isUnlisted, lacksLeader, type MemberView } from './cluster-view.js'
import { hasReachedQuota, type MemberQuotas, spaceOf } from './database-space.js'
import { type Alarm, alarmsIn, isVoter, memberLabel, shortageOf } from './member-status.js'

export interface ClusterReports {
  readonly members: readonly MemberView[]
  /** The previous reports, which show whether a member that is behind makes progress. */
  readonly earlierMembers?: readonly MemberView[]
  /** Whether the members have been observed for longer than an election takes. */
  readonly isSettled?: boolean
  /** The response to a request for the alarms, in addition to those in the statuses. */
  readonly listedAlarms?: readonly Alarm[] | undefined
  /** The hashes by member ID, all of one revision and one compact revision. */
  readonly hashes?: ReadonlyMap<string, number> | undefined
  /** The quotas from the metrics, for the members whose status has none. */
  readonly quotas?: MemberQuotas | undefined
}

export type MemberState =
  | 'healthy'
  /** The member has rejected the request for its status, or there is no route to it. */
  | 'unknown'
  | 'down'
  | 'separate'
  | 'noLeader'
  | 'stalled'
  | 'notServing'
  | 'inconsistent'
  | 'dataDirLost'
  | 'diskFull'
  | 'memoryFull'

export interface AssessedMember extends MemberView {
  readonly state: MemberState
  readonly isLeader: boolean
}

export interface Violation extends Observation {
  /** The members that violate the invariant. It is empty if the cluster as a whole does. */
  readonly memberIds: readonly string[]
  /** How long a healthy cluster can appear to violate the invariant in this way. */
  readonly confirmMs?: number
}

export interface ClusterHealth {
  readonly reports: ClusterReports
  /** It is `unknown` if no violation was found, but not every member's status could be read. */
  readonly verdict: 'healthy' | 'unhealthy' | 'unknown'
  readonly members: readonly AssessedMember[]
  /** Those with `isTolerated` do not affect the clients of the other members. */
  readonly violations: readonly Violation[]
  readonly alarms: readonly Alarm[]
  /** Whether the cluster can commit writes. It is true unless too few voters take part. */
  readonly hasQuorum: boolean
  /** How many more voters may fail. It is undefined if the voters or their states are not known. */
  readonly toleratedFailureCount: number | undefined
  /** What the reports did not allow to be checked, or to be compared between the members. */
  readonly uncompared: readonly ('reads' | 'member lists')[]
}

/** An election begins within two election timeouts, which are 1 s by default. */
const electionMs = 3000

/** This causes one more query. Two logins without a leader take as long as an election. */
const oneQueryMs = 1

/** A member that has started publishes its name through the log, which takes one commit. */
const publishMs = 500

/** A voter is a few entries behind under any load, which is no reason to query it again. */
const voterLagMax = 1000

type Reporter = MemberView & { readonly result: StatusResult }

const hasStatus = <View extends MemberView>(view: View): view is View & Reporter =>
  view.result !== undefined

export function assessCluster(reports: ClusterReports): ClusterHealth {
  if (hasPlaceholders(reports.members)) return assessPlaceholders(reports)
  if (isUnlisted(reports.members)) return assessUnlisted(reports)
  const allViews = withRouteProblems(reports)
  const reference = findReference({ ...reports, members: allViews })
  // A member that has just been removed may be gone while a slower member still lists it.
  const views = allViews.filter((view) => hasStatus(view) || reference.isListed(view))
  const faults = new Map(views.map((view) => [view, findFault(view, reference, reports)]))
  const sound = views.filter(hasStatus).filter((view) => faults.get(view) === undefined)
  const divergence = findDivergence(sound, reports)
  const members = views.map((view): AssessedMember => {
    const isDivergent = divergence?.memberIds.includes(view.member.ID)
    const dataState = isDivergent ? 'inconsistent' : 'healthy'
    const state = faults.get(view)?.state ?? dataState
    return { ...view, state, isLeader: view.member.ID === reference.leaderId }
  })
  const voters = members.filter((view) => isVoter(view) && reference.isListed(view))
  const outage = findOutage(voters, reference, reports) ?? findStandstill(voters)
  const spareCount = countIn(voters, ['healthy']) - quorumSize(voters.length)
  const hasQuorum =
    outage === undefined &&
    voters.length - countIn(voters, ['dataDirLost', 'diskFull']) >= quorumSize(voters.length)
  // An outage explains why members are in `outageStates`, and no fault is tolerated in it.
  const memberViolations = [...faults.values()].flatMap((fault) => {
    if (fault?.violation === undefined) return []
    const { state, violation } = fault
    if (outage !== undefined && outageStates.includes(state)) return []
    // If members that cannot write have cost the quorum, that is why the others have no leader.
    if (!hasQuorum && state === 'noLeader') return []
    const isTolerated = hasQuorum && tolerableStates.includes(state)
    return isTolerated ? { ...violation, isTolerated } : violation
  })
  // A member without a leader may not have learned that an alarm was disarmed.
  const alarms = collectAlarms(sound.length > 0 ? sound : reference.reporters, reports)
  const violations = [
    outage,
    ...memberViolations,
    divergence,
    ...alarmViolations(alarms),
    findFullDatabases(members, alarms, reports),
  ].filter((violation) => violation !== undefined)
  const isComplete = countIn(members, ['unknown']) === 0
  return {
    reports,
    verdict: verdictOf(violations, { isComplete }),
    members,
    violations,
    alarms,
    hasQuorum,
    toleratedFailureCount: isComplete ? Math.max(0, spareCount) : undefined,
    uncompared: findUncompared({ members, voters }),
  }
}

function verdictOf(
  violations: readonly Violation[],
  { isComplete }: { isComplete: boolean },
): ClusterHealth['verdict'] {
  if (violations.length > 0) return 'unhealthy'
  return isComplete ? 'healthy' : 'unknown'
}

function findUncompared({
  members,
  voters,
}: Record<'members' | 'voters', readonly AssessedMember[]>): ClusterHealth['uncompared'] {
  const uncompared: ClusterHealth['uncompared'][number][] = []
  const healthy = voters.filter(({ state }) => state === 'healthy')
  if (healthy.some(({ result }) => result?.isServing !== true)) uncompared.push('reads')
  if (members.length <= 1) return uncompared
  // etcd rejects the request for the member list on a learner.
  const lacksList = voters.filter(hasStatus).some((view) => listOf(view).length === 0)
  if (lacksList) uncompared.push('member lists')
  return uncompared
}

/** A member in one of these states fails its clients, who then turn to another member. */
const tolerableStates: readonly MemberState[] = [
  'down',
  'noLeader',
  'stalled',
  'notServing',
  'dataDirLost',
  'diskFull',
]

const outageStates: readonly MemberState[] = ['down', 'noLeader', 'notServing']

const countIn = (members: readonly AssessedMember[], states: readonly MemberState[]): number =>
  members.filter(({ state }) => states.includes(state)).length

/** What most members report, with which each member is compared. */
interface Reference {
  readonly clusterId: string | undefined
  /** The members that have returned a status with that cluster ID. */
  readonly reporters: readonly Reporter[]
  readonly membership: string
  isListed(view: MemberView): boolean
  /** Whether a voter names a leader, which may have failed since. */
  readonly isLeaderNamed: boolean
  /** The ID of the leader, if it is known to be alive. */
  readonly leaderId: string | undefined
}

function findReference({ members, isSettled }: ClusterReports): Reference {
  // A member that has left lists only itself, so the longer list decides a tie.
  const all = members.filter(hasStatus).sort((a, b) => listOf(b).length - listOf(a).length)
  const reporters = largestGroup(all, clusterIdOf)
  const [lister] = largestGroup(
    reporters.filter((view) => listOf(view).length > 0),
    membershipOf,
  )
  const membership = lister === undefined ? '' : membershipOf(lister)
  // A learner never starts an election, so it names its last leader forever.
  const [follower] = largestGroup(
    reporters
      .filter((view) => isVoter(view) && view.result.status.leader !== '0')
      .filter((view) => !contradictsList(view, membership)),
    ({ result }) => result.status.leader,
  )
  const namedId = follower?.result.status.leader
  const named = members.find(({ member }) => member.ID === namedId)
  // Members name a dead leader until the next election, which is over if they are settled.
  const isAlive = named?.result
    ? named.result.status.leader === namedId
    : isSettled || (named !== undefined && mayBeRunning(named))
  const list = lister && listOf(lister)
  return {
    clusterId: reporters[0] && clusterIdOf(reporters[0]),
    reporters,
    membership,
    isListed: ({ member }) => list?.some(({ ID }) => ID === member.ID) ?? true,
    isLeaderNamed: namedId !== undefined,
    leaderId: isAlive ? namedId : undefined,
  }
}

/**
 * Returns whether a member that has returned no status may run nevertheless. A `permanentProblem`,
 * such as a rejected certificate, means only that this client cannot connect to it.
 */
const mayBeRunning = ({ isResponding, hasNoRoute, permanentProblem }: MemberView): boolean =>
  isResponding || hasNoRoute === true || permanentProblem !== undefined

/** Returns the largest group of items with one key, and the first of those that are as large. */
function largestGroup<T>(items: readonly T[], keyOf: (item: T) => unknown): T[] {
  const groups = items.map((item) => items.filter((other) => keyOf(other) === keyOf(item)))
  return groups.sort((a, b) => b.length - a.length)[0] ?? []
}

const clusterIdOf = ({ result }: Reporter): string | undefined => result.status.header?.cluster_id

/** The list is empty if it is not known. A proxy in front of the member lists only itself. */
const listOf = ({ listedMembers = [] }: MemberView): readonly Member[] =>
  listedMembers.filter((member) => !hasNoId(member))

/** Names and client URLs are left out, because each member publishes them when it starts. */
const membershipOf = (view: MemberView): string =>
  listOf(view)
    .map(({ ID, isLearner, peerURLs }) => `${ID} ${isLearner} ${peerURLs.toSorted()}`)
    .sort()
    .join('\n')

/** Returns whether the member's list is known, and differs from `membership`. */
const contradictsList = (view: MemberView, membership: string): boolean =>
  listOf(view).length > 0 && membershipOf(view) !== membership

/** Marks the silent members as having no route, if the cluster shows that some of them run. */
function withRouteProblems(reports: ClusterReports): readonly MemberView[] {
  const { members: views, isSettled } = reports
  const { reporters, leaderId, membership, isListed } = findReference(reports)
  const reads = reporters
    .filter((view) => isVoter(view) && !contradictsList(view, membership))
    .map(({ result }) => result.isServing)
  // A linearizable read needs a quorum, and a leader without one steps down.
  const hasLastingLeader = isSettled && leaderId !== undefined
  const showsQuorum = reads.includes(true) || (hasLastingLeader && !reads.includes(false))
  const voters = views.filter((view) => isVoter(view) && isListed(view))
  const respondingCount = voters.filter(({ isResponding }) => isResponding).length
  if (!showsQuorum || respondingCount >= quorumSize(voters.length)) return views
  return views.map((view) => {
    if (view.isResponding || view.member.clientURLs.length === 0) return view
    const { permanentProblem: cause } = view
    // The member has completed a TCP connection, so another route would not help.
    if (cause && diagnosisTable[cause.symptom].step === 'tls') return { ...view, hasNoRoute: true }
    const problem = `not reachable from here (${view.problem}); ${routeAdvice}`
    return { ...view, hasNoRoute: true, problem, permanentProblem: undefined }
  })
}

/**
 * Returns whether the cluster has responded, but at no member's own URL. Silence at such a URL then
 * does not show that a member needs a restart.
 */
const isIndirect = (views: readonly MemberView[]): boolean =>
  views.every(({ member, result, isResponding, hasNoRoute, listedBy }) => {
    if (listedBy === undefined) return false
    if (result === undefined && isResponding && !hasNoRoute) return false
    return !member.clientURLs.some((url) => isSameAddress(url, result?.endpoint ?? listedBy))
  })

interface Fault {
  readonly state: MemberState
  readonly violation?: Violation
}

/** Returns the first invariant that a member violates, which usually explains the later ones. */
function findFault(
  view: MemberView,
  reference: Reference,
  { members, earlierMembers }: ClusterReports,
): Fault | undefined {
  const { ID, clientURLs } = view.member
  const facts = { member: memberLabel(view), id: hexId(ID) }
  const fault = (state: MemberState, symptom: Symptom, more: Partial<Violation> = {}): Fault => ({
    state,
    violation: { symptom, facts, memberIds: [ID], ...more },
  })
  const transient = { confirmMs: electionMs }
  if (!hasStatus(view)) {
    if (view.lacksLeader) return fault('noLeader', 'memberCutOff', transient)
    if (view.hasNoRoute && view.permanentProblem)
      return fault('unknown', 'memberDown', { ...view.permanentProblem, isTolerated: true })
    if (view.isResponding || view.hasNoRoute) return { state: 'unknown' }
    const { urlOwner } = view
    if (urlOwner && reference.clusterId && urlOwner.clusterId !== reference.clusterId)
      return fault('separate', 'otherClusterAtUrl', { facts: { ...facts, url: urlOwner.url } })
    if (clientURLs.length === 0) return fault('down', 'memberNotStarted', { confirmMs: publishMs })
    if (view.permanentProblem === undefined && isIndirect(members))
      return fault('down', 'memberDownFromHere', { facts: { ...facts, routeAdvice } })
    return fault('down', 'memberDown', view.permanentProblem)
  }
  const { status } = view.result
  if (clusterIdOf(view) !== reference.clusterId) return fault('separate', 'separateCluster')
  if (hasCopies(view)) {
    const endpoints = [...new Set(view.successiveViews?.map((it) => it.endpoint))].join(', ')
    // The member may have been restarted with other flags or data between two responses.
    const more = { facts: { ...facts, endpoints }, confirmMs: publishMs }
    return fault('inconsistent', 'memberCopies', more)
  }
  const shortage = shortageOf(status)
  if (shortage !== undefined) return fault(shortage, shortage)
  const hasOtherList = contradictsList(view, reference.membership)
  // --force-new-cluster keeps the cluster ID.
  if (hasOtherList && status.leader === ID && listOf(view).length === 1)
    return fault('separate', 'separateCluster', transient)
  if (status.leader !== reference.leaderId) return fault('noLeader', 'memberCutOff', transient)
  if (hasOtherList) return fault('inconsistent', 'membershipDiffers', transient)
  const isBehind = lagOf(status, reference) > (isVoter(view) ? voterLagMax : 0)
  const earlier = earlierMembers?.find(({ member }) => member.ID === ID)?.result?.status
  const hasAdvanced = earlier !== undefined && earlier.raftAppliedIndex !== status.raftAppliedIndex
  if (isBehind && !hasAdvanced) return fault('stalled', 'memberStalled', transient)
  return view.result.isServing === false ? fault('notServing', 'memberNotServing') : undefined
}

/**
 * Returns whether the responses with the member's ID cannot all come from one server. A server
 * publishes one name and one set of client URLs, and its applied index and revision never decrease.
 */
function hasCopies({ member, successiveViews = [] }: MemberView): boolean {
  const published = successiveViews
    .flatMap(({ members }) => members)
    .filter(({ ID, clientURLs }) => ID === member.ID && clientURLs.length > 0)
    .map(({ name, clientURLs }) => `${name} ${clientURLs}`)
  const statuses = successiveViews.flatMap(({ result }) => result?.status ?? [])
  const decreases = (counterOf: (status: StatusResponse) => string): boolean => {
    const counters = statuses.map((status) => BigInt(counterOf(status)))
    return counters.some((counter, index) => counter < (counters[index - 1] ?? 0))
  }
  return (
    new Set(published).size > 1 ||
    decreases(({ raftAppliedIndex }) => raftAppliedIndex) ||
    decreases(({ header }) => header?.revision ?? '0')
  )
}

function lagOf({ raftAppliedIndex }: StatusResponse, { reporters, leaderId }: Reference): number {
  const leader = reporters.find(({ member }) => member.ID === leaderId)
  return Number(leader?.result.status.raftAppliedIndex ?? 0) - Number(raftAppliedIndex)
}

/** Returns why the cluster cannot commit writes, unless disks are the only reason. */
function findOutage(
  voters: readonly AssessedMember[],
  { leaderId, isLeaderNamed }: Reference,
  { members, isSettled }: ClusterReports,
): Violation | undefined {
  const needed = quorumSize(voters.length)
  const absent = voters.filter(({ state }) => state === 'down' || state === 'separate')
  const presentCount = voters.length - absent.length
  // A leader without a quorum steps down. If it has not, only this client cannot reach the others.
  if (isSettled && leaderId !== undefined) return undefined
  const facts = { count: String(presentCount), total: String(voters.length) }
  if (members.every(({ isResponding, urlOwner }) => !isResponding && urlOwner === undefined))
    return { symptom: 'noMemberResponds', facts, memberIds: [] }
  if (presentCount < needed) {
    // A proxy that chooses a member for each call may have skipped a running one by chance.
    const mayRun = isLeaderNamed || voters.some(({ hasNoRoute }) => hasNoRoute)
    return {
      symptom: isIndirect(members) ? 'noMajorityFromHere' : 'noMajority',
      facts: { ...facts, members: absent.map(memberLabel).join(', '), routeAdvice },
      memberIds: [],
      ...(mayRun && { confirmMs: electionMs }),
    }
  }
  const isLeaderless = presentCount - countIn(voters, ['noLeader']) < needed
  if (!isLeaderless) return undefined
  const peers = voters.flatMap(({ member }) => member.peerURLs).join(', ')
  return { symptom: 'noLeader', facts: { ...facts, peers }, memberIds: [], confirmMs: electionMs }
}

/** One read that is served shows that the leader has a quorum, whatever the other members do. */
function findStandstill(voters: readonly AssessedMember[]): Violation | undefined {
  const failing = voters.filter(({ state }) => state === 'notServing')
  const mayServe =
    voters.some(({ result }) => result?.isServing) || countIn(voters, ['healthy', 'unknown']) > 0
  if (failing.length === 0 || mayServe) return undefined
  const facts = { members: failing.map(memberLabel).join(', ') }
  return { symptom: 'notServing', facts, memberIds: [] }
}

/** Returns the members whose data contradicts that of the others. */
function findDivergence(
  views: readonly Reporter[],
  { hashes }: ClusterReports,
): Violation | undefined {
  const violation = (symptom: Symptom, outliers: readonly Reporter[]): Violation => ({
    symptom,
    facts: { members: outliers.map(memberLabel).join(', ') },
    memberIds: outliers.map(({ member }) => member.ID),
  })
  const byRevision = findOutliers(views, (a, b) => lacksRevisions(a, b) || lacksRevisions(b, a))
  // etcd does not read the revision and the applied index atomically.
  if (byRevision.length > 0)
    return { ...violation('revisionsDiffer', byRevision), confirmMs: electionMs }
  const byHash = findOutliers(
    views.filter(({ member }) => hashes?.has(member.ID)),
    (a, b) => hashes?.get(a.member.ID) !== hashes?.get(b.member.ID),
  )
  return byHash.length > 0 ? violation('hashesDiffer', byHash) : undefined
}

/**
 * Returns whether `view` is further behind `other` in revisions than in log entries. An entry
 * creates at most one revision, so the comparison is valid at different indexes too.
 */
function lacksRevisions({ result: { status } }: Reporter, { result: other }: Reporter): boolean {
  // Before etcd 3.4, a status has no applied index.
  if (status.raftAppliedIndex === '0' || other.status.raftAppliedIndex === '0') return false
  const entryCount = Number(other.status.raftAppliedIndex) - Number(status.raftAppliedIndex)
  const revisionCount = Number(other.status.header?.revision) - Number(status.header?.revision)
  return revisionCount > Math.max(0, entryCount)
}

/** Returns the items that conflict with the most others. Without a majority, that is all. */
function findOutliers<T>(items: readonly T[], conflicts: (a: T, b: T) => boolean): T[] {
  const counts = items.map((item) => items.filter((other) => conflicts(item, other)).length)
  return items.filter((_, index) => counts[index] === Math.max(1, ...counts))
}

function collectAlarms(views: readonly Reporter[], { listedAlarms = [] }: ClusterReports): Alarm[] {
  const alarms = [...views.flatMap(({ result }) => alarmsIn(result.status)), ...listedAlarms]
  return [...new Map(alarms.map((alarm) => [`${alarm.memberId} ${alarm.type}`, alarm])).values()]
}

const alarmViolations = (alarms: readonly Alarm[]): Violation[] =>
  [...new Set(alarms.map(({ type }) => (type === 'NOSPACE' ? 'noSpace' : 'corrupt')))].map(
    (symptom) => ({ symptom, facts: {}, memberIds: [] }),
  )

/**
 * etcd raises NOSPACE only when a write arrives. As with the alarm, the members keep their state,
 * because they can be defragmented.
 */
function findFullDatabases(
  members: readonly MemberView[],
  alarms: readonly Alarm[],
  { quotas = new Map() }: ClusterReports,
): Violation | undefined {
  const full = members
    .filter(hasStatus)
    .filter(({ result }) => hasReachedQuota(spaceOf(result.status, quotas)))
  if (full.length === 0 || alarms.some(({ type }) => type === 'NOSPACE')) return undefined
  const facts = { members: full.map(memberLabel).join(', ') }
  return { symptom: 'quotaReached', facts, memberIds: [] }
}

/** Assesses endpoints that list their members only after a login, for which they lack a leader. */
function assessPlaceholders(reports: ClusterReports): ClusterHealth {
  const members = reports.members.map((view): AssessedMember => {
    return { ...view, state: view.lacksLeader ? 'noLeader' : 'down', isLeader: false }
  })
  const where = members.find((view) => view.lacksLeader)?.member.name
  const outage: Violation =
    where === undefined
      ? { symptom: 'noMemberResponds', facts: {}, memberIds: [] }
      : { symptom: 'loginWithoutLeader', facts: { where }, memberIds: [], confirmMs: oneQueryMs }
  return {
    reports,
    verdict: 'unhealthy',
    members,
    violations: [outage],
    alarms: [],
    hasQuorum: false,
    toleratedFailureCount: undefined,
    uncompared: [],
  }
}

/**
 * Assesses a server that does not list its members: an etcd proxy, or kine (the etcd substitute of
 * k3s). One read that is served shows that the cluster behind a proxy has a quorum.
 */
function assessUnlisted(reports: ClusterReports): ClusterHealth {
  const members = reports.members.map((view): AssessedMember => {
    const isLeader = isKineHeader(view.result?.status.header)
    return { ...view, state: unlistedStateOf(view), isLeader }
  })
  const alarms = collectAlarms(members.filter(hasStatus), reports)
  // Only the endpoint that returned this list is known to be a proxy.
  const facts = { where: members[0]?.listedBy ?? 'the endpoint' }
  const isServed = members.length === 0 || countIn(members, ['healthy']) > 0
  const violations = [
    isServed ? undefined : { symptom: 'noClusterBehind' as const, facts, memberIds: [] },
    ...alarmViolations(alarms),
    findFullDatabases(members, alarms, reports),
  ].filter((violation) => violation !== undefined)
  const isComplete = members.length > 0 && countIn(members, ['healthy']) === members.length
  return {
    reports,
    verdict: verdictOf(violations, { isComplete }),
    members,
    violations,
    alarms,
    hasQuorum: true,
    toleratedFailureCount: undefined,
    uncompared: [],
  }
}

function unlistedStateOf({ result }: MemberView): MemberState {
  if (result === undefined) return 'down'
  const { status, isServing } = result
  const shortage = shortageOf(status)
  if (shortage !== undefined) return shortage
  // Kine is not a Raft member and never has a leader.
  if (status.leader === '0' && !isKineHeader(status.header)) return 'noLeader'
  return isServing === false ? 'notServing' : 'healthy'
}

/** These problems leave requests without a response. */
const blockingSymptoms: readonly Symptom[] = [
  ...(['noMajority', 'noMajorityFromHere', 'noMemberResponds'] as const),
  ...(['noLeader', 'notServing', 'noClusterBehind'] as const),
  ...(['memberCutOff', 'memberStalled', 'memberNotServing', 'dataDirLost', 'diskFull'] as const),
]

/**
 * Returns the violations that can make a request to `endpoints` time out. The fault of a member is
 * among them if an endpoint leads to it, even if the rest of the cluster tolerates it.
 */
export function explainTimeout(
  { violations, members }: ClusterHealth,
  endpoints: readonly EndpointView[],
): readonly Violation[] {
  // If the status needs a login, a member without a leader cannot report its ID.
  const idsAt = ({ endpoint }: EndpointView): string[] =>
    members
      .filter(({ member }) => member.clientURLs.some((url) => isSameAddress(url, endpoint)))
      .map(({ member }) => member.ID)
  const reachedIds = endpoints.flatMap((view) =>
    lacksLeader(view) ? idsAt(view) : (view.result?.status.header?.member_id ?? []),
  )
  return violations
    .filter(({ symptom }) => blockingSymptoms.includes(symptom))
    .filter((it) => !it.isTolerated || it.memberIds.some((id) => reachedIds.includes(id)))
}

/**
 * Reports members of a new cluster that have not yet reached their peers. They are recognized by
 * having no leader and a term below 2, the term of the first election. The member list cannot be
 * used, because such a member returns an empty one.
 */
export const diagnoseUnformedCluster = (views: readonly EndpointView[]): readonly Observation[] =>
  views.flatMap(({ endpoint: where, result }) => {
    const { leader, raftTerm, header } = result?.status ?? {}
    const isNew = leader === '0' && Number(raftTerm) < 2 && !isKineHeader(header)
    return isNew ? [{ symptom: 'neverMet', facts: { where } }] : []
  })
