// agreed-members.ts: who the members are by the log of one of them. etcd up to 3.5 goes by the
// newest .snap file and what the log changed since; from 3.6 on it goes by the `members` of the
// database. Where a bug made the two differ, members change by themselves with an upgrade.

import type { Files } from '../../platform/files.js'
import { ConfChange, ConfChangeType, type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { CorruptionError } from '../../storage/errors.js'
import { decodeMember, type MemberRecord } from '../../storage/schema.js'
import { decodeSnapFile, snapFileName } from '../../storage/snap-file.js'
import type { SnapshotPosition } from '../../storage/wal/record.js'

export type WalMember = Pick<MemberRecord, 'id' | 'peerUrls' | 'isLearner'>

/**
 * The members at a snapshot that the log has a record of. Undefined: its .snap file is damaged or
 * lost, and the record does not name them either, as up to etcd 3.4.
 */
export async function membersAtSnapshot(
  snapDir: string,
  record: SnapshotPosition,
  files: Files,
): Promise<readonly WalMember[] | undefined> {
  if (record.index === 0) return []
  const file = `${snapDir}/${snapFileName(record)}`
  try {
    if (await files.exists(file))
      return decodeSnapFile(file, await files.readFile(file)).tree.members
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
  }
  const { confState } = record
  if (confState === undefined) return undefined
  const toMember = (isLearner: boolean) => (id: bigint) => ({ id, peerUrls: [], isLearner })
  return [...confState.voters.map(toMember(false)), ...confState.learners.map(toMember(true))]
}

/** `entries` are those behind the snapshot, in their order. */
export function applyConfChanges(
  initialMembers: readonly WalMember[],
  entries: readonly Entry[],
): ReadonlyMap<bigint, WalMember> {
  const members = new Map(initialMembers.map((member) => [member.id, member]))
  for (const { Type, Data } of entries) {
    if (Type !== EntryType.EntryConfChange || Data === undefined) continue
    const { type, node_id: id, context } = ConfChange.decode(Data)
    if (type === ConfChangeType.ConfChangeRemoveNode) members.delete(id)
    if (type === ConfChangeType.ConfChangeRemoveNode || context === undefined) continue
    const change = decodeMember(context.toString())
    const existing = members.get(id)
    const isLearner = type === ConfChangeType.ConfChangeAddLearnerNode
    // A promotion and an update say of the rest only what they were asked for.
    if (change?.promote && existing) members.set(id, { ...existing, isLearner: false })
    else if (type === ConfChangeType.ConfChangeUpdateNode && existing) {
      members.set(id, { ...existing, peerUrls: change?.peerUrls ?? existing.peerUrls })
    } else members.set(id, { id, peerUrls: change?.peerUrls ?? [], isLearner })
  }
  return members
}
