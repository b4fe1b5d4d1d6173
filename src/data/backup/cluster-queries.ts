// cluster.ts: what a follower asks of a cluster beside its changes: where it is, what was
// compacted, who may do what, and how long leases live.

import type { Connection } from '../../connection/connection.js'
import { openEnd } from '../../connection/key-range.js'
import { pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import { summarizeRange } from '../../protocol/etcd/range-summary.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Segment } from './chain.js'
import type { AuthState } from './segment-header.js'

export type BackupConnection = Pick<
  Connection,
  'changeStream' | 'snapshot' | 'rangeRaw' | 'maintenance' | 'auth' | 'lease' | 'watch'
>

export interface ClusterPosition {
  /** ID of the cluster, in hexadecimal. */
  readonly cluster: string
  readonly revision: number
  readonly appliedIndexOffset: number
}

/** A cluster that serves answers within this, or after an election. */
const requestTimeoutMs = 5000

/** What a backup has of a cluster. */
export interface RecordedPosition {
  readonly cluster: string
  readonly appliedIndexOffset: number
  /** The last revision that is complete. */
  readonly last: number
}

export const recordedPositionOf = ({ header, last }: Segment): RecordedPosition => ({
  cluster: header.cluster,
  appliedIndexOffset: header.appliedIndexOffset ?? Number.NEGATIVE_INFINITY,
  last,
})

/** Why a cluster has another history than that was followed; undefined: it may well be the same. */
export function historyMismatch(
  { cluster, last, appliedIndexOffset }: RecordedPosition,
  current: ClusterPosition,
): string | undefined {
  if (current.cluster !== cluster) return `this is cluster ${current.cluster}, not ${cluster}`
  if (current.revision < last) return `the cluster is at revision ${current.revision}, not ${last}`
  return current.appliedIndexOffset < appliedIndexOffset
    ? 'the cluster was restored from a snapshot'
    : undefined
}

interface PositionQuery {
  /** One that the cluster has reached. */
  revision: number
  recorded: RecordedPosition | undefined
  /** After so many it is another history. */
  maxSamples?: number
}

/**
 * A member reads its position in the log first and its revision afterwards, may be behind, and has
 * to read its log again when it was restarted: so it may tell less than is known of the cluster for
 * a moment, and is asked again.
 */
export async function fetchClusterPosition(
  { connection, clock }: { connection: Pick<BackupConnection, 'maintenance'>; clock: Clock },
  { revision, recorded, maxSamples = 20 }: PositionQuery,
  signal?: AbortSignal,
): Promise<ClusterPosition> {
  const callOptions = { signal, deadlineMs: requestTimeoutMs }
  for (let sample = 1; ; sample++) {
    const { header, raftAppliedIndex } = await connection.maintenance.status(callOptions)
    const memberRevision = Number(header?.revision)
    const cluster = BigInt(header?.cluster_id ?? 0).toString(16)
    const appliedIndexOffset = Number(raftAppliedIndex) - memberRevision
    const position = { cluster, revision: Math.max(memberRevision, revision), appliedIndexOffset }
    const isSame = recorded === undefined || historyMismatch(recorded, position) === undefined
    if (isSame || cluster !== recorded.cluster || sample === maxSamples) return position
    await pause({ clock }, sampleIntervalMs, { signal })
  }
}

const sampleIntervalMs = 100

/** Asks a majority: nothing that was acknowledged before the call is missing. */
export async function fetchRevision(
  connection: BackupConnection,
  signal: AbortSignal,
): Promise<number> {
  const callOptions = { signal, deadlineMs: requestTimeoutMs }
  const response = await connection.rangeRaw({ key: openEnd, count_only: true }, callOptions)
  return Number(summarizeRange(response).metadata.header?.revision)
}

/** The revision of the last compaction, given that of an earlier one; -1: there was none. */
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
  // Only a watch is told the revision, and that at once.
  for await (const response of connection.watch(
    { key: openEnd, start_revision: '1' },
    { signal },
  )) {
    if (response.canceled && response.compact_revision !== '0')
      return Number(response.compact_revision)
  }
  return knownRevision
}

/** Undefined: this version does not say. */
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

/** Seconds that leases were granted for; those that are gone are left out. */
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

/** What etcd has an answer for will be the same next time. */
function expiredIfEtcdError(error: unknown): { grantedTTL: string } {
  if (error instanceof EtcdError) return { grantedTTL: '0' }
  throw error
}
