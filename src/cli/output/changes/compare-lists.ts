// This module finds what has changed between two lists of lines, words or array items.
import { diffArrays } from 'diff'
import { mapPair, type Pair } from './pair.js'

/** The items from `from` to `to` of the old list were replaced by those of the new list. */
export interface Replacement {
  readonly from: Pair<number>
  /** This index is exclusive. It equals `from` in a list that has no item in the replacement. */
  readonly to: Pair<number>
}

/**
 * The limit on the number of added and removed items, because finding the shortest diff takes time
 * quadratic in it.
 */
const maxEdits = 1000

/**
 * Returns the replacements in order. If too many items have moved, there is only one, from the
 * first difference to the last.
 */
export function compareLists(lists: Pair<readonly string[]>): Replacement[] {
  const matches = matchItems(lists) ?? matchSharedItems(lists) ?? matchEnds(lists)
  const replacements: Replacement[] = []
  let from: Pair<number> = [0, 0]
  for (const to of [...matches, mapPair(lists, ({ length }) => length)]) {
    if (to[0] > from[0] || to[1] > from[1]) replacements.push({ from, to })
    from = mapPair(to, (index) => index + 1)
  }
  return replacements
}

/** Returns the indexes of the items that are unchanged, or undefined beyond `maxEdits`. */
function matchItems([before, after]: Pair<readonly string[]>): Pair<number>[] | undefined {
  const changes = diffArrays([...before], [...after], { maxEditLength: maxEdits })
  if (changes === undefined) return undefined
  const matches: Pair<number>[] = []
  let oldIndex = 0
  let newIndex = 0
  for (const { added, removed, count } of changes) {
    if (added) newIndex += count
    else if (removed) oldIndex += count
    else for (let done = 0; done < count; done++) matches.push([oldIndex++, newIndex++])
  }
  return matches
}

/** An item that the other list lacks has certainly changed, so it need not count as an edit. */
function matchSharedItems(lists: Pair<readonly string[]>): Pair<number>[] | undefined {
  const others = [new Set(lists[1]), new Set(lists[0])] as const
  const shared = mapPair(lists, (list, side) =>
    [...list.entries()].filter(([, item]) => others[side].has(item)),
  )
  return matchItems(mapPair(shared, (entries) => entries.map(([, item]) => item)))?.map((match) =>
    mapPair(match, (index, side) => shared[side][index]?.[0] ?? 0),
  )
}

function matchEnds([before, after]: Pair<readonly string[]>): Pair<number>[] {
  const commonMax = Math.min(before.length, after.length)
  const head: Pair<number>[] = []
  for (let at = 0; at < commonMax && before[at] === after[at]; at++) head.push([at, at])
  const tail: Pair<number>[] = []
  for (let at = 1; head.length + at <= commonMax && before.at(-at) === after.at(-at); at++) {
    tail.push([before.length - at, after.length - at])
  }
  return [...head, ...tail.reverse()]
}

/** Pairs the indexes of replaced items by their position. A side without an item has undefined. */
export const pairIndexes = ({ from, to }: Replacement): Pair<number | undefined>[] =>
  Array.from({ length: Math.max(to[0] - from[0], to[1] - from[1]) }, (_, position) =>
    mapPair(from, (start, side) => (start + position < to[side] ? start + position : undefined)),
  )
