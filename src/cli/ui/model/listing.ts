// listing.ts: the rows of a level, however many there are. They come a page at a time, wherever
// somebody looks; pages far from there are forgotten again but for their ends, so that memory stays
// flat. Rows that nobody has seen are one large page of that kind:
//
//     rows      0 ………… 999   1000 ……… 1999   2000 ………………………… 998,999   999,000 …… 999,999
//     page      here         forgotten      never seen                here, and looked at
//     after     (start)      /a/0999        /a/1999                   /a/998999
//
// Pure, and free of Node: the page in the browser uses it, too.
import type { Row, Rows, RowsAsked } from './protocol.js'

interface Page {
  /** Its rows stand behind this key; undefined: it is the first one. */
  readonly after: string | undefined
  readonly count: number
  /** Undefined: forgotten. */
  readonly rows: readonly Row[] | undefined
  /** Something has changed, and nobody has said what. */
  readonly isOld?: boolean
}

export interface Listing {
  readonly pages: readonly Page[]
  /** Behind the last page. */
  readonly hasMore: boolean
}

export const noRows: Listing = { pages: [], hasMore: true }

export const countOf = ({ pages }: Listing): number =>
  pages.reduce((sum, { count }) => sum + count, 0)

/** The rows from one index to another; undefined: forgotten, and asked for again. */
export function rowsBetween(
  { pages }: Listing,
  { from, to }: { from: number; to: number },
): (Row | undefined)[] {
  const found: (Row | undefined)[] = []
  let start = 0
  for (const { count, rows } of pages) {
    for (let at = Math.max(from, start); at < Math.min(to, start + count); at++) {
      found.push(rows?.[at - start])
    }
    start += count
  }
  return found
}

/** Undefined: it is on no page that is here. */
export function indexOf({ pages }: Listing, key: string): number | undefined {
  let start = 0
  for (const { count, rows } of pages) {
    const at = rows?.findIndex((row) => row.key === key) ?? -1
    if (at >= 0) return start + at
    start += count
  }
  return undefined
}

/** Of one answer. */
export const pageMax = 1000

/** Rows that are left, before the next page is asked for. */
const aheadMin = 300

/** A page is asked for by its ends. */
type Missing = Pick<RowsAsked, 'after' | 'until' | 'skip' | 'near'> & { readonly index: number }

/** The page that is needed next for what is looked at; undefined: everything is here. */
export function missingPage(
  { pages, hasMore }: Listing,
  { from, to }: { from: number; to: number },
): Missing | undefined {
  // What is looked at comes first, then what is near.
  for (const ahead of [0, aheadMin]) {
    let start = 0
    for (const [index, { after, count, rows, isOld }] of pages.entries()) {
      const isSeen = start < to + ahead && start + count > from - ahead
      if (isSeen && (rows === undefined || isOld)) {
        const skip = Math.max(0, Math.min(from - aheadMin - start, count - pageMax))
        return { index, after, until: pages[index + 1]?.after, skip }
      }
      start += count
    }
    if (hasMore && to + ahead >= start) return nextPage(pages)
  }
  return undefined
}

const nextPage = (pages: Listing['pages']): Missing => {
  return { index: pages.length, after: lastKey(pages.at(-1)), until: undefined }
}

/** The page that should have a key; undefined: it is here, whether it has the key or not. */
export function pageWith({ pages, hasMore }: Listing, near: string): Missing | undefined {
  const isBehind = (key: string | undefined): boolean => key === undefined || inOrder(near, key) > 0
  const index = pages.findLastIndex(({ after }) => isBehind(after))
  const page = pages[index]
  if (page !== undefined && page.rows === undefined) {
    return { index, after: page.after, until: pages[index + 1]?.after, near }
  }
  const isNext = hasMore && index === pages.length - 1 && isBehind(lastKey(page))
  return isNext ? { ...nextPage(pages), near } : undefined
}

/** Pages before and behind the one that is looked at. */
const keptAround = 3

/** With the answer for a page, and without those far from it. */
export function withPage(listing: Listing, index: number, answer: Rows): Listing {
  const { rows, hasMore, skipped, after } = answer
  const old = listing.pages[index]
  const behind = listing.pages.slice(index + 1)
  const isLast = behind.length === 0 && (old === undefined || listing.hasMore)
  const above: Page = {
    after: old?.after ?? lastKey(listing.pages[index - 1]),
    count: skipped,
    rows: undefined,
  }
  const left = (old?.count ?? 0) - skipped - rows.length
  const rest: Page = { after: rows.at(-1)?.key, count: Math.max(1, left), rows: undefined }
  const all = [
    ...listing.pages.slice(0, index),
    ...(skipped > 0 ? [above] : []),
    { after, count: rows.length, rows },
    ...(hasMore && !isLast ? [rest] : []),
    ...behind,
  ]
  const at = index + (skipped > 0 ? 1 : 0)
  const pages = all.map((page, one) =>
    Math.abs(one - at) > keptAround ? { ...page, rows: undefined } : page,
  )
  return { pages, hasMore: isLast ? hasMore : listing.hasMore }
}

/** Counted, all rows have their places. Those behind what is here may move. */
export function withCount({ pages, hasMore }: Listing, count: number): Listing {
  const more = count - countOf({ pages, hasMore })
  const last = pages.at(-1)
  if (hasMore) {
    const rest: Page = { after: lastKey(last), count: Math.max(1, more), rows: undefined }
    return { pages: [...pages, rest], hasMore: false }
  }
  if (last === undefined || last.rows !== undefined) return { pages, hasMore }
  return {
    pages: [...pages.slice(0, -1), { ...last, count: Math.max(1, last.count + more) }],
    hasMore,
  }
}

/** Whether every row has been here, and still is. */
export const isWhole = ({ pages, hasMore }: Listing): boolean =>
  !hasMore && pages.every(({ rows }) => rows !== undefined)

const lastKey = (page: Page | undefined): string | undefined => page?.rows?.at(-1)?.key

/** What others have written: rows change in place, new ones come in order, nothing else moves. */
export function withChanges({ pages, hasMore }: Listing, changed: readonly Row[]): Listing {
  const next = pages.map((page, index): Page => {
    const { after, rows } = page
    const until = pages[index + 1]?.after ?? (hasMore ? lastKey(page) : undefined)
    const own = changed.filter(({ key }) => {
      const isBehind = after === undefined || inOrder(key, after) > 0
      return isBehind && (until === undefined || inOrder(key, until) <= 0)
    })
    if (rows === undefined || own.length === 0) return page
    const byKey = new Map(rows.map((row) => [row.key, row]))
    for (const row of own) {
      if (row.value === undefined) byKey.delete(row.key)
      else byKey.set(row.key, row)
    }
    const sorted = [...byKey.values()].sort((one, other) => inOrder(one.key, other.key))
    return { ...page, rows: sorted, count: sorted.length }
  })
  return { pages: next, hasMore }
}

/** As etcd orders them: by their bytes. Those of a text are in the order of its characters. */
export function inOrder(one: string, other: string): number {
  let at = 0
  while (at < one.length && one[at] === other[at]) at++
  // Not in the middle of a character.
  if (at > 0 && /[\ud800-\udbff]/.test(one[at - 1] ?? '')) at--
  return firstByte(one.codePointAt(at)) - firstByte(other.codePointAt(at))
}

/** A number in the order of bytes: a byte that is no text stands where its like begin. */
function firstByte(code: number | undefined): number {
  if (code === undefined) return -1
  if (code < 0xdc80 || code > 0xdcff) return code
  const byte = code - 0xdc00
  if (byte < 0xc0) return 0x7f + byte / 0x100
  const [least, first] =
    byte < 0xe0
      ? [0x80, (byte & 0x1f) << 6]
      : byte < 0xf0
        ? [0x800, (byte & 0x0f) << 12]
        : [0x10000, (byte & 7) << 18]
  return Math.max(least, first) - 0.5
}

/** Something has changed that nobody can put in: what is looked at is asked for again. */
export const outdated = ({ pages, hasMore }: Listing): Listing => ({
  pages: pages.map((page) => ({ ...page, isOld: true })),
  hasMore,
})

/** Everything that is here. */
export const rowsOf = ({ pages }: Listing): readonly Row[] =>
  pages.flatMap(({ rows }) => rows ?? [])
