// This module holds the queries that the backup agent sends to a cluster besides watching it: its
// revision, its last compaction, the hash of its keys, its authentication state, and the TTLs
// of leases.

import type { Connection } from '../../../connection/connection.js'
import { cancellationError } from '../../../connection/errors.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { waitAtMost } from '../../../platform/time/pause.js'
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

interface CompactionQueryDeps {
  readonly connection: BackupConnection
  readonly clock: Clock
  readonly signal: AbortSignal
}

/**
 * Returns the revision of the last compaction, or -1 if there was none. `knownRevision` is the
 * revision of the last compaction that the caller knows of, or -1. If that revision is still
 * readable, there has been no later compaction.
 */
export async function fetchCompactRevision(
  { connection, clock, signal }: CompactionQueryDeps,
  knownRevision = -1,
): Promise<number> {
  const revision = Math.max(knownRevision, 1)
  if (!(await isCompacted(connection, revision, signal))) return knownRevision
  const controller = new LinkedAbortController(signal)
  const reported = watchForCompaction(connection, controller.signal)
  try {
    // A cluster that is restored in between may have no compaction, so the watch never ends.
    do {
      const result = await waitAtMost(reported, { clock, ms: requestTimeoutMs, signal })
      if (result !== undefined) return result
    } while (await isCompacted(connection, revision, signal))
    throw new GeneralError('the cluster was restored while its last compaction was being read')
  } finally {
    controller.abort()
  }
}

async function isCompacted(
  connection: BackupConnection,
  revision: number,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const request = { key: openEnd, count_only: true, revision: String(revision) }
    await connection.rangeRaw(request, { signal, deadlineMs: requestTimeoutMs })
    return false
  } catch (error) {
    if (!isEtcdError(error, 'compacted')) throw error
    return true
  }
}

/**
 * The error of a read does not include the compaction revision. A watch from revision 1 is canceled
 * immediately, and its response does include it.
 */
async function watchForCompaction(
  connection: BackupConnection,
  signal: AbortSignal,
): Promise<number> {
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
