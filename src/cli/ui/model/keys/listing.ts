// A `Listing` holds the rows (keys) below a prefix, however many there are. Rows are loaded a page
// at a time around the visible range. Distant pages are evicted and keep only their row count and
// the key after which they start, so memory use stays flat. A run of rows that were never loaded is
// represented like one large evicted page:
//
//     rows      0 ………… 999   1000 ……… 1999   2000 ………………………… 998,999   999,000 …… 999,999
//     page      loaded       evicted         never loaded              loaded and visible
//     after     (start)      /a/0999         /a/1999                   /a/998999
//
// The module is pure and uses no Node APIs, because the web UI also runs it in the browser.
import type { Row, RowPage, RowsParams } from '../protocol.js'

interface Page {
  /** The key after which the page starts, or undefined for the first page. */
  readonly after: string | undefined
  /** The number of rows in the page, whether or not they are loaded. */
  readonly count: number
  /** The rows, or undefined if the page was evicted or never loaded. */
  readonly rows: readonly Row[] | undefined
  /**
   * Whether the page must be reloaded, because keys have changed and the individual changes are not
   * known.
   */
  readonly isStale?: boolean
}

export interface Listing {
  readonly pages: readonly Page[]
  /** Whether more rows follow the last page. */
  readonly hasMore: boolean
}

export const emptyListing: Listing = { pages: [], hasMore: true }

export const rowCount = ({ pages }: Listing): number =>
  pages.reduce((sum, { count }) => sum + count, 0)

/**
 * Returns the rows from index `from` up to but excluding `to`. A row that is not loaded is
 * undefined.
 */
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

/** Returns the row index of `key`, or undefined if no loaded page contains it. */
export function indexOfKey({ pages }: Listing, key: string): number | undefined {
  let start = 0
  for (const { count, rows } of pages) {
    const offset = rows?.findIndex((row) => row.key === key) ?? -1
    if (offset >= 0) return start + offset
    start += count
  }
  return undefined
}

/** The maximum number of rows in one response. */
export const maxPageRows = 1000

/** A page is prefetched when it is within this many rows of the visible range. */
const prefetchRows = 300

/** A page to load, identified by its boundary keys and its index in `Listing.pages`. */
type PageRequest = Pick<RowsParams, 'after' | 'until' | 'skip' | 'near'> & {
  readonly index: number
}

/**
 * Returns the next page to load for the visible range, or undefined if all pages in and near that
 * range are loaded.
 */
export function nextPageToLoad(
  { pages, hasMore }: Listing,
  { from, to }: { from: number; to: number },
): PageRequest | undefined {
  // Load the visible rows first, and then prefetch the rows near them.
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

/**
 * Returns the page to load in order to show the key `near`. Returns undefined if that page is
 * already loaded, whether or not it contains the key.
 */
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

/** The number of pages that stay loaded on each side of the page that was loaded last. */
const retainedPagesPerSide = 3

/**
 * Returns the listing with `result` stored as the page at `index`, and with distant pages evicted.
 */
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

/**
 * Returns the listing resized to `count` rows, so that the user can scroll to rows that are not
 * loaded yet. An unloaded page at the end is added or resized for that purpose; loaded pages never
 * change.
 */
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

/** Returns whether all rows are currently loaded. */
export const isFullyLoaded = ({ pages, hasMore }: Listing): boolean =>
  !hasMore && pages.every(({ rows }) => rows !== undefined)

const lastKey = (page: Page | undefined): string | undefined => page?.rows?.at(-1)?.key

/**
 * Applies live changes to the loaded pages: rows are updated in place, inserted in key order, or
 * removed.
 */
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

/**
 * Applies changes to search results. The matches keep their order and no key is added. A deleted
 * key stays with its last value, as if it had been found among the deleted keys.
 */
export function withChangedMatches(matches: readonly Row[], changedRows: readonly Row[]): Row[] {
  const changedByKey = new Map(changedRows.map((row) => [row.key, row]))
  return matches.map((match) => {
    const changed = changedByKey.get(match.key)
    if (changed === undefined) return match
    if (changed.value !== undefined) return changed
    const oldValue = match.value ?? match.oldValue
    return { ...match, revision: changed.revision, value: undefined, oldValue, mark: 'deleted' }
  })
}

/**
 * Compares two keys in etcd's order, which is by bytes. For UTF-8 text this equals the order of
 * code points.
 */
export function compareKeys(a: string, b: string): number {
  let offset = 0
  while (offset < a.length && a[offset] === b[offset]) offset++
  // Do not split a surrogate pair.
  if (offset > 0 && /[\ud800-\udbff]/.test(a[offset - 1] ?? '')) offset--
  return byteOrderRank(a.codePointAt(offset)) - byteOrderRank(b.codePointAt(offset))
}

/**
 * Maps a code point to a number that sorts in UTF-8 byte order. An escaped invalid byte (U+DC80 to
 * U+DCFF) sorts just before the characters whose encoding starts with that byte.
 */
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

/**
 * Marks all pages as stale after a change that cannot be applied in place, so that the visible ones
 * are reloaded.
 */
export const markStale = ({ pages, hasMore }: Listing): Listing => ({
  pages: pages.map((page) => ({ ...page, isStale: true })),
  hasMore,
})

/** Returns all rows that are currently loaded. */
export const loadedRows = ({ pages }: Listing): readonly Row[] =>
  pages.flatMap(({ rows }) => rows ?? [])
