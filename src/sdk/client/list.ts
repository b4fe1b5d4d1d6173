// reading.ts: many keys at once: a prefix or a range, all of it as a stream, or a page of it.

import { type KeyRange, prefixRange } from '../../connection/key-range.js'
import { createClusterSource } from '../../data/keyspace/cluster-source.js'
import { systemClock } from '../../platform/clock.js'
import type { DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { type Data, Entry, type StoredKey, toBuffer, toStoredKey } from './entry.js'
import type { CallSettings, ClientLink } from './link.js'

/** All keys with a prefix, or those from one key up to another, which is not among them. */
export type Keys = Data | { readonly from: Data; readonly to?: Data }

/** How to read. */
export interface GetSettings extends CallSettings {
  /** Read at this revision, which may be past. */
  revision?: number
  /**
   * Any member answers from what it has, which may be a little old: faster, and without a leader.
   */
  serializable?: boolean
}

/** Which keys to read, and in which order. */
export interface ListSettings extends GetSettings {
  /** At most so many. */
  limit?: number
  /** Begin behind this key: the last one of the page before. */
  after?: Data
  /** Default: by key. */
  sortBy?: 'key' | 'value' | 'version' | 'createRevision' | 'modRevision'
  /** The last ones first. */
  descending?: boolean
  /** Leave out the values, which are then empty. */
  keysOnly?: boolean
}

const sortTargets = { key: 0, version: 1, createRevision: 2, modRevision: 3, value: 4 } as const

/** What of the client a list needs. */
export interface ClientScope {
  readonly link: ClientLink
  readonly prefix: Buffer
}

const isKeyInterval = (keys: Keys): keys is Exclude<Keys, Data> =>
  typeof keys === 'object' && keys !== null && 'from' in keys && !(keys instanceof Uint8Array)

export function toKeyRange(prefix: Buffer, keys: Keys): KeyRange {
  const withPrefix = (key: Data): Buffer => Buffer.concat([prefix, toBuffer(key)])
  if (!isKeyInterval(keys)) return prefixRange(withPrefix(keys))
  const end = keys.to === undefined ? prefixRange(prefix).range_end : withPrefix(keys.to)
  return { key: withPrefix(keys.from), range_end: end }
}

/** What errors call a call. Most have none, so it is put together when it is asked for. */
export const callLabel = (operation: string, keys: Keys) => (): string => {
  const quote = (key: Data) => JSON.stringify(toBuffer(key).toString())
  if (!isKeyInterval(keys)) return `${operation} ${quote(keys)}`
  return `${operation} from ${quote(keys.from)}${keys.to === undefined ? '' : ` to ${quote(keys.to)}`}`
}

/** `isWhole`: the time limit is for all of it, not for each answer. */
export async function* listEntries(
  { link, prefix }: ClientScope,
  keys: Keys,
  { hasTotalTimeout, ...settings }: ListSettings & { hasTotalTimeout: boolean },
): AsyncGenerator<Entry, void, undefined> {
  const { revision, signal, timeout, after, keysOnly } = settings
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
    const connection = await link.connection({ timeout, signal })
    const afterKey = after === undefined ? undefined : link.fullKey(prefix, after)
    const range = rangeAfter(toKeyRange(prefix, keys), afterKey, settings)
    if (range === undefined) return
    if (needsSingleRequest(settings)) {
      const { kvs, header } = await connection.kv.range(pageRequest(range, settings), callOptions)
      link.recordHeader(header, settings)
      for (const kv of kvs) yield toEntry(toStoredKey(kv))
      return
    }
    const source = createClusterSource(
      { connection, clock: systemClock, call: callOptions },
      { name: 'the cluster', revision },
    )
    const detail = keysOnly ? 'keys' : 'values'
    for await (const pairs of source.pairs(range, { detail })) {
      for (const pair of pairs) yield toEntry(pair)
    }
    link.recordHeader({ revision: String(await source.revision()) }, settings)
  } catch (error) {
    throw link.convertError(error, { label: callLabel('list', keys), signal, timeoutMs })
  }
}

const needsSingleRequest = ({ limit, sortBy, descending, serializable }: ListSettings): boolean =>
  limit !== undefined || sortBy !== undefined || descending === true || serializable === true

function pageRequest(range: KeyRange, settings: ListSettings): DeepPartial<RangeRequest> {
  const { limit, revision, sortBy = 'key', descending, keysOnly, serializable } = settings
  if (limit !== undefined && !(Number.isInteger(limit) && limit > 0)) {
    throw new TypeError(`limit must be at least 1 key, not ${limit}`)
  }
  return {
    ...range,
    limit: String(limit ?? 0),
    revision: String(revision ?? 0),
    keys_only: keysOnly === true,
    serializable: serializable === true,
    // By key they come anyway, and without being held all at once.
    sort_target: sortTargets[sortBy],
    sort_order: descending ? 2 : sortBy === 'key' ? 0 : 1,
  }
}

/** The rest of a range; undefined: there is none. */
function rangeAfter(
  range: KeyRange,
  after: Buffer | undefined,
  { descending, sortBy = 'key' }: ListSettings,
): KeyRange | undefined {
  if (after === undefined) return range
  if (sortBy !== 'key') throw new TypeError('`after` goes with the order of the keys')
  if (descending) return after.compare(range.key) > 0 ? { ...range, range_end: after } : undefined
  const key = Buffer.concat([after, Buffer.of(0)])
  return key.compare(range.key) > 0 ? { ...range, key } : range
}
