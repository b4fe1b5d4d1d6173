// watch-history.ts: what happened, for watchers that are behind: one batch of past events each.
//
// A watcher of one key, or of few, reads those keys' own lists of records, so other keys cost
// nothing. Watchers of many keys read the list of all records in one pass, which asks a tree of
// their intervals about each record: a thousand clients that come back together cost one walk, not
// a thousand.
//
//     records    ... 41 42 43 44 45 46 47 ...        watcher A is at 42, B at 44
//                       └── the pass ──┘             both go on at 47 next time
import { IntervalTree } from './interval-tree.js'
import { compareRevisions, type StoredRecord } from './key-index.js'
import type { Store } from './store.js'
import { SharedEvents, type WatchEvent } from './watch-event.js'
import { isFiltered, type Watcher } from './watcher.js'

/** Revisions in one batch, as in etcd. */
const batchRevisionsMax = 1000
/** A batch ends after the revision that passes this size, however few revisions it has. */
const batchBytesMax = 1024 * 1024
/** Keys and records that are looked up one by one cost so many times what they cost in a pass. */
const lookupCostFactor = 8
/** Looked up anew for each batch, more of them would cost the square of their number. */
const lookupsMax = 4000
/** Records that one pass looks at, so that others get their turn: a few milliseconds. */
const scanRecordsMax = 100_000

export interface HistoryBatch {
  /** Whole revisions in order; may be empty even if there is more to come. */
  readonly events: readonly WatchEvent[]
  /** Where the next batch starts; undefined: this one reaches the newest revision. */
  readonly nextRevision: number | undefined
}

/** One batch for each watcher. None of them starts below the compact revision. */
export function readHistory(
  store: Store,
  watchers: readonly Watcher[],
): Map<Watcher, HistoryBatch> {
  const batches = new Map(watchers.map((watcher) => [watcher, new HistoryBatchBuilder(watcher)]))
  const eventsByRecord = new Map<StoredRecord, SharedEvents>()
  const getSharedEvents = (record: StoredRecord): SharedEvents => {
    const cachedEvents = eventsByRecord.get(record)
    if (cachedEvents !== undefined) return cachedEvents
    const newEvents = new SharedEvents(store, record)
    eventsByRecord.set(record, newEvents)
    return newEvents
  }
  const batchesToScan: HistoryBatchBuilder[] = []
  for (const [{ options, nextRevision }, batch] of batches) {
    const add = (record: StoredRecord) => batch.add(record, getSharedEvents(record))
    const { key, end } = options
    if (end === undefined) store.visitHistory(key, nextRevision, add)
    else {
      const records = lookUpRecordsByKey(store, { start: key, end }, nextRevision)
      if (records === undefined) batchesToScan.push(batch)
      else for (const record of records) if (!add(record)) break
    }
  }
  if (batchesToScan.length > 0) scanRecords(store, batchesToScan)
  return batches
}

/**
 * All that a batch can hold of an interval in which little happened, in order; undefined where a
 * pass over all records since then is not much more to do.
 */
function lookUpRecordsByKey(store: Store, interval: { start: string; end: string }, since: number) {
  const { list, start } = store.recordsFrom(since)
  let lookupBudget = Math.min(lookupsMax, (list.length - start) / lookupCostFactor)
  const records: StoredRecord[] = []
  let revisionCount = 0
  let lastRevision = 0
  store.visitHistories(interval, since, {
    begin: () => {
      revisionCount = 0
      lastRevision = 0
      return --lookupBudget >= 0
    },
    visit: (record) => {
      if (record.main !== lastRevision) {
        lastRevision = record.main
        revisionCount++
      }
      records.push(record)
      // One revision more than fits says where the next batch begins.
      return --lookupBudget >= 0 && revisionCount <= batchRevisionsMax
    },
  })
  return lookupBudget < 0 ? undefined : records.sort(compareRevisions)
}

function scanRecords(store: Store, batches: readonly HistoryBatchBuilder[]): void {
  const tree = new IntervalTree<HistoryBatchBuilder>()
  for (const batch of batches) {
    const { key, end = '' } = batch.watcher.options
    tree.add(key, end, batch)
  }
  const from = Math.min(...batches.map(({ watcher }) => watcher.nextRevision))
  const { list, start } = store.recordsFrom(from)
  const end = findScanEnd(list, start)
  let openBatchCount = batches.length
  let i = start
  for (; i < end && openBatchCount > 0; i++) {
    const record = list[i] as StoredRecord // i < length
    let events: SharedEvents | undefined
    tree.visit(record.keyText, (batch) => {
      if (batch.nextRevision !== undefined) return
      events ??= new SharedEvents(store, record)
      if (!batch.add(record, events)) openBatchCount--
    })
  }
  const resumeRevision = list[i]?.main
  if (resumeRevision !== undefined) for (const batch of batches) batch.stopAt(resumeRevision)
}

/** Not within a revision: it would be told in two pieces. */
function findScanEnd(list: readonly StoredRecord[], start: number): number {
  let end = Math.min(start + scanRecordsMax, list.length)
  while (end < list.length && list[end]?.main === list[end - 1]?.main) end++
  return end
}

class HistoryBatchBuilder implements HistoryBatch {
  readonly watcher: Watcher
  readonly events: WatchEvent[] = []
  nextRevision: number | undefined
  #revisionCount = 0
  #bytes = 0
  #lastRevision = 0

  constructor(watcher: Watcher) {
    this.watcher = watcher
  }

  /** False once the batch is full. */
  add(record: StoredRecord, events: SharedEvents): boolean {
    const { main } = record
    if (this.nextRevision !== undefined) return false
    if (main < this.watcher.nextRevision || isFiltered(this.watcher, record)) return true
    if (main !== this.#lastRevision) {
      if (this.#revisionCount === batchRevisionsMax || this.#bytes >= batchBytesMax) {
        this.nextRevision = main
        return false
      }
      this.#lastRevision = main
      this.#revisionCount++
    }
    const event = events.get(this.watcher.options.prevKv)
    this.#bytes += record.size + (event.prev?.size ?? 0)
    this.events.push(event)
    return true
  }

  /** The pass ended here; a batch that was full earlier, or starts later, stays as it is. */
  stopAt(main: number): void {
    this.nextRevision ??= Math.max(main, this.watcher.nextRevision)
  }
}
