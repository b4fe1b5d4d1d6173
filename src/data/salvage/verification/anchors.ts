// This module relates stored revisions to log entries for a verification, which must not rely on a
// false anchor (see replay/alignment.ts).
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { KeyLeaf } from '../database/key-leaf.js'
import { type KeyRecord, viewOf } from '../database/leaf-store.js'
import type { Evidence } from '../evidence.js'

/** Returns the index of the only entry that can have written the records of a revision. */
export function findEntry(records: readonly KeyRecord[], { survey }: Evidence): number | undefined {
  for (const record of records) {
    if (record.tombstone || record.value.length === 0) continue
    const { key, value } = viewOf(record)
    const index = survey.puts.find(key, value)
    if (typeof index === 'number') return index
  }
  return undefined
}

/**
 * Programs repeat their conditional creations at every start. Such a transaction fails, but it
 * matches the old record, so only other writes confirm that the log and the records are aligned.
 */
export const confirms = ({ txn }: InternalRaftRequest, [record]: readonly KeyRecord[]): boolean =>
  record !== undefined && (!txn?.compare.length || viewOf(record).version !== 1)

/**
 * Returns the first revision, from `from` on, that an entry of the log has certainly written. If
 * the log starts with an empty store, that is `from` itself.
 */
export async function findFirstLogged(
  leaves: readonly KeyLeaf[],
  from: number | undefined,
  evidence: Evidence,
): Promise<number | undefined> {
  if (from === undefined || evidence.startsEmpty) return from
  for (const leaf of leaves) {
    if (leaf.lastMain < from) continue
    for (const record of await evidence.store.readRecords(leaf)) {
      const index = record.main < from ? undefined : findEntry([record], evidence)
      const request = index === undefined ? undefined : await evidence.survey.log.requestAt(index)
      if (request !== undefined && confirms(request, [record])) return record.main
    }
  }
  return undefined
}
