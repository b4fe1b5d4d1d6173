// batch-queue.ts: the batches of one watch stream between the store, which makes them, and the
// client, which pulls them. Order in is order out, answers to requests and events alike: that is
// what puts `created` before the first event and nothing after `canceled`.
//
// Events that find no room are not queued: the watcher is parked and told from history later.
// Answers to requests always go in; whoever reads requests waits for whenRoom() between them.
import { WatchBatch } from './watch-event.js'

/** Event batches that wait at most, as in etcd; more only grows memory for a slow client. */
const eventBatchesMax = 128
/** With many watchers so many for each, since one write may concern all of them at once... */
const batchesPerWatcher = 4
/** ...as long as what they hold is small. */
const smallBacklogBytes = 1024 * 1024
/** Less for batches of history, which are large and can be made again when there is room... */
const historyBatchesMax = 8
/** ...but enough that many watchers do not need a round for every eight. */
const historyBatchesHardMax = 128
/** With so many event batches waiting, the client gets those of one watcher together... */
const mergeThreshold = 16
/** ...but no more than this with the first: many clients refuse a message of 4 MiB. */
const mergedBytesMax = 64 * 1024
/** Where batches come as fast as they are taken, the places of so many are given up together. */
const consumedSlotsMax = 256
/** Batches of any kind above which no further request should be read. */
const batchesMax = 1024

export class BatchQueue {
  /** Those that wait stand in [first, end). The places are kept: they are needed for each write. */
  readonly #batches: (WatchBatch | undefined)[] = []
  #first = 0
  #end = 0
  #eventBatches = 0
  #eventBytes = 0
  readonly #watcherCount: () => number
  readonly #wakeScheduler: WakeScheduler
  closed = false
  #wakeConsumer: (() => void) | undefined
  readonly #capacityWaiters: (() => void)[] = []

  constructor(watcherCount: () => number, wakeScheduler: WakeScheduler) {
    this.#watcherCount = watcherCount
    this.#wakeScheduler = wakeScheduler
  }

  /** Whether another event batch may be pushed. */
  get canAcceptEvents(): boolean {
    if (this.#eventBatches < eventBatchesMax) return true
    return (
      this.#eventBatches < batchesPerWatcher * this.#watcherCount() &&
      this.#eventBytes < smallBacklogBytes
    )
  }

  /** How many batches of history may be pushed. */
  get historyCapacity(): number {
    const perWatcherLimit = Math.min(this.#watcherCount(), historyBatchesHardMax)
    return Math.max(historyBatchesMax, perWatcherLimit) - this.#eventBatches
  }

  /** Events that wait to be taken. */
  get eventCount(): number {
    const queuedBatches = this.#batches.slice(this.#first, this.#end)
    return queuedBatches.reduce((sum, batch) => sum + (batch?.events.length ?? 0), 0)
  }

  get isEmpty(): boolean {
    return this.#length === 0
  }

  push(batch: WatchBatch): void {
    if (this.closed) return
    this.#batches[this.#end++] = batch
    this.#updateTotals(batch, 1)
    if (this.#wakeConsumer !== undefined) this.#wake(this.#wakeConsumer)
  }

  /** The next batch, if there is one now; more than that if many wait. */
  take(): WatchBatch | undefined {
    const isBehind = this.#eventBatches >= mergeThreshold
    const first = this.#takeOne()
    if (!isBehind || first === undefined || first.events.length === 0) return first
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

  /** `wake` is called once there is a batch, or never will be. One consumer at a time. */
  onceReadable(wake: () => void): void {
    if (this.closed || !this.isEmpty) this.#wake(wake)
    else this.#wakeConsumer = wake
  }

  waitForCapacity(): Promise<void> {
    if (this.closed || this.#length < batchesMax) return Promise.resolve()
    return new Promise((resolve) => {
      this.#capacityWaiters.push(resolve)
    })
  }

  /** Drops what is queued: nobody is there to take it. */
  close(): void {
    this.closed = true
    this.#batches.length = 0
    this.#first = 0
    this.#end = 0
    this.#eventBatches = 0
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
    this.#eventBatches += sign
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
 * Consumers that have something to take, woken together once the work that made it is done: all
 * that one batch of writes has to tell goes to a client in one piece. A write may concern a
 * thousand of them, so there is one microtask for all and no promise for each.
 */
export class WakeScheduler {
  #pending: (() => void)[] = []

  /** `wake` is called soon, and not now. It must not throw. */
  add(wake: () => void): void {
    if (this.#pending.length === 0) Promise.resolve().then(this.#run)
    this.#pending.push(wake)
  }

  readonly #run = (): void => {
    const callbacks = this.#pending
    this.#pending = []
    for (const wake of callbacks) wake()
  }
}
