// These tests check how a UI holds the rows of a directory of any size: it keeps only a few pages
// in memory and reloads evicted pages on demand.
import { expect, test } from 'vitest'
import { argToBytes, bytesToArg } from '../../../../../src/cli/command-line/arguments/argument.js'
import {
  compareKeys,
  emptyListing,
  indexOfKey,
  type Listing,
  loadedRows,
  markStale,
  maxPageRows,
  nextPageToLoad,
  pageToLoadForKey,
  rowCount,
  rowsBetween,
  withChanges,
  withCount,
  withPage,
} from '../../../../../src/cli/ui/model/keys/listing.js'
import type { Row } from '../../../../../src/cli/ui/model/protocol.js'

type Missing = NonNullable<ReturnType<typeof nextPageToLoad>>

const rowAt = (key: string, revision = 1): Row => {
  return { key, revision, size: 1, value: { text: '1', isDescription: false } }
}
const nameAt = (index: number): string => String(index).padStart(7, '0')

/**
 * Simulates the server side of a directory with `count` keys, and records which pages were
 * requested.
 */
function fakeDirectory(count: number) {
  const keys = Array.from({ length: count }, (_, index) => nameAt(index))
  const requestedPages: number[] = []
  /** Loads pages until all rows of the viewport that starts at `from` are present. */
  function scrollTo(listing: Listing, from: number): Listing {
    let current = listing
    for (;;) {
      const missing = nextPageToLoad(current, { from, to: from + 40 })
      if (missing === undefined) return current
      requestedPages.push(missing.index)
      current = loadPage(current, missing)
    }
  }
  function loadPage(listing: Listing, missing: Missing): Listing {
    const { index, after, until, near, skip = 0 } = missing
    const first = after === undefined ? 0 : keys.indexOf(after) + 1
    const end = until === undefined ? keys.length : keys.indexOf(until) + 1
    const skipped = near === undefined ? skip : Math.max(0, keys.indexOf(near) - first - 100)
    const remainingKeys = keys.slice(first + skipped, end)
    const rows = remainingKeys.slice(0, maxPageRows).map((key) => rowAt(key))
    const before = skipped > 0 ? keys[first + skipped - 1] : after
    const hasMore = remainingKeys.length > maxPageRows
    return withPage(listing, index, { rows, hasMore, revision: 1, skipped, after: before })
  }
  return { keys, requestedPages, scrollTo, loadPage }
}

test('keeps only a few pages while scrolling through 100,000 rows, and can scroll back', () => {
  const { requestedPages, scrollTo } = fakeDirectory(100_000)
  let listing = emptyListing
  let maxRows = 0
  for (let from = 0; from < 100_000; from += 500) {
    listing = scrollTo(listing, from)
    if (from % 5000 === 0) maxRows = Math.max(maxRows, loadedRows(listing).length)
  }
  expect([rowCount(listing), listing.hasMore, requestedPages.length]).toEqual([100_000, false, 100])
  expect(maxRows).toBeLessThanOrEqual(7 * maxPageRows)
  const [row] = rowsBetween(scrollTo(listing, 50_500), { from: 50_500, to: 50_501 })
  expect(row?.key).toBe(nameAt(50_500))
  expect(requestedPages.length).toBeLessThanOrEqual(102)
})

test('loads the last rows, or those around a key, in one page and at the right index', () => {
  const { requestedPages, scrollTo, loadPage } = fakeDirectory(100_000)
  let listing = withCount(scrollTo(emptyListing, 0), 100_000)
  const keyAt = (from: number): string | undefined => {
    listing = scrollTo(listing, from)
    return rowsBetween(listing, { from, to: from + 1 })[0]?.key
  }
  expect([keyAt(99_960), rowCount(listing), listing.hasMore]).toEqual([
    ...[nameAt(99_960), 100_000, false],
  ])
  const missing = pageToLoadForKey(listing, nameAt(70_000))
  if (missing === undefined) throw new Error('it is not here yet')
  listing = loadPage(listing, missing)
  expect(indexOfKey(listing, nameAt(70_000))).toBe(70_000)
  expect(pageToLoadForKey(listing, nameAt(70_001))).toBeUndefined()
  expect(requestedPages.length).toBeLessThanOrEqual(4)
  // Jump forward and backward in arbitrary order.
  const indexes = [50_000, 98_500, 3000, 69_800, 50_900, 0, 99_959]
  expect(indexes.map(keyAt)).toEqual(indexes.map(nameAt))
  expect(rowCount(listing)).toBe(100_000)
})

test('a new count resizes only the unloaded ranges and keeps loaded rows in place', () => {
  const { scrollTo } = fakeDirectory(12_000)
  const listing = scrollTo(withCount(scrollTo(emptyListing, 0), 12_000), 6000)
  for (const count of [13_000, 11_000]) {
    const counted = withCount(listing, count)
    expect([rowCount(counted), indexOfKey(counted, nameAt(6000))]).toEqual([count, 6000])
  }
})

test('shows keys added to an evicted page exactly once when it is reloaded', () => {
  const { keys, scrollTo } = fakeDirectory(12_000)
  let listing = emptyListing
  for (let from = 0; from < 12_000; from += 500) listing = scrollTo(listing, from)
  const added = Array.from({ length: 2500 }, (_, index) => `0000999-${nameAt(index)}`)
  keys.splice(1000, 0, ...added)
  for (let from = rowCount(listing); from >= 0; from -= 500)
    listing = scrollTo(markStale(listing), from)
  const visibleKeys: (string | undefined)[] = []
  for (let from = 0; from < rowCount(listing); from += 500) {
    listing = scrollTo(listing, from)
    visibleKeys.push(...rowsBetween(listing, { from, to: from + 500 }).map((row) => row?.key))
  }
  expect(visibleKeys).toEqual(keys)
})

test('applies concurrent changes to loaded rows and ignores those outside of them', () => {
  const listing = fakeDirectory(2000).scrollTo(emptyListing, 0)
  const deletedRow = { key: nameAt(3), revision: 2, size: 0, value: undefined }
  const changed = withChanges(listing, [
    rowAt('0000005', 9),
    rowAt('0000005a'),
    rowAt('9'),
    deletedRow,
  ])
  const keys = loadedRows(changed).map(({ key }) => key)
  expect(keys.slice(2, 7)).toEqual(['0000002', '0000004', '0000005', '0000005a', '0000006'])
  expect([loadedRows(changed)[4]?.revision, keys.includes('9')]).toEqual([9, false])
})

test('sorts keys in byte order', () => {
  const texts = ['', 'a', 'a/b', 'ab', 'ä', 'ä1', '￿', '😀', '😁']
  const raw = ['61', '6180', '61c3', 'c3', 'e0', 'f0'].map((hex) =>
    bytesToArg(Buffer.from(hex, 'hex')),
  )
  const all = [...texts, ...raw]
  for (const one of all) {
    for (const other of all) {
      const expected = Buffer.compare(argToBytes(one), argToBytes(other))
      expect(Math.sign(compareKeys(one, other)), JSON.stringify([one, other])).toBe(expected)
    }
  }
})
