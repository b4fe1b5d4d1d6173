// This module compares the records that a replay has written with those that the database still
// has.
import { compareRevisions } from '../../../storage/mvcc/key-index.js'
import type { KeyLeaf } from '../database/key-leaf.js'
import type { KeyRecord, LeafStore } from '../database/leaf-store.js'

/**
 * Calls `isAcceptable` with each stored record, and with the replayed record of the same revision
 * if there is one. Returns whether all calls have returned true.
 */
export async function compareRecords(
  { stored, replayed }: { stored: readonly KeyLeaf[]; replayed: readonly KeyLeaf[] },
  store: LeafStore,
  isAcceptable: (stored: KeyRecord, replayed: KeyRecord | undefined) => boolean,
): Promise<boolean> {
  const remaining = replayed.values()
  let records: readonly KeyRecord[] = []
  let index = 0
  for (const leaf of stored) {
    for (const record of await store.readRecords(leaf)) {
      let other = records[index]
      for (; other === undefined || compareRevisions(other, record) < 0; other = records[index]) {
        if (other !== undefined) {
          index++
          continue
        }
        const { value: next } = remaining.next()
        if (next === undefined) break
        records = next.lastMain < record.main ? [] : await store.readRecords(next)
        index = 0
      }
      const isSameRevision = other !== undefined && compareRevisions(other, record) === 0
      if (!isAcceptable(record, isSameRevision ? other : undefined)) return false
    }
  }
  return true
}
