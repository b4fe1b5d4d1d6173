// This module implements the client's distributed locks and elections. They interoperate with
// etcdctl and Go programs that use the same name. Ownership is tied to a lease, so it passes to the
// next waiter if this program dies. A waiter keeps waiting through an etcd outage, with a new lease
// if the first one has expired.

import { compareAndSwap } from '../../connection/compare-and-swap.js'
import {
  joinAndWait,
  joinQueue,
  monitorHolderKey,
  oldestKeyRequest,
  type QueueEntry,
  queuePrefix,
} from '../../connection/concurrency/lease-queue.js'
import { pendingConfirmation } from '../../connection/contracts/lease-signal.js'
import { ConnectionError } from '../../connection/errors.js'
import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { systemClock } from '../../platform/time/clock.js'
import { pause } from '../../platform/time/pause.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Duration, parseDurationMs } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import { isTransient, TimeoutError } from './errors.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import { type HeldSession, holdSession } from './lease.js'
import type { CallSettings, ClientLink } from './link.js'
import { createDisposer, releaseIfKeyIsGone, releaseInBackground } from './releasing.js'

/** Options for `Etcd.lock()` and `Etcd.elect()`. */
export interface LockSettings {
  /** The TTL of the lease, which is how long others wait if this program dies. Default: 60 s. */
  ttl?: Duration
  /** How long to wait for the lock or the leadership. Default: no limit. */
  timeout?: Duration
  /** Cancels the wait when aborted. */
  signal?: AbortSignal
}

/** Options for `Etcd.tryLock()`. */
export interface TryLockSettings extends CallSettings {
  /** The TTL of the lease, which is how long others wait if this program dies. Default: 60 s. */
  ttl?: Duration
}

/** A distributed lock that this client holds. */
export interface Lock {
  /**
   * A fencing token: it is greater than that of every previous holder, so external storage can
   * reject stale holders.
   */
  readonly revision: number
  /** The key that represents the lock. A transaction can check that it still exists. */
  readonly key: string
  /**
   * Aborted when the lock is lost: its lease may have expired, its key is gone, or the user may no
   * longer read the key. Any work that the lock protects must then stop. Pass it to calls
   * as their `signal`.
   */
  readonly lost: AbortSignal
  /** Releases the lock to the next waiter. If it fails, it can be called again. */
  release(): Promise<void>
  /** Calls `release()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>
}

/** The leadership of an election. Call `release()` to resign. */
export interface Leadership extends Lock {
  /** Publishes a new value to the election's observers without giving up the leadership. */
  proclaim(value: Data): Promise<void>
}

const defaultTtl = '60s'

/** The delay between attempts while etcd is unreachable. */
const retryDelayMs = 500

/**
 * The timeout of the read that determines, after a wait has timed out, whether etcd was unreachable
 * or the lock was held.
 */
const probeTimeoutMs = 250

/** A request for a lock or for the leadership of an election. */
interface Claim {
  /** Names the request in error messages, such as `lock "nightly"`. */
  label: string
  name: Buffer
  value: Buffer
}

interface AcquiredClaim extends HeldSession {
  label: string
  entry: QueueEntry
  /** The fencing token. */
  revision: number
}

const toAcquiredClaim = (
  { label }: Claim,
  held: HeldSession,
  entry: QueueEntry,
): AcquiredClaim => ({
  ...held,
  label,
  entry,
  revision: toRevisionNumber(entry.createRevision),
})

const createLockClaim = (name: Buffer): Claim => ({
  label: `lock ${JSON.stringify(name.toString())}`,
  name,
  value: Buffer.alloc(0),
})

export async function acquireLock(
  link: ClientLink,
  name: Buffer,
  settings: LockSettings,
): Promise<Lock> {
  return createLock(link, await acquire(link, createLockClaim(name), settings))
}

/** Acquires the lock without waiting, or returns undefined if it is already held. */
export async function tryLock(
  link: ClientLink,
  name: Buffer,
  { ttl = defaultTtl, ...settings }: TryLockSettings,
): Promise<Lock | undefined> {
  const claim = createLockClaim(name)
  const { kvs } = await link.call(claim.label, settings, ({ kv }, options) =>
    kv.range(oldestKeyRequest(queuePrefix(name)), options),
  )
  if (kvs.length > 0) return undefined
  const heldSession = await holdSession(
    link,
    { label: claim.label, ttl, revokeOnClose: true },
    settings,
  )
  const acquired = await link
    .call(claim.label, settings, async (connection, options) => {
      const entry = await joinQueue(connection, { ...claim, session: heldSession.session }, options)
      return toAcquiredClaim(claim, heldSession, entry)
    })
    .catch((error) => {
      void releaseInBackground(link, heldSession.end)
      throw error
    })
  if (acquired.entry.isFirst && (await heldSession.session.confirm()))
    return createLock(link, acquired)
  await heldSession.end()
  return undefined
}

export async function campaign(
  link: ClientLink,
  { name, value }: { name: Buffer; value: Data },
  settings: LockSettings,
): Promise<Leadership> {
  const label = `elect ${JSON.stringify(name.toString())}`
  const acquired = await acquire(link, { label, name, value: toBuffer(value) }, settings)
  return {
    ...createLock(link, acquired),
    async proclaim(next) {
      const { key, createRevision } = acquired.entry
      const newValue = { value: toBuffer(next), lease: acquired.session.leaseId }
      // Write only while our key exists; otherwise another client is already the leader.
      const computeValue = (stored: KeyValue | undefined) =>
        stored?.create_revision === String(createRevision) ? newValue : undefined
      const write = { key, computeValue, isRepeatable: true }
      const { isWritten } = await link.call('proclaim', {}, (connection, options) =>
        compareAndSwap(connection, write, options),
      )
      if (!isWritten) throw leadershipLostError(acquired)
    },
  }
}

/**
 * Waits until the claim is first in the queue. If the wait fails or is canceled, the claim leaves
 * the queue.
 */
async function acquire(
  link: ClientLink,
  claim: Claim,
  settings: LockSettings,
): Promise<AcquiredClaim> {
  refuseIgnoredCallOptions(settings)
  const { ttl = defaultTtl, timeout, signal: callerSignal } = settings
  const signal = toCallSignal(callerSignal)
  signal?.throwIfAborted()
  const timeoutMs = timeout === undefined ? undefined : parseDurationMs(timeout)
  const stop = new LinkedAbortController(link.closeSignal, signal)
  const timer =
    timeoutMs === undefined ? undefined : systemClock.after(timeoutMs, () => stop.abort())
  let cancelReason: Error | undefined
  const cancel = async (reason: string): Promise<void> => {
    cancelReason = new ConnectionError(`${claim.label}: ${reason}`, { code: 'closed' })
    stop.abort()
  }
  link.keyRestorers.add(cancel)
  try {
    await pendingConfirmation(signal)
    return await queueUntilFirst(link, claim, { ttl, timeoutMs, stopSignal: stop.signal })
  } catch (error) {
    if (signal?.aborted) throw signal.reason
    link.checkOpen()
    if (cancelReason !== undefined) throw cancelReason
    throw stop.signal.aborted ? await waitTimeoutError(link, claim, timeoutMs ?? 0) : error
  } finally {
    link.keyRestorers.delete(cancel)
    timer?.cancel()
    stop.abort()
  }
}

/** Joins the queue, and joins it again with a new lease whenever the lease or the key is lost. */
async function queueUntilFirst(
  link: ClientLink,
  claim: Claim,
  {
    ttl,
    timeoutMs,
    stopSignal,
  }: { ttl: Duration; timeoutMs: number | undefined; stopSignal: AbortSignal },
): Promise<AcquiredClaim> {
  const { label } = claim
  // Limit the lease grant by the timeout of the wait too, because a lease that is granted after the
  // wait has ended would be useless.
  const grantSettings = {
    signal: stopSignal,
    timeout: Math.min(link.resolveTimeoutMs(undefined), timeoutMs ?? Infinity),
  }
  for (;;) {
    let heldSession: HeldSession | undefined
    try {
      heldSession = await holdSession(link, { label, ttl, revokeOnClose: true }, grantSettings)
      const entry = await waitForTurn(link, { claim, held: heldSession }, stopSignal)
      if (entry !== undefined) return toAcquiredClaim(claim, heldSession, entry)
      void releaseInBackground(link, heldSession.end)
    } catch (error) {
      if (heldSession !== undefined) void releaseInBackground(link, heldSession.end)
      if (stopSignal.aborted) throw error
      const converted = link.convertError(error, { label })
      // A client that has never had a response is probably misconfigured, and must not wait
      // forever.
      const mayWait = timeoutMs !== undefined || link.hasReachedEtcd
      if (!mayWait || !isTransient(converted)) throw converted
    }
    await pause({ clock: systemClock }, retryDelayMs, { signal: stopSignal }).catch(() => {})
  }
}

/**
 * Resolves when the claim is first in the queue, or with undefined if its lease or key was lost
 * before that.
 */
async function waitForTurn(
  link: ClientLink,
  { claim, held: { session } }: { claim: Claim; held: HeldSession },
  stopSignal: AbortSignal,
): Promise<QueueEntry | undefined> {
  const stop = new LinkedAbortController(stopSignal, session.lost)
  try {
    return await joinAndWait(await link.connection(), { ...claim, session }, stop.signal)
  } catch (error) {
    if (session.lost.aborted) return undefined
    throw error
  } finally {
    stop.abort()
  }
}

async function waitTimeoutError(
  link: ClientLink,
  { label, name }: Claim,
  ms: number,
): Promise<unknown> {
  const connection = await link.connection()
  const request = oldestKeyRequest(queuePrefix(name))
  try {
    await connection.kv.range(request, { deadlineMs: probeTimeoutMs })
    return new TimeoutError(`${label}: another client holds it`, { isHeld: true })
  } catch (error) {
    if (error instanceof ContextError && error.cause !== undefined)
      return link.convertError(error, { label, timeoutMs: ms })
    return link.createTimeoutError(label, ms, connection)
  }
}

const leadershipLostError = ({ session }: HeldSession): unknown =>
  session.lost.reason ??
  new EtcdError('leaseNotFound', { message: 'proclaim: another client is now the leader' })

/** Aborts `lost` when the holder's key is gone, or when the user may no longer read it. */
async function monitorKey(
  link: ClientLink,
  acquired: AcquiredClaim,
  signal: AbortSignal,
): Promise<void> {
  const onError = (error: unknown): void => {
    const converted = link.convertError(error, { label: acquired.label })
    if (!isTransient(converted)) acquired.session.abandon(converted)
  }
  // Only a client that has been closed has no connection here, and closing releases the lock.
  const connection = await link.connection().catch(() => undefined)
  if (connection !== undefined) await monitorHolderKey(connection, { ...acquired, onError }, signal)
}

function createLock(link: ClientLink, acquired: AcquiredClaim): Lock {
  const { entry, session, revision, end } = acquired
  const key = entry.key.toString()
  link.lockKeys.add(key)
  const holding = new LinkedAbortController(link.closeSignal, session.lost)
  void monitorKey(link, acquired, holding.signal)
  const release = (): Promise<void> => {
    holding.abort()
    link.lockKeys.delete(key)
    link.lostLocks.delete(release)
    return end()
  }
  // etcd has just responded, so the earlier locks that were lost in an outage can be checked.
  for (const [releaseLost, lostKey] of [...link.lostLocks]) {
    void releaseIfKeyIsGone(link, releaseLost, lostKey)
  }
  session.lost.addEventListener('abort', () => void releaseIfKeyIsGone(link, release, entry.key))
  return {
    key,
    revision,
    lost: session.publicLost,
    release,
    [Symbol.asyncDispose]: createDisposer(link, release),
  }
}
