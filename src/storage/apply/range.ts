// This module validates a `RangeRequest` and executes it against the store. `fetchLimit` and
// `filterSortAndLimit` determine how many keys are fetched and in which order they are returned.
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import {
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as Target,
} from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { StoredRecord } from '../mvcc/key-index.js'
import type { RangeReadOptions } from '../mvcc/range.js'
import { fetchLimit, filterSortAndLimit } from '../mvcc/range-order.js'

/** What a range is read from: either the store, or a write transaction that sees its own writes. */
export interface RangeReader {
  range(
    key: Buffer,
    end: Buffer | undefined,
    options: RangeReadOptions,
  ): { items: StoredRecord[]; count: number }
}

export interface RangeResult {
  items: StoredRecord[]
  /** True if the limit cut off some of the matching key-values. */
  more: boolean
  /** The number of keys in the range at that revision, regardless of the limit and the filters. */
  count: number
}

/**
 * Rejects a request that is invalid regardless of the store's contents.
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

/**
 * Reads the range, then applies the request's filters, sort order and limit.
 * @throws EtcdError compacted, futureRevision
 */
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

/** Converts an empty `range_end`, which means a single key, to undefined. */
export function normalizeRangeEnd(end: Buffer): Buffer | undefined {
  return end.length === 0 ? undefined : end
}
