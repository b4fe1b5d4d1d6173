// This module sorts search results by value size or by mod revision. All results must be held until
// the last one arrives, so only the fields that are printed are kept.
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { SourceError } from './source.js'

export const sortOrders = ['size', 'revision'] as const
export type SortOrder = (typeof sortOrders)[number]

/** The fields of a key-value that are printed. */
export type FoundKey = Pick<
  KeyValueView,
  'key' | 'value' | 'valueSize' | 'createRevision' | 'modRevision' | 'version'
>

/** The memory limit for all results: their keys and values, plus `rowOverheadBytes` each. */
const memoryBytesMax = 256 * 1024 * 1024
const rowOverheadBytes = 200

/** Returns the results with the largest or the newest first. Ties keep their original order. */
export async function sortResults(
  batches: AsyncIterable<Iterable<KeyValueView>>,
  { order, withValues }: { order: SortOrder; withValues: boolean },
): Promise<readonly FoundKey[]> {
  const rows: FoundKey[] = []
  let memoryBytes = 0
  for await (const kvs of batches) {
    for (const kv of kvs) {
      const { valueSize, createRevision, modRevision, version } = kv
      const key = Buffer.from(kv.key)
      const value = withValues ? Buffer.from(kv.value) : noBytes
      rows.push({ key, value, valueSize, createRevision, modRevision, version })
      memoryBytes += key.length + value.length + rowOverheadBytes
      if (memoryBytes > memoryBytesMax) {
        const problem = `more than ${rows.length} keys are too many to sort`
        throw new SourceError(`${problem}: name a longer prefix, or --larger`)
      }
    }
  }
  const sortField = order === 'size' ? 'valueSize' : 'modRevision'
  return rows.sort((a, b) => b[sortField] - a[sortField])
}

const noBytes = Buffer.alloc(0)
