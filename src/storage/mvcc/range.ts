// This module reads a single key or a key range from the MVCC store, at any revision that has not
// been compacted.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { revisionLowerBound, type StoredRecord } from './key-index.js'
import type { StoreState } from './store-state.js'
import { openEnd } from './tree-index.js'

export interface RangeReadOptions {
  /** The revision to read at. Zero or less means the latest. */
  readonly revision?: number
  /** The maximum number of items. Zero or less means no limit. */
  readonly limit?: number
  /** If true, only the count is returned, with no items. */
  readonly countOnly?: boolean
  /**
   * If true, the caller does not need `count`. A read at a past revision then does not count the
   * keys beyond the limit, so `count` may be too low.
   */
  readonly skipsCount?: boolean
}

export interface RangeResult {
  /** The matching records, in key order. */
  readonly items: StoredRecord[]
  /** The number of keys in the range at that revision, regardless of the limit. */
  readonly count: number
}

/** Converts a key to the store's internal form, a Latin-1 string with one character per byte. */
export const keyText = (key: Buffer): string => key.toString('latin1')

/**
 * Converts a range end to the store's internal form. A single NUL byte means that the range is
 * unbounded.
 */
export const endText = (end: Buffer): string =>
  end.length === 1 && end[0] === 0 ? openEnd : keyText(end)

/** Reverses `endText`. Without an end, the result is empty, which denotes a single key. */
export const endBytes = (end = ''): Buffer => Buffer.from(end === openEnd ? '\0' : end, 'latin1')

/**
 * Reads `key`, or the range [key, end). `current` is the latest revision that is visible to the
 * reader; for a write transaction, it includes the transaction's own changes.
 */
export function readRange(
  state: StoreState,
  { key, end, current }: { key: Buffer; end: Buffer | undefined; current: number },
  { revision = 0, limit = 0, countOnly = false, skipsCount = false }: RangeReadOptions,
): RangeResult {
  if (revision > current) throw new EtcdError('futureRevision')
  const readRevision = revision <= 0 ? current : revision
  if (readRevision < state.compactRevision) throw new EtcdError('compacted')
  const start = keyText(key)
  if (end === undefined) {
    const item = state.tree.get(start)?.at(readRevision)
    if (item === undefined) return { items: [], count: 0 }
    return { items: countOnly ? [] : [item], count: 1 }
  }
  const interval = { start, end: endText(end) }
  const itemsMax = limit > 0 ? limit : Number.POSITIVE_INFINITY
  if (readRevision < current) {
    if (countOnly) return { items: [], count: countAtRevision(state, interval, readRevision) }
    return readAtRevision(state, interval, { at: readRevision, itemsMax, skipsCount })
  }
  if (countOnly) return { items: [], count: state.tree.countLiveIn(interval.start, interval.end) }
  return readLatest(state, interval, itemsMax)
}

interface Interval {
  readonly start: string
  readonly end: string
}

/**
 * Reads at the latest revision. The tree maintains counts of live keys, so the scan can stop at the
 * limit.
 */
function readLatest(state: StoreState, { start, end }: Interval, itemsMax: number): RangeResult {
  const items: StoredRecord[] = []
  state.tree.walk(start, end, ({ latest }) => {
    if (latest !== undefined && !latest.tombstone) items.push(latest)
    return items.length < itemsMax
  })
  const isTruncated = items.length >= itemsMax
  return { items, count: isTruncated ? state.tree.countLiveIn(start, end) : items.length }
}

function readAtRevision(
  state: StoreState,
  interval: Interval,
  { at, itemsMax, skipsCount }: { at: number; itemsMax: number; skipsCount: boolean },
): RangeResult {
  const items: StoredRecord[] = []
  state.tree.walk(interval.start, interval.end, (index) => {
    const item = index.at(at)
    if (item !== undefined) items.push(item)
    return items.length < itemsMax
  })
  const isTruncated = items.length >= itemsMax && !skipsCount
  return { items, count: isTruncated ? countAtRevision(state, interval, at) : items.length }
}

/**
 * Counts the keys in the interval at a past revision, in the cheaper of two ways. It first scans
 * the interval's keys. If it visits more keys than there are changes since that revision, it
 * abandons the scan. It then takes the current count and adjusts it for each of those changes.
 */
function countAtRevision(
  { tree, records }: StoreState,
  { start, end }: Interval,
  revision: number,
): number {
  const firstChangeIndex = revisionLowerBound(records, revision + 1)
  let scanBudget = records.length - firstChangeIndex
  let count = 0
  tree.walk(start, end, (index) => {
    if (index.at(revision) !== undefined) count++
    return scanBudget-- > 0
  })
  if (scanBudget >= 0) return count
  count = tree.countLiveIn(start, end)
  for (let i = firstChangeIndex; i < records.length; i++) {
    const record = records[i] as StoredRecord // `i < records.length`, so the element exists.
    const { keyText: key, tombstone } = record
    if (key < start || key >= end) continue
    if (tombstone) count++
    else if (record.version === 1) count--
  }
  return count
}
