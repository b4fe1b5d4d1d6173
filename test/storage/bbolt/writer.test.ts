// Tests that a written bbolt database reads back unchanged, passes `checkDatabase`, and has the
// same bytes whether it was planned, streamed or copied.
import { readFile, stat, writeFile } from 'node:fs/promises'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { FileHandle, Files } from '../../../src/platform/files/files.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import {
  type Bucket,
  type BucketStream,
  createDatabase,
  type Item,
  planDatabase,
  saveDatabase,
  type WriteOptions,
} from '../../../src/storage/bbolt/writer.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { privateFileMode } from '../../support/programs/other-systems.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  bucketsArbitrary,
  contentsOf,
  files,
  numberedItems,
  readContents,
} from '../../support/storage/bbolt-databases.js'

async function planToBytes(buckets: readonly Bucket[], options?: WriteOptions): Promise<Buffer> {
  const plan = await planDatabase(buckets, options)
  const chunks: Buffer[] = []
  for await (const chunk of plan.chunks()) chunks.push(chunk)
  const bytes = Buffer.concat(chunks)
  expect(bytes.length).toBe(plan.sizeBytes)
  return bytes
}

/** Returns the same bucket as a stream of batches of three items. */
function toBucketStream({ name, items }: Bucket): BucketStream {
  async function* batches(): AsyncGenerator<Item[]> {
    const all = [...items]
    for (let at = 0; at < all.length; at += 3) yield all.slice(at, at + 3)
  }
  return { name, batches: batches() }
}

/**
 * Writes a new database with 4096-byte pages from the leaves of `source`, and returns its bytes.
 */
async function copyDatabase(source: string, target: string): Promise<Buffer> {
  await using database = await openDatabase(source, { files })
  const buckets = database.bucketNames.map((name) => ({ name, batches: database.scanLeaves(name) }))
  await createDatabase(target, buckets, { files })
  return readFile(target)
}

for (const pageSizeBytes of [1024, 4096]) {
  test(`random buckets read back the same with pages of ${pageSizeBytes} bytes`, async () => {
    await using tempDir = temporaryDir()
    let run = 0
    await fc.assert(
      fc.asyncProperty(bucketsArbitrary, async (buckets) => {
        const file = tempDir.file(`db${run++}`)
        await createDatabase(file, buckets.map(toBucketStream), { files, pageSizeBytes })
        expect(await readContents(file)).toEqual(contentsOf(buckets))
        const { findings, sizeBytes } = await checkDatabase(file, { files })
        expect(findings).toEqual([])
        expect(sizeBytes).toBe((await stat(file)).size)
        expect((await planToBytes(buckets, { pageSizeBytes })).equals(await readFile(file))).toBe(
          true,
        )
        expect((await copyDatabase(file, `${file}.copy`)).equals(await planToBytes(buckets))).toBe(
          true,
        )
      }),
      { numRuns: repetitions({ always: 8, all: 60 }) },
    )
  })
}

/** Either count fills a tree of three levels. */
const smallItemCount = repetitions({ always: 15_000, all: 60_000 })

test('many small items and multi-megabyte values round-trip', async () => {
  await using tempDir = temporaryDir()
  const buckets = [
    { name: 'key', items: numberedItems(smallItemCount, 20) },
    { name: 'large', items: numberedItems(repetitions({ always: 2, all: 3 }), 2_500_000) },
    { name: 'longest', items: [{ key: Buffer.alloc(32768, 1), value: Buffer.alloc(5) }] },
  ]
  await saveDatabase(tempDir.file('db'), buckets, { files })
  expect(await readContents(tempDir.file('db'))).toEqual(contentsOf(buckets))
})

test('the file has mode 0600, replaces the previous file and leaves no temporary files', async () => {
  await using tempDir = temporaryDir()
  await writeFile(tempDir.file('db.tmp.1'), 'left by a crash')
  await saveDatabase(tempDir.file('db'), [{ name: 'a', items: [] }], { files })
  await saveDatabase(tempDir.file('db'), [{ name: 'b', items: numberedItems(1, 1) }], { files })
  expect((await stat(tempDir.file('db'))).mode & 0o777).toBe(privateFileMode)
  expect(await files.list(tempDir.dir)).toEqual(['db'])
  const database = await openDatabase(tempDir.file('db'), { files })
  expect(database.bucketNames).toEqual(['b'])
  expect(await database.get('b', Buffer.from('00000000'))).toEqual(Buffer.from('v'))
  expect(await database.get('b', Buffer.from('00000001'))).toBeUndefined()
  expect(await database.get('nosuch', Buffer.from('1'))).toBeUndefined()
  await database.close()
})

test('a full disk leaves the previous database intact', async () => {
  await using tempDir = temporaryDir()
  await saveDatabase(tempDir.file('db'), [{ name: 'a', items: numberedItems(5, 5) }], { files })
  const before = await readFile(tempDir.file('db'))
  const full = withDiskCapacity(files, 600_000)
  const buckets = [{ name: 'a', items: numberedItems(1000, 1000) }]
  await expect(saveDatabase(tempDir.file('db'), buckets, { files: full })).rejects.toThrow('ENOSPC')
  expect(await files.list(tempDir.dir)).toEqual(['db'])
  expect((await readFile(tempDir.file('db'))).equals(before)).toBe(true)
})

test('yields at least every 1024 items and limits the chunk size', async () => {
  let items = 0
  let itemsAtPause = 0
  let maxItemsWithoutPause = 0
  let bytes = 0
  function* counted(): Generator<Item> {
    for (const item of numberedItems(6000, 100)) {
      items++
      maxItemsWithoutPause = Math.max(maxItemsWithoutPause, items - itemsAtPause)
      yield item
    }
  }
  const pause = async (): Promise<void> => {
    itemsAtPause = items
  }
  const bucket = { name: 'key', items: { [Symbol.iterator]: counted } }
  const plan = await planDatabase([bucket], { pause })
  items = 0
  itemsAtPause = 0
  for await (const chunk of plan.chunks()) {
    bytes += chunk.length
    expect(chunk.length).toBeLessThanOrEqual(256 * 1024)
  }
  expect(bytes).toBe(plan.sizeBytes)
  expect(maxItemsWithoutPause).toBeLessThanOrEqual(1024)
})

test('detects items that change between the two passes', async () => {
  let passes = 0
  const changing = { [Symbol.iterator]: () => numberedItems(100 * ++passes, 50)[Symbol.iterator]() }
  const plan = await planDatabase([{ name: 'key', items: changing }])
  await expect(async () => {
    for await (const _ of plan.chunks());
  }).rejects.toThrow('the items changed')
})

const rejectedCases: [what: string, items: Item[]][] = [
  [
    'keys that do not rise',
    [numberedItems(2, 1)[1], numberedItems(2, 1)[0]].filter((item) => item !== undefined),
  ],
  ['an empty key', [{ key: Buffer.alloc(0), value: Buffer.alloc(1) }]],
  ['a key above 32768 bytes', [{ key: Buffer.alloc(32769), value: Buffer.alloc(1) }]],
]

for (const [what, items] of rejectedCases) {
  test(`${what} is rejected before anything is written`, async () => {
    await expect(planToBytes([{ name: 'key', items }])).rejects.toThrow()
  })
}

/** Wraps `real` so that writes beyond `capacityBytes` fail with ENOSPC. */
function withDiskCapacity(real: Files, capacityBytes: number): Files {
  return {
    ...real,
    async open(file, mode) {
      const handle = await real.open(file, mode)
      const write: FileHandle['write'] = async (buffers, position) => {
        const size = buffers.reduce((sum, { length }) => sum + length, 0)
        if (position + size > capacityBytes)
          throw Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' })
        await handle.write(buffers, position)
      }
      return { ...handle, write }
    },
  }
}
