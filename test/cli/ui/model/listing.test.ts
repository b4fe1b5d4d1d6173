// The rows of a level of any size, as a screen holds them: a few pages, and the way back.
import { expect, test } from 'vitest'
import { argToBytes, bytesToArg } from '../../../../src/cli/framework/argument.js'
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
} from '../../../../src/cli/ui/model/listing.js'
import type { Row } from '../../../../src/cli/ui/model/protocol.js'

type Missing = NonNullable<ReturnType<typeof nextPageToLoad>>

const rowAt = (key: string, revision = 1): Row => {
  return { key, revision, size: 1, value: { text: '1', isDescription: false } }
}
const nameAt = (index: number): string => String(index).padStart(7, '0')

/** A level as the server has it, and what was asked of it. */
function level(count: number) {
  const keys = Array.from({ length: count }, (_, index) => nameAt(index))
  const asked: number[] = []
  /** Asks until everything is there that somebody looks at. */
  function seen(listing: Listing, from: number): Listing {
    let now = listing
    for (;;) {
      const missing = nextPageToLoad(now, { from, to: from + 40 })
      if (missing === undefined) return now
      asked.push(missing.index)
      now = answered(now, missing)
    }
  }
  function answered(listing: Listing, missing: Missing): Listing {
    const { index, after, until, near, skip = 0 } = missing
    const first = after === undefined ? 0 : keys.indexOf(after) + 1
    const end = until === undefined ? keys.length : keys.indexOf(until) + 1
    const skipped = near === undefined ? skip : Math.max(0, keys.indexOf(near) - first - 100)
    const own = keys.slice(first + skipped, end)
    const rows = own.slice(0, maxPageRows).map((key) => rowAt(key))
    const before = skipped > 0 ? keys[first + skipped - 1] : after
    const hasMore = own.length > maxPageRows
    return withPage(listing, index, { rows, hasMore, revision: 1, skipped, after: before })
  }
  return { keys, asked, seen, answered }
}

test('scrolling through a hundred thousand rows keeps a few pages, and finds the way back', () => {
  const { asked, seen } = level(100_000)
  let listing = emptyListing
  let most = 0
  for (let from = 0; from < 100_000; from += 500) {
    listing = seen(listing, from)
    if (from % 5000 === 0) most = Math.max(most, loadedRows(listing).length)
  }
  expect([rowCount(listing), listing.hasMore, asked.length]).toEqual([100_000, false, 100])
  expect(most).toBeLessThanOrEqual(7 * maxPageRows)
  const [row] = rowsBetween(seen(listing, 50_500), { from: 50_500, to: 50_501 })
  expect(row?.key).toBe(nameAt(50_500))
  expect(asked.length).toBeLessThanOrEqual(102)
})

test('the last rows, and those around a key, are a page away, and each has its number', () => {
  const { asked, seen, answered } = level(100_000)
  let listing = withCount(seen(emptyListing, 0), 100_000)
  const numberOf = (from: number): string | undefined => {
    listing = seen(listing, from)
    return rowsBetween(listing, { from, to: from + 1 })[0]?.key
  }
  expect([numberOf(99_960), rowCount(listing), listing.hasMore]).toEqual([
    ...[nameAt(99_960), 100_000, false],
  ])
  const missing = pageToLoadForKey(listing, nameAt(70_000))
  if (missing === undefined) throw new Error('it is not here yet')
  listing = answered(listing, missing)
  expect(indexOfKey(listing, nameAt(70_000))).toBe(70_000)
  expect(pageToLoadForKey(listing, nameAt(70_001))).toBeUndefined()
  expect(asked.length).toBeLessThanOrEqual(4)
  // In any order, and back again.
  const places = [50_000, 98_500, 3000, 69_800, 50_900, 0, 99_959]
  expect(places.map(numberOf)).toEqual(places.map(nameAt))
  expect(rowCount(listing)).toBe(100_000)
})

test('counted again, the rows that nobody has seen are more or fewer, and others stay', () => {
  const { seen } = level(12_000)
  const listing = seen(withCount(seen(emptyListing, 0), 12_000), 6000)
  for (const count of [13_000, 11_000]) {
    const counted = withCount(listing, count)
    expect([rowCount(counted), indexOfKey(counted, nameAt(6000))]).toEqual([count, 6000])
  }
})

test('what came into a forgotten page is there when it is looked at again, each key once', () => {
  const { keys, seen } = level(12_000)
  let listing = emptyListing
  for (let from = 0; from < 12_000; from += 500) listing = seen(listing, from)
  const added = Array.from({ length: 2500 }, (_, index) => `0000999-${nameAt(index)}`)
  keys.splice(1000, 0, ...added)
  for (let from = rowCount(listing); from >= 0; from -= 500)
    listing = seen(markStale(listing), from)
  const shown: (string | undefined)[] = []
  for (let from = 0; from < rowCount(listing); from += 500) {
    listing = seen(listing, from)
    shown.push(...rowsBetween(listing, { from, to: from + 500 }).map((row) => row?.key))
  }
  expect(shown).toEqual(keys)
})

test('changes of others move nothing, and stay out of what is not here', () => {
  const listing = level(2000).seen(emptyListing, 0)
  const gone = { key: nameAt(3), revision: 2, size: 0, value: undefined }
  const changed = withChanges(listing, [rowAt('0000005', 9), rowAt('0000005a'), rowAt('9'), gone])
  const keys = loadedRows(changed).map(({ key }) => key)
  expect(keys.slice(2, 7)).toEqual(['0000002', '0000004', '0000005', '0000005a', '0000006'])
  expect([loadedRows(changed)[4]?.revision, keys.includes('9')]).toEqual([9, false])
})

test('keys are in the order of their bytes', () => {
  const texts = ['', 'a', 'a/b', 'ab', 'ä', 'ä1', '￿', '😀', '😁']
  const raw = ['61', '6180', '61c3', 'c3', 'e0', 'f0'].map((hex) =>
    bytesToArg(Buffer.from(hex, 'hex')),
  )
  const all = [...texts, ...raw]
  for (const one of all) {
    for (const other of all) {
      const wanted = Buffer.compare(argToBytes(one), argToBytes(other))
      expect(Math.sign(compareKeys(one, other)), JSON.stringify([one, other])).toBe(wanted)
    }
  }
})
