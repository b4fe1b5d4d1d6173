// This module pairs the records of two histories by revision.
import { countWhile } from '../../../platform/count-while.js'
import { compareRevisions } from '../../../storage/mvcc/key-index.js'
import { type KeyLeaf, lastOf } from './key-leaf.js'
import type { KeyRecord, LeafStore } from './leaf-store.js'

/**
 * Calls `isAcceptable` with each stored record, and with the other history's record of the same
 * revision if there is one. Returns whether all calls have returned true.
 */
export async function compareRecords(
  { stored, others }: { stored: readonly KeyLeaf[]; others: readonly KeyLeaf[] },
  store: LeafStore,
  isAcceptable: (stored: KeyRecord, other: KeyRecord | undefined) => boolean,
): Promise<boolean> {
  let current: { leaf: KeyLeaf; records: readonly KeyRecord[] } | undefined
  for (const storedLeaf of stored) {
    for (const record of await store.readRecords(storedLeaf)) {
      const endsEarlier = (leaf: KeyLeaf): boolean => compareRevisions(lastOf(leaf), record) < 0
      if (current === undefined || endsEarlier(current.leaf)) {
        const leaf = others[countWhile(others, endsEarlier)]
        current = leaf && { leaf, records: await store.readRecords(leaf) }
      }
      const records = current?.records ?? []
      const next = records[countWhile(records, (it) => compareRevisions(it, record) < 0)]
      const isSameRevision = next !== undefined && compareRevisions(next, record) === 0
      if (!isAcceptable(record, isSameRevision ? next : undefined)) return false
    }
  }
  return true
}
