// This module derives from a stopped member's files who the members are, whether this member was
// removed, and where the member list of the database disagrees with the WAL.
import type { MemberRecord } from '../../storage/schema.js'
import type { DatabaseInfo, WalInfo } from '../snapshot/checks/examine.js'
import { applyConfChanges, listConfChanges, type WalMember } from '../snapshot/wal/wal-members.js'

export interface MembershipFacts {
  /** The members after all committed changes. */
  readonly members: readonly WalMember[]
  /**
   * Whether this member was removed. A follower is often disconnected before it learns that its
   * removal is committed, so its WAL has only the proposal.
   */
  readonly removal: 'committed' | 'proposed' | undefined
  /** The removed members that the database still lists, and that etcd 3.6 brings back. */
  readonly returning: readonly MemberRecord[]
  /** The promoted members that the database still lists as learners. */
  readonly promoted: readonly MemberRecord[]
  /** The current members that the database marks as removed, and that etcd 3.6 shuts out. */
  readonly markedRemoved: readonly MemberRecord[]
  /**
   * The members that etcd 3.4 has stored ahead of its index. etcd 3.5.26 and later apply the
   * entries before their addition again, take them for leftovers, and mark them as removed.
   */
  readonly storedEarly: readonly MemberRecord[]
}

export function examineMembership(database: DatabaseInfo, wal: WalInfo): MembershipFacts {
  const { consistentIndex } = database
  const commitIndex = Math.max(wal.commitIndex, consistentIndex)
  const between = (after: number, through: number) =>
    wal.confChanges.filter(({ Index }) => Index > after && Index <= through)
  const changes = listConfChanges(wal.confChanges)
  // From 3.6 on, etcd takes the members from the database, and before that from the WAL.
  const trustsDatabase = database.storageVersion !== undefined
  const logged =
    trustsDatabase || wal.snapshotMembers === undefined
      ? undefined
      : applyConfChanges(wal.snapshotMembers, between(0, consistentIndex))
  // etcd 3.4 stores a change without its index, so the database may reflect later entries.
  const settled = database.members.filter(({ id }) =>
    changes.every((change) => change.id !== id || change.index <= consistentIndex),
  )
  const returning = settled.filter(({ id }) => logged?.has(id) === false)
  const current = database.members.filter((member) => !returning.includes(member))
  const ownRemoval = changes.find(({ id, isRemoval }) => isRemoval && id === wal.memberId)
  const removedIds = trustsDatabase ? database.removedIds : (wal.snapFile?.tree.removedIds ?? [])
  const isRemoved =
    removedIds.includes(wal.memberId) || (ownRemoval && ownRemoval.index <= commitIndex)
  const staying = current.filter(({ id }) => !changes.some((it) => it.isRemoval && it.id === id))
  const afterNextEntry =
    wal.snapshotMembers && applyConfChanges(wal.snapshotMembers, between(0, consistentIndex + 1))
  return {
    members: [...applyConfChanges(current, between(consistentIndex, commitIndex)).values()],
    removal: isRemoved ? 'committed' : ownRemoval && 'proposed',
    returning,
    promoted: settled.filter(
      ({ id, isLearner }) => isLearner && logged?.get(id)?.isLearner === false,
    ),
    markedRemoved: staying.filter(({ id }) => database.removedIds.includes(id)),
    storedEarly: trustsDatabase
      ? []
      : staying.filter(({ id }) => afterNextEntry?.has(id) === false),
  }
}
