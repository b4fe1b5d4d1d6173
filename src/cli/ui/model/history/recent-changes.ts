// This module finds the most recently changed keys below a prefix. Keys are ordered by name, so all
// of them must be scanned. For a large directory only the key count is returned.

import type { Source } from '../../../../data/keyspace/sources/source.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { toRow } from '../keys/rows.js'
import type { RecentChanges } from '../protocol.js'

const maxScannedKeys = 20_000
const maxRecentRows = 12

/**
 * Returns the key count and the latest changes. `oldest` is the oldest revision that can still be
 * viewed. Keys last changed at or before it are omitted, because those changes predate the
 * available history.
 */
export async function findRecentChanges(
  source: Source,
  prefix: string,
  oldest: number,
): Promise<RecentChanges> {
  const range = prefixRange(argToBytes(prefix))
  const [count = 0] = await source.countKeys([range])
  if (count > maxScannedKeys) return { count, rows: [] }
  let newest: { key: Buffer; revision: number }[] = []
  for await (const kvs of source.keyValues(range)) {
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
