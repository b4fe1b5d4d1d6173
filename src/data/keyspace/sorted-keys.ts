// sorted-keys.ts: found keys by their size or by their last change. All of them are kept until the
// last one is there, so only what is shown of each.
import type { Pair } from '../../protocol/etcd/pair.js'
import { SourceError } from './source.js'

export const orders = ['size', 'revision'] as const
export type Order = (typeof orders)[number]

/** What is shown of a key. */
export type FoundKey = Pick<
  Pair,
  'key' | 'value' | 'valueSize' | 'createRevision' | 'modRevision' | 'version'
>

/** Of all keys and values in memory; with what each takes beside them. */
const keptBytesMax = 256 * 1024 * 1024
const rowBytes = 200

/** The largest or the newest first; otherwise in the order in which they came. */
export async function sorted(
  found: AsyncIterable<Iterable<Pair>>,
  { order, withValues }: { order: Order; withValues: boolean },
): Promise<readonly FoundKey[]> {
  const rows: FoundKey[] = []
  let keptBytes = 0
  for await (const pairs of found) {
    for (const pair of pairs) {
      const { valueSize, createRevision, modRevision, version } = pair
      const key = Buffer.from(pair.key)
      const value = withValues ? Buffer.from(pair.value) : nothing
      rows.push({ key, value, valueSize, createRevision, modRevision, version })
      keptBytes += key.length + value.length + rowBytes
      if (keptBytes > keptBytesMax) {
        const count = `more than ${rows.length} keys are too many to sort`
        throw new SourceError(`${count}: name a longer prefix, or --larger`)
      }
    }
  }
  const rank = order === 'size' ? 'valueSize' : 'modRevision'
  return rows.sort((a, b) => b[rank] - a[rank])
}

const nothing = Buffer.alloc(0)
