// Tests snapshot status, offline HashKV and verification, against what a real server reported for
// the same data and against corrupt files.
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { snapshotHashKv } from '../../../../src/data/snapshot/checks/hashkv.js'
import { snapshotStatus } from '../../../../src/data/snapshot/checks/status.js'
import { verifySnapshot } from '../../../../src/data/snapshot/checks/verify.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import type { Bucket, Item } from '../../../../src/storage/bbolt/writer.js'
import { crc32c } from '../../../../src/storage/crc32c.js'
import { bucketNames, encodeRevision, metaKey } from '../../../../src/storage/schema.js'
import { inMemoryFiles } from '../../../support/disks/in-memory-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  database,
  readRecordedResults,
  record,
  recordedFile,
  snapshotOf,
} from '../../../support/storage/snapshot-files.js'
import { sweepOffsets } from '../../../support/storage/sweep.js'

const files = systemFiles

test('the status of a file from etcd matches that of etcdctl, except that only live keys are counted', async () => {
  const { status, kvs } = await readRecordedResults()
  expect(await snapshotStatus(recordedFile, { files })).toEqual({
    hash: status.hash,
    revision: status.revision,
    totalSize: status.totalSize,
    totalKey: kvs.length,
    version: '',
  })
})

test('counts a key if its last record is a put, and counts a revision bump marker as a key', async () => {
  const records = [record(2, 'a', '1'), record(3, 'b', '1'), record(4, 'a'), record(5, 'c', '')]
  const bytes = await snapshotOf(
    database(
      [...records, { key: encodeRevision(9, 0), value: Buffer.alloc(0) }],
      [{ key: metaKey.storageVersion, value: Buffer.from('3.6.0') }],
    ),
  )
  const status = await snapshotStatus('s', { files: inMemoryFiles(bytes) })
  expect(status).toMatchObject({ revision: 9, totalKey: 3, version: '3.6.0', totalSize: 12288 })
})

test('an empty database has revision 0 and no keys', async () => {
  const bytes = await snapshotOf(database([]))
  const names = crc32c(Buffer.from(bucketNames.join('')))
  expect(await snapshotStatus('s', { files: inMemoryFiles(bytes) })).toEqual({
    hash: names,
    revision: 0,
    totalKey: 0,
    totalSize: 12288,
    version: '',
  })
})

test('distinguishes keys of every length', async () => {
  const lengths = [1, 126, 127, 128, 129, 300, 20_000]
  const records = lengths.map((length, at) => record(2 + at, 'k'.repeat(length), 'v'))
  const deletions = lengths.slice(3).map((length, at) => record(20 + at, 'k'.repeat(length)))
  const bytes = await snapshotOf(database([...records, ...deletions]))
  expect((await snapshotStatus('s', { files: inMemoryFiles(bytes) })).totalKey).toBe(3)
})

test('hashes a file that needs many reads of large and small records', async () => {
  const count = repetitions({ always: 6000, all: 20_000 })
  const records = Array.from({ length: count }, (_, at) => {
    const isLarge = at > 0.6 * count && at % 500 === 0
    const size = isLarge ? 70_000 : (at * 37) % 400
    return record(2 + at, `key/${at}`, 'v'.repeat(size))
  })
  const buckets = database(records)
  let hash = 0
  for (const { name, items } of buckets) {
    hash = crc32c(Buffer.from(name), hash)
    for (const { key, value } of items) hash = crc32c(value, crc32c(key, hash))
  }
  const options = { files: inMemoryFiles(await snapshotOf(buckets)) }
  const status = await snapshotStatus('s', options)
  expect(status).toMatchObject({ hash, totalKey: count, revision: count + 1 })
  expect(status.totalSize).toBeGreaterThan(300 * count)
})

test('a missing file and a directory give readable errors', async () => {
  await expect(snapshotStatus('/nosuch/s.db', { files })).rejects.toThrow(
    'stat /nosuch/s.db: no such file or directory',
  )
  await expect(snapshotStatus('/', { files })).rejects.toThrow('directory')
})

test('a corrupt page fails the integrity check, with one line for each finding', async () => {
  const bytes = await snapshotOf(
    database(Array.from({ length: 200 }, (_, at) => record(2 + at, `${at}`, 'v'))),
  )
  bytes.writeUInt8(99, 2 * 4096)
  bytes.writeUInt8(99, 3 * 4096)
  await expect(snapshotStatus('s', { files: inMemoryFiles(bytes) })).rejects.toThrow(
    'snapshot file integrity check failed. 2 errors found.\n' +
      'database s is damaged at byte 8192 (found page 99, expected page 2)\n' +
      'database s is damaged at byte 12288 (found page 99, expected page 3)',
  )
})

test('HashKV of a file from etcd matches that of its server at each revision', async () => {
  const { hashKv, hashKvAt90, revision } = await readRecordedResults()
  expect(await snapshotHashKv(recordedFile, { files })).toEqual({
    ...hashKv,
    hashRevision: revision,
  })
  expect(await snapshotHashKv(recordedFile, { files, revision: 90 })).toEqual({
    hash: hashKvAt90.hash,
    hashRevision: 90,
    compactRevision: 80,
  })
})

test('HashKV of a compacted or future revision is rejected', async () => {
  await expect(snapshotHashKv(recordedFile, { files, revision: 79 })).rejects.toThrow('compacted')
  await expect(snapshotHashKv(recordedFile, { files, revision: 118 })).rejects.toThrow('future')
})

test('HashKV does not depend on the progress of a scheduled compaction', async () => {
  const scheduled = { key: metaKey.scheduledCompactRevision, value: encodeRevision(5, 0) }
  const finished = { key: metaKey.finishedCompactRevision, value: encodeRevision(5, 0) }
  const [a, b, c, d, e] = [
    ...[record(2, 'a', '1'), record(3, 'b', '1'), record(4, 'a', '2')],
    ...[record(5, 'b'), record(6, 'c', '1')],
  ]
  const before = await snapshotOf(database([a, b, c, d, e].filter(isItem), [scheduled]))
  const after = await snapshotOf(database([c, e].filter(isItem), [finished, scheduled]))
  const options = { files: inMemoryFiles(before) }
  const hash = await snapshotHashKv('s', options)
  expect(hash).toMatchObject({ hashRevision: 6, compactRevision: 5 })
  expect(await snapshotHashKv('s', { files: inMemoryFiles(after) })).toEqual(hash)
})

test('HashKV of an emptied store does not depend on the progress of a compaction', async () => {
  const scheduled = { key: metaKey.scheduledCompactRevision, value: encodeRevision(3, 0) }
  const finished = { key: metaKey.finishedCompactRevision, value: encodeRevision(3, 0) }
  const [first, kept, end] = [record(2, 'a', '1'), record(3, 'a', '2'), record(4, 'a')]
  const before = await snapshotOf(database([first, kept, end], [scheduled]))
  const after = await snapshotOf(database([kept, end], [finished, scheduled]))
  const hash = await snapshotHashKv('s', { files: inMemoryFiles(before) })
  expect(await snapshotHashKv('s', { files: inMemoryFiles(after) })).toEqual(hash)
})

function isItem(item: Item | undefined): item is Item {
  return item !== undefined
}

test('verification finds no problems in a file from etcd', async () => {
  expect(await verifySnapshot(recordedFile, { files })).toEqual({
    digest: 'valid',
    findings: [],
    findingCount: 0,
  })
})

test('a copy of a database without a digest has no findings', async () => {
  const bytes = await snapshotOf(database([]))
  const report = await verifySnapshot('s', { files: inMemoryFiles(bytes.subarray(0, -32)) })
  expect(report).toMatchObject({ digest: 'missing', findingCount: 0 })
})

test('verification detects a change of any byte and truncation at any length', async () => {
  const bytes = await snapshotOf(database([record(2, 'a', '1')]), { pageSizeBytes: 1024 })
  const isClean = async (content: Uint8Array): Promise<boolean> => {
    const { digest, findingCount } = await verifySnapshot('s', { files: inMemoryFiles(content) })
    return digest === 'valid' && findingCount === 0
  }
  expect(await isClean(bytes)).toBe(true)
  // The digest has the last 32 bytes.
  const isBoundary = (at: number) => (at + 1) % 1024 <= 2 || at >= bytes.length - 33
  const offsets = sweepOffsets({ end: bytes.length, stride: 37, isBoundary })
  for (const at of offsets) {
    const before = bytes.readUInt8(at)
    bytes.writeUInt8(before ^ (1 << (at % 8)), at)
    expect(await isClean(bytes)).toBe(false)
    bytes.writeUInt8(before, at)
  }
  for (const length of offsets) {
    expect(await isClean(bytes.subarray(0, length))).toBe(false)
  }
})

const invalidCases: [what: string, buckets: Bucket[], finding: string][] = [
  [
    'a key that is not a revision',
    database([{ key: Buffer.from('abc'), value: Buffer.alloc(0) }]),
    'key 616263 is not a revision',
  ],
  [
    'a record that does not decode',
    database([{ key: encodeRevision(2, 0), value: Buffer.from([0x0a, 0x50, 1]) }]),
    'record 2/0 is malformed',
  ],
  [
    'a record that names another revision',
    database([{ key: encodeRevision(3, 0), value: record(2, 'a', '1').value }]),
    'record 3/0 has the mismatched mod_revision 2',
  ],
  [
    'a put and a deletion at one revision',
    database([record(2, 'a', '1'), record(2, 'a')]),
    'record 2/0 comes after 2/0',
  ],
  [
    'a damaged setting',
    database([], [{ key: metaKey.consistentIndex, value: Buffer.from('7') }]),
    'meta has a malformed item: consistent_index',
  ],
  ['a missing bucket', database([]).slice(0, 9), 'no bucket "meta"'],
]

for (const [what, buckets, finding] of invalidCases) {
  test(`verification reports ${what}`, async () => {
    const { findings } = await verifySnapshot('s', {
      files: inMemoryFiles(await snapshotOf(buckets)),
    })
    expect(findings.map(({ what: found }) => found)).toEqual([finding])
  })
}

test('verification reports one corrupt meta page, although the file is still usable', async () => {
  const bytes = await readFile(recordedFile)
  bytes.writeUInt8(1, 4096 + 16)
  const { digest, findings } = await verifySnapshot('s', { files: inMemoryFiles(bytes) })
  expect(digest).toBe('wrong')
  expect(findings.map(({ offset }) => offset)).toEqual([4112, 102400])
  expect((await snapshotStatus('s', { files: inMemoryFiles(bytes) })).revision).toBe(117)
})
