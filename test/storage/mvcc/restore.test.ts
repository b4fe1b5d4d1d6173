// Tests restoring a `Store` from the key bucket of a db file, including the corrupt records that it
// rejects.
import { expect, test } from 'vitest'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { CorruptionError } from '../../../src/storage/errors.js'
import { type BucketRecord, type RestoreOptions, Store } from '../../../src/storage/mvcc/store.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { bucketRecord } from './bucket-record.js'

interface KeyValueSpec {
  key: string
  value?: string
  create?: number
  version?: number
  lease?: bigint
}

function record(main: number, sub: number, kv: KeyValueSpec | 'marker'): BucketRecord {
  if (kv === 'marker') return bucketRecord(encodeRevision(main, sub), Buffer.alloc(0))
  const { key, value = '', create = main, version = 1, lease = 0n } = kv
  const message = {
    key: Buffer.from(key),
    create_revision: String(create),
    mod_revision: String(main),
    version: String(version),
    value: Buffer.from(value),
    lease: lease.toString(),
  }
  return bucketRecord(encodeRevision(main, sub), Buffer.from(KeyValue.encode(message).finish()))
}

function tombstone(main: number, sub: number, key: string): BucketRecord {
  const bytes = Buffer.from(key)
  const value = Buffer.concat([Buffer.from([0x0a, bytes.length]), bytes])
  return bucketRecord(encodeRevision(main, sub, true), value)
}

function restoreStore(records: BucketRecord[], options: Partial<RestoreOptions> = {}): Store {
  const store = new Store()
  const restoring = store.beginRestore({ source: 'db', ...options })
  for (const one of records) restoring.add(one)
  restoring.commit()
  return store
}

const withKey = (key: Buffer, { bytes, valueStart, valueEnd }: BucketRecord): BucketRecord =>
  bucketRecord(key, bytes.subarray(valueStart, valueEnd))

const history = [
  record(2, 0, { key: 'a', value: '1' }),
  record(2, 1, { key: 'b', value: '1', lease: 9n }),
  record(3, 0, { key: 'a', value: '2', create: 2, version: 2 }),
  tombstone(4, 0, 'a'),
]

test('restores keys with all their revisions', () => {
  const store = restoreStore(history)
  const at = (revision: number) =>
    store
      .range(Buffer.from('a'), Buffer.from('z'), { revision })
      .items.map(({ value }) => `${value}`)
  expect([1, 2, 3, 4].map(at)).toEqual([[], ['1', '1'], ['2', '1'], ['1']])
  expect([store.revision, store.keyCount, store.compactRevision]).toEqual([4, 1, -1])
  const txn = store.begin()
  expect(txn.put(Buffer.from('b'), Buffer.from('2'), 0n)).toMatchObject({ version: 2, main: 5 })
  txn.end()
})

test('attaches each key to the lease of its newest record', () => {
  const store = restoreStore([
    ...history,
    record(5, 0, { key: 'c', lease: -3n }),
    record(6, 0, { key: 'd', lease: 9n }),
    record(7, 0, { key: 'd', create: 6, version: 2 }),
  ])
  expect(store.leasedKeys()).toEqual([
    { key: Buffer.from('b'), lease: 9n },
    { key: Buffer.from('c'), lease: -3n },
  ])
})

test.each([
  ['nothing', [], {}, 1, -1],
  ['the largest one seen', history, {}, 4, -1],
  [
    'the finished compaction',
    history,
    { finishedCompactRevision: 7, scheduledCompactRevision: 7 },
    7,
    7,
  ],
  [
    'the scheduled compaction',
    [],
    { finishedCompactRevision: 3, scheduledCompactRevision: 8 },
    8,
    8,
  ],
])('the revision comes from %s', (_, records, options, revision, compactRevision) => {
  const store = restoreStore(records, options)
  expect([store.revision, store.compactRevision]).toEqual([revision, compactRevision])
})

test('resumes a compaction that was scheduled but not finished', () => {
  const store = restoreStore(history, { finishedCompactRevision: 2, scheduledCompactRevision: 3 })
  expect([store.compactRevision, store.finishedCompactRevision, store.recordCount]).toEqual([
    3, 2, 3,
  ])
  for (const _ of store.compactionSteps()) void _
  expect([store.finishedCompactRevision, store.recordCount]).toEqual([3, 3])
})

test('does not keep in memory all the records that a scheduled compaction removes', () => {
  // A restore compacts whenever it has 10,000 records.
  const count = repetitions({ always: 21_000, all: 50_000 })
  const changes = Array.from({ length: count }, (_, at) => {
    const key = `key ${at % 3}`
    return at % 7 === 5 ? tombstone(at + 2, 0, key) : record(at + 2, 0, { key })
  })
  const store = restoreStore(changes, { scheduledCompactRevision: count - 10 })
  expect(store.recordCount).toBeLessThan(15_000)
  for (const _ of store.compactionSteps()) void _
  const other = restoreStore(changes)
  other.compact(count - 10)
  for (const _ of other.compactionSteps()) void _
  expect(store.recordCount).toBe(other.recordCount)
  expect(store.sizeBytes).toBe(other.sizeBytes)
  expect(store.keyCount).toBe(other.keyCount)
  expect(store.hashKv(0).hash).toBe(other.hashKv(0).hash)
})

test.each([
  ['finished', { finishedCompactRevision: 3 }, []],
  ['scheduled', { scheduledCompactRevision: 3 }, [record(2, 0, { key: 'deleted' })]],
])('the tombstone at a %s compaction is restored without its key index', (_, options, older) => {
  const newer = record(4, 0, { key: 'a' })
  const store = restoreStore([...older, tombstone(3, 0, 'deleted'), newer], options)
  expect(store.memory.heapBytes - restoreStore([newer]).memory.heapBytes).toBe(90)
  for (const _ of store.compactionSteps()) void _
  expect([...store.records()].map(({ keyText }) => keyText)).toEqual(['deleted', 'a'])
})

test('a revision bump marker raises the revision without adding a key', () => {
  const store = restoreStore([...history, record(1_000_004, 0, 'marker')], {
    scheduledCompactRevision: 1_000_004,
  })
  expect([store.revision, store.compactRevision]).toEqual([1_000_004, 1_000_004])
  const all = store.range(Buffer.from('\0'), Buffer.from('\0'))
  expect([all.count, all.items.map(({ keyText }) => keyText)]).toEqual([1, ['b']])
  for (const _ of store.compactionSteps()) void _
  expect([...store.records()].map(({ main, size }) => [main, size > 0])).toEqual([
    [2, true],
    [1_000_004, false],
  ])
})

test('a revision above 2^53 - 1 is refused as too large, and not as damage', () => {
  const key = encodeRevision(5, 0)
  key.writeBigInt64BE(2n ** 53n)
  expect(() => restoreStore([bucketRecord(key, Buffer.alloc(0))])).toThrow(
    expect.objectContaining({ code: 'revisionTooLarge' }),
  )
})

test.each([
  ['a key of the wrong length', withKey(Buffer.alloc(9), record(5, 0, { key: 'c' }))],
  ['a revision that does not rise', record(4, 0, { key: 'c' })],
  ['a value that is not a KeyValue', bucketRecord(encodeRevision(5, 0), Buffer.from('ff', 'hex'))],
  ['a value of another revision', withKey(encodeRevision(5, 0), record(6, 0, { key: 'c' }))],
  ['a tombstone with a value', withKey(encodeRevision(5, 0, true), record(5, 0, { key: 'c' }))],
])('rejects %s and leaves the store unchanged', (_, bad) => {
  const store = restoreStore(history)
  const restoring = store.beginRestore({ source: '/data/member/snap/db' })
  for (const one of history) restoring.add(one)
  expect(() => restoring.add(bad)).toThrow(CorruptionError)
  expect(() => restoring.add(bad)).toThrow('/data/member/snap/db')
  expect(store.keyCount).toBe(1)
})
