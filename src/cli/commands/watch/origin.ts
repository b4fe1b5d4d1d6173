// The origin of a checkpoint is the cluster and the keys for which `watch --state` has saved it.
// This module reads it from a cluster, and defines its file. That file names the revisions that the
// state file may have, so an edit of the state file voids it.
import { findDiscontinuity, type KnownPosition } from '../../../connection/cluster-position.js'
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import type { ReadRange } from '../../../connection/contracts/watch.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { type EventRecord, isEventRecord, isRecordMissing } from './last-event.js'

export interface Origin {
  /** The cluster when the watch began. `appliedIndexOffset` is at most the true one. */
  readonly position: KnownPosition
  /** The key and the end of the range, each in base64. */
  readonly range: string
  readonly lastEvent?: EventRecord | undefined
}

/** Persisted format: the file `.NAME.tsctl-origin` beside a state file. */
interface StoredOrigin {
  readonly stateRevisions: readonly string[]
  readonly clusterId: string | undefined
  readonly revision: string
  readonly raftTerm: string
  readonly appliedIndexOffset: number | undefined
  readonly range: string
  /** It is absent before the first event, and in the files of earlier releases. */
  readonly lastEvent: EventRecord | undefined
}

export const formatRange = ({ key, range_end: end = Buffer.alloc(0) }: WatchCreate): string =>
  `${key.toString('base64')} ${end.toString('base64')}`

export function formatOrigin(
  { position, range, lastEvent }: Origin,
  stateRevisions: readonly bigint[],
): string {
  const stored: StoredOrigin = {
    stateRevisions: stateRevisions.map(String),
    clusterId: position.clusterId,
    revision: String(position.revision),
    raftTerm: String(position.raftTerm ?? 0n),
    appliedIndexOffset: position.appliedIndexOffset,
    range,
    lastEvent,
  }
  return JSON.stringify(stored)
}

/** Returns undefined if the text is damaged, or was not written for this revision. */
export function parseOrigin(text: string, stateRevision: bigint): Origin | undefined {
  try {
    const stored: StoredOrigin = JSON.parse(text)
    if (!stored.stateRevisions.includes(String(stateRevision))) return undefined
    const { clusterId, appliedIndexOffset, range } = stored
    const counters = { revision: BigInt(stored.revision), raftTerm: BigInt(stored.raftTerm) }
    const lastEvent = isEventRecord(stored.lastEvent) ? stored.lastEvent : undefined
    return { position: { clusterId, ...counters, appliedIndexOffset }, range, lastEvent }
  } catch {
    return undefined
  }
}

interface OriginParams {
  readonly connection: Connection
  readonly createRequest: WatchCreate
  readonly call: { readonly deadlineMs: number; readonly signal: AbortSignal }
}

/**
 * Returns the present origin, and the evidence if the cluster has another history than `saved`.
 * A restored cluster often keeps its ID, and then the length of its log may show the restore. If a
 * data directory was copied back, only the last event does.
 */
export async function readOrigin(
  { connection, createRequest, call }: OriginParams,
  saved?: Origin,
): Promise<{ origin: Origin; evidence: string | undefined }> {
  // Some users may not request the status, and kine has no log.
  const status = await connection.maintenance.status(call).catch((error: unknown) => {
    if (isTransientFailure(error)) throw error
    return undefined
  })
  const log = Number(status?.raftAppliedIndex) > 0 ? status : undefined
  const { header } = await connection.kv.range({ key: createRequest.key, count_only: true }, call)
  const { cluster_id: id = '0', revision = '0', raft_term: raftTerm = '0' } = header ?? {}
  const position = {
    clusterId: id === '0' ? undefined : hexId(id),
    revision: BigInt(revision),
    raftTerm: BigInt(raftTerm),
    // The revision was read after the index, so writes in between only lower the offset.
    appliedIndexOffset: log && Number(log.raftAppliedIndex) - toRevisionNumber(revision),
  }
  const origin = { position, range: formatRange(createRequest) }
  if (saved === undefined) return { origin, evidence: undefined }
  // The committed index can only raise the offset. A member that lags may have a lower one.
  const logRevision = Number(log?.header?.revision)
  const isAhead = logRevision > saved.position.revision
  const appliedIndexOffset = isAhead ? Number(log?.raftIndex) - logRevision : undefined
  const discontinuity = findDiscontinuity(saved.position, { ...position, appliedIndexOffset })
  const evidence = {
    clusterId: `its ID is ${position.clusterId}, but was ${saved.position.clusterId}`,
    revision: `it is at revision ${revision}, but had reached ${saved.position.revision}`,
    raftTerm: 'its Raft term is lower than before',
    appliedIndexOffset: 'its Raft log has started again',
  }
  if (discontinuity !== undefined) return { origin, evidence: evidence[discontinuity] }
  const { lastEvent } = saved
  if (lastEvent === undefined) return { origin, evidence: undefined }
  const read: ReadRange = (request) => connection.kv.range(request, call)
  const isMissing =
    BigInt(lastEvent.revision) > position.revision ||
    (await isRecordMissing(lastEvent, { read, connection, call }))
  if (!isMissing) return { origin: { ...origin, lastEvent }, evidence: undefined }
  return { origin, evidence: `it no longer has the event of revision ${lastEvent.revision}` }
}
