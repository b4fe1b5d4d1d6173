// place.ts: where a row of a large level is. Keys have no numbers, but every source can count the
// keys of a range, most of them without reading any. So the range is cut into parts, and the part
// that has the row is cut again:
//
//     /a/0000 … /a/9999, row 7,250      /a/0 … /a/6    7,000 keys
//                                       /a/7           1,000 keys: it is among these
import { type KeyRange, openEnd, prefixEnd } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'

type Counted = Pick<Source, 'pairs' | 'counts'>

/** What is left of a range, and how many of its first keys are still to be left out. */
export interface Place {
  readonly range: KeyRange
  readonly skip: number
}

/** So many keys are read faster than they are counted. */
const readMax = 500

/** Of the first key: its other bytes have their turn with the next one. */
const bytesMax = 64

/** Of names that are all alike for longer than that, the rest is read. */
const cutsMax = 16

/** The last key that is left out is still in the range: whoever reads it knows what is behind. */
export async function placeOf(source: Counted, place: Place): Promise<Place> {
  let { range, skip } = place
  for (let times = 0; skip > readMax && times < cutsMax; times++) {
    const first = await firstKey(source, range)
    if (first === undefined) break
    // By how much of its beginning a key shares with the first one: the most stands first.
    const shared = sharedLength(range)
    const same = first.subarray(0, shared + bytesMax)
    const ends = Array.from(same.subarray(shared), (_, at) =>
      prefixEnd(same.subarray(0, same.length - at)),
    )
    const next = { ...range, key: Buffer.concat([first, openEnd]) }
    ;({ range, skip } = await partOf(source, { range: next, skip: skip - 1 }, ends))
    // By the next byte: sixteen values together, and then each.
    for (const step of [16, 1]) {
      if (skip <= readMax) break
      const start = range.key.subarray(0, -1)
      const from = range.key.at(-1) ?? 0
      const count = Math.ceil((256 - from) / step)
      const cuts = Array.from({ length: count }, (_, at) =>
        Buffer.from([...start, from + at * step]),
      )
      ;({ range, skip } = await partOf(source, { range, skip }, cuts))
    }
  }
  return { range: { ...place.range, key: range.key }, skip }
}

/** Of all keys of a range, as far as its ends tell. */
function sharedLength({ key, range_end: end }: KeyRange): number {
  let at = 0
  while (!end.equals(openEnd) && at < key.length && key[at] === end[at]) at++
  return at
}

async function firstKey(source: Counted, range: KeyRange): Promise<Buffer | undefined> {
  for await (const [pair] of source.pairs(range, { firstMax: 1 })) if (pair) return pair.key
  return undefined
}

/** The part that has the wanted one, of those between the cuts. */
async function partOf(
  source: Counted,
  { range, skip }: Place,
  cuts: readonly Buffer[],
): Promise<Place> {
  const { key, range_end: end } = range
  const isInside = (cut: Buffer): boolean =>
    Buffer.compare(cut, key) > 0 && (end.equals(openEnd) || Buffer.compare(cut, end) < 0)
  const starts = [key, ...cuts.filter(isInside)]
  const parts = starts.map((start, at) => ({ key: start, range_end: starts[at + 1] ?? end }))
  let left = skip
  for (const [at, count] of (await source.counts(parts)).entries()) {
    const part = parts[at]
    if (part && (left <= count || at === parts.length - 1)) return { range: part, skip: left }
    left -= count
  }
  return { range, skip }
}
