// Tests the conversion of prefixes and open-ended ranges to etcd key ranges.
import { endRangeForPrefix } from 'etcd3/lib/util.js'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { openEnd, prefixEnd } from '../../../src/protocol/etcd/key-order.js'
import { fromKeyRange, prefixRange } from '../../../src/protocol/etcd/key-range.js'

test.each([
  ['61', '62'],
  ['6100', '6101'],
  ['61ff', '62'],
  ['61ffff', '62'],
  ['00', '01'],
  ['fe', 'ff'],
  ['ff', '00'],
  ['ffff', '00'],
  ['', '00'],
])('the prefix %s has the range end %s', (prefix, end) => {
  expect(prefixEnd(Buffer.from(prefix, 'hex')).toString('hex')).toBe(end)
})

test('a key is in a prefix range exactly if it starts with the prefix', () => {
  const keys = fc.uint8Array({ minLength: 1, maxLength: 4 }).map((bytes) => Buffer.from(bytes))
  fc.assert(
    fc.property(keys, keys, (prefix, key) => {
      const { key: first, range_end: end } = prefixRange(prefix)
      const isOpen = end.equals(openEnd)
      const isInside = Buffer.compare(key, first) >= 0 && (isOpen || Buffer.compare(key, end) < 0)
      expect(isInside).toBe(key.subarray(0, prefix.length).equals(prefix))
    }),
    { numRuns: 2000 },
  )
})

test('prefixEnd() matches the etcd3 package and does not modify its argument', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 6 }), (bytes) => {
      const prefix = Buffer.from(bytes)
      expect(prefixEnd(prefix)).toEqual(endRangeForPrefix(prefix))
      expect(prefix).toEqual(Buffer.from(bytes))
    }),
  )
})

test('the empty key stands for the lowest possible key', () => {
  expect(prefixRange(Buffer.alloc(0))).toEqual({ key: openEnd, range_end: openEnd })
  expect(fromKeyRange(Buffer.alloc(0))).toEqual({ key: openEnd, range_end: openEnd })
  expect(fromKeyRange(Buffer.from('a'))).toEqual({ key: Buffer.from('a'), range_end: openEnd })
})
