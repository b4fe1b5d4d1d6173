// This module applies the revision filters, sort order and limit of a `RangeRequest`. The steps run
// in the same order as in etcd, which locks and elections depend on: fetch, filter, sort, then
// truncate to the limit.
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import {
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as Target,
} from '../../protocol/etcd/gen/rpc.js'

/** The properties of a key-value that filtering and sorting use. */
export interface SortableKeyValue {
  readonly key: Buffer
  readonly value: Buffer
  /** The revision of the last modification (`mod_revision`). */
  readonly main: number
  readonly createRevision: number
  readonly version: number
}

/**
 * Returns how many keys, in ascending order, must be fetched for the request. 0 means all of them.
 */
export function fetchLimit(request: RangeRequest): number {
  const limit = requestLimit(request)
  const needsSort = request.sort_order !== Order.NONE && !isKeyAscending(request)
  // Fetching one extra key shows whether there are more. Filtering or sorting needs the whole
  // range.
  return limit > 0 && !needsSort && revisionFilter(request) === undefined ? limit + 1 : 0
}

/**
 * Filters, sorts and truncates `items`, which must be in key order and fetched with `fetchLimit`.
 */
export function filterSortAndLimit<T extends SortableKeyValue>(
  items: T[],
  request: RangeRequest,
): { items: T[]; more: boolean } {
  const limit = requestLimit(request)
  const filter = revisionFilter(request)
  const matches = filter === undefined ? items : items.filter(filter)
  const sortedItems = sortItems(matches, request)
  const more = limit > 0 && sortedItems.length > limit
  return { items: more ? sortedItems.slice(0, limit) : sortedItems, more }
}

/** Returns the request's limit, or 0 if it has none. */
export const requestLimit = ({ limit }: RangeRequest): number =>
  limit === '0' ? 0 : Math.max(Number(limit), 0)

function isKeyAscending(request: RangeRequest): boolean {
  return request.sort_order === Order.ASCEND && request.sort_target === Target.KEY
}

/** Returns the predicate for the request's revision bounds, or undefined if it has no bounds. */
export function revisionFilter(
  request: RangeRequest,
): ((item: Pick<SortableKeyValue, 'main' | 'createRevision'>) => boolean) | undefined {
  const { min_mod_revision, max_mod_revision, min_create_revision, max_create_revision } = request
  if (min_mod_revision === '0' && max_mod_revision === '0') {
    if (min_create_revision === '0' && max_create_revision === '0') return undefined
  }
  const [minMod, maxMod] = [Number(min_mod_revision), Number(max_mod_revision)]
  const [minCreate, maxCreate] = [Number(min_create_revision), Number(max_create_revision)]
  return (item) =>
    (maxMod === 0 || item.main <= maxMod) &&
    (minMod === 0 || item.main >= minMod) &&
    (maxCreate === 0 || item.createRevision <= maxCreate) &&
    (minCreate === 0 || item.createRevision >= minCreate)
}

const comparators: Record<Target, (a: SortableKeyValue, b: SortableKeyValue) => number> = {
  [Target.KEY]: (a, b) => Buffer.compare(a.key, b.key),
  [Target.VERSION]: (a, b) => a.version - b.version,
  [Target.CREATE]: (a, b) => a.createRevision - b.createRevision,
  [Target.MOD]: (a, b) => a.main - b.main,
  [Target.VALUE]: (a, b) => Buffer.compare(a.value, b.value),
}

export function isInKeyOrder({ sort_target: target, sort_order: order }: RangeRequest): boolean {
  return target === Target.KEY && order !== Order.DESCEND
}

/**
 * Sorts `items` as requested. As in etcd, a sort target other than the key sorts in ascending order
 * if no order is specified.
 */
function sortItems<T extends SortableKeyValue>(items: T[], request: RangeRequest): T[] {
  if (isInKeyOrder(request)) return items
  const compare = comparators[request.sort_target]
  const sign = request.sort_order === Order.DESCEND ? -1 : 1
  return items.toSorted((a, b) => sign * compare(a, b))
}
