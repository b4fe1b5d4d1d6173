// This module sorts search results by value size, mod revision or version. All results must be held
// until the last one arrives, so only the fields that are printed are kept.
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { SourceError } from '../sources/source.js'

export const sortOrders = ['size', 'revision', 'version'] as const
export type SortOrder = (typeof sortOrders)[number]

/** The fields of a key-value that are printed. */
export type FoundKey = Pick<
  KeyValueView,
  'key' | 'value' | 'valueSize' | 'createRevision' | 'modRevision' | 'version' | 'lease'
>

type Batches<Item> = AsyncIterable<Iterable<Item>> | Iterable<Iterable<Item>>

/** The memory limit for all results: their keys and values, plus `rowOverheadBytes` each. */
const memoryBytesMax = 256 * 1024 * 1024
const rowOverheadBytes = 200

const sortFields = { size: 'valueSize', revision: 'modRevision', version: 'version' } as const

/** Returns the results with the highest value first. Ties keep their original order. */
export const sortResults = (
  batches: Batches<FoundKey>,
  { order, withValues }: { order: SortOrder; withValues: boolean },
): Promise<readonly FoundKey[]> =>
  sortRows<FoundKey, FoundKey>(batches, {
    keep(kv) {
      const { valueSize, createRevision, modRevision, version, lease } = kv
      const value = withValues ? Buffer.from(kv.value) : noBytes
      const key = Buffer.from(kv.key)
      return { key, value, valueSize, createRevision, modRevision, version, lease }
    },
    sizeOf: ({ key, value }) => key.length + value.length,
    rankOf: (row) => row[sortFields[order]],
  })

interface RowOrder<Item, Row> {
  /** Returns what is held of an item until all have arrived. */
  keep(item: Item): Row
  /** Returns the number of bytes in the row's key and value. */
  sizeOf(row: Row): number
  rankOf(row: Row): number
}

/** Returns the rows with the highest rank first. Throws SourceError if they are too many. */
export async function sortRows<Item, Row>(
  batches: Batches<Item>,
  { keep, sizeOf, rankOf }: RowOrder<Item, Row>,
): Promise<readonly Row[]> {
  const rows: Row[] = []
  let memoryBytes = 0
  for await (const items of batches) {
    for (const item of items) {
      const row = keep(item)
      rows.push(row)
      memoryBytes += sizeOf(row) + rowOverheadBytes
      if (memoryBytes > memoryBytesMax) {
        const problem = `cannot sort more than ${rows.length} keys`
        throw new SourceError(`${problem}; use a longer prefix, or a filter such as --larger`)
      }
    }
  }
  return rows.sort((a, b) => rankOf(b) - rankOf(a))
}

const noBytes = Buffer.alloc(0)
