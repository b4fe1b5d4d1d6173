// This module holds the checks for a restored or replaced cluster that are cheap and do not need
// the root role: the cluster ID, the revision and the applied Raft index. They can show that a
// cluster has another history than the recorded one, but never that it has the same, because all
// three can be equal after two restores. `last-revision-checksums.ts` has one more such check.
import type { Connection } from '../../../connection/connection.js'
import { pause } from '../../../connection/retry.js'
import type { Clock } from '../../../platform/clock.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { Segment } from '../chain/runs.js'
import { requestTimeoutMs } from './cluster-queries.js'

/** Identifies a cluster and how far its revision and its Raft log have advanced. */
export interface ClusterPosition {
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly revision: number
  /**
   * The applied Raft index minus the revision. It never decreases unless the cluster was restored
   * from a snapshot.
   */
  readonly appliedIndexOffset: number
}

/**
 * The position up to which a backup has recorded a cluster. `clusterId` and `appliedIndexOffset`
 * have the same meaning as in `ClusterPosition`.
 */
export interface RecordedPosition {
  readonly clusterId: string
  readonly appliedIndexOffset: number
  /** The last complete revision in the backup. */
  readonly lastRevision: number
}

export const recordedPositionOf = ({ header, lastRevision }: Segment): RecordedPosition => ({
  clusterId: header.clusterId,
  appliedIndexOffset: header.appliedIndexOffset ?? Number.NEGATIVE_INFINITY,
  lastRevision,
})

/**
 * Returns the reason why the cluster cannot be continuing the history (sequence of revisions) that
 * the backup has recorded, or undefined if it may be.
 */
export function findHistoryMismatch(
  { clusterId, lastRevision, appliedIndexOffset }: RecordedPosition,
  current: ClusterPosition,
): string | undefined {
  if (current.clusterId !== clusterId)
    return `the cluster ID has changed from ${clusterId} to ${current.clusterId}`
  if (current.revision < lastRevision)
    return (
      `the cluster is at revision ${current.revision}, ` +
      `but the backup has reached ${lastRevision}`
    )
  return current.appliedIndexOffset < appliedIndexOffset
    ? 'the cluster was restored from a snapshot'
    : undefined
}

interface PositionQuery {
  /** A revision that the cluster is known to have reached. */
  revision: number
  recorded: RecordedPosition | undefined
  /**
   * The maximum number of status requests. If none of the responses matches `recorded`, the last
   * one is returned.
   */
  maxAttempts?: number
  /** The time limit of each request. */
  timeoutMs?: number | undefined
}

/**
 * Returns the cluster's position. A member's position can briefly appear to be behind `recorded`,
 * for three reasons: the member reads its applied index before its revision, it may lag behind the
 * leader, and it replays its log after a restart. The request is therefore repeated while the
 * position does not match `recorded`, unless the cluster ID differs.
 */
export async function fetchClusterPosition(
  { connection, clock }: { connection: Pick<Connection, 'maintenance'>; clock: Clock },
  { revision, recorded, maxAttempts = 20, timeoutMs = requestTimeoutMs }: PositionQuery,
  signal?: AbortSignal,
): Promise<ClusterPosition> {
  const callOptions = { signal, deadlineMs: timeoutMs }
  for (let attempt = 1; ; attempt++) {
    const { header, raftAppliedIndex } = await connection.maintenance.status(callOptions)
    const memberRevision = Number(header?.revision)
    const cluster = hexId(header?.cluster_id ?? '0')
    const appliedIndexOffset = Number(raftAppliedIndex) - memberRevision
    const position = {
      clusterId: cluster,
      revision: Math.max(memberRevision, revision),
      appliedIndexOffset,
    }
    const isSame = recorded === undefined || findHistoryMismatch(recorded, position) === undefined
    if (isSame || cluster !== recorded.clusterId || attempt === maxAttempts) return position
    await pause({ clock }, retryIntervalMs, { signal })
  }
}

const retryIntervalMs = 100
