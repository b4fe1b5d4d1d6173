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

import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { OperatingError } from '../../platform/operating-error.js'
import { pause, waitAtMost } from '../../platform/time/pause.js'
import { ifAbsent } from '../../protocol/etcd/comparisons.js'
import { Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { PutRequest, RangeRequest, ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../protocol/etcd/gen/rpc_kv.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { eventsAfter } from './key-events.js'
import type { Session } from './session.js'

export interface QueueEntry {
  readonly key: Buffer
  /** The creation revision of the key, which determines its position. */
  readonly createRevision: bigint
  /** The header of the response that established this entry. */
  readonly header: ResponseHeader | undefined
  /** Whether no older key is in the queue. */
  readonly isFirst: boolean
  /** If the entry is first, its key as it was at the revision of `header`. */
  readonly kv: KeyValue | undefined
}

interface Candidate {
  readonly name: Buffer
  readonly session: Session
  readonly value: Buffer
  /** Called if the candidate has joined the queue behind another client. */
  readonly onBlocked?: (() => void) | undefined
}

type QueueConnection = Pick<Connection, 'kv' | 'watch'>

export const queuePrefix = (name: Buffer): Buffer => Buffer.concat([name, Buffer.from('/')])

/** Returns a session's key in the queue: the name, a slash and the lease ID in hexadecimal. */
export const queueKey = (name: Buffer, { leaseId }: Pick<Session, 'leaseId'>): Buffer =>
  Buffer.concat([queuePrefix(name), Buffer.from(hexId(leaseId))])

/** Returns the keys of the queue that a put joins, or undefined for any other put. */
export function queueRangeOf({ key, lease }: PutRequest): KeyRange | undefined {
  const name = key.subarray(0, key.lastIndexOf('/'))
  const isEntry = lease !== '0' && key.equals(queueKey(name, { leaseId: lease }))
  return isEntry ? prefixRange(queuePrefix(name)) : undefined
}

/** Returns the request for the oldest key under a prefix. */
export const oldestKeyRequest = (prefix: Buffer): Partial<RangeRequest> => ({
  ...prefixRange(prefix),
  sort_target: SortTarget.CREATE,
  sort_order: SortOrder.ASCEND,
  limit: '1',
})

/**
 * Joins the queue. A session that is already in the queue keeps its position, because the key is
 * written only if it does not exist.
 */
export async function joinQueue(
  { kv }: QueueConnection,
  { name, session, value, onBlocked }: Candidate,
  options: CallOptions,
): Promise<QueueEntry> {
  const key = queueKey(name, session)
  const readOldest = { request_range: oldestKeyRequest(queuePrefix(name)) }
  const joining = kv.txn(
    {
      compare: [ifAbsent(key)],
      success: [{ request_put: { key, value, lease: session.leaseId } }, readOldest],
      failure: [{ request_range: { key } }, readOldest],
    },
    // The transaction is idempotent: a repeat finds the existing key.
    { ...options, isRepeatable: true },
  )
  const { header, succeeded, responses } = await joining.catch(async (error: unknown) => {
    // After an outage, the next renewal tells the session that its lease is gone.
    if (isEtcdError(error, 'leaseNotFound')) await session.confirm(toCallSignal(options.signal))
    throw error
  })
  const [existing, oldest] = responses.map(({ response_range }) => response_range?.kvs[0])
  const created = succeeded ? header?.revision : existing?.create_revision
  const revision = BigInt(created ?? '0')
  const isFirst = oldest === undefined || BigInt(oldest.create_revision) === revision
  if (!isFirst) onBlocked?.()
  return { key, createRevision: revision, header, isFirst, kv: isFirst ? oldest : undefined }
}

/**
 * Joins the queue and resolves with the session's entry when it is first. The entry has the header
 * of the response that confirmed this. Resolves with undefined if the session was lost or another
 * client deleted its key.
 */
export async function joinAndWait(
  connection: QueueConnection,
  candidate: Candidate,
  signal: AbortSignal,
): Promise<QueueEntry | undefined> {
  const { name, session } = candidate
  const entry = await joinQueue(connection, candidate, { signal, isLongLived: true })
  const first = entry.isFirst ? entry : await waitUntilFirst(connection, { name, entry }, signal)
  return (await session.confirm(signal)) ? first : undefined
}

/** Leaves the queue. `wasMissing` is true if the key had certainly been deleted before. */
export async function leaveQueue(
  { kv }: Pick<Connection, 'kv'>,
  key: Buffer,
  options?: CallOptions,
): Promise<{ wasMissing: boolean }> {
  let isRepeated = false
  const onUnknownOutcome = (): void => {
    isRepeated = true
    options?.onUnknownOutcome?.()
  }
  // Repeating this is safe: the key contains the lease ID, so it cannot belong to another client.
  const call = { ...options, isRepeatable: true, onUnknownOutcome }
  const { deleted } = await kv.deleteRange({ key }, call)
  return { wasMissing: deleted === '0' && !isRepeated }
}

/**
 * Resolves with the updated entry when all older keys have been deleted, or with undefined if the
 * entry's own key is gone. Throws a ContextError if the signal is aborted.
 */
export async function waitUntilFirst(
  connection: QueueConnection,
  { name, entry }: { name: Buffer; entry: QueueEntry },
  signal: AbortSignal,
): Promise<QueueEntry | undefined> {
  // One read returns our key and the one before it, so that both are of the same history.
  const request = {
    ...prefixRange(queuePrefix(name)),
    sort_target: SortTarget.CREATE,
    sort_order: SortOrder.DESCEND,
    limit: '2',
    max_create_revision: String(entry.createRevision),
  } as const
  for (;;) {
    const { kvs, header } = await connection.kv.range(request, { signal, isLongLived: true })
    const [own, predecessor] = kvs
    if (!isKeyOf(entry, own)) return undefined
    if (predecessor === undefined) return { ...entry, header, isFirst: true, kv: own }
    await waitForDeletion(connection, { kv: predecessor, header }, signal)
  }
}

export type HolderConnection = Pick<Connection, 'kv' | 'watch' | 'clock'>

interface Holder {
  readonly entry: QueueEntry
  readonly session: Session
  /** Names the lock or election in the reason of `session.lost`. */
  readonly label: string
  /** Receives each failure to check the key. The check is retried until the session is lost. */
  onError?(error: unknown): void
  /** If given, it is called when the key is gone, and the session is kept. */
  readonly onKeyGone?: (() => void) | undefined
}

const recheckDelayMs = 500

/**
 * Abandons a holder's session, or calls `onKeyGone`, when its key is gone, since the next waiter
 * then has the lock. Abort the signal before releasing the lock.
 */
export async function monitorHolderKey(
  connection: HolderConnection,
  { entry, session, label, onError, onKeyGone }: Holder,
  releaseSignal: AbortSignal,
): Promise<void> {
  const { signal } = new LinkedAbortController(releaseSignal, session.lost)
  while (!signal.aborted) {
    try {
      await waitUntilRemoved(connection, entry, signal)
      if (signal.aborted) return
      if (onKeyGone !== undefined) return onKeyGone()
      const message = `${label}: its key no longer exists in etcd`
      return session.abandon(new EtcdError('keyNotFound', { message }))
    } catch (error) {
      if (signal.aborted) return
      session.onError?.(error, 'keyCheck')
      onError?.(error)
      await pause(connection, recheckDelayMs, { signal }).catch(() => {})
    }
  }
}

/**
 * Resolves when the key of an entry that is first no longer exists, because it was deleted or the
 * cluster was restored to a state without it. Throws if the user may no longer read the key, and a
 * ContextError if the signal is aborted.
 */
async function waitUntilRemoved(
  connection: QueueConnection,
  entry: QueueEntry,
  signal: AbortSignal,
): Promise<void> {
  let { kv, header } = entry
  while (kv !== undefined && isKeyOf(entry, kv)) {
    if (await waitForDeletion(connection, { kv, header }, signal)) return
    const response = await connection.kv.range({ key: entry.key }, { signal })
    kv = response.kvs[0]
    header = response.header
  }
}

const isKeyOf = ({ key, createRevision }: QueueEntry, kv: KeyValue | undefined): boolean =>
  kv?.key.equals(key) === true && kv.create_revision === String(createRevision)

/**
 * Resolves with true when a key that existed at the header's revision is deleted, or with false if
 * it has to be read again.
 */
async function waitForDeletion(
  connection: QueueConnection,
  { kv, header }: { kv: KeyValue; header: ResponseHeader | undefined },
  signal: AbortSignal,
): Promise<boolean> {
  const read = { range: { key: kv.key }, kv, header }
  for await (const { events } of eventsAfter(connection, read, signal)) {
    if (events.some(({ type }) => type === Event_EventType.DELETE)) return true
  }
  return false
}

/**
 * Thrown when the lease, and with it the lock, has been lost. The message is that of the Go client.
 */
class SessionLost extends OperatingError {
  override readonly name = 'SessionLost'
  readonly code = 'sessionLost'
}

/** Thrown when another client had the lock until `WaitLimit.endMs`. */
export class LockTimeout extends OperatingError {
  override readonly name = 'LockTimeout'
  readonly code = 'lockTimeout'
}

export interface WaitLimit {
  /** The `Clock.now()` at which waiting for other clients ends. It may be in the past. */
  readonly endMs: number
  /** The time limit for joining the queue, which obtains a free lock even after `endMs`. */
  readonly joinTimeoutMs: number
}

interface MutexLockOptions extends Pick<Candidate, 'onBlocked'> {
  /** If the key disappears before `unlock()`, this is called, and the session is not lost. */
  readonly onKeyGone?: (() => void) | undefined
  readonly limit?: WaitLimit | undefined
}

/** Like `joinAndWait`, but throws LockTimeout if the entry is not first in time. */
async function joinAndWaitWithin(
  connection: HolderConnection,
  candidate: Candidate,
  { signal, limit }: { signal: AbortSignal; limit: WaitLimit },
): Promise<QueueEntry | undefined> {
  const { clock } = connection
  const joinOptions = { signal, isLongLived: true, deadlineMs: limit.joinTimeoutMs }
  const joinEndMs = clock.now() + limit.joinTimeoutMs
  const entry = await joinQueue(connection, candidate, joinOptions)
  async function confirm(first: QueueEntry | undefined): Promise<QueueEntry | undefined> {
    const confirmation = candidate.session.confirm(signal)
    const isHeld = await waitAtMost(confirmation, { clock, ms: joinEndMs - clock.now() })
    if (isHeld === undefined) throw new ContextError('deadlineExceeded')
    return isHeld ? first : undefined
  }
  if (entry.isFirst) return confirm(entry)
  if (clock.now() < limit.endMs) {
    const waiting = waitUntilFirst(connection, { name: candidate.name, entry }, signal)
    const ms = limit.endMs - clock.now()
    const result = await waitAtMost(
      waiting.then((first) => ({ first })),
      { clock, ms },
    )
    // After the process was suspended, a response can be handled before the overdue timer.
    if (result !== undefined && clock.now() <= limit.endMs) return confirm(result.first)
  }
  throw new LockTimeout('mutex: locked by another session')
}

/** A lock that one session at a time holds, for as long as its key exists. */
export interface Mutex {
  readonly key: Buffer
  /**
   * Resolves when the lock is held, with the header of the response that confirmed it. Throws
   * SessionLost if the session ends first, and a ContextError if the signal is aborted. The key may
   * remain after a failure; `unlock()` removes it. If the key disappears before `unlock()`, the
   * session is lost.
   */
  lock(signal: AbortSignal, options?: MutexLockOptions): Promise<ResponseHeader | undefined>
  unlock(options?: CallOptions): Promise<{ wasMissing: boolean }>
}

export function createMutex(connection: HolderConnection, session: Session, name: Buffer): Mutex {
  const key = queueKey(name, session)
  let holding: AbortController | undefined
  return {
    key,
    async lock(signal, { onKeyGone, onBlocked, limit } = {}) {
      const stop = new LinkedAbortController(signal, session.lost)
      const candidate = { name, session, value: Buffer.alloc(0), onBlocked }
      const waiting =
        limit === undefined
          ? joinAndWait(connection, candidate, stop.signal)
          : joinAndWaitWithin(connection, candidate, { signal: stop.signal, limit })
      const entry = await waiting
        .catch((error) => {
          throw session.lost.aborted ? sessionLostError(error) : error
        })
        .finally(() => stop.abort())
      if (entry === undefined || session.lost.aborted) throw sessionLostError()
      holding = new AbortController()
      const holder = { entry, session, label: 'mutex', onKeyGone }
      void monitorHolderKey(connection, holder, holding.signal)
      return entry.header
    },
    unlock(options) {
      holding?.abort()
      return leaveQueue(connection, key, options)
    },
  }
}

const sessionLostError = (cause?: unknown): SessionLost =>
  new SessionLost('mutex: session is expired', { cause })
