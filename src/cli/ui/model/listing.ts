// listing.ts: the rows of a level, however many there are. They come a page at a time, wherever
// somebody looks; pages far from there are forgotten again but for their ends, so that memory stays
// flat. Rows that nobody has seen are one large page of that kind:
//
//     rows      0 ………… 999   1000 ……… 1999   2000 ………………………… 998,999   999,000 …… 999,999
//     page      here         forgotten      never seen                here, and looked at
//     after     (start)      /a/0999        /a/1999                   /a/998999
//
// Pure, and free of Node: the page in the browser uses it, too.
import type { Row, RowPage, RowsParams } from './protocol.js'

interface Page {
  /** Its rows stand behind this key; undefined: it is the first one. */
  readonly after: string | undefined
  readonly count: number
  /** Undefined: forgotten. */
  readonly rows: readonly Row[] | undefined
  /** Something has changed, and nobody has said what. */
  readonly isStale?: boolean
}

export interface Listing {
  readonly pages: readonly Page[]
  /** Behind the last page. */
  readonly hasMore: boolean
}

export const emptyListing: Listing = { pages: [], hasMore: true }

export const rowCount = ({ pages }: Listing): number =>
  pages.reduce((sum, { count }) => sum + count, 0)

/** The rows from one index to another; undefined: forgotten, and asked for again. */
export function rowsBetween(
  { pages }: Listing,
  { from, to }: { from: number; to: number },
): (Row | undefined)[] {
  const rowsInRange: (Row | undefined)[] = []
  let start = 0
  for (const { count, rows } of pages) {
    for (let offset = Math.max(from, start); offset < Math.min(to, start + count); offset++) {
      rowsInRange.push(rows?.[offset - start])
    }
    start += count
  }
  return rowsInRange
}

/** Undefined: it is on no page that is here. */
export function indexOfKey({ pages }: Listing, key: string): number | undefined {
  let start = 0
  for (const { count, rows } of pages) {
    const offset = rows?.findIndex((row) => row.key === key) ?? -1
    if (offset >= 0) return start + offset
    start += count
  }
  return undefined
}

/** Of one answer. */
export const maxPageRows = 1000

/** Rows that are left, before the next page is asked for. */
const prefetchRows = 300

/** A page is asked for by its ends. */
type PageRequest = Pick<RowsParams, 'after' | 'until' | 'skip' | 'near'> & {
  readonly index: number
}

/** The page that is needed next for what is looked at; undefined: everything is here. */
export function nextPageToLoad(
  { pages, hasMore }: Listing,
  { from, to }: { from: number; to: number },
): PageRequest | undefined {
  // What is looked at comes first, then what is near.
  for (const margin of [0, prefetchRows]) {
    let start = 0
    for (const [index, { after, count, rows, isStale }] of pages.entries()) {
      const isInRange = start < to + margin && start + count > from - margin
      if (isInRange && (rows === undefined || isStale)) {
        const skip = Math.max(0, Math.min(from - prefetchRows - start, count - maxPageRows))
        return { index, after, until: pages[index + 1]?.after, skip }
      }
      start += count
    }
    if (hasMore && to + margin >= start) return pageAfterLast(pages)
  }
  return undefined
}

const pageAfterLast = (pages: Listing['pages']): PageRequest => {
  return { index: pages.length, after: lastKey(pages.at(-1)), until: undefined }
}

/** The page that should have a key; undefined: it is here, whether it has the key or not. */
export function pageToLoadForKey(
  { pages, hasMore }: Listing,
  near: string,
): PageRequest | undefined {
  const isAfter = (key: string | undefined): boolean =>
    key === undefined || compareKeys(near, key) > 0
  const index = pages.findLastIndex(({ after }) => isAfter(after))
  const page = pages[index]
  if (page !== undefined && page.rows === undefined) {
    return { index, after: page.after, until: pages[index + 1]?.after, near }
  }
  const isNext = hasMore && index === pages.length - 1 && isAfter(lastKey(page))
  return isNext ? { ...pageAfterLast(pages), near } : undefined
}

/** Pages before and behind the one that is looked at. */
const retainedPagesPerSide = 3

/** With the answer for a page, and without those far from it. */
export function withPage(listing: Listing, index: number, result: RowPage): Listing {
  const { rows, hasMore, skipped, after } = result
  const oldPage = listing.pages[index]
  const laterPages = listing.pages.slice(index + 1)
  const isLast = laterPages.length === 0 && (oldPage === undefined || listing.hasMore)
  const skippedPage: Page = {
    after: oldPage?.after ?? lastKey(listing.pages[index - 1]),
    count: skipped,
    rows: undefined,
  }
  const remainingCount = (oldPage?.count ?? 0) - skipped - rows.length
  const remainderPage: Page = {
    after: rows.at(-1)?.key,
    count: Math.max(1, remainingCount),
    rows: undefined,
  }
  const allPages = [
    ...listing.pages.slice(0, index),
    ...(skipped > 0 ? [skippedPage] : []),
    { after, count: rows.length, rows },
    ...(hasMore && !isLast ? [remainderPage] : []),
    ...laterPages,
  ]
  const loadedIndex = index + (skipped > 0 ? 1 : 0)
  const pages = allPages.map((page, pageIndex) =>
    Math.abs(pageIndex - loadedIndex) > retainedPagesPerSide ? { ...page, rows: undefined } : page,
  )
  return { pages, hasMore: isLast ? hasMore : listing.hasMore }
}

/** Counted, all rows have their places. Those behind what is here may move. */
export function withCount({ pages, hasMore }: Listing, count: number): Listing {
  const missingCount = count - rowCount({ pages, hasMore })
  const last = pages.at(-1)
  if (hasMore) {
    const remainderPage: Page = {
      after: lastKey(last),
      count: Math.max(1, missingCount),
      rows: undefined,
    }
    return { pages: [...pages, remainderPage], hasMore: false }
  }
  if (last === undefined || last.rows !== undefined) return { pages, hasMore }
  return {
    pages: [...pages.slice(0, -1), { ...last, count: Math.max(1, last.count + missingCount) }],
    hasMore,
  }
}

/** Whether every row has been here, and still is. */
export const isFullyLoaded = ({ pages, hasMore }: Listing): boolean =>
  !hasMore && pages.every(({ rows }) => rows !== undefined)

const lastKey = (page: Page | undefined): string | undefined => page?.rows?.at(-1)?.key

/** What others have written: rows change in place, new ones come in order, nothing else moves. */
export function withChanges({ pages, hasMore }: Listing, changedRows: readonly Row[]): Listing {
  const updatedPages = pages.map((page, index): Page => {
    const { after, rows } = page
    const until = pages[index + 1]?.after ?? (hasMore ? lastKey(page) : undefined)
    const pageChanges = changedRows.filter(({ key }) => {
      const isAfter = after === undefined || compareKeys(key, after) > 0
      return isAfter && (until === undefined || compareKeys(key, until) <= 0)
    })
    if (rows === undefined || pageChanges.length === 0) return page
    const byKey = new Map(rows.map((row) => [row.key, row]))
    for (const row of pageChanges) {
      if (row.value === undefined) byKey.delete(row.key)
      else byKey.set(row.key, row)
    }
    const sorted = [...byKey.values()].sort((a, b) => compareKeys(a.key, b.key))
    return { ...page, rows: sorted, count: sorted.length }
  })
  return { pages: updatedPages, hasMore }
}

/** As etcd orders them: by their bytes. Those of a text are in the order of its characters. */
export function compareKeys(a: string, b: string): number {
  let offset = 0
  while (offset < a.length && a[offset] === b[offset]) offset++
  // Not in the middle of a character.
  if (offset > 0 && /[\ud800-\udbff]/.test(a[offset - 1] ?? '')) offset--
  return byteOrderRank(a.codePointAt(offset)) - byteOrderRank(b.codePointAt(offset))
}

/** A number in the order of bytes: a byte that is no text stands where its like begin. */
function byteOrderRank(code: number | undefined): number {
  if (code === undefined) return -1
  if (code < 0xdc80 || code > 0xdcff) return code
  const byte = code - 0xdc00
  if (byte < 0xc0) return 0x7f + byte / 0x100
  const [minCodePoint, firstCodePoint] =
    byte < 0xe0
      ? [0x80, (byte & 0x1f) << 6]
      : byte < 0xf0
        ? [0x800, (byte & 0x0f) << 12]
        : [0x10000, (byte & 7) << 18]
  return Math.max(minCodePoint, firstCodePoint) - 0.5
}

/** Something has changed that nobody can put in: what is looked at is asked for again. */
export const markStale = ({ pages, hasMore }: Listing): Listing => ({
  pages: pages.map((page) => ({ ...page, isStale: true })),
  hasMore,
})

/** Everything that is here. */
export const loadedRows = ({ pages }: Listing): readonly Row[] =>
  pages.flatMap(({ rows }) => rows ?? [])
