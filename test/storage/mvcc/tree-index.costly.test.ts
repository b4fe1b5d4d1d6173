// Tests `TreeIndex`, the ordered index of all keys, against a sorted list.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyIndex, StoredRecord } from '../../../src/storage/mvcc/key-index.js'
import { SlabBlock } from '../../../src/storage/mvcc/slab.js'
import { openEnd, TreeIndex } from '../../../src/storage/mvcc/tree-index.js'
import { repetitions } from '../../support/runner/repetitions.js'

const emptyLocation = { block: new SlabBlock(0), offset: 0, size: 0 }
let revision = 1

function appendRecord(index: KeyIndex, tombstone: boolean): void {
  const rest = { sub: 0, tombstone }
  index.append(new StoredRecord({ index, main: revision++, ...rest }, emptyLocation))
}

function insertKey(tree: TreeIndex, key: string): void {
  const index = new KeyIndex(key)
  appendRecord(index, false)
  tree.insert(index)
}

/**
 * Loads `keys` record by record, as a restore does. Each repetition of a key alternates between a
 * put and a delete.
 */
function restoreKeys(tree: TreeIndex, keys: readonly string[], all: Map<string, boolean>): void {
  for (const key of keys) {
    const index = tree.findOrAdd(key)
    appendRecord(index, index.isLive)
    all.set(key, index.isLive)
  }
  tree.recountLive()
}

function deleteKey(tree: TreeIndex, key: string): void {
  const index = tree.get(key)
  if (index === undefined) throw new Error(`no ${key}`)
  appendRecord(index, true)
  tree.adjustLive(key, -1)
}

function keysIn(tree: TreeIndex, start: string, end: string): string[] {
  const keys: string[] = []
  tree.walk(start, end, ({ key }) => keys.push(key) > 0)
  return keys
}

const sampleCount = repetitions({ always: 4, all: 8 })

/** Checks every query of the tree against a sorted list of keys. */
function check(tree: TreeIndex, all: Map<string, boolean>): void {
  const sorted = [...all.keys()].sort()
  const sampleKeys = sorted.filter((_, i) => i % Math.ceil(sorted.length / sampleCount) === 0)
  const bounds = ['', ...sampleKeys, 'm', '\xff', openEnd]
  expect(keysIn(tree, '', openEnd)).toEqual(sorted)
  expect(tree.size).toBe(sorted.length)
  for (const start of bounds) {
    for (const end of bounds) {
      const within = sorted.filter((key) => key >= start && key < end)
      expect(keysIn(tree, start, end)).toEqual(within)
      expect(tree.countLiveIn(start, end)).toBe(within.filter((key) => all.get(key)).length)
    }
  }
  expect(sorted.map((key) => tree.get(key)?.key)).toEqual(sorted)
  expect(tree.get('nobody')).toBeUndefined()
}

const checkInterval = repetitions({ always: 2400, all: 500 })

test.each([
  ['rising', (i: number) => String(i).padStart(6, '0')],
  ['falling', (i: number) => String(100_000 - i).padStart(6, '0')],
  ['scattered', (i: number) => `${Math.imul(i, 0x9e3779b1) >>> 0}`],
])('inserts, deletes and removes %s keys correctly', (_, keyOf) => {
  const tree = new TreeIndex()
  const all = new Map<string, boolean>()
  for (let i = 0; i < 5000; i++) {
    insertKey(tree, keyOf(i))
    all.set(keyOf(i), true)
  }
  check(tree, all)
  for (let i = 0; i < 5000; i += 2) {
    deleteKey(tree, keyOf(i))
    all.set(keyOf(i), false)
  }
  check(tree, all)
  for (let i = 0; i < 5000; i += 2) {
    tree.remove(keyOf(i))
    all.delete(keyOf(i))
  }
  check(tree, all)
  for (let i = 1; i < 5000; i += 2) {
    deleteKey(tree, keyOf(i))
    tree.remove(keyOf(i))
    all.delete(keyOf(i))
    if (i % checkInterval === 1) check(tree, all)
  }
  check(tree, all)
  insertKey(tree, 'again')
  check(tree, new Map([['again', true]]))
})

test('any mix of inserts, deletes and removals after a restore matches a sorted list', () => {
  const byte = fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code))
  const key = fc.string({ unit: byte, minLength: 0, maxLength: 2 })
  const step = fc.tuple(fc.constantFrom('insert', 'insert', 'delete', 'remove'), key)
  const options = { maxLength: 400, size: 'max' } as const
  fc.assert(
    fc.property(fc.array(key, options), fc.array(step, options), (keys, steps) => {
      const tree = new TreeIndex()
      const all = new Map<string, boolean>()
      restoreKeys(tree, keys, all)
      for (const [operation, key] of steps) {
        if (operation === 'insert' && !all.has(key)) {
          insertKey(tree, key)
          all.set(key, true)
        } else if (operation === 'delete' && all.get(key)) {
          deleteKey(tree, key)
          all.set(key, false)
        } else if (operation === 'remove' && all.get(key) === false) {
          tree.remove(key)
          all.delete(key)
        }
      }
      check(tree, all)
    }),
    { numRuns: repetitions({ always: 12, all: 50 }) },
  )
})
