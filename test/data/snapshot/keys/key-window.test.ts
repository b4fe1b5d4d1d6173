// Tests reading the keys of a history in order through a window of limited memory. The result must
// not depend on the size of the window.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyReader } from '../../../../src/data/snapshot/keys/key-reader.js'
import type { WindowOptions } from '../../../../src/data/snapshot/keys/key-window.js'
import { openRecords } from '../../../../src/data/snapshot/keys/records.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import type { Item } from '../../../../src/storage/bbolt/writer.js'
import { encodeRevision } from '../../../../src/storage/schema.js'
import { inMemoryFiles } from '../../../support/disks/in-memory-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'

const key = fc.oneof(
  fc.string({ minLength: 1, maxLength: 4 }),
  fc.constantFrom('/a', '/a/b', '/a/c', '/b'),
)
const change = fc.record({ key, isDeletion: fc.boolean() })
const changes = fc.array(change, { minLength: 1, maxLength: 80 })
const limits = fc.record({
  bytesMax: fc.integer({ min: 100, max: 3000 }),
  recordsMax: fc.integer({ min: 3, max: 100 }),
})

test('a window of any size returns every live key, in order', async () => {
  await fc.assert(
    fc.asyncProperty(changes, limits, key, async (all, limit, from) => {
      const live = new Map<string, { created: number; value: string }>()
      const sizes = new Map<string, number[]>()
      const records = all.map((one, at): Item => {
        const revision = at + 2
        // Every three changes form a transaction, unless two of them have the same key, which etcd
        // rejects.
        const first = at - (at % 3)
        const isOneTxn = new Set(all.slice(first, first + 3).map((other) => other.key)).size === 3
        const main = isOneTxn ? first + 2 : revision
        const created = live.get(one.key)?.created ?? main
        if (one.isDeletion) live.delete(one.key)
        else live.set(one.key, { created, value: `value ${at}` })
        const value = recordOf(one.key, { main, ...live.get(one.key) })
        sizes.set(one.key, [...(sizes.get(one.key) ?? []), value.length])
        return { key: encodeRevision(main, revision - main, one.isDeletion), value }
      })
      const files = inMemoryFiles(await snapshotOf(database(records)))
      const reader = new KeyReader(await openRecords('s', { files }), all.length + 1, limit)
      const interval = { from: Buffer.from(from), end: undefined }
      const isInRange = ([name]: readonly [string, unknown]) =>
        Buffer.compare(Buffer.from(name), interval.from) >= 0
      const inOrder = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]) =>
        Buffer.compare(Buffer.from(a), Buffer.from(b))
      const actual: unknown[] = []
      for await (const kvs of reader.keyValues(interval, { withValues: true })) {
        actual.push(...kvs.map((kv) => [`${kv.key}`, `${kv.value}`]))
      }
      const expected = [...live].filter(isInRange).sort(inOrder)
      expect(actual).toEqual(expected.map(([name, { value }]) => [name, value]))
      expect(await reader.count(interval)).toBe(expected.length)

      const past: unknown[] = []
      for await (const usages of reader.usage(interval)) {
        past.push(...usages.map((usage) => [`${usage.key}`, usage.pastBytes]))
      }
      const sum = (name: string, recordSizes: readonly number[]) =>
        recordSizes.slice(0, live.has(name) ? -1 : undefined).reduce((a, b) => a + b, 0)
      const everything = [...sizes].filter(isInRange).sort(inOrder)
      expect(past).toEqual(everything.map(([name, recordSizes]) => [name, sum(name, recordSizes)]))
    }),
    { numRuns: repetitions({ always: 40, all: 150 }) },
  )
})

async function readerOf(records: Item[], options?: WindowOptions): Promise<KeyReader> {
  const files = inMemoryFiles(await snapshotOf(database(records)))
  return new KeyReader(await openRecords('s', { files }), 10_000, options)
}

test('finds a key that was deleted and recreated a thousand times', async () => {
  const records = Array.from({ length: 2001 }, (_, at) => {
    return record(at + 2, 'lock', at % 2 === 0 ? `${at}` : undefined)
  })
  const reader = await readerOf(records)
  expect(`${(await reader.get(Buffer.from('lock')))?.value}`).toBe('2000')
})

test('any number of single-key lookups needs only two passes', async () => {
  const names = Array.from({ length: 100 }, (_, at) => `key ${100 + at}`)
  const files = inMemoryFiles(
    await snapshotOf(database(names.map((n, at) => record(at + 2, n, n)))),
  )
  const records = await openRecords('s', { files })
  let passCount = 0
  const blocks = () => {
    passCount++
    return records.blocks()
  }
  const reader = new KeyReader({ ...records, blocks }, 10_000)
  for (const name of names) expect(`${(await reader.get(Buffer.from(name)))?.value}`).toBe(name)
  expect(passCount).toBe(2)
})

test('a value may be larger than the memory limit of the window', async () => {
  const records = ['a', 'b', 'c'].map((name, at) => record(at + 2, name, name.repeat(1000)))
  const reader = await readerOf(records, { bytesMax: 500, recordsMax: 10 })
  expect(await reader.count({ from: Buffer.of(0), end: undefined })).toBe(3)
})

/** Encodes a KeyValue, or a tombstone if `value` is undefined. */
function recordOf(
  key: string,
  { main, created, value }: { main: number; created?: number; value?: string },
): Uint8Array {
  const kv = KeyValue.create({ key: Buffer.from(key) })
  if (value === undefined) return KeyValue.encode(kv).finish()
  const revisions = { create_revision: `${created}`, mod_revision: `${main}`, version: '1' }
  return KeyValue.encode({ ...kv, ...revisions, value: Buffer.from(value) }).finish()
}
