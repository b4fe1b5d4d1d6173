// `Lessor` manages leases, their expiry times and their attached keys.
//
// The set of leases, their TTLs and their keys are replicated: they change only through Raft log
// entries and are identical on every member. Expiry times are not replicated. Only the primary
// lessor (on the Raft leader) counts down, renews leases and reports expired ones, which are then
// revoked through the log. On other members, leases never expire. A new primary restarts every
// countdown and extends it by an election timeout, so a leader change can lengthen a lease but
// never shorten it.
//
// A key is attached to at most one lease, the one from its latest put.
import assert from 'node:assert'
import type { Clock } from '../../platform/time/clock.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { MemoryUse } from '../memory-use.js'
import type { LeaseRecord } from '../schema.js'
import { ExpiryHeap } from './expiry-heap.js'

/**
 * The maximum TTL, as in etcd. It is close to the longest duration that fits in an int64 of
 * nanoseconds.
 */
const ttlSecondsMax = 9_000_000_000
/**
 * The maximum number of leases that one expiry check reports, so that a burst of expiries does not
 * flood the Raft log.
 */
const expiredPerCheckMax = 500
/**
 * With at least this many leases, a new primary staggers the expiry times of those that would
 * otherwise expire together.
 */
const spreadThreshold = 1000
/**
 * The maximum number of expiries per second after they have been staggered. It is three quarters of
 * etcd's limit of 1000 revocations per second.
 */
const spreadPerSecond = 750
/**
 * The remaining TTL reported for a lease that is not counting down. As in etcd, it is the maximum
 * int64 of nanoseconds, in seconds.
 */
const foreverSeconds = 9_223_372_036
/**
 * How often the remaining TTL is checkpointed to the Raft log. Only leases with a TTL longer than
 * this interval are checkpointed.
 */
const checkpointIntervalMs = 5 * 60_000
/** The maximum number of lease checkpoints in one log entry. */
const checkpointsMax = 1000
/**
 * The estimated V8 heap cost of a lease on the primary, which any member may become, and of its
 * item in a checkpoint of the database.
 */
const leaseHeapBytes = 1000
/** The estimated V8 heap cost of attaching a key, excluding the copy of its name. */
const attachmentHeapBytes = 120

export interface LessorOptions {
  clock: Pick<Clock, 'now'>
  minTtlSeconds: number
  /** Deletes the keys in one transaction. They are passed in byte order. */
  deleteKeys: (keys: readonly Buffer[]) => unknown
  /** The time after which an expired lease that has not been revoked yet is reported again. */
  expiredRetryMs?: number
}

/** The new TTL in seconds, undefined if the lease does not exist, or 'mustWait'. */
export type RenewalAttempt = number | undefined | 'mustWait'

interface LeaseState {
  readonly id: bigint
  readonly ttlSeconds: number
  /**
   * The remaining TTL, rounded down, or -1 if the lease has expired but has not been revoked yet.
   */
  readonly remainingSeconds: number
  readonly keys: Buffer[]
}

export interface LeaseCheckpoint {
  readonly id: bigint
  readonly remainingTtlSeconds: number
}

/**
 * Returns the minimum TTL, which is one and a half election timeouts, so that a leader failure does
 * not cause a lease to expire.
 */
export function minTtlSeconds(timing: {
  electionTimeoutMs: number
  heartbeatIntervalMs: number
}): number {
  const ticks = Math.floor(timing.electionTimeoutMs / timing.heartbeatIntervalMs)
  const minTicks = Math.floor((3 * ticks) / 2)
  return Math.ceil((minTicks * timing.heartbeatIntervalMs) / 1000)
}

class Lease {
  readonly id: bigint
  readonly ttlSeconds: number
  /**
   * The remaining TTL at the last checkpoint, or 0 if there was no checkpoint or the lease has been
   * renewed since.
   */
  remainingTtlSeconds: number
  /** True if a checkpoint has been proposed but not applied. The proposal may have been lost. */
  isCheckpointing = false
  /** The expiry time on the lessor's clock. It is infinite unless this member is the primary. */
  expiresMs = Number.POSITIVE_INFINITY
  /** The attached keys as Latin-1 strings, which sort in byte order. */
  readonly keys = new Set<string>()
  /** The renewals that are waiting for this expired lease to be revoked. */
  readonly renewalWaiters: (() => void)[] = []

  constructor({ id, ttlSeconds, remainingTtlSeconds }: LeaseRecord) {
    this.id = id
    this.ttlSeconds = ttlSeconds
    this.remainingTtlSeconds = remainingTtlSeconds
  }

  /**
   * The TTL that a countdown starts from: the checkpointed remaining TTL if there is one, or else
   * the full TTL.
   */
  get countdownSeconds(): number {
    return this.remainingTtlSeconds > 0 ? this.remainingTtlSeconds : this.ttlSeconds
  }

  wakeWaiters(): void {
    for (const wake of this.renewalWaiters.splice(0)) wake()
  }
}

export class Lessor {
  readonly #options: LessorOptions
  readonly #byId = new Map<bigint, Lease>()
  readonly #byKey = new Map<string, Lease>()
  readonly #expiries = new ExpiryHeap()
  readonly #checkpoints = new ExpiryHeap()
  #isPrimary = false
  /** The total length of the keys in `#byKey`. */
  #attachedKeyBytes = 0

  constructor(options: LessorOptions) {
    this.#options = options
  }

  get isPrimary(): boolean {
    return this.#isPrimary
  }

  get size(): number {
    return this.#byId.size
  }

  get memory(): MemoryUse {
    const attachmentBytes = this.#byKey.size * attachmentHeapBytes + this.#attachedKeyBytes
    return { heapBytes: this.#byId.size * leaseHeapBytes + attachmentBytes, bufferBytes: 0 }
  }

  has(id: bigint): boolean {
    return this.#byId.has(id)
  }

  /**
   * Validates the TTL of a grant request.
   * @throws EtcdError leaseTtlTooLarge if the TTL exceeds the maximum.
   */
  checkTtl(ttlSeconds: number): void {
    if (ttlSeconds > ttlSecondsMax) throw new EtcdError('leaseTtlTooLarge')
  }

  /**
   * Creates a lease. A TTL below the minimum, including zero or a negative TTL, is raised to the
   * minimum.
   */
  grant(id: bigint, ttlSeconds: number): LeaseRecord {
    assert(id !== 0n, 'the caller chooses the id of a lease')
    this.checkTtl(ttlSeconds)
    if (this.#byId.has(id)) throw new EtcdError('leaseExists')
    return this.#add({ id, ttlSeconds, remainingTtlSeconds: 0 })
  }

  /** Deletes the lease's keys and then the lease. */
  revoke(id: bigint): void {
    const lease = this.#requireLease(id)
    const keys = [...lease.keys].sort()
    if (keys.length > 0) this.#options.deleteKeys(keys.map((key) => Buffer.from(key, 'latin1')))
    for (const key of lease.keys) if (this.#byKey.get(key) === lease) this.#detach(key)
    this.#byId.delete(id)
    this.#expiries.delete(id)
    this.#checkpoints.delete(id)
    lease.wakeWaiters()
  }

  /**
   * Attaches the key to lease `id`, or to no lease if `id` is 0, and detaches it from its previous
   * lease. Returns false if the lease does not exist.
   */
  attach(id: bigint, key: Buffer): boolean {
    const lease = this.#byId.get(id)
    if (lease === undefined && id !== 0n) return false
    const text = key.toString('latin1')
    const previousLease = this.#byKey.get(text)
    if (previousLease === lease) return true
    previousLease?.keys.delete(text)
    if (lease === undefined) this.#detach(text)
    else {
      if (previousLease === undefined) this.#attachedKeyBytes += text.length
      lease.keys.add(text)
      this.#byKey.set(text, lease)
    }
    return true
  }

  /**
   * Restarts the lease's countdown and returns its TTL, or undefined if the lease does not exist.
   * An expired lease cannot be renewed; the call waits until its revocation has been applied.
   * @throws EtcdError notLeader if this member is not the primary or is demoted while waiting.
   */
  async renew(id: bigint): Promise<number | undefined> {
    for (;;) {
      if (!this.#isPrimary) throw new EtcdError('notLeader')
      const lease = this.#byId.get(id)
      if (lease === undefined) return undefined
      if (lease.expiresMs > this.#now()) return this.#restoreTtl(lease)
      await new Promise<void>((resolve) => lease.renewalWaiters.push(resolve))
    }
  }

  /**
   * Renews a lease as `renew` does, unless that needs an entry in the log first: the revocation of
   * an expired lease, or the result of `prepareCheckpointReset`.
   * @throws EtcdError notLeader
   */
  tryRenew(id: bigint): RenewalAttempt {
    if (!this.#isPrimary) throw new EtcdError('notLeader')
    const lease = this.#byId.get(id)
    if (lease === undefined) return undefined
    const mustWait = lease.expiresMs <= this.#now() || hasCheckpoint(lease)
    return mustWait ? 'mustWait' : this.#restoreTtl(lease)
  }

  #restoreTtl(lease: Lease): number {
    lease.remainingTtlSeconds = 0
    this.#startCountdown(lease, 0)
    return lease.ttlSeconds
  }

  /**
   * Returns a checkpoint that clears the lease's recorded remaining TTL. It must be committed
   * before the lease is renewed, or a later primary would resume from the old value. A checkpoint
   * that has been proposed but not applied needs clearing too. As a side effect, the next regular
   * checkpoint is postponed.
   *
   * Returns undefined if there is nothing to clear, or if the lease has expired. An expired lease
   * cannot be renewed, and without its checkpoint the next primary would give it its full TTL
   * again.
   */
  prepareCheckpointReset(id: bigint): LeaseCheckpoint | undefined {
    const lease = this.#byId.get(id)
    if (lease === undefined || lease.expiresMs <= this.#now()) return undefined
    if (!hasCheckpoint(lease)) return undefined
    this.#scheduleCheckpoint(lease)
    return { id, remainingTtlSeconds: 0 }
  }

  /**
   * Returns the lease's TTLs and keys. Only the primary tracks the remaining TTL; other members
   * report `foreverSeconds`.
   */
  timeToLive(id: bigint): LeaseState | undefined {
    const lease = this.#byId.get(id)
    if (lease === undefined) return undefined
    const { ttlSeconds, expiresMs, keys } = lease
    const seconds = Math.max(-1, Math.floor((expiresMs - this.#now()) / 1000))
    const remainingSeconds = Math.min(seconds, foreverSeconds)
    const keyBuffers = [...keys].map((key) => Buffer.from(key, 'latin1'))
    return { id, ttlSeconds, remainingSeconds, keys: keyBuffers }
  }

  /** Returns all lease IDs, earliest expiry first. */
  leaseIds(): bigint[] {
    return this.#sortedByExpiry().map(({ id }) => id)
  }

  /** Returns all leases as records for the `lease` bucket. */
  records(): LeaseRecord[] {
    return [...this.#byId.values()].map(({ id, ttlSeconds, remainingTtlSeconds }) => ({
      id,
      ttlSeconds,
      remainingTtlSeconds,
    }))
  }

  /**
   * Replaces all leases with the records from the `lease` bucket. The caller must attach the keys
   * afterward.
   */
  restore(records: Iterable<LeaseRecord>): void {
    for (const lease of this.#byId.values()) lease.wakeWaiters()
    this.#byId.clear()
    this.#byKey.clear()
    this.#attachedKeyBytes = 0
    this.#expiries.clear()
    this.#checkpoints.clear()
    for (const record of records) this.#add(record)
  }

  /**
   * Makes this lessor the primary and restarts every countdown, extended by `extendMs`. Call it
   * once this member is the leader and has applied everything that earlier leaders committed.
   */
  promote(extendMs: number): void {
    this.#isPrimary = true
    for (const lease of this.#byId.values()) this.#startCountdown(lease, extendMs)
    if (this.#byId.size >= spreadThreshold) this.#spreadExpiries()
  }

  demote(): void {
    this.#isPrimary = false
    this.#expiries.clear()
    this.#checkpoints.clear()
    for (const lease of this.#byId.values()) {
      lease.expiresMs = Number.POSITIVE_INFINITY
      // Any checkpoint that is in the log by now will be applied before this member can become the
      // primary again.
      lease.isCheckpointing = false
      lease.wakeWaiters()
    }
  }

  /**
   * Returns the expired leases that should be revoked now. Each is reported once, and again after
   * `expiredRetryMs` if it still exists.
   */
  takeExpired(limit = expiredPerCheckMax): bigint[] {
    const { expiredRetryMs = 7000 } = this.#options
    const now = this.#now()
    const ids: bigint[] = []
    while (ids.length < limit) {
      const id = this.#expiries.peekDue(now)
      if (id === undefined) break
      this.#expiries.set(id, now + expiredRetryMs)
      ids.push(id)
    }
    return ids
  }

  /**
   * Returns the checkpoints that are due for long leases. The caller proposes them to the log and
   * passes them to `checkpoint()` when they are applied.
   */
  takeDueCheckpoints(limit = checkpointsMax): LeaseCheckpoint[] {
    const now = this.#now()
    const checkpoints: LeaseCheckpoint[] = []
    while (checkpoints.length < limit) {
      const id = this.#checkpoints.peekDue(now)
      if (id === undefined) break
      // Schedule a retry in case the proposal is lost.
      this.#checkpoints.set(id, now + checkpointIntervalMs)
      const lease = this.#byId.get(id)
      if (lease === undefined || lease.expiresMs <= now) continue
      const remainingTtlSeconds = Math.ceil((lease.expiresMs - now) / 1000)
      if (remainingTtlSeconds >= lease.ttlSeconds) continue
      lease.isCheckpointing = true
      checkpoints.push({ id, remainingTtlSeconds })
    }
    return checkpoints
  }

  /**
   * Records the remaining TTL from which a later primary resumes instead of the full TTL. A value
   * of 0 clears the checkpoint.
   */
  checkpoint({ id, remainingTtlSeconds }: LeaseCheckpoint): void {
    const lease = this.#requireLease(id)
    lease.remainingTtlSeconds = remainingTtlSeconds
    lease.isCheckpointing = false
    if (this.#isPrimary) this.#scheduleCheckpoint(lease)
  }

  #detach(key: string): void {
    if (this.#byKey.delete(key)) this.#attachedKeyBytes -= key.length
  }

  #now(): number {
    return this.#options.clock.now()
  }

  #requireLease(id: bigint): Lease {
    const lease = this.#byId.get(id)
    if (lease === undefined) throw new EtcdError('leaseNotFound')
    return lease
  }

  #add({ id, ttlSeconds, remainingTtlSeconds }: LeaseRecord): LeaseRecord {
    const ttl = Math.max(ttlSeconds, this.#options.minTtlSeconds)
    const lease = new Lease({ id, ttlSeconds: ttl, remainingTtlSeconds })
    this.#byId.set(id, lease)
    if (this.#isPrimary) this.#startCountdown(lease, 0)
    return { id, ttlSeconds: ttl, remainingTtlSeconds }
  }

  #startCountdown(lease: Lease, extendMs: number): void {
    this.#expireAt(lease, this.#now() + extendMs + lease.countdownSeconds * 1000)
    this.#scheduleCheckpoint(lease)
  }

  #expireAt(lease: Lease, expiresMs: number): void {
    lease.expiresMs = expiresMs
    this.#expiries.set(lease.id, expiresMs)
  }

  #scheduleCheckpoint(lease: Lease): void {
    if (lease.countdownSeconds * 1000 <= checkpointIntervalMs) this.#checkpoints.delete(lease.id)
    else this.#checkpoints.set(lease.id, this.#now() + checkpointIntervalMs)
  }

  #sortedByExpiry(): Lease[] {
    return [...this.#byId.values()].sort((a, b) => compareNumbers(a.expiresMs, b.expiresMs))
  }

  /**
   * Delays expiries so that each lease expires at least a second after the one that is
   * `spreadPerSecond` positions earlier.
   */
  #spreadExpiries(): void {
    const leases = this.#sortedByExpiry()
    for (const [i, lease] of leases.entries()) {
      const earlierLease = leases[i - spreadPerSecond]
      if (earlierLease === undefined) continue
      this.#expireAt(lease, Math.max(lease.expiresMs, earlierLease.expiresMs + 1000))
    }
  }
}

/**
 * Compares without subtracting, because leases that never expire must compare as equal, but
 * Infinity - Infinity is NaN.
 */
const compareNumbers = (a: number, b: number): number => (a < b ? -1 : a > b ? 1 : 0)

/** Returns whether a remaining TTL of the lease is in the log, or has been proposed. */
const hasCheckpoint = (lease: Lease): boolean =>
  lease.remainingTtlSeconds !== 0 || lease.isCheckpointing
