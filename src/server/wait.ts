// This module lets callers wait for Raft: for the outcome of a request (`RequestWait`), for an
// applied index (`IndexWait`), and for the prolonged absence of a leader (`NoLeaderMonitor`).
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { type Caller, isAborted } from '../protocol/grpc/server/server.js'
import { SortedIdMap } from '../protocol/grpc/sorted-id-map.js'

/** The log entry of a request that waits for its outcome. */
export interface PendingProposal {
  readonly data: Buffer
  /** The decoded form of `data`, if the proposer has it. */
  readonly request: InternalRaftRequest | undefined
  readonly caller?: Caller | undefined
  /** True if the entry changes nothing that is stored. */
  readonly isRead?: boolean | undefined
  /**
   * The only term in which the entry can enter the log. It is undefined before Raft has accepted
   * the proposal, and if the proposal must not be repeated.
   */
  term?: number | undefined
}

interface Waiter<T> {
  readonly id: bigint
  readonly deadlineMs: number
  readonly proposal: PendingProposal | undefined
  resolve(outcome: T): void
  reject(error: Error): void
}

/**
 * Tracks the requests that wait for their outcome. A proposal is registered under its request ID
 * before it enters the log. When this member applies the entry, the applier resolves that ID. Other
 * members have no waiter for the ID and drop the outcome. A request that times out is rejected,
 * although its entry may still be applied later.
 */
export class RequestWait<T> {
  /**
   * The waiters, keyed by the low 48 bits of their request ID, which increase with each request.
   * The waiters are therefore also ordered by deadline, because all requests have the same timeout.
   */
  readonly #waiters = new SortedIdMap<Waiter<T>>()
  #timedOutCount = 0

  get timedOutCount(): number {
    return this.#timedOutCount
  }

  /** The number of registered requests that have no outcome yet. */
  get size(): number {
    return this.#waiters.size
  }

  /**
   * Registers a request and returns the promise of its outcome. `id` must be the most recent ID
   * from `RequestIds`.
   */
  register(id: bigint, deadlineMs: number, proposal?: PendingProposal): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#waiters.add(counterOf(id), { id, deadlineMs, proposal, resolve, reject }),
    )
  }

  /**
   * Returns the already decoded request for a log entry, if there is one. `data` must be the very
   * buffer that was proposed: all members must apply the same request, so a matching ID is not
   * enough.
   */
  decodedRequest(data: Buffer, id: bigint): InternalRaftRequest | undefined {
    const proposal = this.#waiters.get(counterOf(id))?.proposal
    return proposal?.data === data ? proposal.request : undefined
  }

  /** Returns the requests that have no outcome yet, in the order of their IDs. */
  pending(): readonly Pick<Waiter<T>, 'id' | 'deadlineMs' | 'proposal'>[] {
    return this.#waiters.values()
  }

  resolve(id: bigint, outcome: T): void {
    this.#take(id)?.resolve(outcome)
  }

  reject(id: bigint, error: Error): void {
    this.#take(id)?.reject(error)
  }

  /**
   * Rejects the requests whose deadline has passed. `reason` returns the error for a given
   * deadline.
   */
  expire(nowMs: number, reason: (deadlineMs: number) => Error): void {
    for (const { id, deadlineMs } of this.#waiters.values()) {
      if (deadlineMs > nowMs) return
      this.#timedOutCount++
      this.reject(id, reason(deadlineMs))
    }
  }

  rejectAll(error: Error): void {
    for (const { id } of this.#waiters.values()) this.reject(id, error)
  }

  /**
   * Removes and returns the waiter for `id`. It compares the full ID, because another member may
   * have used the same counter.
   */
  #take(id: bigint): Waiter<T> | undefined {
    const counter = counterOf(id)
    return this.#waiters.get(counter)?.id === id ? this.#waiters.remove(counter) : undefined
  }
}

/**
 * Returns the increasing part of a request ID, without the 16 bits that identify the member. The
 * remaining 48 bits fit in a number.
 */
const counterOf = (id: bigint): number => Number(id & 0xffff_ffff_ffffn)

/** Lets callers wait until this member has applied a given log index. */
export class IndexWait {
  readonly #waiters = new Map<() => void, number>()
  #appliedIndex = 0

  /**
   * Records that all entries up to `index` are applied, and wakes the callers that were waiting for
   * them.
   */
  onApplied(index: number): void {
    this.#appliedIndex = index
    for (const [resolve, targetIndex] of this.#waiters)
      if (targetIndex <= index) this.#release(resolve)
  }

  isApplied(index: number): boolean {
    return index <= this.#appliedIndex
  }

  /** Resolves when `index` is applied or the caller has canceled. */
  wait(index: number, caller: Caller): Promise<void> {
    if (index <= this.#appliedIndex || isAborted(caller)) return Promise.resolve()
    return new Promise((resolve) => {
      this.#waiters.set(resolve, index)
      caller.signal.addEventListener('abort', () => this.#release(resolve), { once: true })
    })
  }

  #release(resolve: () => void): void {
    this.#waiters.delete(resolve)
    resolve()
  }
}

/**
 * The number of consecutive checks without a leader after which streams are notified. One check is
 * not enough, because an election takes time.
 */
const leaderlessChecksMax = 3

/** Notifies the streams whose clients require a leader when there has been none for too long. */
export class NoLeaderMonitor {
  readonly #subscribers = new Set<(error: EtcdError) => void>()
  #leaderlessChecks = 0

  /** Records whether there is a leader. The owner must call this once per election timeout. */
  check(hasLeader: boolean): void {
    this.#leaderlessChecks = hasLeader ? 0 : this.#leaderlessChecks + 1
    if (this.#leaderlessChecks < leaderlessChecksMax) return
    for (const reject of [...this.#subscribers]) reject(new EtcdError('noLeader'))
    this.#subscribers.clear()
  }

  /**
   * Returns `lost`, which rejects when there has been no leader for too long, and `unsubscribe`,
   * which the caller must call when it is done.
   */
  watch(): { lost: Promise<never>; unsubscribe(): void } {
    let reject: (error: EtcdError) => void = () => {}
    const lost = new Promise<never>((_, fail) => {
      reject = fail
    })
    this.#subscribers.add(reject)
    return { lost, unsubscribe: () => this.#subscribers.delete(reject) }
  }
}
