// What a search finds in an answer: the same as a look at each pair by itself, whatever bytes there
// are and wherever a text stands.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeKeyValues } from '../../../src/data/keyspace/key-values.js'
import { globPattern, regexPattern } from '../../../src/data/keyspace/pattern.js'
import { createMatcher, type Search } from '../../../src/data/keyspace/search-filter.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'

interface Stored {
  key: Buffer
  value: Buffer
}

function answer(stored: readonly Stored[]): Buffer {
  const kvs = stored.map((one, at) => KeyValue.fromPartial({ ...one, mod_revision: String(at) }))
  return Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({ kvs })).finish())
}

function found(stored: readonly Stored[], search: Partial<Search>): string[] {
  const isWanted = createMatcher({ separator: Buffer.from('/'), regexes: [], ...search })
  const pairs = [...decodeKeyValues(answer(stored), isWanted)].flat()
  // Read when all of them are there, as whoever keeps pairs does.
  return pairs.map(({ modRevision, key }) => `${modRevision} ${key.toString('latin1')}`)
}

const part = fc.constantFrom('a', 'b', 'ab', '/', '//', 'é', '\u212a', '\n', '%', '\xff')
const text = fc
  .array(part, { maxLength: 8 })
  .map((parts) =>
    Buffer.concat(parts.map((one) => Buffer.from(one, one === '\xff' ? 'latin1' : 'utf8'))),
  )
const stored = fc.array(fc.record({ key: text, value: text }), { maxLength: 30 })

const lastName = (key: Buffer): string => key.subarray(key.lastIndexOf('/') + 1).toString()

const searches: readonly [what: string, Partial<Search>, (one: Stored) => boolean][] = [
  ['a glob', { name: globPattern('a?') }, ({ key }) => /^a.$/su.test(lastName(key))],
  ['an expression', { regexes: [regexPattern('b.a')] }, ({ key }) => /b.a/mu.test(key.toString())],
  [
    'two expressions',
    { regexes: [regexPattern('^a'), regexPattern('(?i)k')] },
    ({ key }) => /^a/mu.test(key.toString()) && /k/imu.test(key.toString()),
  ],
  ['a text', { value: Buffer.from('ab') }, ({ value }) => value.includes('ab')],
  [
    'a text in either',
    { text: Buffer.from('ab') },
    ({ key, value }) => key.includes('ab') || value.includes('ab'),
  ],
  ['no text', { value: Buffer.alloc(0) }, () => true],
  ['a byte', { value: Buffer.of(0xff) }, ({ value }) => value.includes(0xff)],
  [
    'an expression for values',
    { valueRegex: regexPattern('^b$') },
    ({ value }) => /^b$/mu.test(value.toString()),
  ],
]

test.each(searches)('%s is found where it is, and nowhere else', (_what, search, isIn) => {
  fc.assert(
    fc.property(stored, (all) => {
      const expected = all.flatMap((one, at) =>
        isIn(one) ? [`${at} ${one.key.toString('latin1')}`] : [],
      )
      expect(found(all, search)).toEqual(expected)
    }),
    { numRuns: 200 },
  )
})

test('a separator of several bytes ends names, and half of it does not', () => {
  const all = ['a::b', 'a:b', 'b', '::b', 'b::'].map((key) => Buffer.from(key))
  const search = { name: globPattern('b'), separator: Buffer.from('::') }
  const names = found(
    all.map((key) => ({ key, value: Buffer.alloc(0) })),
    search,
  )
  expect(names).toEqual(['0 a::b', '2 b', '3 ::b'])
})

test('a search goes on behind the stretch that it reads at once', () => {
  const all = Array.from({ length: 5000 }, (_, at) => ({
    key: Buffer.from(`/many/${at}`),
    value: Buffer.alloc(40, at % 1000 === 7 ? 'x' : 'y'),
  }))
  const expected = [7, 1007, 2007, 3007, 4007].map((at) => `${at} /many/${at}`)
  expect(found(all, { value: Buffer.from('x') })).toEqual(expected)
  expect(found(all, { valueRegex: /x$/mu })).toEqual(expected)
  expect(found(all, { regexes: [/0?07$/mu], value: Buffer.from('x') })).toEqual(expected.slice(1))
})
