// rows.ts: the keys below a prefix, a page at a time, each with the beginning of its value; with a
// moment, what it was then and what it is now.

import { type KeyRange, openEnd, prefixRange } from '../../../connection/key-range.js'
import { type Difference, differences, merged } from '../../../data/keyspace/compare.js'
import type { Compared, Source } from '../../../data/keyspace/source.js'
import { Pair } from '../../../protocol/etcd/pair.js'
import { argument, bytes } from '../../framework/argument.js'
import { pageMax } from './listing.js'
import { placeOf } from './place.js'
import { preview } from './preview.js'
import type { Found, Row, Rows, RowsAsked, Streams } from './protocol.js'

/** Of the values that are read for a page. A page of large ones has fewer rows. */
const pageBytes = 16 * 1024 * 1024

/** As they are now; with `older`, beside what they were then. */
export async function rowsBelow(
  { older, now }: { older: Source | undefined; now: Source },
  asked: RowsAsked,
): Promise<Rows> {
  const { max = pageMax } = asked
  const all = restOf(asked)
  const sources = older === undefined ? [now] : [now, older]
  const { range, skip, skipped } = await beginningOf(sources, all, asked)
  const options = { detail: 'values', firstMax: skip + max + 1 } as const
  const found =
    older === undefined
      ? now.pairs(range, options)
      : merged(older.pairs(range, options), now.pairs(range, options))
  const rows: Row[] = []
  let left = skip
  let size = 0
  let { after } = asked
  const answer = async (hasMore: boolean): Promise<Rows> => {
    return { rows, hasMore, revision: await now.revision(), skipped, after }
  }
  for await (const batch of found) {
    for (const one of batch) {
      if (left > 0) {
        after = argument(one.key)
        left--
        continue
      }
      if (rows.length >= max || size > pageBytes) return answer(true)
      if (one instanceof Pair) {
        size += one.sizeBytes
        rows.push(rowOf(one))
      } else {
        size += comparedBytes(one)
        rows.push(comparedRow(one))
      }
    }
  }
  return answer(false)
}

const comparedBytes = ({ before, after }: Difference): number =>
  (before?.sizeBytes ?? 0) + (after?.sizeBytes ?? 0)

/** A page of what differs, as far as it was found. Among many keys that takes a while. */
export async function* changedRows(
  { older, now }: { older: Compared; now: Compared & Pick<Source, 'revision'> },
  asked: RowsAsked,
  clock: { now(): number },
): AsyncGenerator<Streams['changes']['answer'], void, undefined> {
  const rows: Row[] = []
  let [lookedAt, size, toldMs] = [0, 0, clock.now()]
  const answer = async (hasMore: boolean) => {
    toldMs = clock.now()
    const revision = await now.revision()
    return { rows, hasMore, revision, skipped: 0, after: asked.after, lookedAt }
  }
  const onCompared = (count: number): void => {
    lookedAt += count
  }
  const found = differences({ before: older, after: now }, restOf(asked), { onCompared })
  for await (const batch of found) {
    for (const one of batch) {
      if (rows.length >= pageMax || size > pageBytes) return yield answer(true)
      size += comparedBytes(one)
      rows.push(comparedRow(one))
    }
    if (clock.now() - toldMs >= tellMs) yield answer(true)
  }
  yield answer(false)
}

/** Where the page begins, by the numbers of the source that has more keys there. */
async function beginningOf(sources: readonly Source[], range: KeyRange, asked: RowsAsked) {
  const { near, skip = 0, max = pageMax } = asked
  if (near === undefined && skip === 0) return { range, skip: 0, skipped: 0 }
  const before = near === undefined ? range : { ...range, range_end: bytes(near) }
  const counts = await Promise.all(
    sources.map(async (source) => (await source.counts([before]))[0] ?? 0),
  )
  const count = Math.max(...counts)
  // Not at the edge of the page. And if others have deleted all that would be on it: the last one.
  const around = count < max ? 0 : count - max / 2
  const left = skip < count ? skip : Math.max(0, count - max)
  const skipped = near === undefined ? left : around
  const source = sources[counts.indexOf(count)] as Source
  return { ...(await placeOf(source, { range, skip: skipped })), skipped }
}

/** What is left of the keys below the prefix. */
function restOf({ prefix, after, until }: Omit<RowsAsked, 'at'>): KeyRange {
  const { key, range_end: end } = prefixRange(bytes(prefix))
  const behind = (name: string): Buffer => Buffer.concat([bytes(name), openEnd])
  return {
    key: after === undefined ? key : behind(after),
    range_end: until === undefined ? end : behind(until),
  }
}

export function rowOf(pair: Pair): Row {
  const { key, value, modRevision, lease } = pair
  return {
    key: argument(key),
    size: value.length,
    revision: modRevision,
    ...(lease !== 0n && { isLeased: true }),
    value: preview(key, value),
  }
}

function comparedRow({ key, before, after }: Difference): Row {
  const was = before && preview(key, before.value)
  const base = after ?? before
  const isSame = before !== undefined && after !== undefined && before.value.equals(after.value)
  return {
    key: argument(key),
    size: base?.value.length ?? 0,
    revision: base?.modRevision ?? 0,
    was,
    value: after && preview(key, after.value),
    mark: isSame ? undefined : markOf({ before, after }),
  }
}

export function markOf({ before, after }: Pick<Difference, 'before' | 'after'>) {
  if (before === undefined) return 'added'
  return after === undefined ? 'deleted' : 'changed'
}

/** A screen shows no more; a search with so many answers wants more words. */
const foundMax = 500

/** Between two words on how far the search is. */
const tellMs = 250

/** Looks at names and values, capital letters or not. */
export async function* foundRows(
  source: Source,
  { prefix, text }: { prefix: string; text: string },
  { now }: { now(): number },
): AsyncGenerator<Found, void, undefined> {
  const isWanted = textSearch(text)
  const nameFrom = bytes(prefix).length
  let lookedAt = 0
  let count = 0
  let rows: Row[] = []
  let toldMs = now()
  const wanted = (pair: Pair): boolean => {
    lookedAt++
    return isWanted(pair, nameFrom)
  }
  const range = prefixRange(bytes(prefix))
  for await (const pairs of source.pairs(range, { detail: 'values', isWanted: wanted })) {
    for (const pair of pairs.slice(0, foundMax - count)) rows.push(rowOf(pair))
    count += rows.length
    if (count >= foundMax) break
    if (now() - toldMs < tellMs) continue
    yield { rows, lookedAt, isDone: false }
    rows = []
    toldMs = now()
  }
  yield { rows, lookedAt, isDone: true }
}

/** Bytes are compared as latin1, so that a text is found among bytes that are none, too. */
function textSearch(text: string): (pair: Pair, nameFrom: number) => boolean {
  const wanted = bytes(text)
  const pattern = wanted.toString('latin1').replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
  // Letters beyond ASCII are several bytes, of which no other letter is made by a flag.
  const isAscii = wanted.every((byte) => byte < 0x80)
  const regex = new RegExp(pattern, isAscii ? 'i' : '')
  const has = (data: Buffer): boolean => regex.test(data.toString('latin1'))
  return ({ key, value }, nameFrom) => has(key.subarray(nameFrom)) || has(value)
}
