// place.ts: where a row of a large level is. Keys have no numbers, but every source can count the
// keys of a range, most of them without reading any. So the range is cut into parts, and the part
// that has the row is cut again:
//
//     /a/0000 … /a/9999, row 7,250      /a/0 … /a/6    7,000 keys
//                                       /a/7           1,000 keys: it is among these
import { type KeyRange, openEnd, prefixEnd } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'

type CountableSource = Pick<Source, 'pairs' | 'counts'>

/** What is left of a range, and how many of its first keys are still to be left out. */
export interface RangePosition {
  readonly range: KeyRange
  readonly skip: number
}

/** So many keys are read faster than they are counted. */
const maxKeysToSkip = 500

/** Of the first key: its other bytes have their turn with the next one. */
const maxBytesPerRound = 64

/** Of names that are all alike for longer than that, the rest is read. */
const maxRounds = 16

/** The last key that is left out is still in the range: whoever reads it knows what is behind. */
export async function seekToOffset(
  source: CountableSource,
  position: RangePosition,
): Promise<RangePosition> {
  let { range, skip } = position
  for (let round = 0; skip > maxKeysToSkip && round < maxRounds; round++) {
    const first = await firstKey(source, range)
    if (first === undefined) break
    // By how much of its beginning a key shares with the first one: the most stands first.
    const sharedBytes = commonPrefixLength(range)
    const firstKeyPrefix = first.subarray(0, sharedBytes + maxBytesPerRound)
    const prefixEnds = Array.from(firstKeyPrefix.subarray(sharedBytes), (_, index) =>
      prefixEnd(firstKeyPrefix.subarray(0, firstKeyPrefix.length - index)),
    )
    const afterFirstKey = { ...range, key: Buffer.concat([first, openEnd]) }
    ;({ range, skip } = await narrowToSubrange(
      source,
      { range: afterFirstKey, skip: skip - 1 },
      prefixEnds,
    ))
    // By the next byte: sixteen values together, and then each.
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

/** Of all keys of a range, as far as its ends tell. */
function commonPrefixLength({ key, range_end: end }: KeyRange): number {
  let index = 0
  while (!end.equals(openEnd) && index < key.length && key[index] === end[index]) index++
  return index
}

async function firstKey(source: CountableSource, range: KeyRange): Promise<Buffer | undefined> {
  for await (const [kv] of source.pairs(range, { firstMax: 1 })) if (kv) return kv.key
  return undefined
}

/** The part that has the wanted one, of those between the cuts. */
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
  for (const [index, count] of (await source.counts(subranges)).entries()) {
    const subrange = subranges[index]
    if (subrange && (remaining <= count || index === subranges.length - 1))
      return { range: subrange, skip: remaining }
    remaining -= count
  }
  return { range, skip }
}
