// These tests check that a row is located by its index in a large directory without reading the
// directory from the beginning.
import { expect, test } from 'vitest'
import { seekToOffset } from '../../../../../src/cli/ui/model/keys/seek.js'
import type { Source } from '../../../../../src/data/keyspace/sources/source.js'
import { openEnd } from '../../../../../src/protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../../../src/protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../../src/protocol/etcd/key-value-view.js'

/** Creates a fake source over the sorted `keys` that counts its calls. */
function fakeSource(keys: readonly Buffer[]) {
  const calls = { counts: 0, read: 0 }
  /** Returns the index of `key`, or its insertion point. */
  const indexOf = (key: Buffer): number => {
    let [from, to] = [0, keys.length]
    while (from < to) {
      const middle = (from + to) >> 1
      if (Buffer.compare(keys[middle] ?? key, key) < 0) from = middle + 1
      else to = middle
    }
    return from
  }
  const within = ({ key, range_end: end }: KeyRange): readonly Buffer[] =>
    keys.slice(indexOf(key), end.equals(openEnd) ? keys.length : indexOf(end))
  const source: Pick<Source, 'keyValues' | 'countKeys'> = {
    async *keyValues(range) {
      calls.read++
      yield within(range)
        .slice(0, 1)
        .map((key) => ({ key }) as KeyValueView)
    },
    async countKeys(ranges) {
      calls.counts++
      return ranges.map((range) => within(range).length)
    },
  }
  return { source, calls, within }
}

const digits = Array.from({ length: 5000 }, (_, at) => `/a/${String(at).padStart(7, '0')}`)
const long = digits.map((key) => `/a/${'long/'.repeat(40)}${key}`)
const nested = digits.map((_, at) => `/a/${'x'.repeat(at % 200)}${'/y'.repeat(at % 7)}/${at}`)
const raw = Array.from({ length: 5000 }, (_, at) => {
  return Buffer.concat([Buffer.from('/a/'), Buffer.of(0xff, at % 256, 0xff, at >> 8)])
})

test.each([
  ['numbers', digits.map((key) => Buffer.from(key)), 500],
  ['a long common prefix', long.map((key) => Buffer.from(key)), 500],
  ['keys that are prefixes of others', nested.map((key) => Buffer.from(key)), 5000],
  ['non-UTF-8 bytes', raw, 500],
])('locates rows with few requests: %s', async (_what, unsorted, readMax) => {
  const keys = unsorted.sort(Buffer.compare)
  for (const prefix of ['/a/', '']) {
    for (const skip of [1, 499, 501, 1234, 2500, 4999, 5000, 6000]) {
      const { source, calls, within } = fakeSource(keys)
      const all = prefixRange(Buffer.from(prefix))
      const position = await seekToOffset(source, { range: all, skip })
      const keysInRange = within(position.range)
      expect(position.skip).toBeGreaterThan(0)
      if (skip <= keys.length) expect(position.skip).toBeLessThanOrEqual(readMax)
      expect(keysInRange[position.skip - 1]).toEqual(keys[skip - 1])
      expect(keysInRange.at(-1) ?? keys.at(-1)).toEqual(keys.at(-1))
      expect(calls.counts).toBeLessThan(50)
    }
  }
})
