// rows.ts: the keys below a prefix, a page at a time, each with the beginning of its value; with a
// moment, what it was then and what it is now.

import { type KeyRange, openEnd, prefixRange } from '../../../connection/key-range.js'
import { compareSources, type Difference, mergeByKey } from '../../../data/keyspace/compare.js'
import type { ComparableSource, Source } from '../../../data/keyspace/source.js'
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { argToBytes, bytesToArg } from '../../framework/argument.js'
import { maxPageRows } from './listing.js'
import { previewValue } from './preview.js'
import type { Row, RowPage, RowsParams, SearchBatch, StreamMethods } from './protocol.js'
import { seekToOffset } from './seek.js'

/** Of the values that are read for a page. A page of large ones has fewer rows. */
const maxPageBytes = 16 * 1024 * 1024

/** As they are now; with `older`, beside what they were then. */
export async function listRows(
  { older, now }: { older: Source | undefined; now: Source },
  params: RowsParams,
): Promise<RowPage> {
  const { max = maxPageRows } = params
  const requestedRange = requestedKeyRange(params)
  const sources = older === undefined ? [now] : [now, older]
  const { range, skip, skipped } = await findPageStart(sources, requestedRange, params)
  const options = { detail: 'values', firstMax: skip + max + 1 } as const
  const batches =
    older === undefined
      ? now.pairs(range, options)
      : mergeByKey(older.pairs(range, options), now.pairs(range, options))
  const rows: Row[] = []
  let remainingSkip = skip
  let sizeBytes = 0
  let { after } = params
  const buildPage = async (hasMore: boolean): Promise<RowPage> => {
    return { rows, hasMore, revision: await now.revision(), skipped, after }
  }
  for await (const batch of batches) {
    for (const entry of batch) {
      if (remainingSkip > 0) {
        after = bytesToArg(entry.key)
        remainingSkip--
        continue
      }
      if (rows.length >= max || sizeBytes > maxPageBytes) return buildPage(true)
      if (entry instanceof KeyValueView) {
        sizeBytes += entry.sizeBytes
        rows.push(toRow(entry))
      } else {
        sizeBytes += differenceSizeBytes(entry)
        rows.push(toComparedRow(entry))
      }
    }
  }
  return buildPage(false)
}

const differenceSizeBytes = ({ before, after }: Difference): number =>
  (before?.sizeBytes ?? 0) + (after?.sizeBytes ?? 0)

/** A page of what differs, as far as it was found. Among many keys that takes a while. */
export async function* streamChangedRows(
  { older, now }: { older: ComparableSource; now: ComparableSource & Pick<Source, 'revision'> },
  params: RowsParams,
  clock: { now(): number },
): AsyncGenerator<StreamMethods['changes']['result'], void, undefined> {
  const rows: Row[] = []
  let [scannedCount, sizeBytes, reportedAtMs] = [0, 0, clock.now()]
  const buildPage = async (hasMore: boolean) => {
    reportedAtMs = clock.now()
    const revision = await now.revision()
    return { rows, hasMore, revision, skipped: 0, after: params.after, scannedCount }
  }
  const onCompared = (count: number): void => {
    scannedCount += count
  }
  const batches = compareSources({ before: older, after: now }, requestedKeyRange(params), {
    onCompared,
  })
  for await (const batch of batches) {
    for (const entry of batch) {
      if (rows.length >= maxPageRows || sizeBytes > maxPageBytes) return yield buildPage(true)
      sizeBytes += differenceSizeBytes(entry)
      rows.push(toComparedRow(entry))
    }
    if (clock.now() - reportedAtMs >= progressIntervalMs) yield buildPage(true)
  }
  yield buildPage(false)
}

/** Where the page begins, by the numbers of the source that has more keys there. */
async function findPageStart(sources: readonly Source[], range: KeyRange, params: RowsParams) {
  const { near, skip = 0, max = maxPageRows } = params
  if (near === undefined && skip === 0) return { range, skip: 0, skipped: 0 }
  const precedingRange = near === undefined ? range : { ...range, range_end: argToBytes(near) }
  const counts = await Promise.all(
    sources.map(async (source) => (await source.counts([precedingRange]))[0] ?? 0),
  )
  const count = Math.max(...counts)
  // Not at the edge of the page. And if others have deleted all that would be on it: the last one.
  const centeredSkip = count < max ? 0 : count - max / 2
  const clampedSkip = skip < count ? skip : Math.max(0, count - max)
  const skipped = near === undefined ? clampedSkip : centeredSkip
  const source = sources[counts.indexOf(count)] as Source
  return { ...(await seekToOffset(source, { range, skip: skipped })), skipped }
}

/** What is left of the keys below the prefix. */
function requestedKeyRange({ prefix, after, until }: Omit<RowsParams, 'at'>): KeyRange {
  const { key, range_end: end } = prefixRange(argToBytes(prefix))
  const keyAfter = (name: string): Buffer => Buffer.concat([argToBytes(name), openEnd])
  return {
    key: after === undefined ? key : keyAfter(after),
    range_end: until === undefined ? end : keyAfter(until),
  }
}

export function toRow(kv: KeyValueView): Row {
  const { key, value, modRevision, lease } = kv
  return {
    key: bytesToArg(key),
    size: value.length,
    revision: modRevision,
    ...(lease !== 0n && { isLeased: true }),
    value: previewValue(key, value),
  }
}

function toComparedRow({ key, before, after }: Difference): Row {
  const oldValue = before && previewValue(key, before.value)
  const latestKv = after ?? before
  const isSame = before !== undefined && after !== undefined && before.value.equals(after.value)
  return {
    key: bytesToArg(key),
    size: latestKv?.value.length ?? 0,
    revision: latestKv?.modRevision ?? 0,
    oldValue,
    value: after && previewValue(key, after.value),
    mark: isSame ? undefined : changeKindOf({ before, after }),
  }
}

export function changeKindOf({ before, after }: Pick<Difference, 'before' | 'after'>) {
  if (before === undefined) return 'added'
  return after === undefined ? 'deleted' : 'changed'
}

/** A screen shows no more; a search with so many answers wants more words. */
const maxMatches = 500

/** Between two words on how far the search is. */
const progressIntervalMs = 250

/** Looks at names and values, capital letters or not. */
export async function* searchRows(
  source: Source,
  { prefix, text }: { prefix: string; text: string },
  { now }: { now(): number },
): AsyncGenerator<SearchBatch, void, undefined> {
  const matches = createTextMatcher(text)
  const nameOffset = argToBytes(prefix).length
  let scannedCount = 0
  let count = 0
  let rows: Row[] = []
  let reportedAtMs = now()
  const countAndMatch = (kv: KeyValueView): boolean => {
    scannedCount++
    return matches(kv, nameOffset)
  }
  const range = prefixRange(argToBytes(prefix))
  for await (const kvs of source.pairs(range, { detail: 'values', isWanted: countAndMatch })) {
    for (const kv of kvs.slice(0, maxMatches - count)) rows.push(toRow(kv))
    count += rows.length
    if (count >= maxMatches) break
    if (now() - reportedAtMs < progressIntervalMs) continue
    yield { rows, scannedCount, isDone: false }
    rows = []
    reportedAtMs = now()
  }
  yield { rows, scannedCount, isDone: true }
}

/** Bytes are compared as latin1, so that a text is found among bytes that are none, too. */
function createTextMatcher(text: string): (kv: KeyValueView, nameOffset: number) => boolean {
  const needle = argToBytes(text)
  const pattern = needle.toString('latin1').replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
  // Letters beyond ASCII are several bytes, of which no other letter is made by a flag.
  const isAscii = needle.every((byte) => byte < 0x80)
  const regex = new RegExp(pattern, isAscii ? 'i' : '')
  const containsText = (data: Buffer): boolean => regex.test(data.toString('latin1'))
  return ({ key, value }, nameOffset) =>
    containsText(key.subarray(nameOffset)) || containsText(value)
}
