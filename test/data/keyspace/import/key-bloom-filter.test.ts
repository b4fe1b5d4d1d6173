// Tests that the Bloom filter detects every duplicate key and has few false positives.
import { expect, test } from 'vitest'
import { KeyBloomFilter } from '../../../../src/data/keyspace/import/key-bloom-filter.js'
import { repetitions } from '../../../support/runner/repetitions.js'

const keyCount = repetitions({ always: 10_000, all: 100_000 })

test.each([undefined, 0.3 * keyCount])(
  'recognizes every repeated key and no new key, with a table size of %s',
  (keysMax) => {
    const seen = new KeyBloomFilter(keysMax)
    const keys = Array.from({ length: keyCount }, (_, index) => Buffer.from(`name${index}`))
    expect(keys.filter((key) => seen.add(key))).toEqual([])
    expect(keys.every((key) => seen.add(key))).toBe(true)
  },
)
