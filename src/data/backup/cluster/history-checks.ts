// This module compares the position of a cluster with the one that a backup has recorded. That is
// cheap and does not need the root role, but can only show that the cluster was restored or
// replaced. `last-revision-checksums.ts` has one more such check.

import {
  appliedIndexOffsetOf,
  type ClusterPosition,
  findDiscontinuity,
} from '../../../connection/cluster-position.js'
import type { Connection } from '../../../connection/connection.js'
import type { Clock } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { Segment } from '../chain/runs.js'
import { requestTimeoutMs } from './cluster-queries.js'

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
  switch (findDiscontinuity({ clusterId, revision: lastRevision, appliedIndexOffset }, current)) {
    case undefined:
      return undefined
    case 'clusterId':
      return `the cluster ID has changed from ${clusterId} to ${current.clusterId}`
    case 'revision':
      return describeLowerRevision({ revision: current.revision, lastRevision })
    default:
      return 'the cluster was restored from a snapshot'
  }
}

export const describeLowerRevision = ({
  revision,
  lastRevision,
}: {
  revision: number
  lastRevision: number
}): string => `the cluster is at revision ${revision}, but the backup has reached ${lastRevision}`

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
    const status = await connection.maintenance.status(callOptions)
    const position = {
      clusterId: hexId(status.header?.cluster_id ?? '0'),
      revision: Math.max(Number(status.header?.revision), revision),
      appliedIndexOffset: appliedIndexOffsetOf(status),
    }
    const isSame = recorded === undefined || findHistoryMismatch(recorded, position) === undefined
    if (isSame || position.clusterId !== recorded.clusterId || attempt === maxAttempts)
      return position
    await pause({ clock }, retryIntervalMs, { signal })
  }
}

const retryIntervalMs = 100
