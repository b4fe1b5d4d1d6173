// seam.ts: the last revision that a backup has, to be compared with what the cluster says it is. A
// cluster that was restored goes on with other changes under the same numbers.
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { crc32c } from '../../storage/crc32c.js'
import type { Chain } from './chain.js'
import { changeBlocks, storedKeyValue } from './records.js'
import type { Store } from './store.js'

export interface LastRevisionChecksums {
  readonly revision: number
  /** A checksum for each change. */
  readonly sums: readonly number[]
}

/** The seam after further changes. */
export function checksumsAfter(
  previous: LastRevisionChecksums | undefined,
  changes: readonly Change[],
): LastRevisionChecksums | undefined {
  const revision = changes.at(-1)?.revision
  if (revision === undefined) return previous
  const lastChanges = changes.slice(changes.findIndex((change) => change.revision === revision))
  const sums = lastChanges.map((change) => crc32c(storedKeyValue(change)))
  const earlier = previous?.revision === revision ? previous.sums : []
  return { revision, sums: [...earlier, ...sums] }
}

export const checksumsEqual = (
  expected: LastRevisionChecksums,
  actual: LastRevisionChecksums | undefined,
): boolean => expected.revision === actual?.revision && expected.sums.join() === actual.sums.join()

/** Undefined: there are no changes since the history was begun, or since changes were lost. */
export async function readLastRevisionChecksums(
  store: Store,
  { runs }: Chain,
): Promise<LastRevisionChecksums | undefined> {
  const segments = runs.at(-1)?.segments ?? []
  const segment = segments.findLast(({ header, last }) => last > header.after)
  if (segment === undefined) return undefined
  const { last } = segment
  const sums: number[] = []
  for await (const block of changeBlocks(store, segment, { after: last - 1, baseOffset: 0 })) {
    for (let index = 0; index < block.count; index++) {
      sums.push(crc32c(block.bytes.subarray(block.valueStart(index), block.valueEnd(index))))
    }
  }
  return { revision: last, sums }
}
