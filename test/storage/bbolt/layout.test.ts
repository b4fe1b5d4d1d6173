// Tests how `TreeLayout` assigns items to bbolt pages, given only the lengths of keys and values.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  PageIdAllocator,
  type PlannedPage,
  type PlannedTree,
  TreeLayout,
} from '../../../src/storage/bbolt/layout.js'

function layOut(sizes: readonly [key: number, value: number][], pageSizeBytes = 1024) {
  const pages: PlannedPage[] = []
  const ids = new PageIdAllocator()
  const layout = new TreeLayout(pageSizeBytes, ids, (page) => pages.push(page))
  for (const [key, value] of sizes) layout.add(key, value)
  const tree: PlannedTree = layout.end({ mayInline: true })
  return { pages, tree, end: ids.nextId }
}

const repeat = (count: number, key: number, value: number): [number, number][] =>
  Array.from({ length: count }, () => [key, value])

test('a bucket is inline only if it fits in a quarter of a page', () => {
  // The page header (16), element (16), key (10) and value (214) total 256 bytes.
  expect(layOut([[10, 214]])).toEqual({ pages: [], tree: { inlineSizeBytes: 256 }, end: 2 })
  expect(layOut([[10, 215]])).toEqual({
    pages: [{ level: 0, id: 2, pageCount: 1, count: 1 }],
    tree: { root: 2 },
    end: 3,
  })
})

test('an empty bucket is inline and takes 16 bytes for its page header', () => {
  expect(layOut([]).tree).toEqual({ inlineSizeBytes: 16 })
})

test('a leaf takes items until the next one would exceed the page size', () => {
  // The header and two items of 504 bytes fill a 1024-byte page exactly.
  expect(layOut(repeat(2, 8, 480)).pages).toEqual([{ level: 0, id: 2, pageCount: 1, count: 2 }])
  expect(layOut(repeat(2, 8, 481)).pages.map(({ count }) => count)).toEqual([1, 1, 2])
})

test('an item larger than a page gets a multi-page leaf, and page IDs continue after it', () => {
  expect(layOut([...repeat(1, 8, 5000), ...repeat(1, 8, 600)])).toEqual({
    pages: [
      { level: 0, id: 2, pageCount: 5, count: 1 },
      { level: 0, id: 7, pageCount: 1, count: 1 },
      { level: 1, id: 8, pageCount: 1, count: 2 },
    ],
    tree: { root: 8 },
    end: 9,
  })
})

// Each item needs its own leaf, and a branch holds 21 children of 16 + 32 bytes.
const branchCases: [leaves: number, branches: number[]][] = [
  [2, [2]],
  [21, [21]],
  [22, [20, 2, 2]],
  [23, [21, 2, 2]],
  [42, [21, 21, 2]],
  [43, [21, 20, 2, 3]],
]

for (const [leaves, branches] of branchCases) {
  test(`${leaves} leaves have branches of ${branches.join(', ')} children`, () => {
    const { pages } = layOut(repeat(leaves, 32, 900))
    const childCounts = pages.filter(({ level }) => level > 0).map(({ count }) => count)
    expect(childCounts).toEqual(branches)
  })
}

test('no branch has a single child, even if only two keys fit in a branch page', () => {
  for (let leaves = 2; leaves <= 40; leaves++) {
    const { pages } = layOut(repeat(leaves, 460, 900))
    for (const { level, count } of pages) if (level > 0) expect(count).toBeGreaterThanOrEqual(2)
  }
})

test('every page except the root has a parent, IDs are contiguous, and branches have at least two children', () => {
  const sizes = fc.tuple(
    fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 200, max: 2000 })),
    fc.oneof(fc.nat(100), fc.nat(3000)),
  )
  fc.assert(
    fc.property(fc.array(sizes, { maxLength: 400 }), (items) => {
      const { pages, tree, end } = layOut(items)
      if (!('root' in tree)) {
        expect(pages).toEqual([])
        return
      }
      let next = 2
      for (const page of pages) {
        expect(page.id).toBe(next)
        next += page.pageCount
        if (page.level > 0) expect(page.count).toBeGreaterThanOrEqual(2)
      }
      expect(end).toBe(next)
      expect(tree.root).toBe(pages.at(-1)?.id)
      const levels = Math.max(...pages.map(({ level }) => level))
      let elements = items.length
      for (let level = 0; level <= levels; level++) {
        const levelPages = pages.filter((page) => page.level === level)
        expect(levelPages.reduce((sum, { count }) => sum + count, 0)).toBe(elements)
        elements = levelPages.length
      }
      expect(elements).toBe(1)
    }),
  )
})
