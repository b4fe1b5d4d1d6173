// This module holds the queries that the backup agent sends to a cluster besides watching it: its
// revision, its last compaction, the hash of its keys, its authentication state, and the TTLs
// of leases.

import type { Connection } from '../../../connection/connection.js'
import { cancellationError } from '../../../connection/errors.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import { summarizeRange } from '../../../protocol/etcd/range-summary.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { AuthState } from '../format/segment-header.js'

/** The parts of a connection that the backup agent uses. */
export type BackupConnection = Pick<
  Connection,
  | 'changeStream'
  | 'snapshot'
  | 'rangeRaw'
  | 'kv'
  | 'maintenance'
  | 'auth'
  | 'lease'
  | 'watch'
  | 'abilities'
>

/** A working cluster responds within this time, even if it has to elect a leader first. */
export const requestTimeoutMs = 5000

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
  return toRevisionNumber(summarizeRange(response).metadata.header?.revision)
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
    if (!isEtcdError(error, 'compacted')) throw error
  }
  // The error of a read does not include the compaction revision. A watch from revision 1 is
  // canceled immediately, and its response does include it.
  for await (const response of connection.watch(
    { key: openEnd, start_revision: '1' },
    { signal },
  )) {
    if (response.canceled && response.compact_revision !== '0')
      return Number(response.compact_revision)
    if (response.canceled) throw cancellationError(response)
  }
  throw new GeneralError('the cluster did not report the revision of its last compaction')
}

/** The hash of all keys and their history up to `revision`. */
export interface ClusterHash {
  readonly hash: number
  readonly revision: number
  /** The revision of the last compaction, on which the hash depends, or -1 if there was none. */
  readonly compactRevision: number
}

/** A member hashes about a million keys a second, and may have to read them from a slow disk. */
const hashTimeoutMs = 5 * 60_000

/** Returns the hash at `revision`, or at the current revision if that is 0. */
export async function fetchHash(
  connection: BackupConnection,
  revision: number,
  signal: AbortSignal,
): Promise<ClusterHash> {
  const { hash, header, compact_revision } = await connection.maintenance.hashKV(
    { revision: String(revision) },
    { signal, deadlineMs: hashTimeoutMs },
  )
  return {
    hash,
    revision: revision === 0 ? toRevisionNumber(header?.revision) : revision,
    compactRevision: Number(compact_revision),
  }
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

/** Returns the granted TTL of a lease in seconds, or undefined if the lease no longer exists. */
export async function fetchLeaseTtl(
  connection: Pick<BackupConnection, 'lease'>,
  lease: bigint,
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    const callOptions = { signal, deadlineMs: requestTimeoutMs }
    const { grantedTTL } = await connection.lease.leaseTimeToLive({ ID: `${lease}` }, callOptions)
    return Number(grantedTTL) > 0 ? Number(grantedTTL) : undefined
  } catch (error) {
    if (isEtcdError(error, 'leaseNotFound')) return undefined
    throw error
  }
}
