// `LeaseRecorder` adds the TTLs of leases to a backup. A change carries only the ID of its lease,
// so the recorder requests the TTL of each new lease. Its queue outlives a session of the agent,
// and is rebuilt from the backup's files when the agent starts. If leases have to be left out of
// the queue, the recorder asks for a snapshot, which has the TTLs of all leases that still exist.

import { errorMessage } from '../../../platform/error-message.js'
import type { Log } from '../../../platform/log.js'
import type { Clock } from '../../../platform/time/clock.js'
import { pause } from '../../../platform/time/pause.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { type BackupConnection, fetchLeaseTtl } from '../cluster/cluster-queries.js'
import { LeaseTracker } from '../format/lease-tracker.js'
import { changeAt, readChangeBlocks } from '../format/records.js'
import { type Moment, openMomentRecords } from '../read/moment.js'
import type { Store } from '../store/store.js'
import type { Journal } from './journal.js'

export interface LeaseRecorderDeps {
  readonly connection: Pick<BackupConnection, 'lease'>
  readonly journal: Pick<Journal, 'writeLeases'>
  readonly clock: Clock
  /** The maximum length of the queue. */
  readonly maxPendingLeases?: number | undefined
  readonly log: Log
}

/** A queue of this length takes a few megabytes, and a cluster serves it within a minute. */
const defaultMaxPendingLeases = 100_000
/** The number of concurrent requests, which is below the stream limits of common proxies. */
const batchSize = 96
/** How often an empty queue is checked. A lease that ends before its request has no TTL. */
const idleMs = 50
const retryMs = 1000

export class LeaseRecorder {
  readonly #deps: LeaseRecorderDeps
  /** The leases whose TTL is not in the backup yet, oldest first. */
  readonly #pending = new Set<bigint>()
  /** Knows the leases that were queued since the last snapshot, and have not ended. */
  readonly #tracker = new LeaseTracker()
  /** The highest revision with a lease that did not fit into the queue. */
  #skippedRevision: number | undefined
  #isRecovered = false

  constructor(deps: LeaseRecorderDeps) {
    this.#deps = deps
  }

  /** Whether some TTLs can only be saved by a snapshot. */
  get needsSnapshot(): boolean {
    return this.#skippedRevision !== undefined
  }

  /** Queues the leases of changes that have been written, so that no TTL precedes its change. */
  add(changes: readonly Change[]): void {
    for (const change of changes) {
      const lease = this.#tracker.add(change)
      if (lease !== undefined) this.#enqueue(lease, change.revision)
    }
  }

  #enqueue(lease: bigint, revision: number): void {
    const { maxPendingLeases = defaultMaxPendingLeases } = this.#deps
    if (this.#pending.size < maxPendingLeases) this.#pending.add(lease)
    else if (!this.#pending.has(lease)) this.#skip(revision)
  }

  #skip(revision: number): void {
    this.#skippedRevision = Math.max(this.#skippedRevision ?? 0, revision)
  }

  /**
   * Takes note of a snapshot. The known leases are forgotten, because readers of this snapshot do
   * not see the TTLs before it.
   */
  noteSnapshot(revision: number): void {
    this.#tracker.clear()
    if (revision >= (this.#skippedRevision ?? 0)) this.#skippedRevision = undefined
  }

  /** Forgets all leases, because their history has ended or written TTLs may have been lost. */
  reset(): void {
    this.#pending.clear()
    this.#tracker.clear()
    this.#skippedRevision = undefined
    this.#isRecovered = false
  }

  /**
   * Queues the leases whose TTL may be missing at `moment`, the end of the backup before this
   * session. It reads the files only once after the start or a `reset`.
   */
  async recover(store: Store, moment: Moment | undefined, signal: AbortSignal): Promise<void> {
    if (moment !== undefined && !this.#isRecovered) {
      try {
        await this.#addUnrecorded(store, moment)
      } catch (error) {
        if (signal.aborted) throw error
        this.#deps.log.warn('failed to check which leases have no recorded TTL', {
          error: errorMessage(error),
        })
        this.#skip(moment.revision)
      }
    }
    this.#isRecovered = true
  }

  async #addUnrecorded(store: Store, moment: Moment): Promise<void> {
    await using records = await openMomentRecords(store, moment, { isVerified: true })
    const recorded = await records.leaseTtls()
    const range = { after: moment.snapshot.revision, baseOffset: 0, reusesBuffer: true }
    const tracker = new LeaseTracker()
    const seen = new Set<bigint>()
    for (const segment of moment.segments) {
      for await (const block of readChangeBlocks(store, segment, range)) {
        for (let index = 0; index < block.count; index++) {
          const change = changeAt(block, index)
          const lease = tracker.add(change)
          if (lease === undefined) continue
          if (recorded.has(lease) && !seen.has(lease)) seen.add(lease)
          else this.#enqueue(lease, change.revision)
        }
      }
    }
    // The recorded TTL of these leases may be that of an earlier lease with the same ID.
    for (const lease of tracker.leases) this.#enqueue(lease, moment.revision)
  }

  /** Requests and writes the queued TTLs until the signal is aborted. */
  async run(signal: AbortSignal): Promise<never> {
    for (let wasFailing = false; ; ) {
      while (this.#pending.size === 0) await pause(this.#deps, idleMs, { signal })
      const [failure] = await this.#recordBatch(signal)
      signal.throwIfAborted()
      if (failure !== undefined && !wasFailing) {
        this.#deps.log.warn('failed to read the TTL of a lease; retrying', {
          error: errorMessage(failure),
        })
      }
      wasFailing = failure !== undefined
      if (wasFailing) await pause(this.#deps, retryMs, { signal })
    }
  }

  /** Returns the errors of the requests that failed. Their leases move to the end of the queue. */
  async #recordBatch(signal: AbortSignal): Promise<unknown[]> {
    const { connection, journal } = this.#deps
    const ttls = new Map<bigint, number>()
    const errors: unknown[] = []
    // A lease leaves the queue before its request, so that a change during the request can queue it
    // again.
    const batch = firstOf(this.#pending, batchSize)
    for (const lease of batch) this.#pending.delete(lease)
    const request = async (lease: bigint): Promise<void> => {
      try {
        const ttl = await fetchLeaseTtl(connection, lease, signal)
        if (ttl !== undefined) ttls.set(lease, ttl)
      } catch (error) {
        errors.push(error)
        this.#pending.add(lease)
      }
    }
    await Promise.all(batch.map(request))
    if (ttls.size === 0) return errors
    try {
      while (!(await journal.writeLeases(ttls))) await pause(this.#deps, idleMs, { signal })
    } catch (error) {
      for (const lease of ttls.keys()) this.#pending.add(lease)
      throw error
    }
    return errors
  }
}

function firstOf<Item>(items: Iterable<Item>, count: number): Item[] {
  const first: Item[] = []
  for (const item of items) if (first.push(item) === count) break
  return first
}
