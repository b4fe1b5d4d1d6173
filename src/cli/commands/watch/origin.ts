// This module reads and formats the origin file of `watch --state`, `.NAME.tsctl-origin`, and
// compares its counters with the cluster's. The origin names the revisions that the state file may
// have, so an edit of the state file voids it.
import { createHash } from 'node:crypto'
import { findDiscontinuity, type KnownPosition } from '../../../connection/cluster-position.js'
import type { WatchCreate } from '../../../connection/connect.js'
import type { KeyState } from '../../../connection/contracts/watch.js'
import {
  type Checkpoint,
  formatCheckpoint,
} from '../../../connection/watch/live/watch-checkpoint.js'
import { latestOf, revisionOfKey } from '../../../connection/watch/restore/baseline.js'
import {
  type RestoreCheckDeps,
  unlessRejected,
} from '../../../connection/watch/restore/restore-check.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import type { KeyCount } from './key-count.js'

/** Persisted format: the origin file. */
interface StoredOrigin {
  readonly stateRevisions: readonly string[]
  readonly clusterId: string | undefined
  readonly revision: string
  readonly raftTerm: string
  /** It is at most the true one. */
  readonly appliedIndexOffset: number | undefined
  /** The key and the end of the range, each in base64. */
  readonly range: string
  readonly lastEvent?: StoredEvent | undefined
  /** The put before a `lastEvent` that is a deletion. */
  readonly lastPut?: StoredEvent | undefined
  /** The fields of the baseline that hold only for exactly this text of the state file. */
  readonly complete?: { checkpoint: string; after: string; keyCount?: number | undefined }
  /** The `KeyCount` for each of `stateRevisions`, or null if there is none. */
  readonly keyCounts?: readonly ({ count: number; revision: string } | null)[]
}

/** Persisted format. `key` and the SHA-256 of the value are in base64. A deletion has no digest. */
interface StoredEvent {
  readonly revision: string
  readonly digest: string | undefined
  readonly key: string
}

const digestOf = (value: Buffer): string => createHash('sha256').update(value).digest('base64')

const formatRange = ({ key, range_end: end = Buffer.alloc(0) }: WatchCreate): string =>
  `${key.toString('base64')} ${end.toString('base64')}`

function formatEvent(event: KeyState & { digest?: string }, type: 'put' | 'delete'): StoredEvent {
  const digest = type === 'put' ? (event.digest ?? digestOf(event.value)) : undefined
  return { revision: event.mod_revision, digest, key: event.key.toString('base64') }
}

function parseEvent(stored: StoredEvent | undefined): (KeyState & { digest?: string }) | undefined {
  if (typeof stored?.key !== 'string' || !/^\d{1,19}$/.test(stored.revision)) return undefined
  const { revision: mod_revision, digest } = stored
  const event = { key: Buffer.from(stored.key, 'base64'), value: Buffer.alloc(0), mod_revision }
  return digest === undefined
    ? event
    : { ...event, digest, matchesValue: (it) => digestOf(it) === digest }
}

interface Origin {
  readonly checkpoint: Checkpoint
  readonly counters: KnownPosition
}

/** A revision that the state file may have, and the count that belongs to it. */
export interface SavedState {
  readonly revision: bigint
  readonly keyCount: KeyCount | undefined
}

export function formatOrigin(
  { checkpoint, counters }: Origin,
  request: WatchCreate,
  states: readonly SavedState[],
): string {
  const { newestKey, lastDeletion, completeAfter, keyCount } = checkpoint.baseline ?? {}
  const put = newestKey && formatEvent(newestKey, 'put')
  const complete = { checkpoint: formatCheckpoint(checkpoint), after: `${completeAfter}`, keyCount }
  const stored: StoredOrigin = {
    stateRevisions: states.map(({ revision }) => String(revision)),
    clusterId: counters.clusterId,
    revision: String(counters.revision),
    raftTerm: String(counters.raftTerm ?? 0n),
    appliedIndexOffset: counters.appliedIndexOffset,
    range: formatRange(request),
    keyCounts: states.map(({ keyCount: it }) =>
      it ? { count: it.count, revision: String(it.revision) } : null,
    ),
    lastEvent: lastDeletion ? formatEvent(lastDeletion, 'delete') : put,
    lastPut: lastDeletion && put,
    ...(completeAfter !== undefined && !request.filters?.length && { complete }),
  }
  return JSON.stringify(stored)
}

/** Adds the baseline to `checkpoint`. Returns undefined if the text is damaged or is not for it. */
export function parseOrigin(
  text: string,
  checkpoint: Checkpoint,
  request: WatchCreate,
): (Origin & { isSameRange: boolean; keyCount: KeyCount | undefined }) | undefined {
  try {
    const stored: StoredOrigin = JSON.parse(text)
    const index = stored.stateRevisions.lastIndexOf(String(checkpoint.revision))
    if (index < 0) return undefined
    const { clusterId, appliedIndexOffset, lastEvent, lastPut } = stored
    const numbers = { revision: BigInt(stored.revision), raftTerm: BigInt(stored.raftTerm) }
    const isDeletion = lastEvent?.digest === undefined
    const newestKey = parseEvent(isDeletion ? lastPut : lastEvent)
    const lastDeletion = parseEvent(isDeletion ? lastEvent : undefined)
    const revision = latestOf(checkpoint.revision, revisionOfKey(lastDeletion ?? newestKey))
    const isSameRange = stored.range === formatRange(request)
    const isExact = isSameRange && stored.complete?.checkpoint === formatCheckpoint(checkpoint)
    const { after = revision, keyCount } = (isExact && stored.complete) || {}
    const baseline = { revision, newestKey, lastDeletion, completeAfter: BigInt(after), keyCount }
    const counters = { clusterId, ...numbers, appliedIndexOffset }
    // Some versions of kine, which has no ID, report a key as missing at a compacted revision.
    const resumed = clusterId === undefined ? checkpoint : { ...checkpoint, baseline }
    const saved = stored.keyCounts?.[index]
    const savedCount = saved ? { count: saved.count, revision: BigInt(saved.revision) } : undefined
    return { checkpoint: resumed, counters, isSameRange, keyCount: savedCount }
  } catch {
    return undefined
  }
}

/**
 * Returns the cluster's counters, and the evidence if they cannot follow `earlier`. A restored
 * cluster often keeps its ID, and then the length of its log may show the restore.
 */
export async function fetchCounters(
  { connection, call }: RestoreCheckDeps,
  { key, range_end = Buffer.alloc(0) }: WatchCreate,
  earlier: KnownPosition = { clusterId: undefined, revision: 0n },
): Promise<{ counters: KnownPosition; evidence: string | undefined }> {
  // Some users may not request the status, and kine has no log.
  const status = await unlessRejected(connection.maintenance.status(call))
  const log = Number(status?.raftAppliedIndex) > 0 ? status : undefined
  // The whole range is counted, so that a missing permission fails here.
  const { header } = await connection.kv.range({ key, range_end, count_only: true }, call)
  const { cluster_id: id = '0', revision = '0', raft_term: raftTerm = '0' } = header ?? {}
  const counters = {
    clusterId: id === '0' ? undefined : hexId(id),
    revision: BigInt(revision),
    raftTerm: BigInt(raftTerm),
    // The revision was read after the index, so writes in between only lower the offset.
    appliedIndexOffset: log && Number(log.raftAppliedIndex) - toRevisionNumber(revision),
  }
  // The committed index can only raise the offset. A member that lags may have a lower one.
  const logRevision = Number(log?.header?.revision)
  const isAhead = logRevision > earlier.revision
  const appliedIndexOffset = isAhead ? Number(log?.raftIndex) - logRevision : undefined
  const discontinuity = findDiscontinuity(earlier, { ...counters, appliedIndexOffset })
  const evidence = {
    clusterId: `its ID is ${counters.clusterId}, but was ${earlier.clusterId}`,
    revision: `it is at revision ${revision}, but had reached ${earlier.revision}`,
    raftTerm: 'its Raft term is lower than before',
    appliedIndexOffset: 'its Raft log has started again',
  }
  return { counters, evidence: discontinuity && evidence[discontinuity] }
}
