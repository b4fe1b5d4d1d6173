// This module recognizes records in free pages that a compaction has removed. Using such a record
// would bring back a deleted key, because the compaction has also removed the deletion.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from '../../../protocol/etcd/gen/rpc.js'
import { KeyTable } from '../../snapshot/keys/key-table.js'
import { findUserKey } from '../../snapshot/keys/record.js'
import { visitOperations } from '../../snapshot/wal/operations.js'
import type { LogSurvey } from '../log/survey.js'
import type { KeyLeaf } from './key-leaf.js'
import { type KeyRecord, revisionOf } from './leaf-store.js'
import type { SweepDeps } from './leaf-sweep.js'

export interface ObsoleteRecords {
  has(record: KeyRecord): boolean
  /** The leaves that have such a record, among those that overlap no other leaf. */
  readonly leaves: ReadonlySet<KeyLeaf>
}

export const noObsoleteRecords: ObsoleteRecords = { has: () => false, leaves: new Set() }

export async function findObsoleteRecords(
  { store, allLeaves, compactRevision }: SweepDeps & { compactRevision: number },
  { log, events }: LogSurvey,
): Promise<ObsoleteRecords> {
  /** For each key, the revision up to which its puts were overwritten or deleted. */
  const limits = new KeyTable((length) => new Float64Array(length))
  const compaction = events.find(
    (it) => it.kind === 'compaction' && it.revision === compactRevision,
  )
  for await (const requests of log.requests({ after: 0, through: compaction?.index ?? 0 })) {
    for (const { request } of requests) {
      visitOperations(request, {
        onPut({ key }) {
          if (limits.get(key, 0, key.length) === anyRevision) limits.set(key, 0, key.length, 0)
        },
      })
      const { key, revision = 0 } = findDeletion(request) ?? {}
      if (key !== undefined) limits.set(key, 0, key.length, revision)
    }
  }
  // Reading backward shows the later changes of a key before its obsolete records.
  const compacted = allLeaves.filter(({ firstMain }) => firstMain <= compactRevision).reverse()
  const descriptions = compacted.values()
  const leaves = new Set<KeyLeaf>()
  for await (const batch of store.scan(compacted)) {
    for (const leaf of batch) {
      const { value: description } = descriptions.next()
      for (let index = leaf.count - 1; index >= 0; index--) {
        const { main } = revisionOf(leaf, index)
        const key = findUserKey(leaf.bytes, leaf.valueStart(index), leaf.valueEnd(index))
        if (key === undefined || main > compactRevision) continue
        const limit = limits.get(leaf.bytes, key.start, key.end) ?? 0
        if (main > limit) limits.set(leaf.bytes, key.start, key.end, main - 1)
        else if (description !== undefined) leaves.add(description)
      }
    }
  }
  return {
    leaves,
    has({ main, value, tombstone }) {
      const key =
        tombstone || main > compactRevision ? undefined : findUserKey(value, 0, value.length)
      return key !== undefined && main <= (limits.get(value, key.start, key.end) ?? 0)
    },
  }
}

const anyRevision = Number.POSITIVE_INFINITY

/** Returns the key that a request deletes, and the newest of its revisions that cannot remain. */
function findDeletion({
  header,
  delete_range: deletion,
  txn,
}: InternalRaftRequest): { key: Buffer; revision: number } | undefined {
  // The request of another user may have been denied.
  if (!['', 'root'].includes(header?.username ?? '')) return undefined
  if (deletion?.range_end.length === 0) return { key: deletion.key, revision: anyRevision }
  // Kubernetes deletes a key if it has the mod revision that it has read. If that comparison fails,
  // the record of that revision is obsolete as well.
  const [compare, ...others] = txn?.compare ?? []
  if (compare?.target !== CompareTarget.MOD || compare.result !== CompareResult.EQUAL)
    return undefined
  const deletesKey = txn?.success.some((it) => it.request_delete_range?.key.equals(compare.key))
  if (others.length > 0 || !deletesKey) return undefined
  return { key: compare.key, revision: Number(compare.mod_revision ?? 0) }
}
