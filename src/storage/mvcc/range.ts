// range.ts: reads of one key or of an interval, at any revision that is kept.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { revisionLowerBound, type StoredRecord } from './key-index.js'
import type { StoreState } from './store-state.js'
import { openEnd } from './tree-index.js'

export interface RangeReadOptions {
  /** 0 or less: the newest. */
  readonly revision?: number
  /** Items wanted; 0 or less: all. */
  readonly limit?: number
  /** No items, only their number. */
  readonly countOnly?: boolean
  /** The number of keys is not asked for, and may be wrong: reading ends with the last item. */
  readonly isUncounted?: boolean
}

export interface RangeResult {
  /** In key order. */
  readonly items: StoredRecord[]
  /** Keys in the interval at that revision, whatever the limit. */
  readonly count: number
}

/** A key as it is kept: one character a byte. */
export const keyText = (key: Buffer): string => key.toString('latin1')

/** The end of [key, end) as text; one NUL byte means that there is none. */
export const endText = (end: Buffer): string =>
  end.length === 1 && end[0] === 0 ? openEnd : keyText(end)

/** `current` is the newest revision the reader may see; a write transaction sees its own. */
export function readRange(
  state: StoreState,
  { key, end, current }: { key: Buffer; end: Buffer | undefined; current: number },
  { revision = 0, limit = 0, countOnly = false, isUncounted = false }: RangeReadOptions,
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
    return readAtRevision(state, interval, { at: readRevision, itemsMax, isUncounted })
  }
  if (countOnly) return { items: [], count: state.tree.countLiveIn(interval.start, interval.end) }
  return readLatest(state, interval, itemsMax)
}

interface Interval {
  readonly start: string
  readonly end: string
}

/** The tree counts live keys itself, so the walk may stop at the limit. */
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
  { at, itemsMax, isUncounted }: { at: number; itemsMax: number; isUncounted: boolean },
): RangeResult {
  const items: StoredRecord[] = []
  state.tree.walk(interval.start, interval.end, (index) => {
    const item = index.at(at)
    if (item !== undefined) items.push(item)
    return items.length < itemsMax
  })
  const isTruncated = items.length >= itemsMax && !isUncounted
  return { items, count: isTruncated ? countAtRevision(state, interval, at) : items.length }
}

/** Looks at the keys of the interval or, where these are fewer, at the changes since. */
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
    const record = records[i] as StoredRecord // i < length
    const { keyText: key, tombstone } = record
    if (key < start || key >= end) continue
    if (tombstone) count++
    else if (record.version === 1) count--
  }
  return count
}
