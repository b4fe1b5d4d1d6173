// span-keys.ts: which keys to compare at which revisions, to take back some spans of revisions.
//
// On a busy cluster others write between the transactions of a command, so its undo names hundreds
// of spans. A key that was changed in one span and nowhere else between the first and the last is
// the same at their outer ends as at the ends of its own. So all such keys are compared at once:
//
//     spans        10-11      13        15          a and c    compared at 9 and 15
//     they change  a b        c         b d         b          at 14 and 15, and at 9 and 11
//     others             x         d                d          at 14 and 15
import type { KeyRange } from '../../connection/key-range.js'
import type { KeyTexts } from './source.js'
import { type Past, type Revisions, revisionsMax, watchKeys } from './touched-keys.js'

export interface SpanKeys {
  readonly span: Revisions
  readonly keys: KeyTexts
}

/** For each span. More keys would take more memory than a comparison of all at its ends. */
const changesMax = 300_000

export const outerSpan = (spans: readonly Revisions[]): Revisions => ({
  first: spans.reduce((least, { first }) => Math.min(least, first), Number.POSITIVE_INFINITY),
  last: spans.reduce((most, { last }) => Math.max(most, last), 0),
})

/** The outer span first, then the others in their order. Undefined: compare all keys for each. */
export async function keysOfSpans(
  past: Past,
  ranges: readonly KeyRange[],
  spans: readonly Revisions[],
): Promise<readonly SpanKeys[] | undefined> {
  const outer = outerSpan(spans)
  const inside = spans.map((span) => ({ span, keys: new Set<string>() }))
  const between = new Set<string>()
  const limits = {
    revisionsMax: revisionsMax * spans.length,
    changesMax: changesMax * spans.length,
    // The values are needed anyway.
    bytesMax: Number.POSITIVE_INFINITY,
  }
  let current = { revision: 0, keys: between }
  const isKnown = await watchKeys(past, { ranges, span: outer, ...limits }, (key, revision) => {
    if (revision !== current.revision) {
      const found = inside.find(({ span }) => span.first <= revision && revision <= span.last)
      current = { revision, keys: found?.keys ?? between }
    }
    current.keys.add(key)
  })
  if (!isKnown) return undefined
  const shared = inSeveral([between, ...inside.map(({ keys }) => keys)])
  const alone = inside.flatMap(({ keys }) => [...keys].filter((key) => !shared.has(key)))
  const others = inside.map(({ span, keys }) => ({
    span,
    keys: [...keys].filter((key) => shared.has(key)).sort(),
  }))
  return [{ span: outer, keys: alone.sort() }, ...others].filter(({ keys }) => keys.length > 0)
}

function inSeveral(sets: readonly ReadonlySet<string>[]): ReadonlySet<string> {
  const [seen, again] = [new Set<string>(), new Set<string>()]
  for (const keys of sets) for (const key of keys) (seen.has(key) ? again : seen).add(key)
  return again
}
