// This module finds the deleted keys that begin with a prefix but are outside its directory.
// `del /db1 --prefix` also deletes `/db10`, which a search of the directory `/db1` does not cover.

import { keyAfter } from '../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { childPrefix, type KeyDirectory } from '../key-directory.js'
import { KeySample } from '../key-sample.js'
import type { Source } from '../sources/source.js'
import { type DeletedKeysQuery, findDeletedKeys } from './deleted-keys.js'

/** Returns the ranges between the directory's own key and its children, and after its children. */
function adjacentRanges(directory: KeyDirectory): KeyRange[] {
  const { prefix } = directory
  if (childPrefix(directory).equals(prefix)) return []
  const [all, children] = [prefixRange(prefix), prefixRange(childPrefix(directory))]
  return [
    { key: keyAfter(prefix), range_end: children.key },
    { key: children.range_end, range_end: all.range_end },
  ].filter(({ key, range_end: end }) => !key.equals(end))
}

/** Returns undefined if the user may not read those keys. */
export async function findAdjacentDeletedKeys(
  source: Source,
  query: DeletedKeysQuery,
): Promise<KeySample | undefined> {
  const sample = new KeySample()
  const ranges = adjacentRanges(query.directory)
  if (ranges.length === 0) return sample
  try {
    const deleted = await findDeletedKeys(source, { ...query, ranges, withValues: false })
    for await (const batch of deleted.read()) for (const { kv } of batch) sample.add(kv.key)
    return sample
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied')) return undefined
    throw error
  }
}
