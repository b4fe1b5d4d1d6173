// `BatchQueue` buffers the responses of one watch stream, called batches, between the store and the
// client. It is a single FIFO for both events and control responses, which guarantees that
// `created` precedes a watcher's first event and that nothing follows `canceled`.
//
// Events are not queued when the queue is full. The watcher becomes unsynced instead, and later
// catches up with history batches, which are read from the stored records. Control responses are
// always queued, so the code that reads requests applies backpressure by awaiting
// `waitForCapacity()` between them.
import { WatchBatch } from './watch-event.js'

/**
 * The base limit on queued event batches, as in etcd. A higher limit would only use more memory for
 * a slow client.
 */
const eventBatchesMax = 128
/**
 * A stream with many watchers may queue this many batches per watcher, because one write can match
 * all of them.
 */
const batchesPerWatcher = 4
/**
 * The `batchesPerWatcher` allowance applies only while the queued events total fewer bytes than
 * this.
 */
const smallBacklogBytes = 1024 * 1024
/**
 * The base limit on queued history batches. It is lower than `eventBatchesMax`, because history
 * batches are large and can be read later, once the queue has capacity.
 */
const historyBatchesMax = 8
/**
 * A stream with many watchers may exceed `historyBatchesMax` and queue one history batch per
 * watcher, up to this limit. Otherwise each `WatchHub.sync` call could serve only eight of its
 * watchers.
 */
const historyBatchesHardMax = 128
/** Once this many event batches are queued, consecutive batches of the same watcher are merged. */
const mergeThreshold = 16
/**
 * The maximum number of event bytes that merging adds to a batch. It is low because many clients
 * reject a message larger than 4 MiB.
 */
const mergedBytesMax = 64 * 1024
/**
 * If the queue never becomes empty, consumed slots are removed from the array in groups of this
 * size.
 */
const consumedSlotsMax = 256
/** No further request should be read while this many batches of any kind are queued. */
const batchesMax = 1024

export class BatchQueue {
  /**
   * The queued batches occupy the slots [#first, #end). Slots are reused to avoid allocations,
   * because every write to a watched key pushes a batch.
   */
  readonly #batches: (WatchBatch | undefined)[] = []
  #first = 0
  #end = 0
  #eventBatchCount = 0
  #eventBytes = 0
  readonly #watcherCount: () => number
  readonly #wakeScheduler: WakeScheduler
  #isClosed = false
  #wakeConsumer: (() => void) | undefined
  readonly #capacityWaiters: (() => void)[] = []

  constructor(watcherCount: () => number, wakeScheduler: WakeScheduler) {
    this.#watcherCount = watcherCount
    this.#wakeScheduler = wakeScheduler
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether another event batch may be pushed. */
  get canAcceptEvents(): boolean {
    if (this.#eventBatchCount < eventBatchesMax) return true
    return (
      this.#eventBatchCount < batchesPerWatcher * this.#watcherCount() &&
      this.#eventBytes < smallBacklogBytes
    )
  }

  /**
   * The number of history batches that may still be pushed. It is zero or negative if the queue is
   * full.
   */
  get historyCapacity(): number {
    const perWatcherLimit = Math.min(this.#watcherCount(), historyBatchesHardMax)
    return Math.max(historyBatchesMax, perWatcherLimit) - this.#eventBatchCount
  }

  /** The number of queued events. */
  get eventCount(): number {
    const queuedBatches = this.#batches.slice(this.#first, this.#end)
    return queuedBatches.reduce((sum, batch) => sum + (batch?.events.length ?? 0), 0)
  }

  get isEmpty(): boolean {
    return this.#length === 0
  }

  push(batch: WatchBatch): void {
    if (this.#isClosed) return
    this.#batches[this.#end++] = batch
    this.#updateTotals(batch, 1)
    if (this.#wakeConsumer !== undefined) this.#wake(this.#wakeConsumer)
  }

  /**
   * Removes and returns the next batch, if there is one. If the queue is long, it merges
   * consecutive batches of the same watcher.
   */
  take(): WatchBatch | undefined {
    const isBehind = this.#eventBatchCount >= mergeThreshold
    const first = this.#takeOne()
    if (!isBehind || first === undefined || first.events.length === 0) return first
    if (this.#batches[this.#first]?.watcher !== first.watcher) return first
    const events = [...first.events]
    let { revision } = first
    let remainingBytes = mergedBytesMax
    for (;;) {
      const next = this.#batches[this.#first]
      if (next === undefined || next.watcher !== first.watcher || next.events.length === 0) break
      remainingBytes -= batchSizeBytes(next)
      if (remainingBytes < 0) break
      for (const event of next.events) events.push(event)
      revision = next.revision
      this.#takeOne()
    }
    return new WatchBatch(first.watcher, revision, events)
  }

  #takeOne(): WatchBatch | undefined {
    const batch = this.#batches[this.#first]
    if (batch === undefined) return undefined
    this.#batches[this.#first++] = undefined
    if (this.#first === this.#end) {
      this.#first = 0
      this.#end = 0
    } else if (this.#first === consumedSlotsMax) {
      this.#batches.splice(0, consumedSlotsMax)
      this.#first = 0
      this.#end -= consumedSlotsMax
    }
    this.#updateTotals(batch, -1)
    if (this.#capacityWaiters.length > 0 && this.#length < batchesMax) this.#wakeCapacityWaiters()
    return batch
  }

  /**
   * Calls `wake` once a batch is available or the queue is closed. Only one consumer may wait at a
   * time.
   */
  onceReadable(wake: () => void): void {
    if (this.#isClosed || !this.isEmpty) this.#wake(wake)
    else this.#wakeConsumer = wake
  }

  /** Whether the queue has capacity for the responses to further requests, or is closed. */
  get hasCapacity(): boolean {
    return this.#isClosed || this.#length < batchesMax
  }

  /** Resolves when `hasCapacity` is true. */
  waitForCapacity(): Promise<void> {
    if (this.hasCapacity) return Promise.resolve()
    return new Promise((resolve) => {
      this.#capacityWaiters.push(resolve)
    })
  }

  /** Closes the queue and discards its batches, because the consumer is gone. */
  close(): void {
    this.#isClosed = true
    this.#batches.length = 0
    this.#first = 0
    this.#end = 0
    this.#eventBatchCount = 0
    this.#eventBytes = 0
    if (this.#wakeConsumer !== undefined) this.#wake(this.#wakeConsumer)
    this.#wakeCapacityWaiters()
  }

  get #length(): number {
    return this.#end - this.#first
  }

  #wake(consumer: () => void): void {
    this.#wakeConsumer = undefined
    this.#wakeScheduler.add(consumer)
  }

  #updateTotals(batch: WatchBatch, sign: 1 | -1): void {
    if (batch.events.length === 0) return
    this.#eventBatchCount += sign
    this.#eventBytes += sign * batchSizeBytes(batch)
  }

  #wakeCapacityWaiters(): void {
    for (const wake of this.#capacityWaiters.splice(0)) wake()
  }
}

function batchSizeBytes({ events }: WatchBatch): number {
  let bytes = 0
  for (const { size } of events) bytes += size
  return bytes
}

/**
 * Wakes the consumers of watch streams together, after the current synchronous work has finished,
 * so that all events from one batch of writes reach a client at once. One write can affect a
 * thousand consumers, so they share one microtask instead of having a promise each.
 */
export class WakeScheduler {
  #pending: (() => void)[] = []

  /** Schedules `wake` to be called asynchronously. It must not throw. */
  add(wake: () => void): void {
    // The promise cannot reject. Node's queueMicrotask() would create an async resource each time.
    if (this.#pending.length === 0) void Promise.resolve().then(this.#run)
    this.#pending.push(wake)
  }

  readonly #run = (): void => {
    const callbacks = this.#pending
    this.#pending = []
    for (const wake of callbacks) wake()
  }
}
