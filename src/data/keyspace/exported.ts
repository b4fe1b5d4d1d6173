// exported.ts: what an export is as a source, whether it is a file or a folder: the keys of one
// level as they were at one revision, without any history.

import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { Pair } from '../../protocol/etcd/pair.js'
import type { Level } from './level.js'
import { wantedOf } from './pairs.js'
import { type ReadOptions, type Source, SourceError } from './source.js'

export interface Exported extends Source {
  readonly level: Level
  readonly count: number
}

export interface Contents {
  name: string
  level: Level
  revision: number
  count: number
  /** In key order. */
  pairs(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly Pair[]>
  /** Seconds that each lease was granted for. */
  ttls: ReadonlyMap<bigint, number | undefined>
  close(): Promise<void>
}

export function exported({ revision, ttls, ...contents }: Contents): Exported {
  const { name, pairs } = contents
  return {
    ...contents,
    pairs: (range, options) => wantedOf(pairs(range, options), options),
    // Its keys have no revisions: only values can be compared.
    timeline: {},
    revision: async () => revision,
    changes() {
      throw new SourceError(`${name} is an export: it has no history`)
    },
    usage: (range) => pairs(range, { detail: 'sizes' }),
    async get(keys) {
      const found: (Pair | undefined)[] = []
      for (const key of keys) found.push(await only(pairs, key))
      return found
    },
    counts: (ranges) => countsIn(pairs, ranges),
    ttlOf: async (lease) => ttls.get(lease),
  }
}

/** In one reading: to find the first key of a range takes that of many others. */
async function countsIn(pairs: Contents['pairs'], ranges: readonly KeyRange[]): Promise<number[]> {
  const counts = ranges.map(() => 0)
  const coming = ranges.map((range, at) => ({ range, at }))
  coming.sort((a, b) => b.range.key.compare(a.range.key))
  let open: typeof coming = []
  const from = coming.at(-1)?.range.key
  if (from === undefined) return counts
  for await (const some of pairs({ key: from, range_end: openEnd })) {
    for (const { key } of some) {
      for (let next = coming.at(-1); next && sideOf(key, next.range) >= 0; next = coming.at(-1)) {
        open.push(next)
        coming.pop()
      }
      open = open.filter(({ range }) => sideOf(key, range) === 0)
      for (const { at } of open) counts[at] = (counts[at] ?? 0) + 1
      if (open.length === 0 && coming.length === 0) return counts
    }
  }
  return counts
}

async function only(pairs: Contents['pairs'], key: Buffer): Promise<Pair | undefined> {
  for await (const [pair] of pairs({ key, range_end: Buffer.alloc(0) }, { detail: 'values' })) {
    if (pair !== undefined) return pair
  }
  return undefined
}

/** Where a key lies: before a range, in it, or behind it. */
export function sideOf(key: Buffer, { key: from, range_end: end }: KeyRange): -1 | 0 | 1 {
  if (key.compare(from) < 0) return -1
  if (end.length === 0) return key.equals(from) ? 0 : 1
  return end.equals(openEnd) || key.compare(end) < 0 ? 0 : 1
}
