// majority.ts: what the answers of the members say about their cluster: who is healthy, which
// alarms there are, whether it can decide, and how many more failures it stands. Pure.
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type EndpointView, hasNoId, type MemberView } from './cluster-view.js'
import type { Observation } from './diagnosis.js'

/** So many votes make a decision. */
export const quorumSize = (voterCount: number): number => Math.floor(voterCount / 2) + 1

export const isVoter = ({ member }: Pick<MemberView, 'member'>): boolean => !member.isLearner

export const isHealthy = (view: MemberView): boolean =>
  view.result !== undefined && reportedProblem(view) === undefined

const [diskFull, memoryFull] = (['diskFull', 'memoryFull'] as const).map(
  (code) => new EtcdError(code).message,
)

/** What a member that answers says is wrong with it. */
export function reportedProblem({
  result,
}: MemberView): 'diskFull' | 'memoryFull' | 'noLeader' | undefined {
  if (result === undefined) return undefined
  const { errors, leader, header } = result.status
  if (errors.includes(diskFull ?? '')) return 'diskFull'
  if (errors.includes(memoryFull ?? '')) return 'memoryFull'
  // Kine is no member of raft, and has none.
  const isMember = header?.member_id !== '0'
  return leader === '0' && isMember ? 'noLeader' : undefined
}

/** Whoever has no ID is named by whoever has no leader. */
export const isLeader = (view: MemberView): boolean =>
  view.result?.status.leader === view.member.ID && reportedProblem(view) !== 'noLeader'

/** As members write an alarm into the errors of their status. */
const alarmPattern = /^memberID:(\d+)\s+alarm:(\w+)/

/** Every member knows the alarms of all of them. */
export function alarmsOf({ ID }: Member, views: readonly MemberView[]): readonly string[] {
  const errors = views.flatMap(({ result }) => result?.status.errors ?? [])
  const alarms = errors.flatMap((error) => {
    const [, id, alarm = ''] = alarmPattern.exec(error) ?? []
    return id === ID ? [alarm] : []
  })
  return [...new Set(alarms)].sort()
}

export interface HealthSummary {
  /** `3 of 3 members healthy, tolerates 1 failure` */
  text: string
  /** Every member is healthy, and there is no alarm. */
  isHealthy: boolean
}

export function assessHealth(views: readonly MemberView[]): HealthSummary {
  const healthy = views.filter(isHealthy)
  const voters = views.filter(isVoter)
  const spareVoters = voters.filter(isHealthy).length - quorumSize(voters.length)
  const alarms = [...new Set(views.flatMap(({ member }) => alarmsOf(member, views)))]
  const count = `${healthy.length} of ${views.length} members healthy`
  const alarmSuffix = alarms.length === 0 ? '' : `; alarm: ${alarms.join(', ')}`
  const text = listsRealMembers(views)
    ? `${count}, ${describeTolerance(spareVoters)}`
    : count.replace('members', unlistedMembersLabel)
  return {
    text: `${text}${alarmSuffix}`,
    isHealthy: healthy.length === views.length && alarms.length === 0,
  }
}

/** By a proxy of etcd, or by kine, it is not. */
const listsRealMembers = (views: readonly MemberView[]): boolean =>
  views.length === 0 || !views.every(({ member }) => hasNoId(member))

const unlistedMembersLabel = 'endpoints (which do not tell of members)'

/** What the cluster stands, with so many healthy voters more than a majority. */
export function describeTolerance(spareVoters: number): string {
  if (spareVoters < 0) return 'no majority: the cluster takes no writes'
  if (spareVoters === 0) return 'tolerates no failure'
  return spareVoters === 1 ? 'tolerates 1 failure' : `tolerates ${spareVoters} failures`
}

/** Its name, or the URL at which others reach it while it has none. */
const labelOf = ({ member: { name, peerURLs } }: MemberView): string => name || peerURLs.join(', ')

interface QuorumState {
  readonly voterCount: number
  readonly respondingCount: number
  /** How many more may fail before the cluster stops. */
  readonly toleratedCount: number
  /** The name of the member that leads. */
  readonly leader: string | undefined
  readonly observations: readonly Observation[]
}

/** A member that is alone cannot do without its own. */
const diagnoseFullDisks = (voters: readonly MemberView[]): readonly Observation[] =>
  voters
    .filter((view) => reportedProblem(view) === 'diskFull')
    .map((view) => ({
      symptom: 'diskFull',
      facts: { member: labelOf(view) },
      ...(voters.length > 2 && { isTolerated: true }),
    }))

/** Part of its quota up to which a database has room. */
const nearlyFullFraction = 0.95

/** Why there is the alarm NOSPACE: what helps differs. */
export function diagnoseNoSpaceAlarm(views: readonly MemberView[]): Observation {
  const full = views.find((view) => reportedProblem(view) === 'memoryFull')
  if (full !== undefined) return { symptom: 'memoryFull', facts: { member: labelOf(full) } }
  // Servers tell their quota from 3.6 on.
  const hasFreeSpace = views.every(({ result }) => {
    const { dbSize = '0', dbSizeQuota = '0' } = result?.status ?? {}
    return Number(dbSize) < nearlyFullFraction * Number(dbSizeQuota)
  })
  return { symptom: hasFreeSpace && views.length > 0 ? 'alarmLeft' : 'noSpace', facts: {} }
}

/** Whether the members can decide, and have somebody to lead them. */
export function assessQuorum(views: readonly MemberView[]): QuorumState {
  if (!listsRealMembers(views)) return quorumBehindProxy(views)
  const voters = views.filter(isVoter)
  const unresponsive = voters.filter(({ isResponding }) => !isResponding)
  const respondingCount = voters.length - unresponsive.length
  const spareVoters = respondingCount - quorumSize(voters.length)
  const leaderIds = new Set(views.map(({ result }) => result?.status.leader))
  // One that has died is still named for a moment; one that is only closed to us leads.
  const leader = views.find(
    ({ isResponding, reason, member }) =>
      leaderIds.has(member.ID) && (isResponding || reason !== undefined),
  )
  const facts = { count: String(respondingCount), total: String(voters.length) }
  const observations: Observation[] = []
  if (voters.length > 0 && spareVoters < 0) {
    observations.push({
      symptom: 'noMajority',
      facts: { ...facts, members: unresponsive.map(labelOf).join(', ') },
    })
  } else {
    if (leader === undefined && voters.length > 0) {
      const peers = views.flatMap(({ member }) => member.peerURLs).join(', ')
      observations.push({ symptom: 'noLeader', facts: { ...facts, peers } })
    }
    for (const voter of unresponsive) {
      const { reason = { symptom: 'memberDown', facts: { member: labelOf(voter) } } } = voter
      observations.push({ ...reason, isTolerated: true })
    }
  }
  observations.push(...diagnoseFullDisks(voters))
  return {
    voterCount: voters.length,
    respondingCount,
    toleratedCount: Math.max(0, spareVoters),
    observations,
    leader: leader && labelOf(leader),
  }
}

/** A member of a new cluster lists nobody before it has a leader, the first one in term 2. */
export const diagnoseUnformedCluster = (views: readonly EndpointView[]): readonly Observation[] =>
  views.flatMap(({ endpoint: where, result }) => {
    const { leader, raftTerm, header } = result?.status ?? {}
    const isNew = leader === '0' && Number(raftTerm) < 2 && header?.member_id !== '0'
    return isNew ? [{ symptom: 'neverMet', facts: { where } }] : []
  })

/** Of members that are not told of, one answer tells that they agree. */
const quorumBehindProxy = (views: readonly MemberView[]): QuorumState => ({
  voterCount: 0,
  respondingCount: 0,
  toleratedCount: 0,
  leader: undefined,
  observations: views.some(isHealthy) ? [] : [{ symptom: 'noClusterBehind', facts: {} }],
})
