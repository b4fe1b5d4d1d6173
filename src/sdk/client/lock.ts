// lock.ts: locks and elections for programs. Both exclude etcdctl and Go programs that use the same
// name. What is held hangs on a lease: when this program dies, the next one gets it. Who waits goes
// on to wait while etcd is away, with another lease if the first one has run out.

import { compareAndSwap } from '../../connection/compare-and-swap.js'
import {
  joinAndWait,
  joinQueue,
  oldestKeyRequest,
  type QueueEntry,
  queuePrefix,
} from '../../connection/concurrency/lease-queue.js'
import { pause } from '../../connection/retry.js'
import { systemClock } from '../../platform/clock.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Duration, durationMs } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import { isTransient, TimeoutError } from './errors.js'
import { type HeldSession, holdSession } from './lease.js'
import type { CallSettings, ClientLink } from './link.js'

/** How to wait for a lock or for leadership. */
export interface LockSettings {
  /** How long others wait when this program dies. Default: 60 s. */
  ttl?: Duration
  /** How long to wait for it. Default: for ever. */
  timeout?: Duration
  /** Ends the wait. */
  signal?: AbortSignal
}

/** How to try to get a lock. */
export interface TryLockSettings extends CallSettings {
  /** How long others wait when this program dies. Default: 60 s. */
  ttl?: Duration
}

/** A lock that is held. */
export interface Lock {
  /** Larger than that of every holder before: for storage that refuses who comes with less. */
  readonly revision: number
  /** The key that stands for the lock: transactions can check that it exists. */
  readonly key: string
  /** Aborted when the lock is lost. Whoever works under it must stop then. */
  readonly lost: AbortSignal
  /** Lets the next one have it. */
  release(): Promise<void>
  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** Held by the leader of an election. */
export interface Leadership extends Lock {
  /** Tells those who observe the election something else. */
  proclaim(value: Data): Promise<void>
}

const defaultTtl = '60s'

/** Between attempts while etcd is away. */
const retryDelayMs = 500

/** At the end of a wait: whether etcd was away, or somebody else held the lock. */
const probeTimeoutMs = 250

/** What somebody stands for: a lock, or the leadership of an election. */
interface Claim {
  /** `lock "nightly"`, for errors. */
  label: string
  name: Buffer
  value: Buffer
}

interface AcquiredClaim extends HeldSession {
  entry: QueueEntry
}

const lockClaim = (name: Buffer): Claim => ({
  label: `lock ${JSON.stringify(name.toString())}`,
  name,
  value: Buffer.alloc(0),
})

export async function acquireLock(
  link: ClientLink,
  name: Buffer,
  settings: LockSettings,
): Promise<Lock> {
  return createLock(link, await acquire(link, lockClaim(name), settings))
}

/** undefined: somebody else holds it. */
export async function tryLock(
  link: ClientLink,
  name: Buffer,
  { ttl = defaultTtl, ...settings }: TryLockSettings,
): Promise<Lock | undefined> {
  const claim = lockClaim(name)
  const { kvs } = await link.call(claim.label, settings, ({ kv }, options) =>
    kv.range(oldestKeyRequest(queuePrefix(name)), options),
  )
  if (kvs.length > 0) return undefined
  const heldSession = await holdSession(
    link,
    { label: claim.label, ttl, revokeOnClose: true },
    settings,
  )
  const entry = await link
    .call(claim.label, settings, (connection, options) =>
      joinQueue(connection, { ...claim, session: heldSession.session }, options),
    )
    .catch((error) => {
      releaseInBackground(heldSession)
      throw error
    })
  if (entry.isFirst && !heldSession.session.lost.aborted)
    return createLock(link, { ...heldSession, entry })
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
      const { key, revision } = acquired.entry
      const newValue = { value: toBuffer(next), lease: acquired.session.leaseId }
      // Only while the key is there: otherwise somebody else leads already.
      const computeValue = (stored: KeyValue | undefined) =>
        stored?.create_revision === String(revision) ? newValue : undefined
      const write = { key, computeValue, isRepeatable: true }
      const { isWritten } = await link.call('proclaim', {}, (connection, options) =>
        compareAndSwap(connection, write, options),
      )
      if (!isWritten) throw leadershipLostError(acquired)
    },
  }
}

/** Waits for the turn; when the wait ends otherwise, the place is given up. */
async function acquire(
  link: ClientLink,
  claim: Claim,
  { ttl = defaultTtl, timeout, signal }: LockSettings,
): Promise<AcquiredClaim> {
  const { label } = claim
  signal?.throwIfAborted()
  const timeoutMs = timeout === undefined ? undefined : durationMs(timeout)
  const timeoutSignal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs)
  const stopSignal = AbortSignal.any(
    [link.closeSignal, signal, timeoutSignal].filter((candidate) => candidate !== undefined),
  )
  // There is no use in a lease that comes after the wait is over.
  const grantSettings = {
    signal: stopSignal,
    timeout: Math.min(link.resolveTimeoutMs(undefined), timeoutMs ?? Infinity),
  }
  let isWaiting = false
  for (;;) {
    let heldSession: HeldSession | undefined
    try {
      heldSession = await holdSession(link, { label, ttl, revokeOnClose: true }, grantSettings)
      isWaiting = true
      const entry = await waitForTurn(link, { claim, held: heldSession }, stopSignal)
      if (entry !== undefined) return { ...heldSession, entry }
      releaseInBackground(heldSession)
    } catch (error) {
      releaseInBackground(heldSession)
      if (signal?.aborted) throw signal.reason
      link.checkOpen()
      if (timeoutSignal?.aborted) throw await waitTimeoutError(link, claim, timeoutMs ?? 0)
      const converted = link.convertError(error, { label })
      // An etcd that was never there is a mistake, and told after the time of a call.
      if (!isWaiting || !isTransient(converted)) throw converted
    }
    await pause({ clock: systemClock }, retryDelayMs, { signal: stopSignal }).catch(() => {})
  }
}

/** Not awaited: when etcd is away it would hold up the news. */
const releaseInBackground = (heldSession: HeldSession | undefined): void =>
  void heldSession?.end().catch(() => {})

/** Resolves when it is the first one; undefined: the lease or the key was lost before. */
async function waitForTurn(
  link: ClientLink,
  { claim, held: { session } }: { claim: Claim; held: HeldSession },
  stopSignal: AbortSignal,
): Promise<QueueEntry | undefined> {
  const combinedSignal = AbortSignal.any([stopSignal, session.lost])
  try {
    return await joinAndWait(await link.connection(), { ...claim, session }, combinedSignal)
  } catch (error) {
    if (session.lost.aborted) return undefined
    throw error
  }
}

async function waitTimeoutError(
  link: ClientLink,
  { label, name }: Claim,
  ms: number,
): Promise<Error> {
  const connection = await link.connection()
  const request = oldestKeyRequest(queuePrefix(name))
  try {
    await connection.kv.range(request, { deadlineMs: probeTimeoutMs })
    return new TimeoutError(`${label}: somebody else holds it`, { isHeld: true })
  } catch {
    return link.createTimeoutError(label, ms, connection)
  }
}

const leadershipLostError = ({ session }: HeldSession): unknown =>
  session.lost.reason ??
  new EtcdError('leaseNotFound', { message: 'proclaim: somebody else leads by now' })

function createLock(link: ClientLink, { entry, session, end }: AcquiredClaim): Lock {
  const key = entry.key.toString()
  link.lockKeys.add(key)
  const release = (): Promise<void> => {
    link.lockKeys.delete(key)
    return end()
  }
  return {
    key,
    revision: Number(entry.revision),
    lost: session.lost,
    release,
    [Symbol.asyncDispose]: release,
  }
}
