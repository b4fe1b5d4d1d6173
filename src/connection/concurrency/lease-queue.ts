// lease-queue.ts: who comes first. Everybody puts a key of his own below a common name, bound to
// his lease; the order of creation is the order of the queue, and the key that is oldest is first.
//
//     NAME/694d81417acd4a0b   created at revision 7     first
//     NAME/694d81417acd4a12   created at revision 9     waits until the one before is gone
//
// The layout is that of Go's clients, to the letter: their locks and elections wait for ours, and
// ours for theirs. Everybody waits for the key just before his own only, so that an end wakes one
// client and not all of them.
import { Event_EventType } from '../../protocol/etcd/gen/kv.js'
import type { RangeRequest, RangeResponse, ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { ContextError, cancelReason } from '../errors.js'
import { prefixRange } from '../key-range.js'
import type { Session } from './session.js'

export interface QueueEntry {
  readonly key: Buffer
  /** At which the key was created: the smaller, the earlier. */
  readonly revision: bigint
  /** The answer that gave the place. */
  readonly header: ResponseHeader | undefined
  /** Nobody stood there before. */
  readonly isFirst: boolean
}

type QueueConnection = Pick<Connection, 'kv' | 'watch'>
type Header = ResponseHeader | undefined

export const queuePrefix = (name: Buffer): Buffer => Buffer.concat([name, Buffer.from('/')])

/** The key of a session; the lease in hexadecimal. */
export const queueKey = (name: Buffer, { leaseId }: Session): Buffer =>
  Buffer.concat([queuePrefix(name), Buffer.from(BigInt(leaseId).toString(16))])

export const oldestKeyRequest = (prefix: Buffer): Partial<RangeRequest> => ({
  ...prefixRange(prefix),
  sort_target: 2,
  sort_order: 1,
  limit: '1',
})

/** Joins the queue; a session that stands in it already keeps its place. */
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
    // Done twice it finds the place that is there.
    { ...options, isRepeatable: true },
  )
  const [existing, oldest] = responses.map(({ response_range }) => response_range?.kvs[0])
  const created = succeeded ? header?.revision : existing?.create_revision
  const revision = BigInt(created ?? '0')
  const isFirst = oldest === undefined || BigInt(oldest.create_revision) === revision
  return { key, revision, header, isFirst }
}

/**
 * Resolves when the session stands first, with its place and the answer that proves it; undefined:
 * its key is gone, by the end of its lease or by somebody's hand, and others may stand there.
 */
export async function joinAndWait(
  connection: QueueConnection,
  candidate: { name: Buffer; session: Session; value: Buffer },
  signal: AbortSignal,
): Promise<QueueEntry | undefined> {
  const { name, session } = candidate
  const entry = await joinQueue(connection, candidate, { signal })
  if (entry.isFirst) return session.lost.aborted ? undefined : entry
  const { key, revision } = entry
  await waitUntilFirst(connection, { name, revision }, signal)
  // The wait may have been longer than the own lease.
  const { kvs, header } = await connection.kv.range({ key }, { signal })
  const isStillQueued = kvs[0]?.create_revision === String(revision) && !session.lost.aborted
  return isStillQueued ? { ...entry, header, isFirst: true } : undefined
}

/** Gives the place back; nothing when there is none. */
export async function leaveQueue(
  { kv }: Pick<Connection, 'kv'>,
  key: Buffer,
  options?: CallOptions,
): Promise<void> {
  // The lease is in the key's name: nobody else's key can be meant.
  await kv.deleteRange({ key }, { ...options, isRepeatable: true })
}

/** Resolves when all who came before are gone. Throws a ContextError when the signal is aborted. */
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

/** Resolves when the key, seen at the header's revision, may be gone. */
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
    // What happened meanwhile is forgotten already: the caller looks again.
    if (response.compact_revision !== '0') return
    throw new Error(cancelReason(response))
  }
  throw new ContextError('canceled')
}

/** The first revision that the answer does not know of. */
export const nextRevision = (header: Header): string => String(BigInt(header?.revision ?? '0') + 1n)

/** The lease, and with it the lock, is gone. The text is Go's. */
class SessionLost extends Error {
  override readonly name = 'SessionLost'
}

/** A lock that one session at a time holds, for as long as its key lives. */
export interface Mutex {
  readonly key: Buffer
  /**
   * Resolves when the lock is held, with the header of the answer that proves it. Throws
   * SessionLost when the session ends first, a ContextError when the signal is aborted. The key
   * may stand even so: unlock() takes it back.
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
