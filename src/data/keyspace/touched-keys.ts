// touched-keys.ts: which keys were changed between two revisions, as a watch tells them. To compare
// the two then costs what was changed, and not what else is in the store:
//
//     revision 90   a b c d e … 400,000 keys
//     watch         put c @91   delete x @93
//     revision 93   only c and x are read, at 90 and at 93

import { CompactedError, ContextError } from '../../connection/errors.js'
import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import type { Change } from '../../protocol/etcd/pair.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { eachOf } from './each-key.js'
import type { Compared, KeyTexts } from './source.js'

export interface Revisions {
  readonly first: number
  readonly last: number
}

export type Past = (span: PastSpan) => AsyncIterable<readonly Change[]>

/**
 * etcd reads all that came since for each thousand revisions that it tells. What wrote 500,000 keys
 * has about as many as this.
 */
export const revisionsMax = 4000

/** With what a watch may bring before all keys are compared instead. It tells values, too. */
interface Watched {
  ranges: readonly KeyRange[]
  span: Revisions
  /** Of the store, if it is known. */
  newest?: number
  revisionsMax?: number
  changesMax: number
  bytesMax: number
}

/** Undefined: comparing all keys takes less, or is what is allowed. */
export async function touchedKeys(past: Past, watched: Watched): Promise<KeyTexts | undefined> {
  const found = new Set<string>()
  const isKnown = await watchKeys(past, watched, (key) => found.add(key))
  return isKnown ? [...found].sort() : undefined
}

/** Tells the changes of each range by revision. False: it gave up; compare all keys then. */
export async function watchKeys(
  past: Past,
  watched: Watched,
  onChange: (key: string, revision: number) => void,
): Promise<boolean> {
  const { ranges, span, newest = 0, changesMax, bytesMax } = watched
  const { first: from, last: to } = span
  if (Math.max(to, newest) - from >= (watched.revisionsMax ?? revisionsMax)) return false
  let [count, bytes] = [0, 0]
  try {
    for (const range of ranges) {
      // Each revision changed a key, so that of all keys there is a change in the last one.
      const isLastKnown = range.key.equals(openEnd) && range.range_end.equals(openEnd)
      for await (const changes of past({ range, from, to, isLastKnown, needsEnd: true })) {
        count += changes.length
        bytes = changes.reduce((sum, { pair }) => sum + pair.sizeBytes, bytes)
        if (count > changesMax || bytes > bytesMax) return false
        for (const { revision, pair } of changes) {
          onChange(pair.bytes.toString('latin1', pair.keyFrom, pair.keyTo), revision)
        }
      }
    }
    return true
  } catch (error) {
    const isExpected = [CompactedError, ContextError, EtcdError].some((one) => error instanceof one)
    if (isExpected) return false
    throw error
  }
}

/** Keys that are turned into bytes at a time: as many as a cluster is asked for at once. */
const askedMax = 4096

/** A source as if it had no other keys than these. */
export function narrowed(source: Compared, keys: KeyTexts): Compared {
  return {
    // Values are read at once: most of them have changed.
    timeline: {},
    async *pairs(range, { detail = 'keys', isWanted = () => true } = {}) {
      const inside = within(keys, range)
      for (let at = 0; at < inside.length; at += askedMax) {
        const some = inside.slice(at, at + askedMax).map((key) => Buffer.from(key, 'latin1'))
        for await (const found of eachOf(source, some, { keysOnly: detail === 'keys' })) {
          yield found.filter((pair) => pair !== undefined).filter(isWanted)
        }
      }
    },
    get: (some) => source.get(some),
  }
}

function within(keys: KeyTexts, range: KeyRange): KeyTexts {
  const [from, end] = [range.key.toString('latin1'), range.range_end.toString('latin1')]
  if (end === '') return keys.filter((key) => key === from)
  const isOpen = range.range_end.equals(openEnd)
  return keys.filter((key) => key >= from && (isOpen || key < end))
}
