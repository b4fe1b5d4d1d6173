// Tests HashKV against the values that real etcd servers returned for the same writes.
import { expect, test } from 'vitest'
import { Store } from '../../../src/storage/mvcc/store.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { bucketRecord } from './bucket-record.js'
import { Model } from './model.js'

function put(store: Store, ...keyValues: [string, string][]): void {
  for (const [key, value] of keyValues) {
    const txn = store.begin()
    txn.put(Buffer.from(key), Buffer.from(value), 0n)
    txn.end()
  }
}

/**
 * Returns a store at revision 5 after these writes: a=1; a=2; b=x and a delete of a in one
 * transaction; c with an empty value.
 */
function sampleStore(): Store {
  const store = new Store()
  put(store, ['a', '1'], ['a', '2'])
  const txn = store.begin()
  txn.put(Buffer.from('b'), Buffer.from('x'), 0n)
  txn.deleteRange(Buffer.from('a'), undefined)
  txn.end()
  put(store, ['c', ''])
  return store
}

function finishCompaction(store: Store): void {
  for (const _ of store.compactionSteps()) void _
}

test('an empty store hashes to the checksum of the bucket name', () => {
  expect(new Store().hashKv(0)).toEqual({
    hash: 1084519789,
    compactRevision: -1,
    hashRevision: 1,
  })
})

test('hashes match those of a real etcd, before and after compactions', () => {
  const store = sampleStore()
  expect(store.hashKv(5).hash).toBe(214715176)
  expect(store.hashKv(0).hash).toBe(214715176)
  expect(store.hashKv(3).hash).toBe(535221974)
  store.compact(3)
  expect(store.hashKv(5)).toEqual({ hash: 4225011044, compactRevision: 3, hashRevision: 5 })
  finishCompaction(store)
  expect(store.hashKv(5).hash).toBe(4225011044)
  store.compact(4)
  expect(store.hashKv(5).hash).toBe(3689099446)
  finishCompaction(store)
  expect(store.hashKv(5).hash).toBe(3689099446)
})

test('when every key is deleted, the hash includes the records that the compaction kept, as in etcd', () => {
  const store = sampleStore()
  store.compact(3)
  finishCompaction(store)
  const txn = store.begin()
  txn.deleteRange(Buffer.from('a'), Buffer.from('z'))
  txn.end()
  // The hash covers the puts of b and c and both of their tombstones.
  expect(store.hashKv(0)).toEqual({ hash: 3301365636, compactRevision: 3, hashRevision: 6 })
})

test('a negative revision hashes no records', () => {
  expect(sampleStore().hashKv(-3).hash).toBe(1084519789)
})

test('hashing a future or compacted revision fails', () => {
  const store = sampleStore()
  store.compact(4)
  expect(() => store.hashKv(6)).toThrow('future revision')
  expect(() => store.hashKv(3)).toThrow('compacted')
})

test('a compaction stores the hash at its revision, computed with the previous compact revision', () => {
  const store = sampleStore()
  const before = store.hashKv(3)
  store.compact(3)
  finishCompaction(store)
  store.compact(4)
  const between = { ...before, compactRevision: -1 }
  expect(store.compactionHashes()).toEqual([between])
  finishCompaction(store)
  expect(store.compactionHashes().map(({ compactRevision }) => compactRevision)).toEqual([-1, 3])
  expect(store.hashKv(3)).toEqual(between)
  expect(store.hashKv(4)).toEqual(store.compactionHashes()[1])
})

// A compaction in etcd always keeps something: the newest change stays, even if it is a deletion.
// Its hash therefore excludes all already-compacted records that it removes. A HashKV that is
// requested before the compaction finishes, or after a restart, follows another rule: a deletion
// does not count as kept, and if nothing is kept, no old record is excluded.
test('when every key is deleted, compactions and requests hash as in etcd 3.7.1', () => {
  const store = sampleStore()
  store.compact(4)
  finishCompaction(store)
  expect(store.hashKv(4)).toEqual({ hash: 2232757629, compactRevision: -1, hashRevision: 4 })
  const txn = store.begin()
  txn.deleteRange(Buffer.from('a'), Buffer.from('z'))
  txn.end()
  expect(store.hashKv(6)).toEqual({ hash: 1468954621, compactRevision: 4, hashRevision: 6 })
  store.compact(6)
  expect(store.hashKv(6)).toEqual({ hash: 1084519789, compactRevision: 6, hashRevision: 6 })
  finishCompaction(store)
  expect(store.hashKv(6)).toEqual({ hash: 3078305279, compactRevision: 4, hashRevision: 6 })
  expect(store.hashKv(4)).toEqual({ hash: 2232757629, compactRevision: -1, hashRevision: 4 })
})

test('no hash is stored for a compaction that overlaps another or is resumed after a restart', () => {
  const store = sampleStore()
  store.compact(3)
  store.compact(4)
  finishCompaction(store)
  expect(store.compactionHashes().map(({ hashRevision }) => hashRevision)).toEqual([3])
  expect(store.hashKv(4).compactRevision).toBe(4)

  const records = [...sampleStore().records()].map(({ main, sub, tombstone, encoded }) =>
    bucketRecord(encodeRevision(main, sub, tombstone), encoded),
  )
  const restarted = new Store()
  const restoring = restarted.beginRestore({ source: 'db', scheduledCompactRevision: 3 })
  // The member was stopped after the compaction had removed the first record.
  for (const record of records.slice(1)) restoring.add(record)
  restoring.commit()
  finishCompaction(restarted)
  expect(restarted.finishedCompactRevision).toBe(3)
  expect(restarted.compactionHashes()).toEqual([])
  expect(restarted.hashKv(5)).toEqual({ hash: 4225011044, compactRevision: 3, hashRevision: 5 })
  restarted.compact(4)
  finishCompaction(restarted)
  expect(restarted.compactionHashes().map(({ hashRevision }) => hashRevision)).toEqual([4])
})

test('the hashes of the last ten compactions are kept', () => {
  const store = sampleStore()
  put(store, ...Array.from({ length: 12 }, (_, i): [string, string] => ['k', String(i)]))
  for (let revision = 3; revision < 15; revision++) {
    store.compact(revision)
    finishCompaction(store)
  }
  expect(store.compactionHashes().map(({ hashRevision }) => hashRevision)).toEqual([
    5, 6, 7, 8, 9, 10, 11, 12, 13, 14,
  ])
  expect(() => store.hashKv(4)).toThrow('compacted')
  expect(store.hashKv(5).hashRevision).toBe(5)
})

test('an incremental hash is unaffected by writes and compactions after it starts', () => {
  const store = sampleStore()
  put(store, ...Array.from({ length: 25_000 }, (_, i): [string, string] => ['k', String(i)]))
  store.compact(4)
  const expected = store.hashKv(0)
  const steps = store.hashKvSteps(0)
  const compaction = store.compactionSteps(3)
  steps.next()
  put(store, ['a', 'later'], ['k', 'later'])
  store.compact(20_000)
  for (let i = 0; i < 10; i++) expect(compaction.next().done).toBe(false)
  let step = steps.next()
  while (!step.done) step = steps.next()
  expect(step.value).toEqual(expected)
  for (const _ of compaction) void _
  expect(store.finishedCompactRevision).toBe(20_000)
})

test('records larger than the hash buffer are hashed correctly', () => {
  const keyValues: [string, string][] = [
    ['a', 'x'.repeat(70_000)],
    ['b', 'y'.repeat(65_500)],
    ['c', 'z'],
  ]
  const store = new Store()
  const model = new Model()
  put(store, ...keyValues)
  for (const [key, value] of keyValues) model.write([{ kind: 'put', key, value, lease: 0n }])
  expect(store.hashKv(0).hash).toBe(model.hash(4, -1))
})
