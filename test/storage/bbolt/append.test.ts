// Tests `appendDatabase`. At every tree size, a database that was appended to has the same contents
// as one written in a single pass. After a power failure at any step, it has either the old or the
// new contents.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { appendDatabase } from '../../../src/storage/bbolt/append.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { type Bucket, createDatabase, type Item } from '../../../src/storage/bbolt/writer.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  contentsOf,
  readContents,
  files as realFiles,
} from '../../support/storage/bbolt-databases.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const growing = 'key'
const pageSizeBytes = 1024

/**
 * Returns one item for each entry of `sizes`, with keys numbered consecutively starting at `from`.
 */
function itemsOf(sizes: readonly { key: number; value: number }[], from: number): Item[] {
  return sizes.map(({ key: keySize, value }, at) => {
    const key = Buffer.alloc(keySize, 'k')
    key.writeUInt32BE(from + at)
    return { key, value: Buffer.alloc(value, (from + at) & 0xff) }
  })
}

function uniformItems(size: { key: number; value: number }, count: number, from: number): Item[] {
  const sizes = Array.from({ length: count }, () => size)
  return itemsOf(sizes, from)
}

/**
 * Returns the growing bucket together with two other buckets, one of which changes in every round.
 */
function bucketsForRound(round: number, items: readonly Item[]): Bucket[] {
  const value = Buffer.alloc((round * 97) % 700, round)
  return [
    { name: 'alarm', items: [] },
    { name: 'key', items },
    { name: 'meta', items: [{ key: Buffer.from('index'), value }] },
  ]
}

async function checkAndRead(file: string, files: FakeFiles) {
  expect((await checkDatabase(file, { files })).findings).toEqual([])
  return readContents(file, files)
}

/**
 * Appends each batch to a file and, after each one, compares the contents with all items so far.
 */
async function appendAndCompare(batches: readonly (readonly Item[])[]): Promise<void> {
  const files = new FakeFiles({ random: seededRandom(1) })
  const [first = [], ...others] = batches
  await createDatabase('/db', bucketsForRound(0, first), { files, pageSizeBytes })
  const all = [...first]
  for (const [at, batch] of others.entries()) {
    await appendDatabase('/db', bucketsForRound(at + 1, batch), { files, appendedBucket: growing })
    all.push(...batch)
    expect(await checkAndRead('/db', files)).toEqual(contentsOf(bucketsForRound(at + 1, all)))
  }
}

describe('appending works at every size of a small tree', () => {
  const kinds = [
    { what: 'with two items to a leaf and two children to a branch', key: 460, value: 10 },
    { what: 'with three items to a leaf', key: 200, value: 100 },
    { what: 'with an item of three pages to a leaf', key: 460, value: 2000 },
  ]
  for (const { what, ...size } of kinds) {
    test(what, async () => {
      for (let before = 0; before <= 14; before++) {
        const all = [0, 1, 2, 3, 7]
        const always = all.filter((_, index) => (index + before) % 2 === 0)
        for (const added of repetitions({ always, all })) {
          await appendAndCompare([uniformItems(size, before, 0), uniformItems(size, added, before)])
        }
      }
    })
    test(`${what}, one by one`, async () => {
      const length = repetitions({ always: 20, all: 40 })
      await appendAndCompare(Array.from({ length }, (_, at) => itemsOf([size], at)))
    })
  }
})

test('appends random batches of items of all sizes', async () => {
  const size = fc.record({
    key: fc.oneof(fc.integer({ min: 4, max: 40 }), fc.integer({ min: 300, max: 1500 })),
    value: fc.oneof(fc.nat(60), fc.nat(900), fc.nat(5000)),
  })
  const batches = fc.array(fc.array(size, { maxLength: 40, size: 'max' }), { maxLength: 12 })
  await fc.assert(
    fc.asyncProperty(batches, async (all) => {
      let from = 0
      await appendAndCompare(
        all.map((batch) => {
          from += batch.length
          return itemsOf(batch, from - batch.length)
        }),
      )
    }),
    { numRuns: repetitions({ always: 3, all: 40 }) },
  )
})

test('appending to a missing bucket creates it', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await createDatabase('/db', [{ name: 'other', items: [] }], { files })
  const buckets = bucketsForRound(1, itemsOf([{ key: 8, value: 8 }], 0))
  await appendDatabase('/db', buckets, { files, appendedBucket: growing })
  expect(await checkAndRead('/db', files)).toEqual(contentsOf(buckets))
})

test('rejects keys that are not greater than those in the file, and leaves the file unchanged', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  const buckets = bucketsForRound(1, itemsOf([{ key: 8, value: 8 }], 5))
  await createDatabase('/db', buckets, { files })
  await expect(appendDatabase('/db', buckets, { files, appendedBucket: growing })).rejects.toThrow(
    'rise',
  )
  expect(await checkAndRead('/db', files)).toEqual(contentsOf(buckets))
})

describe('a power failure', () => {
  /** These sizes produce a tree of several levels, and the last batch needs several writes. */
  const small = { key: 460, value: 700 }
  const large = { key: 460, value: 20_000 }
  const first = uniformItems(small, 30, 0)
  const others = [
    uniformItems(small, 4, 30),
    uniformItems(small, 1, 34),
    uniformItems(large, 30, 35),
  ]

  test('at any step leaves either the old contents or the whole append', async () => {
    const outcomeCounts = { before: 0, after: 0 }
    const seedCount = repetitions({ always: 1, all: 4 })
    for (let seed = 0; seed < seedCount; seed++) {
      for (let step = 0, isDone = false; !isDone; step++) {
        const files = new FakeFiles({ random: seededRandom(seed * 1000 + step) })
        await createDatabase('/db', bucketsForRound(0, first), { files, pageSizeBytes })
        await files.syncDir('/')
        isDone = await failAt(files, step, outcomeCounts)
      }
    }
    expect(outcomeCounts.before).toBeGreaterThan(5 * seedCount)
    expect(outcomeCounts.after).toBeGreaterThan(seedCount / 2)
  })

  /**
   * Cuts the power once, after `step` disk operations. Returns true if all appends finished before
   * that.
   */
  async function failAt(
    files: FakeFiles,
    step: number,
    outcomeCounts: { before: number; after: number },
  ): Promise<boolean> {
    const all = [...first]
    let hasFailed = false
    files.powerFailsAfter(step)
    for (const [at, batch] of others.entries()) {
      const append = () =>
        appendDatabase('/db', bucketsForRound(at + 1, batch), { files, appendedBucket: growing })
      const before = contentsOf(bucketsForRound(at, all))
      all.push(...batch)
      const after = contentsOf(bucketsForRound(at + 1, all))
      await append().catch(() => {})
      if (!files.hasPower) {
        hasFailed = true
        files.crash()
        const contents = await checkAndRead('/db', files)
        const isOld = contents.meta?.[0]?.[1] === before.meta?.[0]?.[1]
        expect(contents).toEqual(isOld ? before : after)
        outcomeCounts[isOld ? 'before' : 'after']++
        if (isOld) await append()
      }
      expect(await checkAndRead('/db', files)).toEqual(after)
    }
    return !hasFailed
  }
})

test('an open reader keeps a consistent view while the file is appended to', async () => {
  await using tempDir = temporaryDir()
  const file = tempDir.file('db')
  const size = { key: 20, value: 900 }
  const first = uniformItems(size, 50, 0)
  await createDatabase(file, bucketsForRound(0, first), { files: realFiles, pageSizeBytes })
  const database = await openDatabase(file, { files: realFiles })
  for (let round = 0; round < 20; round++) {
    const items = itemsOf([size, size, size], 50 + 3 * round)
    await appendDatabase(file, bucketsForRound(round + 1, items), {
      files: realFiles,
      appendedBucket: growing,
    })
  }
  let count = 0
  for await (const leaf of database.leaves('key')) count += leaf.count
  await database.close()
  expect(count).toBe(50)
})
