// This module finds the key at a given offset in a large range. Keys cannot be looked up by offset,
// but every source (a cluster, a file or a backup) can count the keys in a range, and most can do
// so without reading them. The range is therefore split into subranges, and the one that contains
// the offset is split again:
//
//     range              offset     subranges      key count
//     /a/0000 … /a/9999  7,250      /a/0 … /a/6    7,000
//                                   /a/7           1,000 (contains the offset)

import type { Source } from '../../../../data/keyspace/sources/source.js'
import { keyAfter, openEnd, prefixEnd } from '../../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../../protocol/etcd/key-range.js'

type CountableSource = Pick<Source, 'keyValues' | 'countKeys'>

/** A position, given as a key range and the number of keys to skip at its start. */
export interface RangePosition {
  readonly range: KeyRange
  readonly skip: number
}

/** Up to this many keys, reading and skipping them is faster than counting further. */
const maxKeysToSkip = 500

/**
 * The maximum number of prefix lengths that one round of `seekToOffset` tries. A round takes the
 * prefixes of the first key in the range, and splits the range where the keys with each prefix end.
 * Longer prefixes are left to the next round.
 */
const maxBytesPerRound = 64

/**
 * The maximum number of rounds. If keys share a longer prefix than these rounds cover, the
 * remaining keys are read and skipped.
 */
const maxRounds = 16

/**
 * Returns an equivalent position with few keys left to skip. The last skipped key stays inside the
 * range, so that the caller reads it and knows which key precedes the page.
 */
export async function seekToOffset(
  source: CountableSource,
  position: RangePosition,
): Promise<RangePosition> {
  let { range, skip } = position
  for (let round = 0; skip > maxKeysToSkip && round < maxRounds; round++) {
    const first = await firstKey(source, range)
    if (first === undefined) break
    // First split by the length of the prefix that a key shares with the first key. Keys that share
    // the most sort first.
    const sharedBytes = commonPrefixLength(range)
    const firstKeyPrefix = first.subarray(0, sharedBytes + maxBytesPerRound)
    const prefixEnds = Array.from(firstKeyPrefix.subarray(sharedBytes), (_, index) =>
      prefixEnd(firstKeyPrefix.subarray(0, firstKeyPrefix.length - index)),
    )
    const afterFirstKey = { ...range, key: keyAfter(first) }
    ;({ range, skip } = await narrowToSubrange(
      source,
      { range: afterFirstKey, skip: skip - 1 },
      prefixEnds,
    ))
    // Then split by the next byte: first in groups of sixteen values, and then by single values.
    for (const step of [16, 1]) {
      if (skip <= maxKeysToSkip) break
      const stem = range.key.subarray(0, -1)
      const firstByte = range.key.at(-1) ?? 0
      const count = Math.ceil((256 - firstByte) / step)
      const splitKeys = Array.from({ length: count }, (_, index) =>
        Buffer.from([...stem, firstByte + index * step]),
      )
      ;({ range, skip } = await narrowToSubrange(source, { range, skip }, splitKeys))
    }
  }
  return { range: { ...position.range, key: range.key }, skip }
}

/** Returns the length of the prefix that all keys in the range share, judging by its bounds. */
function commonPrefixLength({ key, range_end: end }: KeyRange): number {
  let index = 0
  while (!end.equals(openEnd) && index < key.length && key[index] === end[index]) index++
  return index
}

async function firstKey(source: CountableSource, range: KeyRange): Promise<Buffer | undefined> {
  for await (const [kv] of source.keyValues(range, { firstBatchMax: 1 })) if (kv) return kv.key
  return undefined
}

/**
 * Splits the range at `splitKeys` and returns the position within the subrange that contains the
 * offset.
 */
async function narrowToSubrange(
  source: CountableSource,
  { range, skip }: RangePosition,
  splitKeys: readonly Buffer[],
): Promise<RangePosition> {
  const { key, range_end: end } = range
  const isInside = (splitKey: Buffer): boolean =>
    Buffer.compare(splitKey, key) > 0 && (end.equals(openEnd) || Buffer.compare(splitKey, end) < 0)
  const starts = [key, ...splitKeys.filter(isInside)]
  const subranges = starts.map((start, index) => ({
    key: start,
    range_end: starts[index + 1] ?? end,
  }))
  let remaining = skip
  for (const [index, count] of (await source.countKeys(subranges)).entries()) {
    const subrange = subranges[index]
    if (subrange && (remaining <= count || index === subranges.length - 1))
      return { range: subrange, skip: remaining }
    remaining -= count
  }
  return { range, skip }
}
