// This module has the functions with which sources build their `RecordedHistory`, and with which
// it is searched.
import type { PastState, RecordedHistory, RecordedSpan } from '../sources/source.js'

/** Returns a view of `source` that leaves it open, for a span that does not own it. */
export const borrowState = (source: Omit<PastState, 'close'>): PastState => ({
  keyValues: source.keyValues.bind(source),
  get: source.get.bind(source),
  ...(source.getInBatches && { getInBatches: source.getInBatches.bind(source) }),
  ...(source.liveCluster && { liveCluster: source.liveCluster }),
  close: async () => {},
})

/**
 * Returns the history of a cluster with a backup. The backup's spans are preferred, because they
 * have times and cost the cluster nothing. `cluster` supplies the revisions that they lack.
 */
export function joinHistories(backup: RecordedHistory, cluster: RecordedSpan): RecordedHistory {
  const spans: RecordedSpan[] = []
  for (const span of [...backup.spans, { ...cluster, after: cluster.to }]) {
    const after = Math.max(cluster.after, spans.at(-1)?.to ?? 0)
    if (after < span.after) spans.push({ ...cluster, after, to: span.after })
    spans.push(span)
  }
  return {
    ...backup,
    spans,
    async withoutDamage(error) {
      const rest = await backup.withoutDamage?.(error)
      return rest && joinHistories(rest, cluster)
    },
  }
}

/**
 * Calls `search` with `history`. If the search finds a file of a backup damaged, it is repeated
 * without the lost revisions.
 */
export async function searchAroundDamage<Result>(
  history: RecordedHistory,
  search: (history: RecordedHistory) => Promise<Result>,
): Promise<Result> {
  try {
    return await search(history)
  } catch (error) {
    const rest = error instanceof Error ? await history.withoutDamage?.(error) : undefined
    if (rest === undefined || rest.spans.length === 0) throw error
    return searchAroundDamage(rest, search)
  }
}
