// These tests check that the changes in a large directory are reported incrementally, and that the
// scan stops when the consumer does.
import { expect, test } from 'vitest'
import {
  createTextMatcher,
  searchRows,
  streamChangedRows,
} from '../../../../../src/cli/ui/model/keys/rows.js'
import { createKeyValue } from '../../../../../src/data/keyspace/key-values.js'
import type { Source } from '../../../../../src/data/keyspace/sources/source.js'
import type { KeyValueView } from '../../../../../src/protocol/etcd/key-value-view.js'
import { createManualClock } from '../../../../support/clocks/manual-clock.js'

/** Creates a source with ten batches of 100 keys. Each batch takes one second on a manual clock. */
function slowSource(valueAt: (index: number) => string) {
  const clock = createManualClock()
  const seen = { batches: 0 }
  const source: Pick<Source, 'timeline' | 'keyValues' | 'get' | 'revision'> = {
    timeline: {},
    async *keyValues() {
      for (; seen.batches < 10; seen.batches++) {
        clock.advance(1000)
        yield Array.from({ length: 100 }, (_, at): KeyValueView => {
          const index = 100 * seen.batches + at
          const key = Buffer.from(`/a/${String(index).padStart(4, '0')}`)
          return createKeyValue({ key, value: Buffer.from(valueAt(index)), lease: 0n })
        })
      }
    },
    get: async () => [],
    revision: async () => 7,
  }
  return { source, seen, clock }
}

const params = { prefix: '/a/', at: '5', after: undefined }

test('reports sparse changes as they are found, with the number of keys scanned', async () => {
  const [older, now] = [slowSource(() => 'x'), slowSource((at) => (at % 600 === 50 ? 'y' : 'x'))]
  const reports: [scannedCount: number, keys: string[], hasMore: boolean][] = []
  const sources = { older: older.source, now: now.source }
  for await (const { scannedCount, rows, hasMore } of streamChangedRows(
    sources,
    params,
    now.clock,
  )) {
    reports.push([scannedCount, rows.map(({ key }) => key), hasMore])
  }
  expect(reports[0]).toEqual([100, ['/a/0050'], true])
  expect(reports[5]).toEqual([600, ['/a/0050'], true])
  expect(reports.at(-1)).toEqual([1000, ['/a/0050', '/a/0650'], false])
})

test('stops reading when the consumer stops iterating', async () => {
  const [older, now] = [slowSource(() => 'x'), slowSource(() => 'x')]
  const sources = { older: older.source, now: now.source }
  for await (const { scannedCount } of streamChangedRows(sources, params, now.clock)) {
    if (scannedCount >= 300) break
  }
  expect(now.seen.batches).toBeLessThan(5)
})

test('a search of a past state marks the matches that have changed since', async () => {
  const { source } = slowSource(() => 'then')
  const getLatest = async (keys: readonly Buffer[]) =>
    keys.map((key, index) => {
      const text = ['then', 'now'][index]
      return text ? createKeyValue({ key, value: Buffer.from(text), lease: 0n }) : undefined
    })
  const query = { prefix: '/a/', text: 'then', getLatest }
  const found: unknown[] = []
  for await (const { rows } of searchRows(source, query, { now: () => 0 }))
    found.push(...rows.map(({ mark, oldValue, value }) => [mark, oldValue?.text, value?.text]))
  expect(found.slice(0, 3)).toEqual([
    [undefined, 'then', 'then'],
    ['changed', 'then', 'now'],
    ['deleted', 'then', undefined],
  ])
})

test('a search that reports no progress still returns 500 matches', async () => {
  const { source } = slowSource(() => 'match')
  const query = { prefix: '/a/', text: 'match' }
  const counts: number[] = []
  for await (const { rows } of searchRows(source, query, { now: () => 0 })) counts.push(rows.length)
  expect(counts).toEqual([500])
})

test.each([
  ['北京', '{"city":"\\u5317\\u4eac"}', true],
  ['a&b', '["a\\u0026b"]', true],
  ['\\u5317', '{"city":"\\u5317"}', true],
  ['北', 'not JSON: \\u5317', false],
  ['москва', 'Москва', true],
  ['москва', '{"city":"\\u041cосква"}', true],
  ['москва', 'Минск', false],
  ['istanbul', 'İstanbul', true],
  ['İSTANBUL', 'istanbul', true],
  ['istanbul', '["\\u0130stanbul"]', true],
  ['ISPARTA', 'ısparta', true],
  ['strasse', 'Straße', true],
  ['οδοσ', 'ΟΔΟΣ', true],
  ['a.c', 'abc', false],
  ['A-(b', 'a-(B', true],
])('a search for %s in %s finds it: %s', (text, value, isFound) => {
  const kv = createKeyValue({ key: Buffer.from('/k'), value: Buffer.from(value), lease: 0n })
  expect(createTextMatcher({ prefix: '', text })(kv)).toBe(isFound)
})

test.each([
  ['NEEDLE', ['latin1']],
  ['москва', ['utf8']],
])('a search for %s decodes a binary value once, as %s', (text, expected) => {
  const value = Buffer.concat([Buffer.alloc(100, 0xff), Buffer.from('Needle Москва')])
  const decodings: string[] = []
  value.toString = (encoding = 'utf8', ...range) => {
    decodings.push(encoding)
    return Buffer.prototype.toString.call(value, encoding, ...range)
  }
  // `createKeyValue()` would replace the buffer that records its decodings.
  const kv = { key: Buffer.from('/k'), value } as KeyValueView
  expect(createTextMatcher({ prefix: '', text })(kv)).toBe(true)
  expect(decodings).toEqual(expected)
})

test('a search for a byte that is not UTF-8 finds that byte and no other', () => {
  const kv = createKeyValue({ key: Buffer.from('/k'), value: Buffer.of(0xff), lease: 0n })
  const isFound = (text: string): boolean => createTextMatcher({ prefix: '', text })(kv)
  expect(['\udcff', '\udcfe'].map(isFound)).toEqual([true, false])
})
