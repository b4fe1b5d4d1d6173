// This module reads the change history of a key range from a running cluster, by watching from the
// first requested revision. If that revision was compacted, the watch error names the oldest
// revision that remains. The keys are then read at that revision and reported as puts, and the
// watch starts again after it.

import type { PastSpan } from '../../../connection/contracts/watch.js'
import { CompactedError } from '../../../connection/errors.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import { compactedRevisionMessage, type Source, SourceError } from '../sources/source.js'
import { type ReadChanges, readChangesAdaptively } from './parallel-watch.js'

type RevisionReader = Pick<Source, 'name' | 'revision' | 'keyValues' | 'get' | 'getInBatches'>

export interface HistoryDeps {
  readonly readChanges: ReadChanges
  readonly clock: Clock
  /** Returns the same cluster at another revision. */
  sourceAt(revision: number): RevisionReader
}

/** Yields the changes to `range` up to the revision of `source`, oldest first. */
export async function* readClusterChanges(
  source: RevisionReader,
  deps: HistoryDeps,
  range: KeyRange,
  /** Only changes after this revision are returned. */
  after = 0,
): AsyncGenerator<readonly Change[], void, undefined> {
  const last = await findWatchEnd(source, range)
  const { to } = last
  // Revision 1 is the empty store. It has no event that could end the watch.
  if (to <= Math.max(after, 1)) return
  const readChanges: ReadChanges = (span) =>
    readChangesAdaptively(deps.readChanges, span, deps.clock)
  let hasYielded = false
  try {
    for await (const changes of readChanges({ range, from: after + 1, ...last })) {
      hasYielded = true
      yield changes
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error
    const { compactRevision: oldest } = error
    const revision = await source.revision()
    if (hasYielded || oldest > revision)
      throw new SourceError(compactedRevisionMessage(source.name, revision, oldest))
    for await (const changes of existingKeysAsPuts(deps.sourceAt(oldest), range)) {
      yield changes.filter((change) => change.revision > after)
    }
    if (oldest < to) yield* readChanges({ range, from: oldest + 1, ...last })
  }
}

/**
 * Returns the revision at which the watch can stop. For a single existing key, that is the key's
 * mod revision. Otherwise the last change is unknown, and the source's revision is used.
 */
async function findWatchEnd(
  source: RevisionReader,
  range: KeyRange,
): Promise<Pick<PastSpan, 'to' | 'isLastKnown'>> {
  const [kv] = range.range_end.length > 0 ? [] : await source.get([range.key])
  if (kv !== undefined) return { to: kv.modRevision, isLastKnown: true }
  return { to: await source.revision() }
}

/** Yields the keys that exist in `source` as puts, ordered by mod revision. */
async function* existingKeysAsPuts(source: RevisionReader, range: KeyRange) {
  const entries: { key: Buffer; revision: number }[] = []
  for await (const kvs of source.keyValues(range)) {
    entries.push(...kvs.map((kv) => ({ key: Buffer.from(kv.key), revision: kv.modRevision })))
  }
  entries.sort((a, b) => a.revision - b.revision)
  const keys = entries.map(({ key }) => key)
  for await (const kvs of lookUpKeys(source, keys)) {
    yield kvs.flatMap((kv) => (kv === undefined ? [] : toPutChange(kv)))
  }
}

const toPutChange = (kv: KeyValueView): Change => ({
  revision: kv.modRevision,
  isDeletion: false,
  pair: kv,
})
