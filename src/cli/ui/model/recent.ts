// recent.ts: what was changed last on a level. Keys are in the order of their names, so all of them
// have to be looked at: in a large level only the count is told.

import { prefixRange } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'
import { bytes } from '../../framework/argument.js'
import type { Recent } from './protocol.js'
import { rowOf } from './rows.js'

const keysMax = 20_000
const shownMax = 12

/** What was changed by `oldest` is older than the history. */
export async function recentChanges(
  source: Source,
  prefix: string,
  oldest: number,
): Promise<Recent> {
  const range = prefixRange(bytes(prefix))
  const [count = 0] = await source.counts([range])
  if (count > keysMax) return { count, rows: [] }
  let newest: { key: Buffer; revision: number }[] = []
  for await (const pairs of source.pairs(range)) {
    for (const { key, modRevision: revision } of pairs) {
      if (revision > oldest) newest.push({ key: Buffer.from(key), revision })
      if (newest.length > 100) newest = last(newest)
    }
  }
  const pairs = await source.get(last(newest).map(({ key }) => key))
  return { count, rows: pairs.flatMap((pair) => (pair === undefined ? [] : [rowOf(pair)])) }
}

const last = <T extends { revision: number }>(all: readonly T[]): T[] =>
  all.toSorted((one, other) => other.revision - one.revision).slice(0, shownMax)
