// This module reads the rows of a key list, each a key with a preview of its value. It lists the
// keys below a prefix a page at a time, optionally compared with a past revision, and it searches
// them for a text.

import { isAscii, isUtf8 } from 'node:buffer'
import {
  compareSources,
  type Difference,
  mergeByKey,
} from '../../../../data/keyspace/plans/compare.js'
import type { ComparableSource, Source } from '../../../../data/keyspace/sources/source.js'
import { JsonText } from '../../../../data/values/json-text.js'
import { keyAfter } from '../../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../../protocol/etcd/key-range.js'
import { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { argToBytes, bytesToArg } from '../../../command-line/arguments/argument.js'
import { foldCase } from '../format.js'
import type { Row, RowPage, RowsParams, SearchBatch, StreamMethods } from '../protocol.js'
import { maxPageRows } from './listing.js'
import { previewValue } from './preview.js'
import { seekToOffset } from './seek.js'

/**
 * The maximum total size of the values read for one page. A page of large values therefore has
 * fewer rows.
 */
const maxPageBytes = 16 * 1024 * 1024

/**
 * Returns a page of the keys in `now`, the latest state. If the past state `older` is given, each
 * row also has the value in that state, and keys deleted since then are included.
 */
export async function listRows(
  { older, now }: { older: Source | undefined; now: Source },
  params: RowsParams,
): Promise<RowPage> {
  const { max = maxPageRows } = params
  const requestedRange = requestedKeyRange(params)
  const sources = older === undefined ? [now] : [now, older]
  const { range, skip, skipped } = await findPageStart(sources, requestedRange, params)
  const options = { detail: 'values', firstBatchMax: skip + max + 1 } as const
  const batches =
    older === undefined
      ? now.keyValues(range, options)
      : mergeByKey(older.keyValues(range, options), now.keyValues(range, options))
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

/**
 * Streams a page of the keys that differ between two sources. Comparing many keys is slow, so the
 * rows found so far are yielded periodically.
 */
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

/**
 * Finds the position at which the page starts. Offsets refer to whichever source has more keys in
 * the range.
 */
async function findPageStart(sources: readonly Source[], range: KeyRange, params: RowsParams) {
  const { near, skip = 0, max = maxPageRows } = params
  if (near === undefined && skip === 0) return { range, skip: 0, skipped: 0 }
  const precedingRange = near === undefined ? range : { ...range, range_end: argToBytes(near) }
  const counts = await Promise.all(
    sources.map(async (source) => (await source.countKeys([precedingRange]))[0] ?? 0),
  )
  const count = Math.max(...counts)
  // Center the page on `near`. If `skip` is past the end because keys were deleted, use the last
  // page.
  const centeredSkip = count < max ? 0 : count - max / 2
  const clampedSkip = skip < count ? skip : Math.max(0, count - max)
  const skipped = near === undefined ? clampedSkip : centeredSkip
  const source = sources[counts.indexOf(count)] as Source
  return { ...(await seekToOffset(source, { range, skip: skipped })), skipped }
}

/** Returns the range of the keys below `prefix`, narrowed by `after` and `until`. */
function requestedKeyRange({ prefix, after, until }: Omit<RowsParams, 'at'>): KeyRange {
  const { key, range_end: end } = prefixRange(argToBytes(prefix))
  return {
    key: after === undefined ? key : keyAfter(argToBytes(after)),
    range_end: until === undefined ? end : keyAfter(argToBytes(until)),
  }
}

export function toRow(kv: KeyValueView): Row {
  const { key, value, modRevision } = kv
  return {
    key: bytesToArg(key),
    size: value.length,
    revision: modRevision,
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

export function changeKindOf({ before, after }: Record<'before' | 'after', object | undefined>) {
  if (before === undefined) return 'added'
  return after === undefined ? 'deleted' : 'changed'
}

/** The maximum number of matches. A search with more matches than this should be refined. */
export const maxMatches = 500

export const omittedMatchesWarning = `only the first ${maxMatches} matches are shown`

/** The interval between progress reports. */
const progressIntervalMs = 250

interface SearchQuery {
  readonly prefix: string
  readonly text: string
  /** If a past state is searched, this reads the latest state, to compare the matches with it. */
  readonly getLatest?: Source['get'] | undefined
}

/** Streams the keys below `prefix` whose name or value contains `text`, in any case. */
export async function* searchRows(
  source: Pick<Source, 'keyValues'>,
  { prefix, text, getLatest }: SearchQuery,
  { now }: { now(): number },
): AsyncGenerator<SearchBatch, void, undefined> {
  const matches = createTextMatcher({ prefix, text })
  let scannedCount = 0
  let count = 0
  let rows: Row[] = []
  let reportedAtMs = now()
  const countAndMatch = (kv: KeyValueView): boolean => {
    scannedCount++
    return matches(kv)
  }
  const range = prefixRange(argToBytes(prefix))
  for await (const kvs of source.keyValues(range, { detail: 'values', isWanted: countAndMatch })) {
    const newMatches = kvs.slice(0, maxMatches - count)
    rows.push(...(await toMatchRows(newMatches, getLatest)))
    count += newMatches.length
    if (newMatches.length < kvs.length)
      return yield { rows, scannedCount, isDone: true, warning: omittedMatchesWarning }
    if (now() - reportedAtMs < progressIntervalMs) continue
    yield { rows, scannedCount, isDone: false }
    rows = []
    reportedAtMs = now()
  }
  yield { rows, scannedCount, isDone: true }
}

async function toMatchRows(
  kvs: readonly KeyValueView[],
  getLatest: SearchQuery['getLatest'],
): Promise<Row[]> {
  if (getLatest === undefined || kvs.length === 0) return kvs.map(toRow)
  const latest = await getLatest(kvs.map(({ key }) => key))
  return kvs.map((before, index) =>
    toComparedRow({ key: before.key, before, after: latest[index] }),
  )
}

/**
 * Returns a matcher for `text` in a value, or in a name after `prefix`. A text that begins with `/`
 * may be the start of a path, so it is matched against the whole key. Text is also found inside
 * binary values, and in JSON that has escapes for it.
 */
export function createTextMatcher({
  prefix,
  text,
}: {
  prefix: string
  text: string
}): (kv: KeyValueView) => boolean {
  const nameOffset = text.startsWith('/') ? 0 : argToBytes(prefix).length
  const folded = foldCase(text)
  const ascii = isAscii(argToBytes(text)) ? text.toLowerCase() : undefined
  // `bytesToArg()` is slow for binary values, and only a text with invalid UTF-8 needs it.
  const decode = /\p{Surrogate}/u.test(text) ? bytesToArg : (data: Buffer) => data.toString()
  // Decoding a binary value as latin1 is many times faster, and suffices to find ASCII.
  const containsText = (data: Buffer): boolean =>
    ascii !== undefined && (isAscii(data) || !isUtf8(data))
      ? data.toString('latin1').toLowerCase().includes(ascii)
      : foldCase(decode(data)).includes(folded)
  const containsEscapedText = (data: Buffer): boolean =>
    data.includes('\\') &&
    foldCase(JsonText.parse(data.toString())?.unescaped().text ?? '').includes(folded)
  return ({ key, value }) =>
    containsText(key.subarray(nameOffset)) || containsText(value) || containsEscapedText(value)
}
