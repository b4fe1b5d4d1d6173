// recent.ts: what was changed last on a level. Keys are in the order of their names, so all of them
// have to be looked at: in a large level only the count is told.

import { prefixRange } from '../../../connection/key-range.js'
import type { Source } from '../../../data/keyspace/source.js'
import { argToBytes } from '../../framework/argument.js'
import type { RecentChanges } from './protocol.js'
import { toRow } from './rows.js'

const maxScannedKeys = 20_000
const maxRecentRows = 12

/** What was changed by `oldest` is older than the history. */
export async function recentChanges(
  source: Source,
  prefix: string,
  oldest: number,
): Promise<RecentChanges> {
  const range = prefixRange(argToBytes(prefix))
  const [count = 0] = await source.counts([range])
  if (count > maxScannedKeys) return { count, rows: [] }
  let newest: { key: Buffer; revision: number }[] = []
  for await (const kvs of source.pairs(range)) {
    for (const { key, modRevision: revision } of kvs) {
      if (revision > oldest) newest.push({ key: Buffer.from(key), revision })
      if (newest.length > 100) newest = mostRecent(newest)
    }
  }
  const kvs = await source.get(mostRecent(newest).map(({ key }) => key))
  return { count, rows: kvs.flatMap((kv) => (kv === undefined ? [] : [toRow(kv)])) }
}

const mostRecent = <T extends { revision: number }>(candidates: readonly T[]): T[] =>
  candidates.toSorted((a, b) => b.revision - a.revision).slice(0, maxRecentRows)
