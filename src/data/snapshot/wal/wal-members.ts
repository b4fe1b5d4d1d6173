// This module derives the cluster membership from one member's WAL. etcd up to 3.5 uses the newest
// .snap file plus the later configuration changes in the WAL; etcd 3.6 and later use the `members`
// bucket of the database. If a bug has made the two differ, the membership changes unexpectedly
// during an upgrade.

import type { Files } from '../../../platform/files/files.js'
import {
  ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
} from '../../../protocol/etcd/gen/raft.js'
import { CorruptionError } from '../../../storage/errors.js'
import { decodeMember, type MemberRecord } from '../../../storage/schema.js'
import { decodeSnapFile, type SnapFile, snapFileName } from '../../../storage/snap-file.js'
import type { SnapshotPosition } from '../../../storage/wal/record.js'

export type WalMember = Pick<MemberRecord, 'id' | 'peerUrls' | 'isLearner'>

/** Returns the .snap file of a snapshot, or undefined if it is missing or damaged. */
export async function readSnapFile(
  snapDir: string,
  record: SnapshotPosition,
  files: Files,
): Promise<SnapFile | undefined> {
  const file = `${snapDir}/${snapFileName(record)}`
  try {
    return (await files.exists(file)) ? decodeSnapFile(file, await files.readFile(file)) : undefined
  } catch (error) {
    if (error instanceof CorruptionError) return undefined
    throw error
  }
}

/**
 * Returns the members at a snapshot that the WAL has a record of. Returns undefined if the .snap
 * file is damaged or missing and the record has no `confState` either, as in etcd 3.4 and earlier.
 */
export async function membersAtSnapshot(
  snapDir: string,
  record: SnapshotPosition,
  files: Files,
): Promise<readonly WalMember[] | undefined> {
  if (record.index === 0) return []
  const snapFile = await readSnapFile(snapDir, record, files)
  if (snapFile !== undefined) return snapFile.tree.members
  const { confState } = record
  if (confState === undefined) return undefined
  const toMember = (isLearner: boolean) => (id: bigint) => ({ id, peerUrls: [], isLearner })
  return [...confState.voters.map(toMember(false)), ...confState.learners.map(toMember(true))]
}

/** Returns the configuration changes among `entries`, each with the member that it concerns. */
export const listConfChanges = (
  entries: readonly Entry[],
): { index: number; id: bigint; isRemoval: boolean }[] =>
  entries.flatMap(({ Type, Data, Index: index }) => {
    if (Type !== EntryType.EntryConfChange || Data === undefined) return []
    const { type, node_id: id } = ConfChange.decode(Data)
    return [{ index, id, isRemoval: type === ConfChangeType.ConfChangeRemoveNode }]
  })

/**
 * Applies the configuration changes in `entries`, the log entries after the snapshot in order, to
 * the members at the snapshot.
 */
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
    // A promotion or an update carries only the fields that it changes.
    if (change?.promote && existing) members.set(id, { ...existing, isLearner: false })
    else if (type === ConfChangeType.ConfChangeUpdateNode && existing) {
      members.set(id, { ...existing, peerUrls: change?.peerUrls ?? existing.peerUrls })
    } else {
      const peerUrls = change?.peerUrls ?? []
      // etcd logs a change before it rejects it, as when `member add` is repeated.
      const isRejected = [...members.values()].some(
        (other) => other.id !== id && other.peerUrls.some((url) => peerUrls.includes(url)),
      )
      if (!isRejected) members.set(id, { id, peerUrls, isLearner })
    }
  }
  return members
}
