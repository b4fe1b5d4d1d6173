// This module computes checksums of the last revision in a backup, for comparing them with the same
// revision in a cluster. A difference shows that the cluster was restored, and the comparison does
// not need the root role. Equal checksums do not show that the history is the same.
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { crc32c } from '../../../storage/crc32c.js'
import type { Chain } from '../chain/chain.js'
import { readChangeBlocks, storedKeyValue } from '../format/records.js'
import type { Store } from '../store/store.js'

export interface LastRevisionChecksums {
  readonly revision: number
  /** One CRC-32C for each change in the revision. */
  readonly crcs: readonly number[]
}

/**
 * Returns the checksums of the last revision in `changes`. If `previous` belongs to the same
 * revision, they extend it; if `changes` is empty, `previous` is returned.
 */
export function checksumsAfter(
  previous: LastRevisionChecksums | undefined,
  changes: readonly Change[],
): LastRevisionChecksums | undefined {
  const revision = changes.at(-1)?.revision
  if (revision === undefined) return previous
  const lastChanges = changes.slice(changes.findIndex((change) => change.revision === revision))
  const sums = lastChanges.map((change) => crc32c(storedKeyValue(change)))
  const earlier = previous?.revision === revision ? previous.crcs : []
  return { revision, crcs: [...earlier, ...sums] }
}

export const checksumsEqual = (
  expected: LastRevisionChecksums,
  actual: LastRevisionChecksums | undefined,
): boolean => expected.revision === actual?.revision && expected.crcs.join() === actual.crcs.join()

/**
 * Reads the checksums from the backup. Returns undefined if the last run (sequence of revisions
 * without gaps) has no changes yet.
 */
export async function readLastRevisionChecksums(
  store: Store,
  { runs }: Chain,
): Promise<LastRevisionChecksums | undefined> {
  const segments = runs.at(-1)?.segments ?? []
  const segment = segments.findLast(({ header, lastRevision }) => lastRevision > header.after)
  if (segment === undefined) return undefined
  const { lastRevision } = segment
  const sums: number[] = []
  for await (const block of readChangeBlocks(store, segment, {
    after: lastRevision - 1,
    baseOffset: 0,
  })) {
    for (let index = 0; index < block.count; index++) {
      sums.push(crc32c(block.bytes.subarray(block.valueStart(index), block.valueEnd(index))))
    }
  }
  return { revision: lastRevision, crcs: sums }
}
