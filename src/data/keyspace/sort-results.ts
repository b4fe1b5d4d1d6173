// sorted-keys.ts: found keys by their size or by their last change. All of them are kept until the
// last one is there, so only what is shown of each.
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { SourceError } from './source.js'

export const sortOrders = ['size', 'revision'] as const
export type SortOrder = (typeof sortOrders)[number]

/** What is shown of a key. */
export type FoundKey = Pick<
  KeyValueView,
  'key' | 'value' | 'valueSize' | 'createRevision' | 'modRevision' | 'version'
>

/** Of all keys and values in memory; with what each takes beside them. */
const memoryBytesMax = 256 * 1024 * 1024
const rowOverheadBytes = 200

/** The largest or the newest first; otherwise in the order in which they came. */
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
