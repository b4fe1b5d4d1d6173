// Tests that etcd can read the bbolt files that tsctl writes, and vice versa. The oracle is
// `etcdctl snapshot status`, which checks every page and hashes every item.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { appendDatabase } from '../../../src/storage/bbolt/append.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { type Bucket, saveDatabase, type WriteOptions } from '../../../src/storage/bbolt/writer.js'
import { crc32c } from '../../../src/storage/crc32c.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  isEtcdSince,
  needsSnapshotTool,
  runSnapshotTool,
} from '../../support/servers/etcd-version.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { bucketsArbitrary, files, numberedItems } from '../../support/storage/bbolt-databases.js'

async function etcdctlStatus(file: string) {
  return JSON.parse(await runSnapshotTool(['status', file, '-w', 'json'])) as {
    hash: number
    revision: number
    totalKey: number
    totalSize: number
  }
}

/**
 * Returns the status that etcdctl should report for `buckets`. Before 3.6 it counts the items of
 * all buckets, and since then the keys.
 */
function expectedStatus(buckets: readonly Bucket[]) {
  let hash = 0
  let totalKey = 0
  for (const { name, items } of buckets) {
    hash = crc32c(Buffer.from(name), hash)
    for (const { key, value } of items) {
      hash = crc32c(value, crc32c(key, hash))
      if (name === 'key' || !isEtcdSince('3.6')) totalKey++
    }
  }
  return { hash, totalKey }
}

/** etcdutl crashes on a database without this bucket. */
const meta: Bucket = { name: 'meta', items: [] }

/** Renames the bucket `key`, because etcdctl parses its keys as revisions. */
function withoutKeyBucket(buckets: readonly Bucket[]): Bucket[] {
  return buckets.map(({ name, items }) => ({ name: name === 'key' ? 'kez' : name, items }))
}

describeWithEtcd('etcd and databases written here', () => {
  test(
    'etcdctl accepts random databases and computes the expected hash',
    needsSnapshotTool,
    async () => {
      await using tempDir = temporaryDir()
      await fc.assert(
        fc.asyncProperty(bucketsArbitrary, async (random) => {
          const hasMeta = random.some(({ name }) => name === meta.name)
          const buckets = withoutKeyBucket(hasMeta ? random : [...random, meta])
          const { sizeBytes } = await saveDatabase(tempDir.file('db'), buckets, { files })
          expect(await etcdctlStatus(tempDir.file('db'))).toMatchObject({
            ...expectedStatus(buckets),
            totalSize: sizeBytes,
          })
        }),
        { numRuns: repetitions({ always: 5, all: 25 }) },
      )
    },
  )

  test(
    'etcdctl accepts a database that was appended to many times',
    needsSnapshotTool,
    async () => {
      await using tempDir = temporaryDir()
      const file = tempDir.file('db')
      const items = numberedItems(3000, 30)
      const marker = { name: 'key', items: [{ key: encodeRevision(7, 0), value: Buffer.alloc(0) }] }
      const bucketOf = (from: number, end: number) => ({ name: 'a', items: items.slice(from, end) })
      await saveDatabase(file, [bucketOf(0, 1), marker, meta], { files })
      const counts = repetitions({
        always: [1, 500, 1, 1000],
        all: [1, 1, 2, 500, 1, 1000, 3, 700, 1],
      })
      let added = 1
      for (const count of counts) {
        const buckets = [bucketOf(added, added + count), marker, meta]
        await appendDatabase(file, buckets, { files, appendedBucket: 'a' })
        added += count
        const status = await etcdctlStatus(file)
        expect(status).toMatchObject({
          ...expectedStatus([bucketOf(0, added), marker, meta]),
          revision: 7,
        })
      }
    },
  )

  const sizes: [what: string, count: number, valueSize: number, options?: WriteOptions][] = [
    ['no item', 0, 0],
    ['one item', 1, 0],
    ['an inline bucket just below the limit', 1, 984],
    ['a bucket just above the inline limit', 1, 985],
    ['items that fill pages exactly', 40, 1996],
    ['values one byte over a page', 40, 4065],
    ['values of megabytes', repetitions({ always: 2, all: 4 }), 1_500_000],
    ['three levels of pages', repetitions({ always: 12_000, all: 60_000 }), 30],
    ['pages of 1024 bytes', 3000, 30, { pageSizeBytes: 1024 }],
    ['pages of 16384 bytes', 3000, 30, { pageSizeBytes: 16384 }],
  ]

  for (const [what, count, valueSize, options] of sizes) {
    test(`etcdctl accepts a database with ${what}`, needsSnapshotTool, async () => {
      await using tempDir = temporaryDir()
      const buckets = [
        { name: 'a', items: numberedItems(count, valueSize) },
        { name: 'key', items: [{ key: encodeRevision(7, 0), value: Buffer.alloc(0) }] },
        meta,
      ]
      await saveDatabase(tempDir.file('db'), buckets, { files, ...options })
      const status = await etcdctlStatus(tempDir.file('db'))
      expect(status).toMatchObject({ ...expectedStatus(buckets), revision: 7 })
    })
  }
})

test('a database written by a real etcd passes the check and has ten buckets', async () => {
  const file = 'fixtures/disk/bbolt/etcd-3.4.23.snapshot'
  expect((await checkDatabase(file, { files })).findings).toEqual([])
  const database = await openDatabase(file, { files })
  expect(database.bucketNames).toEqual([
    ...['alarm', 'auth', 'authRoles', 'authUsers', 'cluster'],
    ...['key', 'lease', 'members', 'members_removed', 'meta'],
  ])
  await database.close()
})
