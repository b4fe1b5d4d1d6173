// range.ts: a RangeRequest, checked and put to the store. What is fetched of it, and in which order
// it comes, is the business of mvcc/range-order.ts.
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import {
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as Target,
} from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { StoredRecord } from '../mvcc/key-index.js'
import type { RangeReadOptions } from '../mvcc/range.js'
import { fetchLimit, filterSortAndLimit } from '../mvcc/range-order.js'

/** What a range reads from: the store, or a write transaction that sees its own writes. */
export interface RangeReader {
  range(
    key: Buffer,
    end: Buffer | undefined,
    options: RangeReadOptions,
  ): { items: StoredRecord[]; count: number }
}

export interface RangeResult {
  items: StoredRecord[]
  /** Matching pairs were cut off by the limit. */
  more: boolean
  /** Pairs in the interval at that revision, whatever limit and filters say. */
  count: number
}

/**
 * Refuses a request that no store could answer.
 * @throws EtcdError emptyKey, invalidSortOption
 */
export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw new EtcdError('emptyKey')
  const order: number = request.sort_order
  const target: number = request.sort_target
  if (order < 0 || order > Order.DESCEND || target < 0 || target > Target.VALUE) {
    throw new EtcdError('invalidSortOption')
  }
}

/** @throws EtcdError compacted, futureRevision */
export function executeRange(reader: RangeReader, request: RangeRequest): RangeResult {
  const { items, count } = reader.range(request.key, normalizeRangeEnd(request.range_end), {
    revision: Number(request.revision),
    limit: fetchLimit(request),
    countOnly: request.count_only,
  })
  if (request.count_only) return { items: [], more: false, count }
  const { items: resultItems, more } = filterSortAndLimit(items, request)
  return { items: resultItems, more, count }
}

/** An absent and an empty end are the same: a single key. */
export function normalizeRangeEnd(end: Buffer): Buffer | undefined {
  return end.length === 0 ? undefined : end
}
