// This module decides which keys to compare at which revisions in order to revert several spans of
// revisions. A span is reverted by comparing the state before its first revision with the state at
// its last.
//
// On a busy cluster, other clients write between the transactions of a command, so undoing the
// command can involve hundreds of spans. A key that changed in only one span, and not between the
// spans, can just as well be compared before the first span and after the last. All such keys are
// therefore compared at once. For example:
//
//     revisions       10-11   12      13     14      15
//     written by      span    other   span   other   span
//     changed keys    a b     x       c      d       b d
//
//     keys    compared at
//     a c     9 and 15
//     b       9 and 11, and 14 and 15
//     d       14 and 15
//
// One watch finds the changed keys of all spans. After a compaction, the backup supplies them.
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import {
  type ReadChanges,
  type RevisionSpan,
  watchKeys,
  watchRevisionsMax,
} from '../history/touched-keys.js'
import type { Latin1Keys } from '../sources/source.js'

export interface SpanKeys {
  readonly span: RevisionSpan
  readonly keys: Latin1Keys
}

/**
 * The maximum number of changes per span. Tracking more would take more memory than comparing all
 * keys before and after the span.
 */
const changesMax = 300_000

/** Returns the smallest span that contains all of `spans`. */
export const outerSpan = (spans: readonly RevisionSpan[]): RevisionSpan => ({
  first: spans.reduce((min, { first }) => Math.min(min, first), Number.POSITIVE_INFINITY),
  last: spans.reduce((max, { last }) => Math.max(max, last), 0),
})

/**
 * Groups the changed keys by the span at whose ends they must be compared: the outer span first,
 * then `spans` in order. Returns undefined if the caller must compare all keys for each span
 * instead.
 */
export async function groupKeysBySpan(
  readChanges: ReadChanges,
  ranges: readonly KeyRange[],
  spans: readonly RevisionSpan[],
): Promise<readonly SpanKeys[] | undefined> {
  const outer = outerSpan(spans)
  const keysBySpan = spans.map((span) => ({ span, keys: new Set<string>() }))
  const keysBetweenSpans = new Set<string>()
  const limits = {
    revisionsMax: watchRevisionsMax * spans.length,
    changesMax: changesMax * spans.length,
    // There is no size limit, because the values have to be read anyway.
    bytesMax: Number.POSITIVE_INFINITY,
  }
  let current = { revision: 0, keys: keysBetweenSpans }
  const isComplete = await watchKeys(
    readChanges,
    { ranges, span: outer, ...limits },
    (key, revision) => {
      if (revision !== current.revision) {
        const containing = keysBySpan.find(
          ({ span }) => span.first <= revision && revision <= span.last,
        )
        current = { revision, keys: containing?.keys ?? keysBetweenSpans }
      }
      current.keys.add(key)
    },
  )
  if (!isComplete) return undefined
  const sharedKeys = keysInMultipleSets([keysBetweenSpans, ...keysBySpan.map(({ keys }) => keys)])
  const exclusiveKeys = keysBySpan.flatMap(({ keys }) =>
    [...keys].filter((key) => !sharedKeys.has(key)),
  )
  const sharedBySpan = keysBySpan.map(({ span, keys }) => ({
    span,
    keys: [...keys].filter((key) => sharedKeys.has(key)).sort(),
  }))
  return [{ span: outer, keys: exclusiveKeys.sort() }, ...sharedBySpan].filter(
    ({ keys }) => keys.length > 0,
  )
}

function keysInMultipleSets(sets: readonly ReadonlySet<string>[]): ReadonlySet<string> {
  const [seen, repeated] = [new Set<string>(), new Set<string>()]
  for (const keys of sets) for (const key of keys) (seen.has(key) ? repeated : seen).add(key)
  return repeated
}
