// This module uses a watch to find the keys that changed between two revisions. The cost of
// comparing the two revisions then depends on the number of changes, not on the size of the store.
// For example, if a watch from revision 91 to 93 reports a put of `c` and a deletion of `x`, only
// those two keys are read at revisions 90 and 93, even if the store has 400,000 keys.

import type { PastSpan } from '../../../connection/contracts/watch.js'
import { CompactedError } from '../../../connection/errors.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { ComparableSource, Latin1Keys } from '../sources/source.js'

/** A span of revisions, including both ends. */
export interface RevisionSpan {
  readonly first: number
  readonly last: number
}

/** Reads the changes in a span of revisions, for example with a watch. */
export type ReadChanges = (span: PastSpan) => AsyncIterable<readonly Change[]>

/**
 * The maximum number of revisions from the start of a watch to the newest revision. Longer watches
 * are slow, because for every 1,000 revisions that etcd sends, it rereads all later ones. The limit
 * is enough for a command that writes 500,000 keys.
 */
export const watchRevisionsMax = 4000

/**
 * What to watch, with the limits beyond which all keys are compared instead. `bytesMax` includes
 * values, because a watch delivers them too.
 */
interface WatchQuery {
  ranges: readonly KeyRange[]
  span: RevisionSpan
  /** The newest revision of the store, if it is known. */
  newestRevision?: number
  revisionsMax?: number
  changesMax: number
  bytesMax: number
}

/**
 * Returns the changed keys, sorted. Returns undefined if comparing all keys is cheaper, or if the
 * watch is not possible.
 */
export async function findChangedKeysByWatch(
  readChanges: ReadChanges,
  query: WatchQuery,
): Promise<Latin1Keys | undefined> {
  const keys = new Set<string>()
  const isComplete = await watchKeys(readChanges, query, (key) => keys.add(key))
  return isComplete ? [...keys].sort() : undefined
}

/**
 * Calls `onChange` for each change, range by range in revision order. Returns false if a limit was
 * exceeded or the watch failed, in which case the caller must compare all keys.
 */
export async function watchKeys(
  readChanges: ReadChanges,
  query: WatchQuery,
  onChange: (key: string, revision: number) => void,
): Promise<boolean> {
  const { ranges, span, newestRevision = 0, changesMax, bytesMax } = query
  const { first: from, last: to } = span
  if (Math.max(to, newestRevision) - from >= (query.revisionsMax ?? watchRevisionsMax)) return false
  let [count, bytes] = [0, 0]
  try {
    for (const range of ranges) {
      // Every revision changes some key, so a watch of all keys is certain to get an event at the
      // last revision.
      const isLastKnown = range.key.equals(openEnd) && range.range_end.equals(openEnd)
      for await (const changes of readChanges({ range, from, to, isLastKnown, needsEnd: true })) {
        count += changes.length
        bytes = changes.reduce((sum, { pair: kv }) => sum + kv.sizeBytes, bytes)
        if (count > changesMax || bytes > bytesMax) return false
        for (const { revision, pair: kv } of changes) {
          onChange(kv.bytes.toString('latin1', kv.keyFrom, kv.keyTo), revision)
        }
      }
    }
    return true
  } catch (error) {
    const isExpected = [CompactedError, ContextError, EtcdError].some(
      (errorClass) => error instanceof errorClass,
    )
    if (isExpected) return false
    throw error
  }
}

/** How many keys are converted to Buffers at a time: as many as the largest lookup in a cluster. */
const lookupKeysMax = 4096

/** Returns a view of `source` that contains only `keys`. */
export function restrictToKeys(source: ComparableSource, keys: Latin1Keys): ComparableSource {
  return {
    // Two sources with the same `timeline` are compared by mod revision first. A new object differs
    // from every other timeline, so the comparison reads the values immediately. That saves a step,
    // because most of these keys have changed anyway.
    timeline: {},
    async *keyValues(range, { detail = 'keys', isWanted = () => true } = {}) {
      const inRange = keysInRange(keys, range)
      for (let at = 0; at < inRange.length; at += lookupKeysMax) {
        const batch = inRange.slice(at, at + lookupKeysMax).map((key) => Buffer.from(key, 'latin1'))
        for await (const results of lookUpKeys(source, batch, { keysOnly: detail === 'keys' })) {
          yield results.filter((kv) => kv !== undefined).filter(isWanted)
        }
      }
    },
    get: (batch) => source.get(batch),
  }
}

function keysInRange(keys: Latin1Keys, range: KeyRange): Latin1Keys {
  const [from, end] = [range.key.toString('latin1'), range.range_end.toString('latin1')]
  if (end === '') return keys.filter((key) => key === from)
  const isOpenEnded = range.range_end.equals(openEnd)
  return keys.filter((key) => key >= from && (isOpenEnded || key < end))
}
