// reading.ts: many keys at once: a prefix or a range, all of it as a stream, or a page of it.

import { type KeyRange, prefixRange } from '../../connection/key-range.js'
import { clusterSource } from '../../data/keyspace/cluster.js'
import { systemClock } from '../../platform/clock.js'
import type { DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { bytesOf, type Data, Entry, type StoredKey, storedKey } from './entry.js'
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
export interface KeysBelow {
  readonly link: ClientLink
  readonly prefix: Buffer
}

const isSpan = (keys: Keys): keys is Exclude<Keys, Data> =>
  typeof keys === 'object' && keys !== null && 'from' in keys && !(keys instanceof Uint8Array)

export function rangeOf(prefix: Buffer, keys: Keys): KeyRange {
  const below = (key: Data): Buffer => Buffer.concat([prefix, bytesOf(key)])
  if (!isSpan(keys)) return prefixRange(below(keys))
  const end = keys.to === undefined ? prefixRange(prefix).range_end : below(keys.to)
  return { key: below(keys.from), range_end: end }
}

/** What errors call a call. Most have none, so it is put together when it is asked for. */
export const named = (what: string, keys: Keys) => (): string => {
  const text = (key: Data) => JSON.stringify(bytesOf(key).toString())
  if (!isSpan(keys)) return `${what} ${text(keys)}`
  return `${what} from ${text(keys.from)}${keys.to === undefined ? '' : ` to ${text(keys.to)}`}`
}

/** `isWhole`: the time limit is for all of it, not for each answer. */
export async function* listed(
  { link, prefix }: KeysBelow,
  keys: Keys,
  { isWhole, ...settings }: ListSettings & { isWhole: boolean },
): AsyncGenerator<Entry, void, undefined> {
  const { revision, signal, timeout, after, keysOnly } = settings
  const timeoutMs = link.limitOf(timeout)
  const deadline = systemClock.now() + timeoutMs
  const call = {
    signal,
    get deadlineMs() {
      return isWhole ? Math.max(0, deadline - systemClock.now()) : timeoutMs
    },
  }
  const entryOf = (stored: StoredKey) => new Entry(stored, prefix.length)
  try {
    const connection = await link.connection({ timeout, signal })
    const last = after === undefined ? undefined : link.keyBelow(prefix, after)
    const range = behind(rangeOf(prefix, keys), last, settings)
    if (range === undefined) return
    if (isPage(settings)) {
      const { kvs, header } = await connection.kv.range(pageOf(range, settings), call)
      link.hear(header, settings)
      for (const kv of kvs) yield entryOf(storedKey(kv))
      return
    }
    const source = clusterSource(
      { connection, clock: systemClock, call },
      { name: 'the cluster', revision },
    )
    const detail = keysOnly ? 'keys' : 'values'
    for await (const pairs of source.pairs(range, { detail })) {
      for (const pair of pairs) yield entryOf(pair)
    }
    link.hear({ revision: String(await source.revision()) }, settings)
  } catch (error) {
    throw link.explained(error, { what: named('list', keys), signal, timeoutMs })
  }
}

const isPage = ({ limit, sortBy, descending, serializable }: ListSettings): boolean =>
  limit !== undefined || sortBy !== undefined || descending === true || serializable === true

function pageOf(range: KeyRange, settings: ListSettings): DeepPartial<RangeRequest> {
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
function behind(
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
