// `watch --state` records the last event that it has handled, and confirms that the cluster still
// has it in the next run and after a reconnect. A cluster's counters do not show every restore.
import { createHash } from 'node:crypto'
import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { ReadRange } from '../../../connection/contracts/watch.js'
import { isKineHeader } from '../../../connection/kine/known-server.js'
import {
  isEventMissing,
  type KnownEvent,
  unlessRejected,
} from '../../../connection/watch/event-check.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'

/** Persisted format: the field `lastEvent` of an origin file. */
export interface EventRecord {
  readonly revision: string
  /** The SHA-256 of the value, in base64. A deletion has none. */
  readonly digest: string | undefined
  /** The key, in base64. */
  readonly key: string
}

const digestOf = (value: Buffer): string => createHash('sha256').update(value).digest('base64')

/** Returns the record of the event with the highest revision. A listing is not in that order. */
export function recordNewest(
  events: readonly Event[],
  previous: EventRecord | undefined,
): EventRecord | undefined {
  let newest: Event | undefined
  let newestRevision = toRevisionNumber(previous?.revision ?? 1)
  for (const event of events) {
    const revision = toRevisionNumber(event.kv?.mod_revision)
    if (revision < newestRevision) continue
    newest = event
    newestRevision = revision
  }
  if (newest?.kv === undefined) return previous
  const { key, value, mod_revision: revision } = newest.kv
  const digest = newest.type === Event_EventType.DELETE ? undefined : digestOf(value)
  return { revision, digest, key: key.toString('base64') }
}

/** Returns whether a record from a file is intact. */
export const isEventRecord = (record: Partial<EventRecord> | undefined): boolean =>
  typeof record?.key === 'string' && /^\d{1,19}$/.test(record.revision ?? '')

export interface RecordCheckDeps {
  readonly read: ReadRange
  readonly connection: Pick<Connection, 'pastEvents'>
  readonly call: CallOptions
}

/** Returns whether the cluster contradicts the record. Throws if the cluster is unavailable. */
export async function isRecordMissing(
  { revision, digest, key }: EventRecord,
  deps: RecordCheckDeps,
): Promise<boolean> {
  const event: KnownEvent = {
    key: Buffer.from(key, 'base64'),
    revision: BigInt(revision),
    hasValue: digest === undefined ? undefined : (value) => digestOf(value) === digest,
  }
  // Some versions of kine report a key as missing at a revision that is merely compacted.
  let isKine = false
  const isMissing = await isEventMissing(event, async (request) => {
    const response = await deps.read(request)
    isKine = isKineHeader(response.header)
    return response
  })
  return isMissing && !isKine && (await unlessRejected(isReplayed(event, deps))) === false
}

/**
 * Returns whether a watch of the event's revision still delivers it. Reads do not show the event if
 * its transaction has changed the key again, which a filter or --count may have hidden.
 */
async function isReplayed(
  { key, revision, hasValue }: KnownEvent,
  { connection, call }: RecordCheckDeps,
): Promise<boolean> {
  const to = toRevisionNumber(revision)
  // A compaction at the event's own revision may have removed it, so that must fail the replay too.
  const span = { range: { key, range_end: Buffer.alloc(0) }, from: to - 1, to }
  const isEvent = ({ revision, isDeletion, pair }: Change): boolean =>
    revision === to && (isDeletion ? hasValue === undefined : hasValue?.(pair.value) === true)
  for await (const changes of connection.pastEvents(span, call)) {
    if (changes.some(isEvent)) return true
  }
  return false
}
