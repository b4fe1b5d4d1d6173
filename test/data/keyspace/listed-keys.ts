// A fake source that serves a list of keys from memory and counts how much is read from it.

import type { Source } from '../../../src/data/keyspace/sources/source.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'
import { KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'

export interface ListedKeys extends Pick<Source, 'keyValues' | 'usage' | 'firstKeys'> {
  readonly calls: number
  readonly pairsRead: number
  /** The keys of all requested ranges, which etcd counts whatever the limit. */
  readonly pairsCounted: number
}

/**
 * Returns a source in which the value of each key is the key itself. Each page is twice the size of
 * the previous one. With `isFar`, it acts as a remote source and offers `firstKeys`, which returns
 * the first keys of many ranges in one call.
 */
export function listedKeys(names: readonly string[], { isFar = false } = {}): ListedKeys {
  const pairs = [...names].sort().map((name) => {
    const key = Buffer.from(name, 'latin1')
    const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial({ key, value: key })).finish())
    return new KeyValueView(bytes, 0, bytes.length)
  })
  let calls = 0
  let pairsRead = 0
  let pairsCounted = 0
  /** Returns the number of keys that sort before `key`. */
  const countBefore = (key: Buffer): number => {
    let [low, high] = [0, pairs.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (Buffer.compare(pairs[middle]?.key ?? key, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
  const within = ({ key, range_end: end }: KeyRange): KeyValueView[] =>
    pairs.slice(countBefore(key), end.equals(openEnd) ? undefined : countBefore(end))
  const firstKeys: Source['firstKeys'] = async (ranges, max) => {
    calls++
    return ranges.map((range) => {
      const inside = within(range)
      pairsRead += Math.min(inside.length, max)
      pairsCounted += inside.length
      const keys = inside.slice(0, max).map(({ key }) => key)
      return { keys, hasMore: inside.length > max, count: inside.length }
    })
  }
  return {
    ...(isFar && { firstKeys }),
    get calls() {
      return calls
    },
    get pairsRead() {
      return pairsRead
    },
    get pairsCounted() {
      return pairsCounted
    },
    async *keyValues(range, { firstBatchMax = 1000 } = {}) {
      const inside = within(range)
      for (let at = 0, size = firstBatchMax; at < inside.length; at += size, size *= 2) {
        calls++
        const page = inside.slice(at, at + size)
        pairsRead += page.length
        pairsCounted += inside.length - at
        yield page
      }
    },
    async *usage(range) {
      for await (const page of this.keyValues(range)) {
        yield page.map(({ key }) => ({ key, sizeBytes: 1 }))
      }
    },
  }
}
