// `planRecovery` decides how a cluster recovers from the failure of a member, without I/O.
//
//     the other members have a leader      replaceMember    this member joins again, empty
//     they respond, but cannot be read     queryAgain       with the settings that they need
//     they have none, or lack its writes   collectMembers   until every member's data is compared
//                                          restoreCluster   all members, from the best source
//
// A restore always covers every member that remains, with one file and one revision. A
// member that is restored alone would be a second cluster, and two plans that are mixed give
// different cluster IDs, so at most one of them reaches a quorum.
import { quorumSize } from '../../protocol/etcd/quorum-size.js'
import type { MemberRecord } from '../../storage/schema.js'
import { startRevisionAt } from '../snapshot/member/start-revision.js'
import type { FoundPuts } from './find-puts.js'
import { type RankedSource, type RecoverySource, rankSources } from './sources.js'

/** What is known about one member of the failed cluster. */
export interface MemberSituation {
  /** A name or a URL that no file has is empty. */
  readonly record: MemberRecord
  /**
   *     stopped      it is the member that is checked, or its port is closed or does not respond
   *     running      it responds, but does not tell this client whether it has a leader
   *     leaderless   it responds, and has no leader
   *     serving      it responds, and has a leader
   *     separate     a member of another cluster responds at its URL
   *     unknown      no file has its client URL
   */
  readonly state: 'stopped' | 'running' | 'leaderless' | 'serving' | 'separate' | 'unknown'
  /** The revision that it has reported. */
  readonly revision?: number | undefined
  /** Which writes of the checked member it has, if it responds. */
  readonly foundPuts?: FoundPuts | undefined
  /** Whether its files were read, or the operator has given up its machine. */
  readonly data: 'read' | 'lost' | 'notRead'
}

export interface RecoverySituation {
  /** It is empty if no file names the members. */
  readonly members: readonly MemberSituation[]
  /** The member whose directory is checked, if that is known. It may have been removed. */
  readonly local: MemberRecord | undefined
  readonly sources: readonly RecoverySource[]
  readonly nowMs: number
}

/** The settings that all members of a restored cluster share. */
export interface NewCluster {
  /** It is undefined if the files do not have the names and URLs of the members. */
  readonly members: readonly MemberRecord[] | undefined
  /** The members that are lost or have never started, and the learners if a voter remains. */
  readonly leftOut: readonly MemberRecord[]
  readonly startRevision: number
}

/** The data of a running quorum lacks writes, or lacks a key that it may have deleted. */
export type Doubt = Extract<FoundPuts, { kind: 'absentKey' }> | { readonly kind: 'missing' }

export type RecoveryPlan =
  | {
      readonly kind: 'replaceMember'
      readonly member: MemberRecord | undefined
      /** Whether the others are known to have the writes of this member. */
      readonly isVerified: boolean
    }
  | { readonly kind: 'queryAgain'; readonly problem: string }
  | {
      readonly kind: 'collectMembers'
      readonly others: readonly MemberSituation[]
      /** The members whose data must still be compared. */
      readonly missing: readonly MemberRecord[]
      /** The members whose start would give the others a quorum. It is empty if none would. */
      readonly toStart: readonly MemberRecord[]
      readonly doubt: Doubt | undefined
    }
  | {
      readonly kind: 'restoreCluster'
      /** The best source comes first. The list is empty if none has any data. */
      readonly sources: readonly RankedSource[]
      readonly cluster: NewCluster
      readonly doubt: Doubt | undefined
    }

export function planRecovery(situation: RecoverySituation): RecoveryPlan {
  const { members, local, sources } = situation
  const voters = members.filter(({ record }) => !record.isLearner)
  const others = voters.filter(({ record }) => record.id !== local?.id)
  const needed = quorumSize(voters.length)
  const running = others.filter(isRunning)
  const hasQuorum = running.length >= needed
  const found = hasQuorum ? compareWithRunning(running, sources) : undefined
  if (found?.kind === 'unreadable') return { kind: 'queryAgain', problem: found.problem }
  if (found?.kind === 'last' || found?.kind === 'plausible')
    return { kind: 'replaceMember', member: local, isVerified: found.kind === 'last' }
  const doubt = found

  // A learner may have more data than any voter that remains. The members of a quorum that is in
  // doubt may have another history, so their data cannot be compared.
  const missing = members.filter(
    (it) =>
      it.record.id !== local?.id &&
      it.data === 'notRead' &&
      hasStarted(it.record) &&
      !(hasQuorum && isRunning(it)),
  )
  if (missing.length === 0) {
    const highestRevision = Math.max(
      0,
      ...sources.map((it) => (it.kind === 'backup' ? it.highestRevision : it.revision)),
      ...members.map(({ revision = 0 }) => revision),
    )
    const cluster = planCluster({ ...situation, highestRevision })
    const comparable = hasQuorum ? doubtNewestBackup(sources) : sources
    return { kind: 'restoreCluster', sources: rankSources(comparable), cluster, doubt }
  }
  const remaining = others.filter(({ data }) => data !== 'lost')
  const canHaveQuorum = !hasQuorum && remaining.length >= needed
  const absent = remaining.filter(({ state }) => state === 'stopped' || state === 'unknown')
  return {
    kind: 'collectMembers',
    others,
    missing: missing.map(({ record }) => record),
    toStart: canHaveQuorum ? absent.map(({ record }) => record) : [],
    doubt,
  }
}

/** Chooses the members and the first revision of the restored cluster. */
export function planCluster({
  members,
  local,
  highestRevision,
  nowMs,
}: Pick<RecoverySituation, 'members' | 'local' | 'nowMs'> & {
  highestRevision: number
}): NewCluster {
  const startRevision = startRevisionAt(nowMs, highestRevision)
  const survivors = members
    .filter(({ record, data }) => data !== 'lost' && hasStarted(record))
    .map(({ record }) => record)
  // If no voter survives, the learners become voters, or else the removed member that is checked.
  const candidates = [
    survivors.filter(({ isLearner }) => !isLearner),
    survivors,
    local === undefined || members.length === 0 ? [] : [local],
  ]
  const remaining = candidates.find((list) => list.length > 0) ?? []
  const isKnown =
    remaining.length > 0 && remaining.every(({ name, peerUrls }) => name && peerUrls.length > 0)
  return {
    members: isKnown ? remaining : undefined,
    leftOut: isKnown
      ? members.map(({ record }) => record).filter((it) => !remaining.includes(it))
      : [],
    startRevision,
  }
}

/** The backup may have followed the cluster that lacks writes, unless it has that history too. */
function doubtNewestBackup(sources: readonly RecoverySource[]): readonly RecoverySource[] {
  if (sources.some((it) => it.kind === 'backup' && it.relation === 'otherHistory')) return sources
  return sources.map((it) => (it.kind === 'backup' ? { ...it, relation: 'unknown' } : it))
}

/** A member that was added has peer URLs, and gets its name when it starts. */
const hasStarted = ({ name, peerUrls }: MemberRecord): boolean =>
  name !== '' || peerUrls.length === 0

/**
 * A quorum has every committed write, unless its members have lost their data and started again as
 * a new cluster. That cluster has the old ID if it has the old token.
 */
function compareWithRunning(
  running: readonly MemberSituation[],
  sources: readonly RecoverySource[],
): FoundPuts {
  const revisions = running.flatMap(({ revision }) => revision ?? [])
  const isBehind = sources.some((source) => verifiedRevisionOf(source) > Math.max(...revisions))
  if (revisions.length > 0 && isBehind) return { kind: 'missing' }
  const results = running.flatMap(({ foundPuts }) => foundPuts ?? [])
  if (sources.some((it) => it.kind === 'backup' && it.hasDiverged))
    results.push({ kind: 'missing' })
  const [strongest] = evidenceOrder.flatMap((kind) => results.filter((it) => it.kind === kind))
  return strongest ?? { kind: 'plausible' }
}

const evidenceOrder = ['last', 'missing', 'absentKey', 'plausible', 'unreadable'] as const

export const isRunning = ({ state }: Pick<MemberSituation, 'state'>): boolean =>
  state === 'serving' || state === 'running'

/** Returns a revision that the member's cluster has certainly committed. */
function verifiedRevisionOf(source: RecoverySource): number {
  if (source.kind === 'backup') return 0
  const { revision, uncommittedCount, losses } = source
  const unknownEnd = losses.revisions.find(({ to }) => to >= revision)
  return Math.min(revision - uncommittedCount, (unknownEnd?.from ?? Number.POSITIVE_INFINITY) - 1)
}
