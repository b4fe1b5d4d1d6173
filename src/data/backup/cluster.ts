// cluster.ts: what a follower asks of a cluster beside its changes: where it is, what was
// compacted, who may do what, and how long leases live.

import type { Connection } from '../../connection/connection.js'
import { openEnd } from '../../connection/key-range.js'
import { pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import { withoutPairs } from '../../protocol/etcd/range-rest.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { AuthNote } from './begin.js'
import type { ChangesFile } from './chain.js'

export type FollowedCluster = Pick<
  Connection,
  'changeStream' | 'snapshot' | 'rangeRaw' | 'maintenance' | 'auth' | 'lease' | 'watch'
>

export interface Position {
  /** ID of the cluster, in hexadecimal. */
  readonly cluster: string
  readonly revision: number
  readonly slack: number
}

/** A cluster that serves answers within this, or after an election. */
const answerMsMax = 5000

/** What a backup has of a cluster. */
export interface Followed {
  readonly cluster: string
  readonly slack: number
  /** The last revision that is complete. */
  readonly last: number
}

export const followedIn = ({ begin, last }: ChangesFile): Followed => ({
  ...{ cluster: begin.cluster, slack: begin.slack ?? Number.NEGATIVE_INFINITY, last },
})

/** Why a cluster has another history than that was followed; undefined: it may well be the same. */
export function otherHistory(
  { cluster, last, slack }: Followed,
  found: Position,
): string | undefined {
  if (found.cluster !== cluster) return `this is cluster ${found.cluster}, not ${cluster}`
  if (found.revision < last) return `the cluster is at revision ${found.revision}, not ${last}`
  return found.slack < slack ? 'the cluster was restored from a snapshot' : undefined
}

interface Asked {
  /** One that the cluster has reached. */
  revision: number
  known: Followed | undefined
  /** After so many it is another history. */
  samplesMax?: number
}

/**
 * A member reads its position in the log first and its revision afterwards, may be behind, and has
 * to read its log again when it was restarted: so it may tell less than is known of the cluster for
 * a moment, and is asked again.
 */
export async function positionOf(
  { connection, clock }: { connection: Pick<FollowedCluster, 'maintenance'>; clock: Clock },
  { revision, known, samplesMax = 20 }: Asked,
  signal?: AbortSignal,
): Promise<Position> {
  const call = { signal, deadlineMs: answerMsMax }
  for (let sample = 1; ; sample++) {
    const { header, raftAppliedIndex } = await connection.maintenance.status(call)
    const own = Number(header?.revision)
    const cluster = BigInt(header?.cluster_id ?? 0).toString(16)
    const slack = Number(raftAppliedIndex) - own
    const position = { cluster, revision: Math.max(own, revision), slack }
    const isSame = known === undefined || otherHistory(known, position) === undefined
    if (isSame || cluster !== known.cluster || sample === samplesMax) return position
    await pause({ clock }, samplePauseMs, { signal })
  }
}

const samplePauseMs = 100

/** Asks a majority: nothing that was acknowledged before the call is missing. */
export async function revisionOf(
  connection: FollowedCluster,
  signal: AbortSignal,
): Promise<number> {
  const call = { signal, deadlineMs: answerMsMax }
  const answer = await connection.rangeRaw({ key: openEnd, count_only: true }, call)
  return Number(withoutPairs(answer).rest.header?.revision)
}

/** The revision of the last compaction, given that of an earlier one; -1: there was none. */
export async function compactedAt(
  connection: FollowedCluster,
  known: number,
  signal: AbortSignal,
): Promise<number> {
  const revision = String(Math.max(known, 1))
  try {
    const call = { signal, deadlineMs: answerMsMax }
    await connection.rangeRaw({ key: openEnd, count_only: true, revision }, call)
    return known
  } catch (error) {
    if (!(error instanceof EtcdError) || error.code !== 'compacted') throw error
  }
  // Only a watch is told the revision, and that at once.
  for await (const answer of connection.watch({ key: openEnd, start_revision: '1' }, { signal })) {
    if (answer.canceled && answer.compact_revision !== '0') return Number(answer.compact_revision)
  }
  return known
}

/** Undefined: this version does not say. */
export async function authOf(
  connection: FollowedCluster,
  signal: AbortSignal,
): Promise<AuthNote | undefined> {
  try {
    const call = { signal, deadlineMs: answerMsMax }
    const { enabled, authRevision } = await connection.auth.authStatus(call)
    return { isEnabled: enabled, revision: Number(authRevision) }
  } catch {
    return undefined
  }
}

/** Seconds that leases were granted for; those that are gone are left out. */
export async function ttlsOf(
  connection: FollowedCluster,
  leases: readonly bigint[],
  signal: AbortSignal,
): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  const ask = async (lease: bigint): Promise<void> => {
    const call = { signal, deadlineMs: answerMsMax }
    const asked = connection.lease.leaseTimeToLive({ ID: String(lease) }, call)
    const { grantedTTL } = await asked.catch(unlessKnown)
    if (Number(grantedTTL) > 0) ttls.set(lease, Number(grantedTTL))
  }
  await Promise.all(leases.map(ask))
  return ttls
}

/** What etcd has an answer for will be the same next time. */
function unlessKnown(error: unknown): { grantedTTL: string } {
  if (error instanceof EtcdError) return { grantedTTL: '0' }
  throw error
}
