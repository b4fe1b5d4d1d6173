// This module computes the log entries of `--force-new-cluster`. It does no I/O.
import * as raft from '../../protocol/etcd/gen/raft.js'
import { addMemberConfChange } from '../../storage/initial-cluster.js'
import type { MemberRecord } from '../../storage/schema.js'
import type { SnapFile } from '../../storage/snap-file.js'
import type { WalContents } from '../../storage/wal/reader.js'
import { ConfigError, type ServerConfig } from '../config.js'

interface SingleMemberLog {
  hardState: raft.HardState
  /** The existing entries, followed by the new ones. */
  entries: raft.Entry[]
  /** The new entries, which must be written to the WAL. */
  appended: raft.Entry[]
}

/** @throws ConfigError if the member has no data */
export function planForcedCluster(
  config: ServerConfig,
  { metadata, hardState, entries }: WalContents,
  snap: SnapFile | undefined,
): SingleMemberLog {
  const { name, initialAdvertisePeerUrls: peerUrls } = config
  const localMember = { id: metadata.nodeId, name, peerUrls, clientUrls: [], isLearner: false }
  const log = { hardState, entries, snapshotIndex: snap?.index ?? 0 }
  const forcedLog = toSingleMemberLog(localMember, snap?.confState, log)
  // Term 1 means that this member has seen no election, so it has no data. The exception is a
  // member that was restored from a backup, which has a .snap file.
  if (forcedLog.appended.length > 0 && hardState.term === 1 && snap === undefined) {
    throw new ConfigError(
      '--force-new-cluster: this member has no data yet and would start an empty cluster; ' +
        'use this flag on a member that has data',
    )
  }
  return forcedLog
}

/**
 * Turns one member of a lost cluster into a single-member cluster, by appending entries that remove
 * all other members as if a quorum had committed them. This is for a permanent loss of quorum, and
 * any data that only the other members had is lost. All existing entries are kept: after a power
 * failure it is unknown which of the last ones were committed and acknowledged, and the database
 * may already contain them.
 *
 * `confState` is the configuration before `entries`. `localMember` is added if it is not a member.
 */
function toSingleMemberLog(
  localMember: MemberRecord,
  confState: raft.ConfState | undefined,
  log: { hardState: raft.HardState; entries: readonly raft.Entry[]; snapshotIndex: number },
): SingleMemberLog {
  const { term, vote } = log.hardState
  const ids = memberIds(confState, log.entries)
  const changes = [...ids].filter((id) => id !== localMember.id).map(removeMemberChange)
  if (!ids.has(localMember.id)) changes.push(addMemberConfChange(0n, localMember))
  const lastIndex = log.entries.at(-1)?.Index ?? log.snapshotIndex
  const appended = changes.map((change, offset) => ({
    Type: raft.EntryType.EntryConfChange,
    Term: term,
    Index: lastIndex + 1 + offset,
    Data: Buffer.from(raft.ConfChange.encode(change).finish()),
  }))
  const hardState = { term, vote, commit: lastIndex + appended.length }
  return { hardState, entries: [...log.entries, ...appended], appended }
}

/** Returns the IDs of the members after the changes in `entries`, in ascending order. */
function memberIds(confState: raft.ConfState | undefined, entries: readonly raft.Entry[]) {
  const ids = new Set([...(confState?.voters ?? []), ...(confState?.learners ?? [])])
  for (const { Type, Data } of entries) {
    if (Type !== raft.EntryType.EntryConfChange || Data === undefined) continue
    const { type, node_id: id } = raft.ConfChange.decode(Data)
    if (type === raft.ConfChangeType.ConfChangeRemoveNode) ids.delete(id)
    else ids.add(id)
  }
  return new Set([...ids].sort((a, b) => (a < b ? -1 : 1)))
}

function removeMemberChange(id: bigint): raft.ConfChange {
  return { id: 0n, type: raft.ConfChangeType.ConfChangeRemoveNode, node_id: id }
}
