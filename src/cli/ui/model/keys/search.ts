// This module runs the search of both UIs: first in the keys that exist, and then in deleted keys.

import type { Clock } from '../../../../platform/time/clock.js'
import { pause } from '../../../../platform/time/pause.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { listDeletedKeys, toSearchRow } from '../history/deleted-rows.js'
import { describeLeasedKeys } from '../history/deleted-view.js'
import type { SearchBatch, StreamMethods } from '../protocol.js'
import type { SourceCache } from '../session/source-cache.js'
import { createTextMatcher, maxMatches, omittedMatchesWarning, searchRows } from './rows.js'

/**
 * The delay before the history is searched. The web UI starts a search at each keystroke, and the
 * next keystroke should cancel it before this expensive part begins.
 */
const deletedSearchDelayMs = 250

export async function* searchKeys(
  cache: SourceCache,
  { at, ...query }: StreamMethods['find']['params'],
  { clock, signal }: { clock: Clock; signal: AbortSignal },
): AsyncGenerator<SearchBatch, void, undefined> {
  let [scannedCount, remainingCount] = [0, maxMatches]
  const getLatest = (keys: readonly Buffer[]) => cache.withLatest((source) => source.get(keys))
  const rowQuery = at === undefined ? query : { ...query, getLatest }
  for await (const batch of searchRows(await cache.at(at), rowQuery, clock)) {
    scannedCount = batch.scannedCount
    remainingCount -= batch.rows.length
    if (batch.isDone && (at !== undefined || batch.warning !== undefined)) return yield batch
    yield { ...batch, isDone: false }
  }
  await pause({ clock }, deletedSearchDelayMs)
  if (signal.aborted) return
  const containsText = createTextMatcher(query)
  const matches = (kv: KeyValueView): boolean => {
    scannedCount++
    return containsText(kv)
  }
  const deletedQuery = { prefix: query.prefix, isRecent: false, timeOf: () => undefined, matches }
  // A failure must not take away the matches among the existing keys.
  const outcome = await cache
    .withLatest((source) => listDeletedKeys(source, deletedQuery))
    .then(
      ({ rows, leasedCount }) => ({
        rows: rows.slice(0, remainingCount).map(toSearchRow),
        ...(leasedCount > 0 && { warning: describeLeasedKeys(leasedCount) }),
        ...(rows.length > remainingCount && { warning: omittedMatchesWarning }),
      }),
      (error: Error) => ({ rows: [], warning: `deleted keys were not searched: ${error.message}` }),
    )
  yield { ...outcome, scannedCount, isDone: true }
}
