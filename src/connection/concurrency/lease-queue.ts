// This module implements the queue behind locks and elections. Each client writes its own key under
// a common name, attached to its lease. The queue is ordered by creation revision, so the oldest
// key is first.
//
//   key (NAME/lease ID)     creation revision   state
//   NAME/694d81417acd4a0b   7                   first: holds the lock
//   NAME/694d81417acd4a12   9                   waits until the previous key is deleted
//
// The layout is exactly that of etcd's Go client, so its locks and elections interoperate with
// these. Each client watches only the key directly before its own, so that a release wakes one
// client instead of all.
import { Event_EventType } from '../../protocol/etcd/gen/kv.js'
import type { RangeRequest, RangeResponse, ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { ContextError, cancelReason } from '../errors.js'
import { prefixRange } from '../key-range.js'
import type { Session } from './session.js'

export interface QueueEntry {
  readonly key: Buffer
  /** The creation revision of the key, which determines its position. */
  readonly createRevision: bigint
  /** The header of the response that established this entry. */
  readonly header: ResponseHeader | undefined
  /** Whether no older key is in the queue. */
  readonly isFirst: boolean
}

type QueueConnection = Pick<Connection, 'kv' | 'watch'>
type Header = ResponseHeader | undefined

export const queuePrefix = (name: Buffer): Buffer => Buffer.concat([name, Buffer.from('/')])

/** Returns a session's key in the queue: the name, a slash and the lease ID in hexadecimal. */
export const queueKey = (name: Buffer, { leaseId }: Session): Buffer =>
  Buffer.concat([queuePrefix(name), Buffer.from(BigInt(leaseId).toString(16))])

/**
 * Returns the request for the oldest key under a prefix. It sorts by creation revision
 * (`sort_target` 2) in ascending order (`sort_order` 1).
 */
export const oldestKeyRequest = (prefix: Buffer): Partial<RangeRequest> => ({
  ...prefixRange(prefix),
  sort_target: 2,
  sort_order: 1,
  limit: '1',
})

/**
 * Joins the queue. A session that is already in the queue keeps its position, because the key is
 * written only if it does not exist, that is, if its creation revision is 0. In the comparison,
 * `target: 1` is CREATE and `result: 0` is EQUAL.
 */
export async function joinQueue(
  { kv }: QueueConnection,
  { name, session, value }: { name: Buffer; session: Session; value: Buffer },
  options: CallOptions,
): Promise<QueueEntry> {
  const key = queueKey(name, session)
  const readOldest = { request_range: oldestKeyRequest(queuePrefix(name)) }
  const { header, succeeded, responses } = await kv.txn(
    {
      compare: [{ key, target: 1, result: 0, create_revision: '0' }],
      success: [{ request_put: { key, value, lease: session.leaseId } }, readOldest],
      failure: [{ request_range: { key } }, readOldest],
    },
    // The transaction is idempotent: a repeat finds the existing key.
    { ...options, isRepeatable: true },
  )
  const [existing, oldest] = responses.map(({ response_range }) => response_range?.kvs[0])
  const created = succeeded ? header?.revision : existing?.create_revision
  const revision = BigInt(created ?? '0')
  const isFirst = oldest === undefined || BigInt(oldest.create_revision) === revision
  return { key, createRevision: revision, header, isFirst }
}

/**
 * Joins the queue and resolves with the session's entry when it is first. The entry has the header
 * of the response that confirmed this. Resolves with undefined if the session was lost or another
 * client deleted its key.
 */
export async function joinAndWait(
  connection: QueueConnection,
  candidate: { name: Buffer; session: Session; value: Buffer },
  signal: AbortSignal,
): Promise<QueueEntry | undefined> {
  const { name, session } = candidate
  const entry = await joinQueue(connection, candidate, { signal })
  if (entry.isFirst) return session.lost.aborted ? undefined : entry
  const { key, createRevision } = entry
  await waitUntilFirst(connection, { name, revision: createRevision }, signal)
  // Check our key again, because the lease may have expired during the wait.
  const { kvs, header } = await connection.kv.range({ key }, { signal })
  const isStillQueued = kvs[0]?.create_revision === String(createRevision) && !session.lost.aborted
  return isStillQueued ? { ...entry, header, isFirst: true } : undefined
}

/** Leaves the queue. Does nothing if the key does not exist. */
export async function leaveQueue(
  { kv }: Pick<Connection, 'kv'>,
  key: Buffer,
  options?: CallOptions,
): Promise<void> {
  // Repeating this is safe: the key contains the lease ID, so it cannot belong to another client.
  await kv.deleteRange({ key }, { ...options, isRepeatable: true })
}

/**
 * Resolves when all keys created before `revision` have been deleted. Throws a ContextError if the
 * signal is aborted.
 */
export async function waitUntilFirst(
  connection: QueueConnection,
  { name, revision }: { name: Buffer; revision: bigint },
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { kvs, header } = await fetchPredecessor(connection, { name, revision }, signal)
    const [predecessor] = kvs
    if (predecessor === undefined) return
    await waitForDeletion(connection, predecessor.key, header, signal)
  }
}

/**
 * Reads the newest key that was created before `revision`, by sorting by creation revision
 * (`sort_target` 2) in descending order (`sort_order` 2).
 */
function fetchPredecessor(
  { kv }: QueueConnection,
  { name, revision }: { name: Buffer; revision: bigint },
  signal: AbortSignal,
): Promise<RangeResponse> {
  const request = {
    ...prefixRange(queuePrefix(name)),
    sort_target: 2,
    sort_order: 2,
    limit: '1',
    max_create_revision: String(revision - 1n),
  } as const
  return kv.range(request, { signal })
}

/** Resolves when the key, which existed at the header's revision, may have been deleted. */
async function waitForDeletion(
  { watch }: QueueConnection,
  key: Buffer,
  header: Header,
  signal: AbortSignal,
) {
  const create = { key, start_revision: nextRevision(header) }
  for await (const response of watch(create, { signal, waitsForLeader: true })) {
    if (response.events.some(({ type }) => type === Event_EventType.DELETE)) return
    if (!response.canceled) continue
    // The events have been compacted, so the caller must read the queue again.
    if (response.compact_revision !== '0') return
    throw new Error(cancelReason(response))
  }
  throw new ContextError('canceled')
}

/** Returns the revision that follows the one in a response header. */
export const nextRevision = (header: Header): string => String(BigInt(header?.revision ?? '0') + 1n)

/**
 * Thrown when the lease, and with it the lock, has been lost. The message is that of the Go client.
 */
class SessionLost extends Error {
  override readonly name = 'SessionLost'
}

/** A lock that one session at a time holds, for as long as its key exists. */
export interface Mutex {
  readonly key: Buffer
  /**
   * Resolves when the lock is held, with the header of the response that confirmed it. Throws
   * SessionLost if the session ends first, and a ContextError if the signal is aborted. The key may
   * remain after a failure; `unlock()` removes it.
   */
  lock(signal: AbortSignal): Promise<ResponseHeader | undefined>
  unlock(options?: CallOptions): Promise<void>
}

export function createMutex(
  connection: Pick<Connection, 'kv' | 'watch'>,
  session: Session,
  name: Buffer,
): Mutex {
  const key = queueKey(name, session)
  return {
    key,
    async lock(signal) {
      const combinedSignal = AbortSignal.any([signal, session.lost])
      const candidate = { name, session, value: Buffer.alloc(0) }
      const entry = await joinAndWait(connection, candidate, combinedSignal).catch((error) => {
        throw session.lost.aborted ? sessionLostError(error) : error
      })
      if (entry === undefined) throw sessionLostError()
      return entry.header
    },
    unlock: (options) => leaveQueue(connection, key, options),
  }
}

const sessionLostError = (cause?: unknown): SessionLost =>
  new SessionLost('mutex: session is expired', { cause })
