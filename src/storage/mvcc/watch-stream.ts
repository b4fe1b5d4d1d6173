// `WatchStream` manages the watchers of one client's Watch stream. Requests are synchronous method
// calls. Responses come out of the async iterator, one `WatchBatch` each, at the pace at which the
// client consumes them. `close()` ends the iteration.
//
// A batch contains everything that a `WatchResponse` needs except the cluster and member IDs.
import assert from 'node:assert'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { BatchQueue } from './batch-queue.js'
import { endBytes, endText } from './range.js'
import type { Store } from './store.js'
import {
  type CompactWatchId,
  noEvents,
  noWatchId,
  toCompactWatchId,
  WatchBatch,
} from './watch-event.js'
import type { WatchHub } from './watch-hub.js'
import {
  startKeyText,
  type WatchCreateOptions,
  type WatchCreateResult,
  Watcher,
  type WatchStreamState,
} from './watcher.js'

const createdNotice = { created: true } as const
const canceledNotice = { canceled: true } as const

export class WatchStream implements AsyncIterable<WatchBatch> {
  readonly #store: Store
  readonly #hub: WatchHub
  readonly #watchers = new Map<CompactWatchId, Watcher>()
  readonly #queue: BatchQueue
  readonly #state: WatchStreamState
  #nextId = 0

  constructor(hub: WatchHub) {
    this.#store = hub.store
    this.#hub = hub
    this.#queue = new BatchQueue(() => this.#watchers.size, hub.wakeScheduler)
    this.#state = { queue: this.#queue, watchers: this.#watchers, unsyncedWatchers: new Set() }
    hub.onStreamOpened()
  }

  /**
   * Creates a watcher or rejects the request. In both cases it queues a batch that reports the
   * result to the client.
   */
  create(request: WatchCreateOptions): WatchCreateResult {
    assert(!this.#queue.isClosed, 'cannot create a watcher on a closed watch stream')
    const failureReason = this.#rejectionReason(request)
    if (failureReason !== undefined) return this.rejectCreate(failureReason)
    const id = this.#assignId(request.watchId ?? 0n)
    const { revision } = this.#store
    const watcher = new Watcher(request, { id, stream: this.#state, revision })
    this.#watchers.set(id, watcher)
    this.#queue.push(new WatchBatch(watcher, revision, noEvents, createdNotice))
    this.#hub.add(watcher)
    return { watchId: BigInt(id) }
  }

  /**
   * Queues the response to a failed create. Callers use it for failures that only they can detect,
   * such as missing permissions.
   */
  rejectCreate(reason: string): WatchCreateResult {
    const { revision } = this.#store
    const notice = { created: true, canceled: true, cancelReason: reason } as const
    this.#queue.push(new WatchBatch(undefined, revision, noEvents, notice))
    return { watchId: noWatchId, failureReason: reason }
  }

  /** Cancels a watcher. If there is no such watcher, returns false and sends no response. */
  cancel(watchId: bigint): boolean {
    const watcher = this.#watchers.get(toCompactWatchId(watchId))
    if (watcher === undefined) return false
    this.#hub.remove(watcher)
    const { revision } = this.#store
    this.#queue.push(new WatchBatch(watcher, revision, noEvents, canceledNotice))
    return true
  }

  /**
   * Sends a progress response with the latest revision, but only if every watcher has received all
   * events up to it.
   */
  requestProgress(): void {
    this.#hub.syncStream(this.#state)
    const watchers = [...this.#watchers.values()]
    if (watchers.length === 0 || !watchers.every((watcher) => this.#isCaughtUp(watcher))) return
    this.#queue.push(new WatchBatch(undefined, this.#store.revision, noEvents))
  }

  /**
   * Called at the end of each progress interval. Sends a progress notification to each watcher that
   * has `progressNotify` set, is caught up, and had no events during the interval. Nothing is sent
   * if the queue is full.
   */
  progressTick(): void {
    if (!this.#queue.canAcceptEvents) return
    const { revision } = this.#store
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue
      if (watcher.isIdle && this.#isCaughtUp(watcher)) {
        this.#queue.push(new WatchBatch(watcher, revision, noEvents))
      }
      watcher.isIdle = true
    }
  }

  /** Yields the key range of each watcher. An empty `end` means a single key. */
  *ranges(): Generator<{ key: Buffer; end: Buffer }, void, void> {
    for (const { key, end } of this.#watchers.values())
      yield { key: Buffer.from(key, 'latin1'), end: endBytes(end) }
  }

  /** Whether the queue has capacity for the responses to further requests. */
  get hasCapacity(): boolean {
    return this.#queue.hasCapacity
  }

  /** Resolves when `hasCapacity` is true. No request should be executed before that. */
  waitForCapacity(): Promise<void> {
    return this.#queue.waitForCapacity()
  }

  close(): void {
    if (!this.isClosed) this.#hub.onStreamClosed()
    for (const watcher of [...this.#watchers.values()]) this.#hub.remove(watcher)
    this.#queue.close()
  }

  /**
   * Returns the next batch, if one is available. If the queue is empty, it first lets unsynced
   * watchers catch up.
   */
  take(): WatchBatch | undefined {
    if (this.#queue.isEmpty) this.#hub.refillStream(this.#state)
    return this.#queue.take()
  }

  get isClosed(): boolean {
    return this.#queue.isClosed
  }

  /**
   * Calls `wake` once, asynchronously, when `take()` may return a batch or the stream is closed.
   * Only one consumer may wait at a time.
   */
  onceReadable(wake: () => void): void {
    this.#queue.onceReadable(wake)
  }

  async next(): Promise<IteratorResult<WatchBatch, undefined>> {
    for (;;) {
      const batch = this.take()
      if (batch !== undefined) return { done: false, value: batch }
      if (this.isClosed) return { done: true, value: undefined }
      await new Promise<void>((resolve) => this.onceReadable(resolve))
    }
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchBatch, undefined> {
    return {
      next: () => this.next(),
      return: async () => {
        this.close()
        return { done: true, value: undefined }
      },
    }
  }

  /**
   * Returns whether all of the watcher's events up to the latest revision are delivered or queued,
   * and its start revision has been reached.
   */
  #isCaughtUp(watcher: Watcher): boolean {
    return watcher.isSynced && watcher.startRevision <= this.#store.revision
  }

  #rejectionReason({
    key,
    end,
    startRevision = 0,
    watchId = 0n,
  }: WatchCreateOptions): string | undefined {
    if (end !== undefined && end.length > 0 && startKeyText(key) >= endText(end)) {
      return 'mvcc: watcher range is empty'
    }
    if (startRevision < 0) return new EtcdError('compacted').message
    if (watchId !== 0n && this.#watchers.has(toCompactWatchId(watchId))) {
      return 'mvcc: duplicate watch ID provided on the WatchStream'
    }
    return undefined
  }

  #assignId(requestedId: bigint): CompactWatchId {
    if (requestedId !== 0n) return toCompactWatchId(requestedId)
    while (this.#watchers.has(this.#nextId)) this.#nextId++
    return this.#nextId++
  }
}
