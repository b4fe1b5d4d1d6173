// This module determines the membership when the database disagrees with the Raft log. A restore by
// etcd 3.4 leaves the members of the old cluster in the database, because 3.4 never reads members
// from the database. It reads them from the newest .snap file (a Raft snapshot) and the log after
// it.
//
// Raft also gets its configuration from the .snap file and the log, in this server as in every etcd
// up to 3.6. These two sources therefore decide who the members are, and the database only adds
// details. They also supply the cluster version, which a 3.4 database lacks.
import { ConfChange, type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { MemberRecord } from '../../storage/schema.js'
import type { SnapFile, SnapMember } from '../../storage/snap-file.js'
import {
  clusterVersionPath,
  decodeEmbeddedV2Request,
  decodeV2Request,
} from '../../storage/v2-request.js'
import { Membership } from './membership.js'

const emptyBuffer = Buffer.alloc(0)

/**
 * Corrects `membership` from the .snap file and the log. `applied` holds the entries after the
 * .snap file that the database already reflects.
 */
export function reconcileMembers(
  membership: Membership,
  snap: SnapFile | undefined,
  applied: readonly Entry[],
): void {
  membership.agreedVersion ??= findClusterVersion(snap, applied)
  // Without a .snap file, the log contains every member and no restore has taken place.
  if (snap === undefined || snap.confState.voters.length === 0) return
  const members = snapshotMembers(membership, snap)
  const reconciled = new Membership(membership.clusterId, membership)
  reconciled.restore(members, [])
  for (const { Type, Data } of applied) {
    if (Type === EntryType.EntryConfChange)
      replayConfChange(reconciled, ConfChange.decode(Data ?? emptyBuffer))
  }
  const list = reconciled.list().map((member) => membership.member(member.id) ?? member)
  const ids = new Set(list.map(({ id }) => id))
  const removed = membership.removedIds().filter((id) => !ids.has(id))
  membership.restore(list, removed)
}

/**
 * Returns the membership at the index of the .snap file, from which Raft replays entries. Replayed
 * changes are checked against this membership, so that one that was rejected originally is rejected
 * again before it reaches Raft.
 */
export function membershipAtSnapshot(snap: SnapFile | undefined, current: Membership): Membership {
  const snapshotMembership = new Membership(current.clusterId, current)
  if (snap !== undefined)
    snapshotMembership.restore(snapshotMembers(snapshotMembership, snap), snap.tree.removedIds)
  return snapshotMembership
}

function findClusterVersion(
  snap: SnapFile | undefined,
  applied: readonly Entry[],
): string | undefined {
  const versions = applied.map(clusterVersionIn)
  return versions.findLast((version) => version !== undefined) ?? snap?.tree.version
}

/** Returns the cluster version that an entry sets, in either format. */
function clusterVersionIn({ Type, Data }: Entry): string | undefined {
  if (Type !== EntryType.EntryNormal || Data === undefined) return undefined
  const request = decodeV2Request(Data) ?? decodeEmbeddedV2Request(Data)
  return request?.Path === clusterVersionPath ? request.Val : undefined
}

/**
 * Replays a change. One that was rejected when it was first applied is rejected again, because the
 * state is the same.
 */
function replayConfChange(reconciled: Membership, change: ConfChange): void {
  try {
    reconciled.check(change)
  } catch (error) {
    if (error instanceof EtcdError) return
    throw error
  }
  reconciled.apply(change)
}

function snapshotMembers(membership: Membership, { confState, tree }: SnapFile): MemberRecord[] {
  const { voters, learners } = confState
  const treeMembers = new Map(tree.members.map((member) => [member.id, member]))
  return [...voters, ...learners].map((id) => {
    const record = membership.member(id) ?? toMemberRecord(treeMembers.get(id))
    const placeholder = { id, name: '', peerUrls: [], clientUrls: [] }
    return { ...(record ?? placeholder), isLearner: learners.includes(id) }
  })
}

function toMemberRecord(member: SnapMember | undefined): MemberRecord | undefined {
  if (member === undefined) return undefined
  const { attributes = { name: '', clientUrls: [] }, ...rest } = member
  return { ...rest, ...attributes }
}
