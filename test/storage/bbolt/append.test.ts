// append.test.ts: a database that was added to holds the same as one written in one go, at every
// size of its tree, and after a power failure at every step what it held before or what was added.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { appendDatabase } from '../../../src/storage/bbolt/append.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { type Bucket, createDatabase, type Item } from '../../../src/storage/bbolt/writer.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'
import { contentsOf, readContents, files as realFiles, temporaryDir } from './databases.js'

const growing = 'key'
const pageSizeBytes = 1024

/** Items `from` to `end` of a sequence, each with sizes of its own. */
function itemsOf(sizes: readonly { key: number; value: number }[], from: number): Item[] {
  return sizes.map(({ key: keySize, value }, at) => {
    const key = Buffer.alloc(keySize, 'k')
    key.writeUInt32BE(from + at)
    return { key, value: Buffer.alloc(value, (from + at) & 0xff) }
  })
}

function repeated(size: { key: number; value: number }, count: number, from: number): Item[] {
  const sizes = Array.from({ length: count }, () => size)
  return itemsOf(sizes, from)
}

/** The buckets around the growing one, which change each time. */
function around(round: number, items: readonly Item[]): Bucket[] {
  const value = Buffer.alloc((round * 97) % 700, round)
  return [
    { name: 'alarm', items: [] },
    { name: 'key', items },
    { name: 'meta', items: [{ key: Buffer.from('index'), value }] },
  ]
}

async function checked(file: string, files: FakeFiles) {
  expect((await checkDatabase(file, { files })).findings).toEqual([])
  return readContents(file, files)
}

/** Adds each batch to the file and compares with all that was ever added. */
async function grow(batches: readonly (readonly Item[])[]): Promise<void> {
  const files = new FakeFiles({ random: seededRandom(1) })
  const [first = [], ...others] = batches
  await createDatabase('/db', around(0, first), { files, pageSizeBytes })
  const all = [...first]
  for (const [at, batch] of others.entries()) {
    await appendDatabase('/db', around(at + 1, batch), { files, appendedBucket: growing })
    all.push(...batch)
    expect(await checked('/db', files)).toEqual(contentsOf(around(at + 1, all)))
  }
}

describe('every size of a small tree', () => {
  const kinds = [
    { what: 'with two items to a leaf and two children to a branch', key: 460, value: 10 },
    { what: 'with three items to a leaf', key: 200, value: 100 },
    { what: 'with an item of three pages to a leaf', key: 460, value: 2000 },
  ]
  for (const { what, ...size } of kinds) {
    test(what, async () => {
      for (let before = 0; before <= 14; before++) {
        for (const added of [0, 1, 2, 3, 7]) {
          await grow([repeated(size, before, 0), repeated(size, added, before)])
        }
      }
    })
    test(`${what}, one by one`, async () => {
      await grow(Array.from({ length: 40 }, (_, at) => itemsOf([size], at)))
    })
  }
})

test('random batches of items of all sizes', async () => {
  const size = fc.record({
    key: fc.oneof(fc.integer({ min: 4, max: 40 }), fc.integer({ min: 300, max: 1500 })),
    value: fc.oneof(fc.nat(60), fc.nat(900), fc.nat(5000)),
  })
  const batches = fc.array(fc.array(size, { maxLength: 40, size: 'max' }), { maxLength: 12 })
  await fc.assert(
    fc.asyncProperty(batches, async (all) => {
      let from = 0
      await grow(
        all.map((batch) => {
          from += batch.length
          return itemsOf(batch, from - batch.length)
        }),
      )
    }),
    { numRuns: 40 },
  )
})

test('a bucket that was not there begins with what is added', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await createDatabase('/db', [{ name: 'other', items: [] }], { files })
  const buckets = around(1, itemsOf([{ key: 8, value: 8 }], 0))
  await appendDatabase('/db', buckets, { files, appendedBucket: growing })
  expect(await checked('/db', files)).toEqual(contentsOf(buckets))
})

test('keys that are not above those in the file are refused, and nothing changes', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  const buckets = around(1, itemsOf([{ key: 8, value: 8 }], 5))
  await createDatabase('/db', buckets, { files })
  await expect(appendDatabase('/db', buckets, { files, appendedBucket: growing })).rejects.toThrow(
    'rise',
  )
  expect(await checked('/db', files)).toEqual(contentsOf(buckets))
})

describe('a power failure', () => {
  /** Leaves and branches of several levels; the last batch takes several writes. */
  const small = { key: 460, value: 700 }
  const large = { key: 460, value: 20_000 }
  const first = repeated(small, 30, 0)
  const others = [repeated(small, 4, 30), repeated(small, 1, 34), repeated(large, 30, 35)]

  test('at any step leaves what was there before or all that was added', async () => {
    const found = { before: 0, after: 0 }
    for (let seed = 0; seed < 4; seed++) {
      for (let step = 0, isOver = false; !isOver; step++) {
        const files = new FakeFiles({ random: seededRandom(seed * 1000 + step) })
        await createDatabase('/db', around(0, first), { files, pageSizeBytes })
        await files.syncDir('/')
        isOver = await failAt(files, step, found)
      }
    }
    expect(found.before).toBeGreaterThan(20)
    expect(found.after).toBeGreaterThan(2)
  })

  /** The power fails once, after so many changes of the disk; true: it was all over by then. */
  async function failAt(
    files: FakeFiles,
    step: number,
    found: { before: number; after: number },
  ): Promise<boolean> {
    const all = [...first]
    let hasFailed = false
    files.powerFailsAfter(step)
    for (const [at, batch] of others.entries()) {
      const append = () =>
        appendDatabase('/db', around(at + 1, batch), { files, appendedBucket: growing })
      const before = contentsOf(around(at, all))
      all.push(...batch)
      const after = contentsOf(around(at + 1, all))
      await append().catch(() => {})
      if (!files.hasPower) {
        hasFailed = true
        files.crash()
        const contents = await checked('/db', files)
        const isOld = contents.meta?.[0]?.[1] === before.meta?.[0]?.[1]
        expect(contents).toEqual(isOld ? before : after)
        found[isOld ? 'before' : 'after']++
        if (isOld) await append()
      }
      expect(await checked('/db', files)).toEqual(after)
    }
    return !hasFailed
  }
})

test('who reads the file meanwhile has one state, however much is added', async () => {
  await using place = await temporaryDir()
  const file = place.file('db')
  const size = { key: 20, value: 900 }
  const first = repeated(size, 50, 0)
  await createDatabase(file, around(0, first), { files: realFiles, pageSizeBytes })
  const database = await openDatabase(file, { files: realFiles })
  for (let round = 0; round < 20; round++) {
    const items = itemsOf([size, size, size], 50 + 3 * round)
    await appendDatabase(file, around(round + 1, items), {
      files: realFiles,
      appendedBucket: growing,
    })
  }
  let count = 0
  for await (const leaf of database.leaves('key')) count += leaf.count
  await database.close()
  expect(count).toBe(50)
})
