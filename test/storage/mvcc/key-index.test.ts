// Tests `KeyIndex`, the revision history of one key: what a read finds at each revision, and what
// compaction keeps.
import { expect, test } from 'vitest'
import { KeyIndex, StoredRecord } from '../../../src/storage/mvcc/key-index.js'
import { SlabBlock } from '../../../src/storage/mvcc/slab.js'

const emptyLocation = { block: new SlabBlock(0), offset: 0, size: 0 }

/**
 * Parses a history such as "2 4 6x 9.1". Each token is a revision (`main` or `main.sub`), and `x`
 * marks a tombstone.
 */
function parseKeyIndex(text: string): KeyIndex {
  const index = new KeyIndex('key')
  for (const token of text.split(' ').filter((part) => part !== '')) {
    const tombstone = token.endsWith('x')
    const [main = '', sub = '0'] = token.replace('x', '').split('.')
    const revision = { main: Number(main), sub: Number(sub) }
    index.append(new StoredRecord({ index, ...revision, tombstone }, emptyLocation))
  }
  return index
}

function formatKeyIndex(index: KeyIndex): string {
  const tokens: string[] = []
  index.visitSince(0, ({ main, sub, tombstone }) => {
    tokens.push(`${main}${sub > 0 ? `.${sub}` : ''}${tombstone ? 'x' : ''}`)
    return true
  })
  return tokens.join(' ')
}

test('a read finds the newest record at or before its revision, and nothing while the key is deleted', () => {
  const index = parseKeyIndex('2 4 6x 9 12.0 12.1x')
  const revisionAt = (main: number) => index.at(main)?.main
  expect([1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12, 99].map(revisionAt)).toEqual([
    undefined,
    2,
    2,
    4,
    4,
    undefined,
    undefined,
    undefined,
    9,
    9,
    undefined,
    undefined,
  ])
  expect(index.isLive).toBe(false)
})

test.each([
  ['2 4 6x 9', 1, '2 4 6x 9'],
  ['2 4 6x 9', 2, '2 4 6x 9'],
  ['2 4 6x 9', 3, '2 4 6x 9'],
  ['2 4 6x 9', 5, '4 6x 9'],
  ['2 4 6x 9', 6, '6x 9'], // A tombstone exactly at the compact revision is kept.
  ['2 4 6x 9', 7, '9'], // The next compaction removes it.
  ['2 4 6x 9', 9, '9'],
  ['2 4 6x 9', 50, '9'],
  ['2 4 6x', 6, '6x'],
  ['2 4 6x', 7, ''],
  ['2.0 2.1x', 2, '2.1x'],
  ['2 3.0x 3.1', 3, '3.1'],
  ['2', 50, '2'],
])('%s compacted at %i is %s', (before, at, after) => {
  const index = parseKeyIndex(before)
  index.compact(at)
  expect(formatKeyIndex(index)).toBe(after)
  expect(index.isEmpty).toBe(after === '')
})

test('visits records from a given revision until the visitor returns false', () => {
  const index = parseKeyIndex('2 4 6x 9')
  const seen: number[] = []
  index.visitSince(3, ({ main }) => seen.push(main) < 2)
  expect(seen).toEqual([4, 6])
})
