// This module reads the deleted keys below a prefix for both UIs: as a list with the newest
// deletion first, and as the results of a search.

import type { DeletedKey, DeletedKeys } from '../../../../data/keyspace/deleted/deleted-keys.js'
import { type Source, SourceError } from '../../../../data/keyspace/sources/source.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import { maxPageRows } from '../keys/listing.js'
import { toDirectory } from '../keys/locate.js'
import { previewValue } from '../keys/preview.js'
import type { DeletedList, DeletedRow, Row } from '../protocol.js'
import type { Interval } from './revision-times.js'

/** The number of latest revisions that a search with `isRecent` reads. */
const recentRevisionCount = 2000

/** Prepares the search for deleted keys below `prefix`, from the revision `since` on. */
export async function openDeletedKeys(
  source: Source,
  { prefix, since }: { prefix: string; since?: number | undefined },
): Promise<DeletedKeys> {
  const { findDeletedKeys } = await import('../../../../data/keyspace/deleted/deleted-keys.js')
  return findDeletedKeys(source, {
    directory: toDirectory(prefix),
    since: since === undefined ? undefined : { revision: since },
    // The present time is needed only to resolve a time in `since`.
    now: 0,
    withValues: true,
  })
}

interface DeletedListQuery {
  readonly prefix: string
  readonly isRecent: boolean
  /** Supplies the time of a deletion if no backup has recorded it. */
  timeOf(revision: number): Interval | undefined
  readonly matches?: (kv: KeyValueView) => boolean
}

export async function listDeletedKeys(
  source: Source,
  { prefix, isRecent, timeOf, matches = () => true }: DeletedListQuery,
): Promise<DeletedList> {
  const revision = await source.revision()
  const since =
    isRecent && revision > recentRevisionCount ? revision - recentRevisionCount + 1 : undefined
  const list: DeletedList = {
    rows: [],
    count: 0,
    leasedCount: 0,
    fromRevision: revision,
    revision,
    warnings: [],
  }
  let deleted: DeletedKeys
  try {
    deleted = await openDeletedKeys(source, { prefix, since })
  } catch (error) {
    // An export has no history.
    if (error instanceof SourceError && source.recordedHistory === undefined) {
      return { ...list, warnings: [error.message] }
    }
    throw error
  }
  /** The number of keys in each deletion, by its `revisionBefore`. */
  const keyCounts = new Map<number, number>()
  for await (const batch of deleted.read()) {
    for (const key of batch.filter(({ kv }) => matches(kv))) {
      if (key.kv.lease !== 0n) list.leasedCount++
      else {
        const { revisionBefore } = key.deletion
        keyCounts.set(revisionBefore, (keyCounts.get(revisionBefore) ?? 0) + 1)
        list.count++
        list.rows.push(toDeletedRow(key, timeOf))
      }
    }
    if (list.rows.length > 2 * maxPageRows) list.rows = newestRows(list.rows)
  }
  return {
    ...list,
    rows: withSinceCounts(newestRows(list.rows), keyCounts),
    fromRevision: deleted.afterRevision + 1,
    warnings: [...deleted.warnings],
  }
}

/** The sort is stable, so the keys of one deletion stay in key order. */
const newestRows = (rows: readonly DeletedRow[]): DeletedRow[] =>
  rows.toSorted((a, b) => b.revisionBefore - a.revisionBefore).slice(0, maxPageRows)

function withSinceCounts(
  newestFirst: readonly DeletedRow[],
  keyCounts: ReadonlyMap<number, number>,
): DeletedRow[] {
  let sinceCount = 0
  return newestFirst.map((row, index) => {
    const startsDeletion = row.revisionBefore !== newestFirst[index - 1]?.revisionBefore
    if (startsDeletion) sinceCount += keyCounts.get(row.revisionBefore) ?? 0
    return { ...row, sinceCount }
  })
}

function toDeletedRow(
  { kv: { key, value }, deletion: { revision, revisionBefore, time } }: DeletedKey,
  timeOf: DeletedListQuery['timeOf'],
): DeletedRow {
  return {
    key: bytesToArg(key),
    size: value.length,
    value: previewValue(key, value),
    revision,
    revisionBefore,
    sinceCount: 0,
    time: time ?? (revision === undefined ? undefined : timeOf(revision)),
  }
}

/** Converts a deleted key to a row of search results. */
export const toSearchRow = ({ key, size, value, revision = 0 }: DeletedRow): Row => ({
  key,
  size,
  revision,
  value: undefined,
  oldValue: value,
  mark: 'deleted',
})
