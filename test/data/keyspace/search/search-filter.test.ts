// Tests searching an encoded range response. The result must equal that of checking each key-value
// separately, for any bytes and any position of the text.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeKeyValues } from '../../../../src/data/keyspace/key-values.js'
import { compileGlob, compileRegex } from '../../../../src/data/keyspace/search/pattern.js'
import { createMatcher, type Search } from '../../../../src/data/keyspace/search/search-filter.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { repetitions } from '../../../support/runner/repetitions.js'

interface KeyAndValue {
  key: Buffer
  value: Buffer
}

function encodeResponse(stored: readonly KeyAndValue[]): Buffer {
  const kvs = stored.map((one, at) => KeyValue.fromPartial({ ...one, mod_revision: String(at) }))
  return Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({ kvs })).finish())
}

function runSearch(stored: readonly KeyAndValue[], search: Partial<Search>): string[] {
  const isWanted = createMatcher({ separator: Buffer.from('/'), keyRegexes: [], ...search })
  const matches = [...decodeKeyValues(encodeResponse(stored), isWanted)].flat()
  // Read the fields only after all key-values have been collected, as a caller that retains them
  // does.
  return matches.map(({ modRevision, key }) => `${modRevision} ${key.toString('latin1')}`)
}

const part = fc.constantFrom('a', 'b', 'ab', '/', '//', 'é', '\u212a', '\n', '%', '\xff')
const text = fc
  .array(part, { maxLength: 8 })
  .map((parts) =>
    Buffer.concat(parts.map((one) => Buffer.from(one, one === '\xff' ? 'latin1' : 'utf8'))),
  )
const stored = fc.array(fc.record({ key: text, value: text }), { maxLength: 30 })

const lastName = (key: Buffer): string => key.subarray(key.lastIndexOf('/') + 1).toString()

const searches: readonly [what: string, Partial<Search>, (one: KeyAndValue) => boolean][] = [
  ['a glob', { namePattern: compileGlob('a?') }, ({ key }) => /^a.$/su.test(lastName(key))],
  [
    'an expression',
    { keyRegexes: [compileRegex('b.a')] },
    ({ key }) => /b.a/mu.test(key.toString()),
  ],
  [
    'two expressions',
    { keyRegexes: [compileRegex('^a'), compileRegex('(?i)k')] },
    ({ key }) => /^a/mu.test(key.toString()) && /k/imu.test(key.toString()),
  ],
  ['a text', { valueSubstring: Buffer.from('ab') }, ({ value }) => value.includes('ab')],
  [
    'a text in either',
    { keyOrValueSubstring: Buffer.from('ab') },
    ({ key, value }) => key.includes('ab') || value.includes('ab'),
  ],
  ['no text', { valueSubstring: Buffer.alloc(0) }, () => true],
  ['a byte', { valueSubstring: Buffer.of(0xff) }, ({ value }) => value.includes(0xff)],
  [
    'an expression for values',
    { valueRegex: compileRegex('^b$') },
    ({ value }) => /^b$/mu.test(value.toString()),
  ],
]

test.each(searches)('a search for %s finds exactly the matching keys', (_what, search, isMatch) => {
  fc.assert(
    fc.property(stored, (all) => {
      const expected = all.flatMap((one, at) =>
        isMatch(one) ? [`${at} ${one.key.toString('latin1')}`] : [],
      )
      expect(runSearch(all, search)).toEqual(expected)
    }),
    { numRuns: repetitions({ always: 50, all: 200 }) },
  )
})

test('a multi-byte separator ends a path segment, but part of it does not', () => {
  const all = ['a::b', 'a:b', 'b', '::b', 'b::'].map((key) => Buffer.from(key))
  const search = { namePattern: compileGlob('b'), separator: Buffer.from('::') }
  const names = runSearch(
    all.map((key) => ({ key, value: Buffer.alloc(0) })),
    search,
  )
  expect(names).toEqual(['0 a::b', '2 b', '3 ::b'])
})

test('a search continues beyond the first chunk that it scans', () => {
  const all = Array.from({ length: 5000 }, (_, at) => ({
    key: Buffer.from(`/many/${at}`),
    value: Buffer.alloc(40, at % 1000 === 7 ? 'x' : 'y'),
  }))
  const expected = [7, 1007, 2007, 3007, 4007].map((at) => `${at} /many/${at}`)
  expect(runSearch(all, { valueSubstring: Buffer.from('x') })).toEqual(expected)
  expect(runSearch(all, { valueRegex: /x$/mu })).toEqual(expected)
  expect(runSearch(all, { keyRegexes: [/0?07$/mu], valueSubstring: Buffer.from('x') })).toEqual(
    expected.slice(1),
  )
})

test('escaped punctuation does not change the meaning of the rest of an expression', () => {
  expect(compileRegex('^\\p{L}+\\-.$').test('äb-😀')).toBe(true)
  expect(compileRegex('{"a"\\:').test('{"a":1}')).toBe(true)
})

test.each(['\\Aa', '[[:digit:]]+', '{\\p{L}'])('%s is refused instead of read as text', (text) => {
  expect(() => compileRegex(text)).toThrow(SyntaxError)
})
