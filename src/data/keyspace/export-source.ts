// exported.ts: what an export is as a source, whether it is a file or a folder: the keys of one
// level as they were at one revision, without any history.

import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import type { KeyDirectory } from './key-directory.js'
import { filterBatches } from './key-values.js'
import { type ReadOptions, type Source, SourceError } from './source.js'

export interface ExportSource extends Source {
  readonly directory: KeyDirectory
  readonly count: number
}

export interface ExportContents {
  name: string
  directory: KeyDirectory
  revision: number
  count: number
  /** In key order. */
  pairs(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly KeyValueView[]>
  /** Seconds that each lease was granted for. */
  ttls: ReadonlyMap<bigint, number | undefined>
  close(): Promise<void>
}

export function createExportSource({ revision, ttls, ...contents }: ExportContents): ExportSource {
  const { name, pairs } = contents
  return {
    ...contents,
    pairs: (range, options) => filterBatches(pairs(range, options), options),
    // Its keys have no revisions: only values can be compared.
    timeline: {},
    revision: async () => revision,
    changes() {
      throw new SourceError(`${name} is an export: it has no history`)
    },
    usage: (range) => pairs(range, { detail: 'sizes' }),
    async get(keys) {
      const results: (KeyValueView | undefined)[] = []
      for (const key of keys) results.push(await readKey(pairs, key))
      return results
    },
    counts: (ranges) => countRanges(pairs, ranges),
    ttlOf: async (lease) => ttls.get(lease),
  }
}

/** In one reading: to find the first key of a range takes that of many others. */
async function countRanges(
  pairs: ExportContents['pairs'],
  ranges: readonly KeyRange[],
): Promise<number[]> {
  const counts = ranges.map(() => 0)
  const upcoming = ranges.map((range, index) => ({ range, at: index }))
  upcoming.sort((a, b) => b.range.key.compare(a.range.key))
  let active: typeof upcoming = []
  const from = upcoming.at(-1)?.range.key
  if (from === undefined) return counts
  for await (const batch of pairs({ key: from, range_end: openEnd })) {
    for (const { key } of batch) {
      for (
        let next = upcoming.at(-1);
        next && compareToRange(key, next.range) >= 0;
        next = upcoming.at(-1)
      ) {
        active.push(next)
        upcoming.pop()
      }
      active = active.filter(({ range }) => compareToRange(key, range) === 0)
      for (const { at: index } of active) counts[index] = (counts[index] ?? 0) + 1
      if (active.length === 0 && upcoming.length === 0) return counts
    }
  }
  return counts
}

async function readKey(
  pairs: ExportContents['pairs'],
  key: Buffer,
): Promise<KeyValueView | undefined> {
  for await (const [kv] of pairs({ key, range_end: Buffer.alloc(0) }, { detail: 'values' })) {
    if (kv !== undefined) return kv
  }
  return undefined
}

/** Where a key lies: before a range, in it, or behind it. */
export function compareToRange(key: Buffer, { key: from, range_end: end }: KeyRange): -1 | 0 | 1 {
  if (key.compare(from) < 0) return -1
  if (end.length === 0) return key.equals(from) ? 0 : 1
  return end.equals(openEnd) || key.compare(end) < 0 ? 0 : 1
}
