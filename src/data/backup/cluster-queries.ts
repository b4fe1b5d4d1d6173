// This module holds the queries that the backup agent sends to a cluster besides watching it: its
// identity and revision, its last compaction, its authentication state, and the TTLs of leases.

import type { Connection } from '../../connection/connection.js'
import { openEnd } from '../../connection/key-range.js'
import { pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import { summarizeRange } from '../../protocol/etcd/range-summary.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Segment } from './runs.js'
import type { AuthState } from './segment-header.js'

/** The parts of a connection that the backup agent uses. */
export type BackupConnection = Pick<
  Connection,
  'changeStream' | 'snapshot' | 'rangeRaw' | 'maintenance' | 'auth' | 'lease' | 'watch'
>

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

/** A working cluster responds within this time, even if it has to elect a leader first. */
const requestTimeoutMs = 5000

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
    return `this is cluster ${current.clusterId}, not ${clusterId}`
  if (current.revision < lastRevision)
    return `the cluster is at revision ${current.revision}, not ${lastRevision}`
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
}

/**
 * Returns the cluster's position. A member's position can briefly appear to be behind `recorded`,
 * for three reasons: the member reads its applied index before its revision, it may lag behind the
 * leader, and it replays its log after a restart. The request is therefore repeated while the
 * position does not match `recorded`, unless the cluster ID differs.
 */
export async function fetchClusterPosition(
  { connection, clock }: { connection: Pick<BackupConnection, 'maintenance'>; clock: Clock },
  { revision, recorded, maxAttempts = 20 }: PositionQuery,
  signal?: AbortSignal,
): Promise<ClusterPosition> {
  const callOptions = { signal, deadlineMs: requestTimeoutMs }
  for (let attempt = 1; ; attempt++) {
    const { header, raftAppliedIndex } = await connection.maintenance.status(callOptions)
    const memberRevision = Number(header?.revision)
    const cluster = BigInt(header?.cluster_id ?? 0).toString(16)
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

/**
 * Returns the current revision by a linearizable read, so it includes every write acknowledged
 * before the call.
 */
export async function fetchRevision(
  connection: BackupConnection,
  signal: AbortSignal,
): Promise<number> {
  const callOptions = { signal, deadlineMs: requestTimeoutMs }
  const response = await connection.rangeRaw({ key: openEnd, count_only: true }, callOptions)
  return Number(summarizeRange(response).metadata.header?.revision)
}

/**
 * Returns the revision of the last compaction, or -1 if there was none. `knownRevision` is the
 * revision of the last compaction that the caller knows of, or -1. If that revision is still
 * readable, there has been no later compaction.
 */
export async function fetchCompactRevision(
  connection: BackupConnection,
  knownRevision: number,
  signal: AbortSignal,
): Promise<number> {
  const revision = String(Math.max(knownRevision, 1))
  try {
    const callOptions = { signal, deadlineMs: requestTimeoutMs }
    await connection.rangeRaw({ key: openEnd, count_only: true, revision }, callOptions)
    return knownRevision
  } catch (error) {
    if (!(error instanceof EtcdError) || error.code !== 'compacted') throw error
  }
  // The error of a read does not include the compaction revision. A watch from revision 1 is
  // canceled immediately, and its response does include it.
  for await (const response of connection.watch(
    { key: openEnd, start_revision: '1' },
    { signal },
  )) {
    if (response.canceled && response.compact_revision !== '0')
      return Number(response.compact_revision)
  }
  return knownRevision
}

/**
 * Returns the authentication state, or undefined if the request fails, as on etcd versions without
 * AuthStatus.
 */
export async function fetchAuthState(
  connection: BackupConnection,
  signal: AbortSignal,
): Promise<AuthState | undefined> {
  try {
    const callOptions = { signal, deadlineMs: requestTimeoutMs }
    const { enabled, authRevision } = await connection.auth.authStatus(callOptions)
    return { isEnabled: enabled, revision: Number(authRevision) }
  } catch {
    return undefined
  }
}

/** Returns the granted TTL of each lease in seconds, omitting leases that no longer exist. */
export async function fetchLeaseTtls(
  connection: BackupConnection,
  leases: readonly bigint[],
  signal: AbortSignal,
): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  const fetchTtl = async (lease: bigint): Promise<void> => {
    const callOptions = { signal, deadlineMs: requestTimeoutMs }
    const request = connection.lease.leaseTimeToLive({ ID: String(lease) }, callOptions)
    const { grantedTTL } = await request.catch(expiredIfEtcdError)
    if (Number(grantedTTL) > 0) ttls.set(lease, Number(grantedTTL))
  }
  await Promise.all(leases.map(fetchTtl))
  return ttls
}

/**
 * Treats an error from etcd itself as an expired lease, because a retry would get the same error.
 */
function expiredIfEtcdError(error: unknown): { grantedTTL: string } {
  if (error instanceof EtcdError) return { grantedTTL: '0' }
  throw error
}
