// This module configures the Raft core of a member and limits how much of the Raft log stays in
// memory. A follower that needs entries that are no longer in memory receives a snapshot of the
// state instead.

import type { ServerConfig } from './config.js'
import type { Membership } from './membership/membership.js'
import type { Platform } from './platform.js'
import { RawNode } from './raft/raw-node.js'
import type { MemoryStorage } from './raft/storage.js'
import type { RecoveredMember } from './recovery/recover.js'

/**
 * The maximum number of in-flight append messages per follower. This limit and the message size
 * limit below are etcd's values.
 */
const inflightMax = 512
const messageBytesMax = 1024 * 1024
/**
 * The limit on in-flight bytes per follower. etcd has none, so a stalled follower could retain 512
 * MiB of the leader's log.
 */
const inflightBytesMax = 64 * messageBytesMax

export function createRaft(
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

/**
 * How much of the log a single-member cluster retains. Few entries are needed, because a member
 * that joins later receives a snapshot anyway.
 */
const singleMemberRetention = { entries: 100, bytes: 1024 * 1024 }

/**
 * Discards old entries once the log holds twice the number of entries or twice the bytes that it
 * should retain, so that most calls do nothing. `appliedIndex` is the last entry that Raft knows to
 * be applied. No entry after it is discarded, however large the log is.
 */
export function trimLog(
  log: MemoryStorage,
  appliedIndex: number,
  membership: Membership,
  catchUpEntries: number,
): void {
  // Limit the size as well. etcd limits only the number of entries, and 5,000 entries of maximum
  // size take 7.5 GB.
  const clusterRetention = { entries: catchUpEntries, bytes: inflightBytesMax }
  const { entries, bytes } = membership.size > 1 ? clusterRetention : singleMemberRetention
  const retainedEntries = Math.min(entries, catchUpEntries)
  const hasTooManyEntries = appliedIndex - log.firstIndex() >= 2 * retainedEntries
  if (!hasTooManyEntries && log.bytes <= 2 * bytes) return
  const compactIndex = Math.min(
    appliedIndex,
    Math.max(
      hasTooManyEntries ? appliedIndex - retainedEntries : 0,
      log.firstIndexWithinBytes(bytes) - 1,
    ),
  )
  if (compactIndex < log.firstIndex()) return
  log.createSnapshot(appliedIndex, membership.confState(), Buffer.alloc(0))
  log.compact(compactIndex)
}
