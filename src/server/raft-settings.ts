// raft-settings.ts: how the raft core of a member is set up, and how much of its log stays in
// memory. Followers further behind get a snapshot of the state instead.

import type { ServerConfig } from './config.js'
import type { Membership } from './membership/membership.js'
import type { Platform } from './platform.js'
import { RawNode } from './raft/raw-node.js'
import type { MemoryStorage } from './raft/storage.js'
import type { RecoveredMember } from './recovery/recover.js'

/** Appends in flight to one follower, and the entries in one of them: etcd's figures. */
const inflightMax = 512
const messageBytesMax = 1024 * 1024
/** etcd has none: a follower that stands still could hold 512 MiB of the leader's log. */
const inflightBytesMax = 64 * messageBytesMax

export function newRaft(
  config: ServerConfig,
  recovered: RecoveredMember,
  { random }: Platform,
): RawNode {
  return new RawNode({
    id: recovered.memberId,
    electionTicks: Math.ceil(config.electionTimeoutMs / config.heartbeatIntervalMs),
    heartbeatTicks: 1,
    storage: recovered.log,
    applied: recovered.snapshotIndex,
    messageBytesMax,
    inflightMax,
    inflightBytesMax,
    checkQuorum: true,
    preVote: config.preVote,
    random: (limit) => random.below(limit),
  })
}

/** What a lone member keeps: a second member may come, and gets a snapshot anyway. */
const singleMemberRetention = { entries: 100, bytes: 1024 * 1024 }

/**
 * Forgets entries once twice as many are there as are kept, or twice their bytes, so that it is
 * rarely worth a look. `index`: of the last entry that raft knows to be applied; behind it nothing
 * may go, however large.
 */
export function trimLog(
  log: MemoryStorage,
  index: number,
  membership: Membership,
  catchUpEntries: number,
): void {
  // By size as well: etcd limits the number of entries alone, and 5,000 of the largest are 7.5 GB.
  const clusterRetention = { entries: catchUpEntries, bytes: inflightBytesMax }
  const { entries, bytes } = membership.size > 1 ? clusterRetention : singleMemberRetention
  const retainedEntries = Math.min(entries, catchUpEntries)
  const hasTooManyEntries = index - log.firstIndex() >= 2 * retainedEntries
  if (!hasTooManyEntries && log.bytes <= 2 * bytes) return
  const compactIndex = Math.min(
    index,
    Math.max(hasTooManyEntries ? index - retainedEntries : 0, log.tailWithin(bytes) - 1),
  )
  if (compactIndex < log.firstIndex()) return
  log.createSnapshot(index, membership.confState(), Buffer.alloc(0))
  log.compact(compactIndex)
}
