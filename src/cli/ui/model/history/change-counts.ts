// This module counts the keys that were added, changed or deleted below each of several prefixes
// since a past revision. One pass over the differences serves all prefixes that the UI shows.

import { compareSources } from '../../../../data/keyspace/plans/compare.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { changeKindOf } from '../keys/rows.js'
import type { ChangeCounts } from '../protocol.js'

/**
 * Compares the past state `older` with the latest state `now`, and returns one `ChangeCounts` for
 * each prefix, in the same order.
 */
export async function countChangesBelow(
  { older, now }: { older: Source; now: Source },
  prefixes: readonly string[],
  signal?: AbortSignal,
): Promise<ChangeCounts[]> {
  const counters = prefixes.map((prefix) => {
    return { start: argToBytes(prefix), counts: { added: 0, changed: 0, deleted: 0 } }
  })
  const range = prefixRange(commonPrefix(counters.map(({ start }) => start)))
  for await (const batch of compareSources({ before: older, after: now }, range)) {
    if (signal?.aborted) break
    for (const difference of batch) {
      const changeKind = changeKindOf(difference)
      for (const { start, counts } of counters) {
        if (difference.key.subarray(0, start.length).equals(start)) counts[changeKind]++
      }
    }
  }
  return counters.map(({ counts }) => counts)
}

/**
 * Returns the longest common prefix. Only that range is compared, because the user may have no
 * permission to read other keys.
 */
function commonPrefix([first = Buffer.alloc(0), ...others]: readonly Buffer[]): Buffer {
  let length = first.length
  for (const other of others) {
    while (!other.subarray(0, length).equals(first.subarray(0, length))) length--
  }
  return first.subarray(0, length)
}
