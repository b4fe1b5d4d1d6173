// lock.ts: locks and elections for programs. Both exclude etcdctl and Go programs that use the same
// name. What is held hangs on a lease: when this program dies, the next one gets it. Who waits goes
// on to wait while etcd is away, with another lease if the first one has run out.

import { boundWrite } from '../../connection/bound-write.js'
import {
  firstRange,
  type QueuePlace,
  queuePrefix,
  takePlace,
  untilOwn,
} from '../../connection/concurrency/lease-queue.js'
import { pause } from '../../connection/retry.js'
import { systemClock } from '../../platform/clock.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type Duration, durationMs } from './duration.js'
import { bytesOf, type Data } from './entry.js'
import { isPassing, TimeoutError } from './errors.js'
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

const ttlDefault = '60s'

/** Between attempts while etcd is away. */
const pauseMs = 500

/** At the end of a wait: whether etcd was away, or somebody else held the lock. */
const lastQuestionMs = 250

/** What somebody stands for: a lock, or the leadership of an election. */
interface Claim {
  /** `lock "nightly"`, for errors. */
  what: string
  name: Buffer
  value: Buffer
}

interface Won extends HeldSession {
  place: QueuePlace
}

const lockClaim = (name: Buffer): Claim => ({
  what: `lock ${JSON.stringify(name.toString())}`,
  ...{ name, value: Buffer.alloc(0) },
})

export async function takeLock(
  link: ClientLink,
  name: Buffer,
  settings: LockSettings,
): Promise<Lock> {
  return lockOf(link, await untilWon(link, lockClaim(name), settings))
}

/** undefined: somebody else holds it. */
export async function tryLock(
  link: ClientLink,
  name: Buffer,
  { ttl = ttlDefault, ...settings }: TryLockSettings,
): Promise<Lock | undefined> {
  const claim = lockClaim(name)
  const { kvs } = await link.call(claim.what, settings, ({ kv }, options) =>
    kv.range(firstRange(queuePrefix(name)), options),
  )
  if (kvs.length > 0) return undefined
  const held = await holdSession(link, { what: claim.what, ttl, isGivenBack: true }, settings)
  const place = await link
    .call(claim.what, settings, (connection, options) =>
      takePlace(connection, { ...claim, session: held.session }, options),
    )
    .catch((error) => {
      leave(held)
      throw error
    })
  if (place.isFirst && !held.session.lost.aborted) return lockOf(link, { ...held, place })
  await held.end()
  return undefined
}

export async function lead(
  link: ClientLink,
  { name, value }: { name: Buffer; value: Data },
  settings: LockSettings,
): Promise<Leadership> {
  const what = `elect ${JSON.stringify(name.toString())}`
  const won = await untilWon(link, { what, name, value: bytesOf(value) }, settings)
  return {
    ...lockOf(link, won),
    async proclaim(next) {
      const { key, revision } = won.place
      const own = { value: bytesOf(next), lease: won.session.leaseId }
      // Only while the key is there: otherwise somebody else leads already.
      const make = (stored: KeyValue | undefined) =>
        stored?.create_revision === String(revision) ? own : undefined
      const write = { key, make, isRepeatable: true }
      const { isDone } = await link.call('proclaim', {}, (connection, options) =>
        boundWrite(connection, write, options),
      )
      if (!isDone) throw leadershipLost(won)
    },
  }
}

/** Waits for the turn; when the wait ends otherwise, the place is given up. */
async function untilWon(
  link: ClientLink,
  claim: Claim,
  { ttl = ttlDefault, timeout, signal }: LockSettings,
): Promise<Won> {
  const { what } = claim
  signal?.throwIfAborted()
  const limitMs = timeout === undefined ? undefined : durationMs(timeout)
  const limit = limitMs === undefined ? undefined : AbortSignal.timeout(limitMs)
  const ended = AbortSignal.any([link.ended, signal, limit].filter((one) => one !== undefined))
  // There is no use in a lease that comes after the wait is over.
  const granting = {
    signal: ended,
    timeout: Math.min(link.limitOf(undefined), limitMs ?? Infinity),
  }
  let isWaiting = false
  for (;;) {
    let held: HeldSession | undefined
    try {
      held = await holdSession(link, { what, ttl, isGivenBack: true }, granting)
      isWaiting = true
      const place = await placeOf(link, { claim, held }, ended)
      if (place !== undefined) return { ...held, place }
      leave(held)
    } catch (error) {
      leave(held)
      if (signal?.aborted) throw signal.reason
      link.checkOpen()
      if (limit?.aborted) throw await lateError(link, claim, limitMs ?? 0)
      const shown = link.explained(error, { what })
      // An etcd that was never there is a mistake, and told after the time of a call.
      if (!isWaiting || !isPassing(shown)) throw shown
    }
    await pause({ clock: systemClock }, pauseMs, { signal: ended }).catch(() => {})
  }
}

/** Not awaited: when etcd is away it would hold up the news. */
const leave = (held: HeldSession | undefined): void => void held?.end().catch(() => {})

/** Resolves when it is the first one; undefined: the lease or the key was lost before. */
async function placeOf(
  link: ClientLink,
  { claim, held: { session } }: { claim: Claim; held: HeldSession },
  ended: AbortSignal,
): Promise<QueuePlace | undefined> {
  const either = AbortSignal.any([ended, session.lost])
  try {
    return await untilOwn(await link.connection(), { ...claim, session }, either)
  } catch (error) {
    if (session.lost.aborted) return undefined
    throw error
  }
}

async function lateError(link: ClientLink, { what, name }: Claim, ms: number): Promise<Error> {
  const connection = await link.connection()
  const question = firstRange(queuePrefix(name))
  try {
    await connection.kv.range(question, { deadlineMs: lastQuestionMs })
    return new TimeoutError(`${what}: somebody else holds it`, { isHeld: true })
  } catch {
    return link.timedOut(what, ms, connection)
  }
}

const leadershipLost = ({ session }: HeldSession): unknown =>
  session.lost.reason ??
  new EtcdError('leaseNotFound', { message: 'proclaim: somebody else leads by now' })

function lockOf(link: ClientLink, { place, session, end }: Won): Lock {
  const key = place.key.toString()
  link.lockKeys.add(key)
  const release = (): Promise<void> => {
    link.lockKeys.delete(key)
    return end()
  }
  return {
    key,
    revision: Number(place.revision),
    lost: session.lost,
    release,
    [Symbol.asyncDispose]: release,
  }
}
