// This module implements the client's reads of many keys: a prefix or a range, either streamed
// completely or as one page.

import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import { toCallSignal } from '../../platform/abort/call-signal.js'
import { systemClock } from '../../platform/time/clock.js'
import {
  type DeepPartial,
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as SortTarget,
} from '../../protocol/etcd/gen/rpc.js'
import { keyAfter, openEnd } from '../../protocol/etcd/key-order.js'
import { fromKeyRange, type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type Data, Entry, type StoredKey, toBuffer, toStoredKey } from './entry.js'
import { refuseIgnoredCallOptions } from './ignored-options.js'
import type { CallSettings, ClientLink } from './link.js'

/**
 * Selects keys by a prefix, or by a range from `from` (inclusive) to `to` (exclusive; by default
 * there is no upper bound). `from: ''` starts at the first key, and `to: ''` selects nothing.
 */
export type Keys = Data | { readonly from: Data; readonly to?: Data }

/** Options for reads. */
export interface GetSettings extends CallSettings {
  /** Reads at this past revision instead of the current one. */
  revision?: number
  /**
   * Lets any member respond from its local state. This is faster and works without a leader, but
   * the result may be stale.
   */
  serializable?: boolean
}

/** Options that select and order the keys of a listing. */
export interface ListSettings extends GetSettings {
  /** The maximum number of keys to return. */
  limit?: number
  /**
   * Starts after this key, typically the last key of the previous page. It requires sorting by key.
   */
  after?: Data
  /** The field to sort by. Default: 'key'. */
  sortBy?: 'key' | 'value' | 'version' | 'createRevision' | 'modRevision'
  /** Sorts in descending order. */
  descending?: boolean
  /** Omits the values, which are then empty. */
  keysOnly?: boolean
}

const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const

/** A client's shared state and its key prefix. */
export interface ClientScope {
  readonly link: ClientLink
  readonly prefix: Buffer
}

const isKeyInterval = (keys: Keys): keys is Exclude<Keys, Data> =>
  typeof keys === 'object' && keys !== null && 'from' in keys && !(keys instanceof Uint8Array)

/** Returns the etcd key range for `keys` under a client's prefix. */
export function toKeyRange(prefix: Buffer, keys: Keys): KeyRange {
  const withPrefix = (key: Data): Buffer => Buffer.concat([prefix, toBuffer(key)])
  if (!isKeyInterval(keys)) return prefixRange(withPrefix(keys))
  const end = keys.to === undefined ? prefixRange(prefix).range_end : withPrefix(keys.to)
  const { key } = fromKeyRange(withPrefix(keys.from))
  if (end.equals(openEnd) || key.compare(end) < 0) return { key, range_end: end }
  // To etcd, an empty end means a single key. It permits a range without keys only if its bounds
  // are strictly inside a granted range, so both are placed directly after `from`.
  const bound = keyAfter(key)
  return { key: bound, range_end: bound }
}

/** Like `toKeyRange`, but throws for a selection that an unset variable may have widened. */
export function toDeletedRange(prefix: Buffer, keys: Keys): KeyRange {
  if (!isKeyInterval(keys)) {
    if (prefix.length + toBuffer(keys).length === 0)
      throw new TypeError("the prefix is empty; to delete every key, pass { from: '' }")
  } else if (keys.to === undefined && Object.keys(keys).length > 1) {
    throw new TypeError('`to` is undefined; to delete up to the last key, pass only `from`')
  }
  return toKeyRange(prefix, keys)
}

/** Returns whether a range from `toKeyRange` can contain no key. */
const isEmptyRange = ({ key, range_end }: KeyRange): boolean =>
  key.equals(range_end) && !range_end.equals(openEnd)

/** Throws for a range from `toKeyRange` that can contain no key, which etcd refuses to watch. */
export function checkWatchable({ range, label }: { range: KeyRange; label: string }): void {
  if (!isEmptyRange(range)) return
  throw new TypeError(`${label}: the range is empty: \`to\` must come after \`from\``)
}

/**
 * Returns the range to read for one from `toKeyRange`, and whether to discard the result. A user
 * who may read only the key `from` may read no empty range, so that key is read in its place.
 */
export function toReadableRange(range: KeyRange): { range: KeyRange; isEmpty: boolean } {
  if (!isEmptyRange(range)) return { range, isEmpty: false }
  return { range: { key: range.key.subarray(0, -1), range_end: Buffer.alloc(0) }, isEmpty: true }
}

/**
 * Returns a function that builds the label of a call for error messages. It is lazy because most
 * calls do not fail.
 */
export const lazyCallLabel = (operation: string, keys: Keys) => (): string => {
  const quote = (key: Data) => JSON.stringify(toBuffer(key).toString())
  if (!isKeyInterval(keys)) return `${operation} ${quote(keys)}`
  const upperBound = keys.to === undefined ? '' : ` to ${quote(keys.to)}`
  return `${operation} from ${quote(keys.from)}${upperBound}`
}

/**
 * Yields the selected entries. With `hasTotalTimeout`, the timeout applies to the whole listing
 * rather than to each response.
 */
export async function* listEntries(
  { link, prefix }: ClientScope,
  keys: Keys,
  { hasTotalTimeout, ...settings }: ListSettings & { hasTotalTimeout: boolean },
): AsyncGenerator<Entry, void, undefined> {
  refuseIgnoredCallOptions(settings)
  const { timeout, after, keysOnly } = settings
  const signal = toCallSignal(settings.signal)
  const timeoutMs = link.resolveTimeoutMs(timeout)
  const deadline = systemClock.now() + timeoutMs
  const callOptions = {
    signal,
    get deadlineMs() {
      return hasTotalTimeout ? Math.max(0, deadline - systemClock.now()) : timeoutMs
    },
  }
  const toEntry = (stored: StoredKey) => new Entry(stored, prefix.length)
  try {
    const connection = await link.connection()
    const afterKey = after === undefined ? undefined : link.fullKey(prefix, after)
    const { range: selected, isEmpty } = toReadableRange(toKeyRange(prefix, keys))
    const range = isEmpty ? selected : rangeAfter(selected, afterKey, settings)
    if (range === undefined) return
    if (isEmpty || needsSingleRequest(settings)) {
      const { kvs, header } = await connection.kv.range(
        buildRangeRequest(range, settings),
        callOptions,
      )
      link.recordHeader(header, settings)
      if (!isEmpty) for (const kv of kvs) yield toEntry(toStoredKey(kv))
      return
    }
    const source = createClusterSource(
      { connection, clock: systemClock, call: callOptions },
      { name: 'the cluster', revision: settings.revision && toRevisionNumber(settings.revision) },
    )
    const detail = keysOnly ? 'keys' : 'values'
    for await (const pairs of source.keyValues(range, { detail })) {
      for (const pair of pairs) yield toEntry(pair)
    }
    link.recordHeader({ revision: String(await source.revision()) }, settings)
  } catch (error) {
    throw link.convertError(error, { label: lazyCallLabel('list', keys), signal, timeoutMs })
  }
}

const needsSingleRequest = ({ limit, sortBy, descending, serializable }: ListSettings): boolean =>
  limit !== undefined || sortBy !== undefined || descending === true || serializable === true

function buildRangeRequest(range: KeyRange, settings: ListSettings): DeepPartial<RangeRequest> {
  const { limit, revision, sortBy = 'key', descending, keysOnly, serializable } = settings
  if (limit !== undefined && !(Number.isInteger(limit) && limit > 0)) {
    throw new TypeError(`limit must be at least 1 key, not ${limit}`)
  }
  return {
    ...range,
    limit: String(limit ?? 0),
    revision: String(toRevisionNumber(revision)),
    keys_only: keysOnly === true,
    serializable: serializable === true,
    // Requesting the default order would make the server load all keys to sort them.
    sort_target: sortTargets[sortBy],
    sort_order: descending ? Order.DESCEND : sortBy === 'key' ? Order.NONE : Order.ASCEND,
  }
}

/**
 * Returns the part of a range that follows `after` in the listing's order, or undefined if nothing
 * remains.
 */
function rangeAfter(
  range: KeyRange,
  after: Buffer | undefined,
  { descending, sortBy = 'key' }: ListSettings,
): KeyRange | undefined {
  if (after === undefined) return range
  if (sortBy !== 'key') throw new TypeError('`after` requires sorting by key')
  if (descending) {
    if (after.compare(range.key) <= 0) return undefined
    const isBeyondRange = !range.range_end.equals(openEnd) && after.compare(range.range_end) >= 0
    return isBeyondRange ? range : { ...range, range_end: after }
  }
  const key = keyAfter(after)
  return key.compare(range.key) > 0 ? { ...range, key } : range
}
