// seam.ts: the last revision that a backup has, to be compared with what the cluster says it is. A
// cluster that was restored goes on with other changes under the same numbers.
import type { Change } from '../../protocol/etcd/pair.js'
import { crc32c } from '../../storage/crc32c.js'
import type { Chain } from './chain.js'
import { changeBlocks, storedChange } from './records.js'
import type { Store } from './store.js'

export interface Seam {
  readonly revision: number
  /** A checksum for each change. */
  readonly sums: readonly number[]
}

/** The seam after further changes. */
export function seamAfter(before: Seam | undefined, changes: readonly Change[]): Seam | undefined {
  const revision = changes.at(-1)?.revision
  if (revision === undefined) return before
  const own = changes.slice(changes.findIndex((change) => change.revision === revision))
  const sums = own.map((change) => crc32c(storedChange(change)))
  const earlier = before?.revision === revision ? before.sums : []
  return { revision, sums: [...earlier, ...sums] }
}

export const isSame = (one: Seam, other: Seam | undefined): boolean =>
  one.revision === other?.revision && one.sums.join() === other.sums.join()

/** Undefined: there are no changes since the history was begun, or since changes were lost. */
export async function seamOf(store: Store, { runs }: Chain): Promise<Seam | undefined> {
  const files = runs.at(-1)?.files ?? []
  const found = files.findLast(({ begin, last }) => last > begin.after)
  if (found === undefined) return undefined
  const { last } = found
  const sums: number[] = []
  for await (const block of changeBlocks(store, found, { after: last - 1, place: 0 })) {
    for (let at = 0; at < block.count; at++) {
      sums.push(crc32c(block.bytes.subarray(block.valueStart(at), block.valueEnd(at))))
    }
  }
  return { revision: last, sums }
}
