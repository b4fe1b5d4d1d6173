// `planRecovery` decides how a cluster recovers from the failure of a member, without I/O.
//
//     the other members have a leader      replaceMember    this member joins again, empty
//     they respond, but refuse the client  queryAgain       with the settings that they need
//     they have none, or lack its writes   collectMembers   until every member's data is compared
//                                          restoreCluster   all members, from the best source
//
// A restore always covers every member that remains, with one file, one token and one revision. A
// member that is restored alone would be a second cluster, and two plans that are mixed give
// different cluster IDs, so at most one of them reaches a quorum.
import { quorumSize } from '../../protocol/etcd/quorum-size.js'
import type { MemberRecord } from '../../storage/schema.js'
import { startRevisionAt } from '../snapshot/member/start-revision.js'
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
  /** Whether it has the newest put of the checked member, if that could be determined. */
  readonly hasLastPut?: boolean | undefined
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
  /** The learners, and the members that are lost or have never started. */
  readonly leftOut: readonly MemberRecord[]
  readonly token: string
  readonly startRevision: number
}

export type RecoveryPlan =
  | {
      readonly kind: 'replaceMember'
      readonly member: MemberRecord | undefined
      /** Whether the others are known to have the writes of this member. */
      readonly isVerified: boolean
    }
  | { readonly kind: 'queryAgain' }
  | {
      readonly kind: 'collectMembers'
      readonly others: readonly MemberSituation[]
      /** The members whose data must still be compared. */
      readonly missing: readonly MemberRecord[]
      /** The members whose start would give the others a quorum. It is empty if none would. */
      readonly toStart: readonly MemberRecord[]
      /** Whether the others have a leader, but lack writes that a source has. */
      readonly isBehind: boolean
    }
  | {
      readonly kind: 'restoreCluster'
      /** The best source comes first. The list is empty if none has any data. */
      readonly sources: readonly RankedSource[]
      readonly cluster: NewCluster
      readonly isBehind: boolean
    }

export function planRecovery(situation: RecoverySituation): RecoveryPlan {
  const { members, local, sources } = situation
  const voters = members.filter(({ record }) => !record.isLearner)
  const others = voters.filter(({ record }) => record.id !== local?.id)
  const needed = quorumSize(voters.length)
  const running = others.filter(({ state }) => state === 'serving' || state === 'running')
  const hasQuorum = running.length >= needed
  if (hasQuorum && running.every(({ state }) => state === 'running')) return { kind: 'queryAgain' }
  const isBehind = hasQuorum && lacksWrites(running, sources)
  if (hasQuorum && !isBehind) {
    const isVerified = running.some(({ hasLastPut }) => hasLastPut)
    return { kind: 'replaceMember', member: local ?? findOnlyStopped(members), isVerified }
  }

  // The members that are behind have another history, so their data cannot be compared.
  const missing = others.filter(
    (it) => it.data === 'notRead' && hasStarted(it.record) && !(isBehind && running.includes(it)),
  )
  if (missing.length === 0) {
    const highestRevision = Math.max(
      0,
      ...sources.map((it) => (it.kind === 'backup' ? it.highestRevision : it.revision)),
      ...members.map(({ revision = 0 }) => revision),
    )
    const cluster = planCluster({ ...situation, highestRevision })
    const comparable = isBehind ? doubtNewestBackup(sources) : sources
    return { kind: 'restoreCluster', sources: rankSources(comparable), cluster, isBehind }
  }
  const remaining = others.filter(({ data }) => data !== 'lost')
  const canHaveQuorum = !hasQuorum && remaining.length >= needed
  const absent = remaining.filter(({ state }) => state === 'stopped' || state === 'unknown')
  return {
    kind: 'collectMembers',
    others,
    missing: missing.map(({ record }) => record),
    toStart: canHaveQuorum ? absent.map(({ record }) => record) : [],
    isBehind,
  }
}

/** Chooses the members, the token and the first revision of the restored cluster. */
export function planCluster({
  members,
  highestRevision,
  nowMs,
}: Pick<RecoverySituation, 'members' | 'nowMs'> & { highestRevision: number }): NewCluster {
  const startRevision = startRevisionAt(nowMs, highestRevision)
  const remains = ({ record, data }: MemberSituation): boolean =>
    !record.isLearner && data !== 'lost' && hasStarted(record)
  const remaining = members.filter(remains).map(({ record }) => record)
  const isKnown =
    remaining.length > 0 && remaining.every(({ name, peerUrls }) => name && peerUrls.length > 0)
  return {
    members: isKnown ? remaining : undefined,
    leftOut: isKnown ? members.filter((it) => !remains(it)).map(({ record }) => record) : [],
    token: `restored-${startRevision}`,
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
function lacksWrites(running: readonly MemberSituation[], sources: readonly RecoverySource[]) {
  const answers = running.map(({ hasLastPut }) => hasLastPut)
  if (answers.includes(false) && !answers.includes(true)) return true
  const revision = Math.max(...running.flatMap(({ revision }) => revision ?? []))
  return sources.some((source) => verifiedRevisionOf(source) > revision)
}

/** Returns a revision that the member's cluster has certainly committed. */
function verifiedRevisionOf(source: RecoverySource): number {
  if (source.kind === 'backup') return 0
  const { revision, uncommittedCount, losses } = source
  const unknownEnd = losses.revisions.find(({ to }) => to >= revision)
  return Math.min(revision - uncommittedCount, (unknownEnd?.from ?? Number.POSITIVE_INFINITY) - 1)
}

/** A directory without a WAL does not name its member, but a member that runs is another one. */
function findOnlyStopped(members: readonly MemberSituation[]): MemberRecord | undefined {
  const absent = members.filter(({ state }) => state === 'stopped' || state === 'unknown')
  return absent.length === 1 ? absent[0]?.record : undefined
}
