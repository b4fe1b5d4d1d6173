// majority.ts: what the answers of the members say about their cluster: who is healthy, which
// alarms there are, whether it can decide, and how many more failures it stands. Pure.
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type EndpointView, isUnnamed, type MemberView } from './cluster-view.js'
import type { Seen } from './diagnosis.js'

/** So many votes make a decision. */
export const majorityOf = (voterCount: number): number => Math.floor(voterCount / 2) + 1

export const isVoter = ({ member }: Pick<MemberView, 'member'>): boolean => !member.isLearner

export const isHealthy = (view: MemberView): boolean =>
  view.answer !== undefined && troubleOf(view) === undefined

const [diskFull, memoryFull] = (['diskFull', 'memoryFull'] as const).map(
  (code) => new EtcdError(code).message,
)

/** What a member that answers says is wrong with it. */
export function troubleOf({
  answer,
}: MemberView): 'diskFull' | 'memoryFull' | 'noLeader' | undefined {
  if (answer === undefined) return undefined
  const { errors, leader, header } = answer.status
  if (errors.includes(diskFull ?? '')) return 'diskFull'
  if (errors.includes(memoryFull ?? '')) return 'memoryFull'
  // Kine is no member of raft, and has none.
  const isMember = header?.member_id !== '0'
  return leader === '0' && isMember ? 'noLeader' : undefined
}

/** Whoever has no ID is named by whoever has no leader. */
export const isLeader = (view: MemberView): boolean =>
  view.answer?.status.leader === view.member.ID && troubleOf(view) !== 'noLeader'

/** As members write an alarm into the errors of their status. */
const alarmPattern = /^memberID:(\d+)\s+alarm:(\w+)/

/** Every member knows the alarms of all of them. */
export function alarmsOf({ ID }: Member, views: readonly MemberView[]): readonly string[] {
  const errors = views.flatMap(({ answer }) => answer?.status.errors ?? [])
  const found = errors.flatMap((error) => {
    const [, id, alarm = ''] = alarmPattern.exec(error) ?? []
    return id === ID ? [alarm] : []
  })
  return [...new Set(found)].sort()
}

export interface Verdict {
  /** `3 of 3 members healthy, tolerates 1 failure` */
  text: string
  /** Every member is healthy, and there is no alarm. */
  isWell: boolean
}

export function verdictOf(views: readonly MemberView[]): Verdict {
  const healthy = views.filter(isHealthy)
  const voters = views.filter(isVoter)
  const spare = voters.filter(isHealthy).length - majorityOf(voters.length)
  const alarms = [...new Set(views.flatMap(({ member }) => alarmsOf(member, views)))]
  const count = `${healthy.length} of ${views.length} members healthy`
  const raised = alarms.length === 0 ? '' : `; alarm: ${alarms.join(', ')}`
  const text = isTold(views) ? `${count}, ${tolerance(spare)}` : count.replace('members', untold)
  return {
    text: `${text}${raised}`,
    isWell: healthy.length === views.length && alarms.length === 0,
  }
}

/** By a proxy of etcd, or by kine, it is not. */
const isTold = (views: readonly MemberView[]): boolean =>
  views.length === 0 || !views.every(({ member }) => isUnnamed(member))

const untold = 'endpoints (which do not tell of members)'

/** What the cluster stands, with so many healthy voters more than a majority. */
export function tolerance(spare: number): string {
  if (spare < 0) return 'no majority: the cluster takes no writes'
  if (spare === 0) return 'tolerates no failure'
  return spare === 1 ? 'tolerates 1 failure' : `tolerates ${spare} failures`
}

/** Its name, or the URL at which others reach it while it has none. */
const labelOf = ({ member: { name, peerURLs } }: MemberView): string => name || peerURLs.join(', ')

interface Agreement {
  readonly voterCount: number
  readonly answeringCount: number
  /** How many more may fail before the cluster stops. */
  readonly toleratedCount: number
  /** The name of the member that leads. */
  readonly leader: string | undefined
  readonly seen: readonly Seen[]
}

/** A member that is alone cannot do without its own. */
const fullDisks = (voters: readonly MemberView[]): readonly Seen[] =>
  voters
    .filter((view) => troubleOf(view) === 'diskFull')
    .map((view) => ({
      sign: 'diskFull',
      facts: { member: labelOf(view) },
      ...(voters.length > 2 && { isSpared: true }),
    }))

/** Part of its quota up to which a database has room. */
const roomyPart = 0.95

/** Why there is the alarm NOSPACE: what helps differs. */
export function fullness(views: readonly MemberView[]): Seen {
  const full = views.find((view) => troubleOf(view) === 'memoryFull')
  if (full !== undefined) return { sign: 'memoryFull', facts: { member: labelOf(full) } }
  // Servers tell their quota from 3.6 on.
  const isRoomy = views.every(({ answer }) => {
    const { dbSize = '0', dbSizeQuota = '0' } = answer?.status ?? {}
    return Number(dbSize) < roomyPart * Number(dbSizeQuota)
  })
  return { sign: isRoomy && views.length > 0 ? 'alarmLeft' : 'noSpace', facts: {} }
}

/** Whether the members can decide, and have somebody to lead them. */
export function agreement(views: readonly MemberView[]): Agreement {
  if (!isTold(views)) return agreementBehind(views)
  const voters = views.filter(isVoter)
  const silent = voters.filter(({ isAnswering }) => !isAnswering)
  const answeringCount = voters.length - silent.length
  const spare = answeringCount - majorityOf(voters.length)
  const leaderIds = new Set(views.map(({ answer }) => answer?.status.leader))
  // One that has died is still named for a moment; one that is only closed to us leads.
  const leader = views.find(
    ({ isAnswering, reason, member }) =>
      leaderIds.has(member.ID) && (isAnswering || reason !== undefined),
  )
  const facts = { count: String(answeringCount), total: String(voters.length) }
  const seen: Seen[] = []
  if (voters.length > 0 && spare < 0) {
    seen.push({ sign: 'noMajority', facts: { ...facts, members: silent.map(labelOf).join(', ') } })
  } else {
    if (leader === undefined && voters.length > 0) {
      const peers = views.flatMap(({ member }) => member.peerURLs).join(', ')
      seen.push({ sign: 'noLeader', facts: { ...facts, peers } })
    }
    for (const one of silent) {
      const { reason = { sign: 'memberDown', facts: { member: labelOf(one) } } } = one
      seen.push({ ...reason, isSpared: true })
    }
  }
  seen.push(...fullDisks(voters))
  return {
    ...{ voterCount: voters.length, answeringCount, toleratedCount: Math.max(0, spare), seen },
    leader: leader && labelOf(leader),
  }
}

/** A member of a new cluster lists nobody before it has a leader, the first one in term 2. */
export const waitingForOthers = (views: readonly EndpointView[]): readonly Seen[] =>
  views.flatMap(({ endpoint: where, answer }) => {
    const { leader, raftTerm, header } = answer?.status ?? {}
    const isNew = leader === '0' && Number(raftTerm) < 2 && header?.member_id !== '0'
    return isNew ? [{ sign: 'neverMet', facts: { where } }] : []
  })

/** Of members that are not told of, one answer tells that they agree. */
const agreementBehind = (views: readonly MemberView[]): Agreement => ({
  ...{ voterCount: 0, answeringCount: 0, toleratedCount: 0, leader: undefined },
  seen: views.some(isHealthy) ? [] : [{ sign: 'noClusterBehind', facts: {} }],
})
