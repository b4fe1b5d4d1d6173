// This module implements `Source` for an export, whether it is a file or a directory. An export
// holds the keys of one key directory at one revision, and has no history.

import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { KeyDirectory } from '../key-directory.js'
import { filterBatches } from '../key-values.js'
import { type ReadOptions, type Source, SourceError } from '../sources/source.js'

export interface ExportSource extends Source {
  readonly directory: KeyDirectory
  readonly keyCount: number
}

/** What the reader of one export format provides to `createExportSource`. */
export interface ExportContents {
  name: string
  directory: KeyDirectory
  revision: number
  keyCount: number
  /** Yields the key-values of `range` in key order. */
  keyValues(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly KeyValueView[]>
  /** The TTL in seconds that each lease was granted with. */
  ttls: ReadonlyMap<bigint, number | undefined>
  close(): Promise<void>
}

export function createExportSource({ revision, ttls, ...contents }: ExportContents): ExportSource {
  const { name, keyValues } = contents
  return {
    ...contents,
    keyValues: (range, options) => filterBatches(keyValues(range, options), options),
    // Two sources with the same `timeline` are compared by mod revision, but exported keys have no
    // revisions. A new object differs from the timeline of every other source, so an export is
    // always compared by value.
    timeline: {},
    revision: async () => revision,
    changes() {
      throw new SourceError(`${name} is an export: it has no history`)
    },
    usage: (range) => keyValues(range, { detail: 'sizes' }),
    async get(keys) {
      const results: (KeyValueView | undefined)[] = []
      for (const key of keys) results.push(await readKey(keyValues, key))
      return results
    },
    countKeys: (ranges) => countRanges(keyValues, ranges),
    ttlOf: async (lease) => ttls.get(lease),
  }
}

/**
 * Counts the keys of all ranges in a single pass, because seeking to the start of a range costs as
 * much as reading many keys.
 */
async function countRanges(
  pairs: ExportContents['keyValues'],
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
  pairs: ExportContents['keyValues'],
  key: Buffer,
): Promise<KeyValueView | undefined> {
  for await (const [kv] of pairs({ key, range_end: Buffer.alloc(0) }, { detail: 'values' })) {
    if (kv !== undefined) return kv
  }
  return undefined
}

/** Returns -1 if `key` sorts before the range, 0 if it is inside, and 1 if it sorts after it. */
export function compareToRange(key: Buffer, { key: from, range_end: end }: KeyRange): -1 | 0 | 1 {
  if (key.compare(from) < 0) return -1
  if (end.length === 0) return key.equals(from) ? 0 : 1
  return end.equals(openEnd) || key.compare(end) < 0 ? 0 : 1
}
