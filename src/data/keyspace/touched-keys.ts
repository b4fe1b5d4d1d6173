// touched-keys.ts: which keys were changed between two revisions, as a watch tells them. To compare
// the two then costs what was changed, and not what else is in the store:
//
//     revision 90   a b c d e … 400,000 keys
//     watch         put c @91   delete x @93
//     revision 93   only c and x are read, at 90 and at 93

import { CompactedError, ContextError } from '../../connection/errors.js'
import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { lookUpKeys } from './key-lookup.js'
import type { ComparableSource, Latin1Keys } from './source.js'

export interface RevisionSpan {
  readonly first: number
  readonly last: number
}

export type ReadChanges = (span: PastSpan) => AsyncIterable<readonly Change[]>

/**
 * etcd reads all that came since for each thousand revisions that it tells. What wrote 500,000 keys
 * has about as many as this.
 */
export const watchRevisionsMax = 4000

/** With what a watch may bring before all keys are compared instead. It tells values, too. */
interface WatchQuery {
  ranges: readonly KeyRange[]
  span: RevisionSpan
  /** Of the store, if it is known. */
  newest?: number
  revisionsMax?: number
  changesMax: number
  bytesMax: number
}

/** Undefined: comparing all keys takes less, or is what is allowed. */
export async function findTouchedKeys(
  readChanges: ReadChanges,
  query: WatchQuery,
): Promise<Latin1Keys | undefined> {
  const keys = new Set<string>()
  const isComplete = await watchKeys(readChanges, query, (key) => keys.add(key))
  return isComplete ? [...keys].sort() : undefined
}

/** Tells the changes of each range by revision. False: it gave up; compare all keys then. */
export async function watchKeys(
  readChanges: ReadChanges,
  query: WatchQuery,
  onChange: (key: string, revision: number) => void,
): Promise<boolean> {
  const { ranges, span, newest = 0, changesMax, bytesMax } = query
  const { first: from, last: to } = span
  if (Math.max(to, newest) - from >= (query.revisionsMax ?? watchRevisionsMax)) return false
  let [count, bytes] = [0, 0]
  try {
    for (const range of ranges) {
      // Each revision changed a key, so that of all keys there is a change in the last one.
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

/** Keys that are turned into bytes at a time: as many as a cluster is asked for at once. */
const lookupKeysMax = 4096

/** A source as if it had no other keys than these. */
export function restrictToKeys(source: ComparableSource, keys: Latin1Keys): ComparableSource {
  return {
    // Values are read at once: most of them have changed.
    timeline: {},
    async *pairs(range, { detail = 'keys', isWanted = () => true } = {}) {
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
