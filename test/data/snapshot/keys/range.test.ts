// Tests range requests on a snapshot file: the response matches the history in the file for every
// revision and range, and corruption is reported.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { snapshotRange, snapshotRangeChunks } from '../../../../src/data/snapshot/keys/range.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import type { Item } from '../../../../src/storage/bbolt/writer.js'
import { encodeRevision, metaKey } from '../../../../src/storage/schema.js'
import { inMemoryFiles } from '../../../support/disks/in-memory-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'

interface Change {
  readonly key: string
  readonly isDeletion: boolean
}

type KeyValueMap = Map<string, KeyValue>

/** Returns the records of a history, and the live keys after each revision, indexed by revision. */
function historyOf(changes: readonly Change[]): { records: Item[]; states: KeyValueMap[] } {
  const records: Item[] = []
  let live: KeyValueMap = new Map()
  const states: KeyValueMap[] = [live, live]
  for (const { key, isDeletion } of changes) {
    const before = live.get(key)
    if (isDeletion && before === undefined) continue
    const main = states.length
    live = new Map(live)
    if (isDeletion) {
      records.push(record(main, key))
      live.delete(key)
    } else {
      const kv = KeyValue.fromPartial({
        key: Buffer.from(key),
        value: Buffer.from(`at ${main}`),
        mod_revision: `${main}`,
        create_revision: before?.create_revision ?? `${main}`,
        version: `${Number(before?.version ?? '0') + 1}`,
      })
      records.push({ key: encodeRevision(main, 0), value: KeyValue.encode(kv).finish() })
      live.set(key, kv)
    }
    states.push(live)
  }
  return { records, states }
}

const keys = fc.constantFrom('a', 'aa', 'ab', 'b', '\u0001', 'é')
const change = fc.record({ key: keys, isDeletion: fc.boolean() })

test('returns the key-values that exist at each revision', async () => {
  const cases = fc.asyncProperty(
    fc.array(change, { maxLength: 30 }),
    keys,
    fc.option(fc.oneof(keys, fc.constant('\0')), { nil: '' }),
    async (changes, from, to) => {
      const { records, states } = historyOf(changes)
      const files = inMemoryFiles(await snapshotOf(database(records)))
      const last = states.length - 1
      const [key, range_end] = [Buffer.from(from), Buffer.from(to)]
      const isInside = ({ key: one }: KeyValue): boolean => {
        if (to === '') return key.equals(one)
        const isBelow = to === '\0' || Buffer.compare(one, range_end) < 0
        return Buffer.compare(one, key) >= 0 && isBelow
      }
      for (let revision = 0; revision <= last; revision++) {
        const request = { key, range_end, revision: `${revision}` }
        const { kvs, count, header } = await snapshotRange('s', request, { files })
        const state = states[revision === 0 ? last : revision] ?? new Map()
        const expected = [...state.values()]
          .filter(isInside)
          .sort((a, b) => Buffer.compare(a.key, b.key))
        expect(kvs).toEqual(expected)
        expect([count, header?.revision]).toEqual([`${expected.length}`, `${last}`])
      }
      const beyond = { key, revision: `${last + 1}` }
      await expect(snapshotRange('s', beyond, { files })).rejects.toThrow('future revision')
    },
  )
  await fc.assert(cases, { numRuns: repetitions({ always: 12, all: 40 }) })
})

test('rejects a compacted revision and returns what the compaction kept', async () => {
  const records = [record(3, 'a', '1'), record(7, 'b', '1')]
  const compacted = { key: metaKey.scheduledCompactRevision, value: encodeRevision(5, 0) }
  const files = inMemoryFiles(await snapshotOf(database(records, [compacted])))
  const at = (revision: number) =>
    snapshotRange('s', { key: Buffer.from('a'), revision: `${revision}` }, { files })
  await expect(at(4)).rejects.toThrow('required revision has been compacted')
  expect((await at(5)).kvs.map(({ value }) => String(value))).toEqual(['1'])
})

test('a large response is produced in small chunks', async () => {
  const value = 'v'.repeat(1_000_000)
  const records = Array.from({ length: 20 }, (_, at) => record(at + 2, `k${at % 15}`, value))
  const files = inMemoryFiles(await snapshotOf(database(records)))
  const sizes: number[] = []
  const request = { key: Buffer.from('k'), range_end: Buffer.from('l') }
  for await (const chunk of snapshotRangeChunks('s', request, { files })) sizes.push(chunk.length)
  expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(15_000_000)
  expect(Math.max(...sizes)).toBeLessThan(2_500_000)
})

test('a revision bump marker counts as a revision but not as a key', async () => {
  const marker = { key: encodeRevision(1000, 0), value: Buffer.alloc(0) }
  const files = inMemoryFiles(await snapshotOf(database([record(2, 'a', '1'), marker])))
  const everything = { key: Buffer.from([0]), range_end: Buffer.from([0]) }
  const { kvs, header } = await snapshotRange('s', everything, { files })
  expect(kvs.map(({ key }) => String(key))).toEqual(['a'])
  expect(header?.revision).toBe('1000')
})

test('a record that cannot be decoded is reported with its offset', async () => {
  const broken = { key: encodeRevision(3, 0), value: Buffer.from('0a01', 'hex') }
  const files = inMemoryFiles(await snapshotOf(database([record(2, 'a', '1'), broken])))
  await expect(snapshotRange('s', { key: Buffer.from('a') }, { files })).rejects.toThrow(
    /^s is damaged at byte \d+ \(invalid record\); use another snapshot$/,
  )
})
