// This module interprets the status responses of a cluster's members: which members are healthy,
// which alarms are raised, whether there is a quorum, and how many more failures the cluster
// tolerates. It does no I/O.
import { formatCount } from '../../platform/plural.js'
import type { Member, StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import { quorumSize } from '../../protocol/etcd/quorum-size.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type EndpointView, hasNoId, type MemberView } from './cluster-view.js'
import type { Observation } from './diagnosis.js'

export const isVoter = ({ member }: Pick<MemberView, 'member'>): boolean => !member.isLearner

export const isHealthy = (view: MemberView): boolean =>
  view.result !== undefined && reportedProblem(view) === undefined

const [diskFull, memoryFull] = (['diskFull', 'memoryFull'] as const).map(
  (code) => new EtcdError(code).message,
)

/** Returns the problem that a responding member reports about itself, if any. */
export function reportedProblem({
  result,
}: Pick<MemberView, 'result'>): 'diskFull' | 'memoryFull' | 'noLeader' | undefined {
  if (result === undefined) return undefined
  const { errors, leader, header } = result.status
  if (errors.includes(diskFull ?? '')) return 'diskFull'
  if (errors.includes(memoryFull ?? '')) return 'memoryFull'
  // Kine (the etcd substitute of k3s) is not a Raft member and never has a leader.
  const isMember = header?.member_id !== '0'
  return leader === '0' && isMember ? 'noLeader' : undefined
}

/**
 * Returns whether a member reports itself as the leader. A member without a leader reports the
 * leader ID 0, which must not count as a match if that member's own ID is also listed as 0.
 */
export const isLeader = (view: MemberView): boolean =>
  view.result?.status.leader === view.member.ID && reportedProblem(view) !== 'noLeader'

/** Matches an alarm in the `errors` of a status response. */
const alarmPattern = /^memberID:(\d+)\s+alarm:(\w+)/

/**
 * Returns the alarms of one member. The statuses of all members are searched, because each of them
 * reports the alarms of the whole cluster.
 */
export function alarmsOf({ ID }: Member, views: readonly MemberView[]): readonly string[] {
  const errors = views.flatMap(({ result }) => result?.status.errors ?? [])
  const alarms = errors.flatMap((error) => {
    const [, id, alarm = ''] = alarmPattern.exec(error) ?? []
    return id === ID ? [alarm] : []
  })
  return [...new Set(alarms)].sort()
}

/** Returns the cluster's alarms in a status, and `diskFull` or `memoryFull` for its member. */
export const writeBlockersOf = ({ errors }: StatusResponse): string[] =>
  errors.flatMap((error) => {
    if (error === diskFull) return 'diskFull'
    return error === memoryFull ? 'memoryFull' : (alarmPattern.exec(error)?.[2] ?? [])
  })

export interface HealthSummary {
  /** A summary such as `3 of 3 members healthy, tolerates 1 failure`. */
  text: string
  /** What is wrong, for an error message. It is empty if the cluster is healthy. */
  problem: string
  /** Whether every member is healthy and no alarm is raised. */
  isHealthy: boolean
  /** Whether enough voters are healthy for writes. It is true if the members are not known. */
  hasQuorum: boolean
}

export function assessHealth(views: readonly MemberView[]): HealthSummary {
  const healthy = views.filter(isHealthy)
  const voters = views.filter(isVoter)
  const spareVoters = voters.filter(isHealthy).length - quorumSize(voters.length)
  const alarms = [...new Set(views.flatMap(({ member }) => alarmsOf(member, views)))]
  const count = `${healthy.length} of ${views.length}`
  const alarmSuffix = alarms.length === 0 ? '' : `; alarm: ${alarms.join(', ')}`
  const text = listsRealMembers(views)
    ? `${count} members healthy, ${describeTolerance(spareVoters)}`
    : `${count} endpoints healthy (the server does not list its members)`
  const hasQuorum = spareVoters >= 0 || !listsRealMembers(views)
  const unhealthy = views.filter((view) => !isHealthy(view)).map(memberLabel)
  const problems = [
    !hasQuorum && 'the cluster has no quorum and cannot accept writes',
    alarms.length > 0 && `the cluster has an active alarm: ${alarms.join(', ')}`,
    unhealthy.length > 0 &&
      `${unhealthy.length} of ${views.length} members unhealthy: ${unhealthy.join(', ')}`,
  ]
  return {
    text: `${text}${alarmSuffix}`,
    problem: problems.filter(Boolean).join('; '),
    isHealthy: healthy.length === views.length && alarms.length === 0,
    hasQuorum,
  }
}

/**
 * Returns false if the member list comes from an etcd proxy or kine, which list only placeholder
 * members without an ID.
 */
const listsRealMembers = (views: readonly MemberView[]): boolean =>
  views.length === 0 || !views.every(({ member }) => hasNoId(member))

/**
 * Describes the fault tolerance of a cluster. `spareVoters` is the number of healthy voters minus
 * the quorum size.
 */
export function describeTolerance(spareVoters: number): string {
  if (spareVoters < 0) return 'no quorum: the cluster cannot accept writes'
  if (spareVoters === 0) return 'tolerates no failure'
  return `tolerates ${formatCount(spareVoters, 'failure')}`
}

/** Returns a member's name, or its peer URLs if it has no name yet. */
export const memberLabel = ({ member: { name, peerURLs } }: MemberView): string =>
  name || peerURLs.join(', ')

interface QuorumState {
  readonly voterCount: number
  readonly respondingCount: number
  /** The number of further members that may fail without losing the quorum. */
  readonly toleratedFailureCount: number
  /** The name of the leader. */
  readonly leaderName: string | undefined
  readonly observations: readonly Observation[]
}

/**
 * Reports voters with a full disk. The cluster tolerates that only if it has more than two voters.
 */
const diagnoseFullDisks = (voters: readonly MemberView[]): readonly Observation[] =>
  voters
    .filter((view) => reportedProblem(view) === 'diskFull')
    .map((view) => ({
      symptom: 'diskFull',
      facts: { member: memberLabel(view) },
      ...(voters.length > 2 && { isTolerated: true }),
    }))

/** Determines whether the members have a quorum and a leader. */
export function assessQuorum(views: readonly MemberView[]): QuorumState {
  if (!listsRealMembers(views)) return assessQuorumBehindProxy(views)
  const voters = views.filter(isVoter)
  const unresponsive = voters.filter(({ isResponding }) => !isResponding)
  const respondingCount = voters.length - unresponsive.length
  const spareVoters = respondingCount - quorumSize(voters.length)
  const leaderIds = new Set(views.map(({ result }) => result?.status.leader))
  // Members keep reporting a dead leader for a moment, so the leader counts only if it responds. It
  // also counts if it has a `permanentProblem`, such as a rejected certificate, which means only
  // that this client cannot connect to it.
  const leader = views.find(
    ({ isResponding, permanentProblem, member }) =>
      leaderIds.has(member.ID) && (isResponding || permanentProblem !== undefined),
  )
  const facts = { count: String(respondingCount), total: String(voters.length) }
  const observations: Observation[] = []
  if (voters.length > 0 && spareVoters < 0) {
    observations.push({
      symptom: 'noMajority',
      facts: { ...facts, members: unresponsive.map(memberLabel).join(', ') },
    })
  } else {
    if (leader === undefined && voters.length > 0) {
      const peers = views.flatMap(({ member }) => member.peerURLs).join(', ')
      observations.push({ symptom: 'noLeader', facts: { ...facts, peers } })
    }
    for (const voter of unresponsive) {
      const {
        permanentProblem = { symptom: 'memberDown', facts: { member: memberLabel(voter) } },
      } = voter
      observations.push({ ...permanentProblem, isTolerated: true })
    }
  }
  observations.push(...diagnoseFullDisks(voters))
  return {
    voterCount: voters.length,
    respondingCount,
    toleratedFailureCount: Math.max(0, spareVoters),
    observations,
    leaderName: leader && memberLabel(leader),
  }
}

/**
 * Reports members of a new cluster that have not yet reached their peers. They are recognized by
 * having no leader and a term below 2, the term of the first election. The member list cannot be
 * used, because such a member returns an empty one.
 */
export const diagnoseUnformedCluster = (views: readonly EndpointView[]): readonly Observation[] =>
  views.flatMap(({ endpoint: where, result }) => {
    const { leader, raftTerm, header } = result?.status ?? {}
    const isNew = leader === '0' && Number(raftTerm) < 2 && header?.member_id !== '0'
    return isNew ? [{ symptom: 'neverMet', facts: { where } }] : []
  })

/**
 * When the real members are not listed, one healthy response shows that the cluster has a quorum.
 */
function assessQuorumBehindProxy(views: readonly MemberView[]): QuorumState {
  // Only the endpoint that returned this list is known to be a proxy.
  const where = views[0]?.listedBy
  const facts = where === undefined ? {} : { where }
  return {
    voterCount: 0,
    respondingCount: 0,
    toleratedFailureCount: 0,
    leaderName: undefined,
    observations: views.some(isHealthy) ? [] : [{ symptom: 'noClusterBehind', facts }],
  }
}
