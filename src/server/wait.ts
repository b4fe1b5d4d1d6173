// wait.ts: who waits for what the log brings: a request, an index, a leader.
import type { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { SortedIdMap } from '../protocol/grpc/sorted-id-map.js'

/** What was proposed, and what the proposer has read of it. */
export interface DecodedProposal {
  readonly data: Buffer
  readonly request: InternalRaftRequest
}

interface Waiter<T> {
  readonly id: bigint
  readonly deadlineMs: number
  readonly proposal: DecodedProposal | undefined
  resolve(outcome: T): void
  reject(error: Error): void
}

/**
 * Who waits for which request. A proposal is registered under its request id before it goes into
 * the log; when the entry is applied here, the applier hands its outcome to the id. On other
 * members nobody waits for that id, and the outcome is dropped. An outcome that does not come in
 * time is given up, though the entry may still be applied later.
 */
export class RequestWait<T> {
  /** By the counter in the id. That is the order of deadlines, too: all wait equally long. */
  readonly #waiters = new SortedIdMap<Waiter<T>>()
  timedOutCount = 0

  /** Requests registered and not yet answered. */
  get size(): number {
    return this.#waiters.size
  }

  /** `id` is the latest of RequestIds. */
  register(id: bigint, deadlineMs: number, proposal?: DecodedProposal): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#waiters.add(counterOf(id), { id, deadlineMs, proposal, resolve, reject }),
    )
  }

  /**
   * The request in an entry of the log, if it need not be read again. The bytes must be the very
   * ones that were proposed: every member has to do the same, whatever an id says.
   */
  decodedRequest(data: Buffer, id: bigint): InternalRaftRequest | undefined {
    const proposal = this.#waiters.get(counterOf(id))?.proposal
    return proposal?.data === data ? proposal.request : undefined
  }

  resolve(id: bigint, outcome: T): void {
    this.#take(id)?.resolve(outcome)
  }

  reject(id: bigint, error: Error): void {
    this.#take(id)?.reject(error)
  }

  /** Gives up those whose time has come; `reason` says why, given when one had its deadline. */
  expire(nowMs: number, reason: (deadlineMs: number) => Error): void {
    for (const { id, deadlineMs } of this.#waiters.values()) {
      if (deadlineMs > nowMs) return
      this.timedOutCount++
      this.reject(id, reason(deadlineMs))
    }
  }

  rejectAll(error: Error): void {
    for (const { id } of this.#waiters.values()) this.reject(id, error)
  }

  /** Another member may have given the same counter to a request of its own. */
  #take(id: bigint): Waiter<T> | undefined {
    const counter = counterOf(id)
    return this.#waiters.get(counter)?.id === id ? this.#waiters.remove(counter) : undefined
  }
}

/** Without the bits that name the member: what is left fits a number. */
const counterOf = (id: bigint): number => Number(id & 0xffff_ffff_ffffn)

/** Who waits until this member has applied an entry of the log. */
export class IndexWait {
  readonly #waiters = new Map<() => void, number>()
  #appliedIndex = 0

  /** Everything up to `index` is applied. */
  onApplied(index: number): void {
    this.#appliedIndex = index
    for (const [resolve, targetIndex] of this.#waiters)
      if (targetIndex <= index) this.#release(resolve)
  }

  /** Resolves when the index is applied, or when the signal says that nobody cares any more. */
  wait(index: number, signal: AbortSignal): Promise<void> {
    if (index <= this.#appliedIndex || signal.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      this.#waiters.set(resolve, index)
      signal.addEventListener('abort', () => this.#release(resolve), { once: true })
    })
  }

  #release(resolve: () => void): void {
    this.#waiters.delete(resolve)
    resolve()
  }
}

/** An election takes its time, so only the third look without a leader counts. */
const leaderlessChecksMax = 3

/** Tells streams that there has been no leader for too long. */
export class NoLeaderMonitor {
  readonly #subscribers = new Set<(error: EtcdError) => void>()
  #leaderlessChecks = 0

  /** To be called once an election timeout. */
  check(hasLeader: boolean): void {
    this.#leaderlessChecks = hasLeader ? 0 : this.#leaderlessChecks + 1
    if (this.#leaderlessChecks < leaderlessChecksMax) return
    for (const reject of [...this.#subscribers]) reject(new EtcdError('noLeader'))
    this.#subscribers.clear()
  }

  /** `lost` rejects when there has been no leader for too long; forget() when nobody cares. */
  watch(): { lost: Promise<never>; unsubscribe(): void } {
    let reject: (error: EtcdError) => void = () => {}
    const lost = new Promise<never>((_, fail) => {
      reject = fail
    })
    this.#subscribers.add(reject)
    return { lost, unsubscribe: () => this.#subscribers.delete(reject) }
  }
}
