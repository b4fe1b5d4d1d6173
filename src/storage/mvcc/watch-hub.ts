// watch-hub.ts: tells watchers what happened: each event once, in order, whole revisions at a time.
//
// notify() serves the synced watchers at the end of each write transaction. A watcher whose queue
// is full is parked: it becomes unsynced from that very revision, and is told from history once
// there is room. So a slow client costs no memory beyond its queue, and loses nothing unless a
// compaction overtakes it, which ends the watcher with the revision from which it may start anew.
//
// Nothing here has a clock: the server calls sync() when it is asked to, and every so often (etcd:
// 100 ms) for watchers that are behind, and the streams' progressTick().
import { WakeScheduler } from './batch-queue.js'
import { IntervalTree } from './interval-tree.js'
import type { StoredRecord } from './key-index.js'
import type { Store } from './store.js'
import { noEvents, SharedEvents, WatchBatch, type WatchEvent } from './watch-event.js'
import { readHistory } from './watch-history.js'
import { isFiltered, type Watcher, type WatchStreamState } from './watcher.js'

/** Records since a watcher's place that are looked at right away; more are left to a round. */
const immediateSyncRecordsMax = 100
/** Watchers that one round serves, as in etcd. */
const watchersPerRound = 512

export class WatchHub {
  /** Of all streams. */
  readonly wakeScheduler = new WakeScheduler()
  readonly store: Store
  readonly #synced = new WatcherGroup()
  /**
   * Streams with watchers that are not synced, in the order in which they get their turn. A stream
   * without room costs the others one look, however many of its watchers are behind.
   */
  readonly #unsyncedStreams = new Set<WatchStreamState>()
  /** Watchers that are behind the newest revision. */
  unsyncedCount = 0
  #requestSync: (() => void) | undefined

  constructor(store: Store) {
    this.store = store
    store.onChange((changes, revision) => this.#notify(changes, revision))
    store.onRestored((previousRevision) => this.handleRestore(previousRevision))
  }

  get watcherCount(): number {
    return this.#synced.size + this.unsyncedCount
  }

  /** Events that are on their way to their clients. */
  get pendingEventCount(): number {
    const streams = new Set([
      ...this.#synced.list().map(({ stream }) => stream),
      ...this.#unsyncedStreams,
    ])
    return [...streams].reduce((sum, { queue }) => sum + queue.eventCount, 0)
  }

  add(watcher: Watcher): void {
    if (watcher.nextRevision > this.store.revision) this.#markSynced(watcher)
    else this.#markUnsynced(watcher)
  }

  remove(watcher: Watcher): void {
    this.#synced.delete(watcher)
    this.#removeUnsynced(watcher)
    watcher.stream.watchers.delete(watcher.options.id)
  }

  /** Ends every watcher and tells its client why. */
  cancelAll(reason: string): void {
    const { revision } = this.store
    const unsyncedWatchers = [...this.#unsyncedStreams].flatMap((stream) => [
      ...stream.unsyncedWatchers,
    ])
    for (const watcher of [...this.#synced.list(), ...unsyncedWatchers]) {
      this.remove(watcher)
      const notice = { canceled: true, cancelReason: reason } as const
      watcher.stream.queue.push(new WatchBatch(watcher.options, revision, noEvents, notice))
    }
  }

  /** One round over unsynced watchers that have room; true if another round has work to do now. */
  sync(): boolean {
    this.#sendHistory(this.#selectForSync(this.#unsyncedStreams))
    return this.#selectForSync(this.#unsyncedStreams).length > 0
  }

  /** `ask` has sync() called soon, and not now: a stream has nothing else to hand out. */
  onSyncNeeded(requestSync: () => void): void {
    this.#requestSync = requestSync
  }

  /** A round in which one stream comes first. */
  syncStream(stream: WatchStreamState): void {
    if (stream.unsyncedWatchers.size > 0)
      this.#sendHistory(this.#selectForSync(startingWith(stream, this.#unsyncedStreams)))
  }

  /**
   * The consumer of a stream has nothing else to take. A long history is left to a round, if there
   * is somebody who calls sync(): a thousand clients that come back in one turn of the event loop
   * share it, and others get their turn before it.
   */
  refillStream(stream: WatchStreamState): void {
    const [first] = stream.unsyncedWatchers
    if (first === undefined) return
    const { list, start } = this.store.recordsFrom(first.nextRevision)
    if (this.#requestSync === undefined || list.length - start <= immediateSyncRecordsMax) {
      this.syncStream(stream)
    } else this.#requestSync()
  }

  /**
   * The watchers of the next round, stream after stream, as far as their queues have room for a
   * batch each. The first one decides where the pass over the history begins, so those that are
   * further behind keep their place in the line and get a later round.
   */
  #selectForSync(streams: Iterable<WatchStreamState>): Watcher[] {
    const watchers: Watcher[] = []
    let scanStartRevision: number | undefined
    for (const { queue, unsyncedWatchers } of streams) {
      let capacity = queue.historyCapacity
      if (capacity <= 0) continue
      for (const watcher of unsyncedWatchers) {
        scanStartRevision ??= watcher.nextRevision
        if (watcher.nextRevision < scanStartRevision) continue
        watchers.push(watcher)
        if (watchers.length === watchersPerRound) return watchers
        if (--capacity === 0) break
      }
    }
    return watchers
  }

  /**
   * The store was replaced by a newer one: what lies between is told from its records. `before` is
   * the revision up to which every synced watcher was told.
   */
  handleRestore(previousRevision: number): void {
    for (const watcher of this.#synced.list()) {
      this.#synced.delete(watcher)
      watcher.nextRevision = Math.max(watcher.nextRevision, previousRevision + 1)
      this.add(watcher)
    }
  }

  #markSynced(watcher: Watcher): void {
    this.#removeUnsynced(watcher)
    this.#synced.add(watcher)
  }

  /** To the end of the line, behind the other watchers of its stream. */
  #markUnsynced(watcher: Watcher): void {
    this.#synced.delete(watcher)
    this.#removeUnsynced(watcher)
    const { stream } = watcher
    stream.unsyncedWatchers.add(watcher)
    this.unsyncedCount++
    this.#unsyncedStreams.add(stream)
  }

  #removeUnsynced(watcher: Watcher): void {
    const { stream } = watcher
    if (!stream.unsyncedWatchers.delete(watcher)) return
    this.unsyncedCount--
    if (stream.unsyncedWatchers.size === 0) this.#unsyncedStreams.delete(stream)
  }

  #notify(changes: readonly StoredRecord[], revision: number): void {
    if (this.#synced.size === 0) return
    const matchingWatchers: Watcher[] = []
    const [first] = changes
    if (first !== undefined && changes.length === 1) {
      const events = new SharedEvents(this.store, first)
      this.#synced.visit(first.keyText, (watcher) => {
        if (shouldDeliver(watcher, first, revision)) matchingWatchers.push(watcher)
      })
      // A list that nobody appends to can be shared like the event in it.
      for (const watcher of matchingWatchers) {
        this.#deliver(watcher, revision, events.list(watcher.options.prevKv))
      }
      return
    }
    for (const change of changes) {
      const events = new SharedEvents(this.store, change)
      this.#synced.visit(change.keyText, (watcher) => {
        if (!shouldDeliver(watcher, change, revision)) return
        const event = events.get(watcher.options.prevKv)
        if (watcher.pendingEvents !== undefined) watcher.pendingEvents.push(event)
        else {
          watcher.pendingEvents = [event]
          matchingWatchers.push(watcher)
        }
      })
    }
    for (const watcher of matchingWatchers) {
      const events = watcher.pendingEvents ?? []
      watcher.pendingEvents = undefined
      this.#deliver(watcher, revision, events)
    }
  }

  /** Tells a synced watcher of a revision, or parks it. */
  #deliver(watcher: Watcher, revision: number, events: readonly WatchEvent[]): void {
    if (watcher.stream.queue.canAcceptEvents) {
      watcher.nextRevision = revision + 1
      send(watcher, revision, events)
    } else {
      watcher.nextRevision = revision
      this.#markUnsynced(watcher)
    }
  }

  /** Gives each of them a batch of history, or ends those whose history is compacted. */
  #sendHistory(watchers: readonly Watcher[]): void {
    const { compactRevision, revision } = this.store
    const activeWatchers = watchers.filter((watcher) => {
      if (watcher.nextRevision >= compactRevision) return true
      this.#cancelCompacted(watcher, compactRevision)
      return false
    })
    for (const { stream } of activeWatchers) {
      // Served now, so the others come first the next time.
      if (this.#unsyncedStreams.delete(stream)) this.#unsyncedStreams.add(stream)
    }
    for (const [watcher, { events, nextRevision }] of readHistory(this.store, activeWatchers)) {
      watcher.nextRevision = nextRevision ?? revision + 1
      if (events.length > 0) send(watcher, revision, events)
      if (nextRevision === undefined) this.#markSynced(watcher)
      else this.#markUnsynced(watcher)
    }
  }

  #cancelCompacted(watcher: Watcher, compactRevision: number): void {
    this.remove(watcher)
    const notice = { canceled: true, compactRevision } as const
    watcher.stream.queue.push(new WatchBatch(watcher.options, 0, noEvents, notice))
  }
}

function shouldDeliver(watcher: Watcher, change: StoredRecord, revision: number): boolean {
  return revision >= watcher.nextRevision && !isFiltered(watcher, change)
}

function send(watcher: Watcher, revision: number, events: readonly WatchEvent[]): void {
  watcher.isIdle = false
  watcher.stream.queue.push(new WatchBatch(watcher.options, revision, events))
}

function* startingWith<T>(first: T, rest: Iterable<T>): Generator<T, void, void> {
  yield first
  for (const item of rest) if (item !== first) yield item
}

/**
 * Watchers by what they watch, so that a change finds those whom it concerns. Most watch one key: a
 * map. The rest watch intervals: a tree. Nothing here is proportional to the number of watchers of
 * other keys.
 */
class WatcherGroup {
  readonly #byKey = new Map<string, Set<Watcher>>()
  readonly #intervals = new IntervalTree<Watcher>()
  readonly #all = new Set<Watcher>()

  get size(): number {
    return this.#all.size
  }

  add(watcher: Watcher): void {
    const { key, end } = watcher.options
    this.#all.add(watcher)
    if (end !== undefined) {
      this.#intervals.add(key, end, watcher)
      return
    }
    const watchers = this.#byKey.get(key)
    if (watchers === undefined) this.#byKey.set(key, new Set([watcher]))
    else watchers.add(watcher)
  }

  delete(watcher: Watcher): void {
    const { key, end } = watcher.options
    if (!this.#all.delete(watcher)) return
    if (end !== undefined) {
      this.#intervals.delete(key, end, watcher)
      return
    }
    const watchers = this.#byKey.get(key)
    watchers?.delete(watcher)
    if (watchers?.size === 0) this.#byKey.delete(key)
  }

  /** Visits the watchers that a change of this key concerns; each once. */
  visit(key: string, visit: (watcher: Watcher) => void): void {
    const watchers = this.#byKey.get(key)
    if (watchers !== undefined) for (const watcher of watchers) visit(watcher)
    this.#intervals.visit(key, visit)
  }

  /** All of them, as a list that stays as it is. */
  list(): Watcher[] {
    return [...this.#all]
  }
}
