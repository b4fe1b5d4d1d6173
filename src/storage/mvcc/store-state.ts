// `StoreState` holds the data of an MVCC store, and is shared by the modules that read, write, hash
// and compact it. `tree` and `records` always index the same records, except that a running
// compaction removes them from `tree` first, and that `tree` lacks detached tombstones.

import type { MemoryUse } from '../memory-use.js'
import { revisionKeySize, tombstoneKeySize } from '../schema.js'
import type { StoredRecord } from './key-index.js'
import { Slab } from './slab.js'
import { TreeIndex } from './tree-index.js'

export interface StoreState {
  readonly tree: TreeIndex
  readonly slab: Slab
  /**
   * All records in revision order. The array is append-only; a compaction replaces it with a new
   * one.
   */
  records: StoredRecord[]
  /** The main revision of the latest change, or 1 if nothing has been written. */
  revision: number
  /**
   * The oldest readable revision, or -1 if the store was never compacted. Invariant:
   * compactRevision <= revision.
   */
  compactRevision: number
  /** The total size of all records as items of the `key` bucket. */
  sizeBytes: number
}

export function createStoreState(): StoreState {
  return {
    tree: new TreeIndex(),
    slab: new Slab(),
    records: [],
    revision: 1,
    compactRevision: -1,
    sizeBytes: 0,
  }
}

export function appendRecord(state: StoreState, record: StoredRecord): void {
  state.records.push(record)
  state.sizeBytes += bucketItemBytes(record)
}

/**
 * Removes a key from the tree if `record`, which is at the compact revision, is a tombstone and all
 * that remains of the key. Only a watcher that starts at that revision still needs the tombstone,
 * and finds it in `records`. A store that is full accepts no put that would allow a later
 * compaction, so deleting keys and compacting once must already free most of their memory.
 */
export function detachIfOnlyTombstone({ tree }: StoreState, record: StoredRecord): void {
  const { index } = record
  if (!record.tombstone || index.latest !== record || index.oldest !== record) return
  // The marker of a revision bump has no key.
  if (index.key === '') return
  tree.remove(index.key)
  record.detach()
}

/** Returns the size of a record in the `key` bucket, including its revision key. */
export function bucketItemBytes({ tombstone, size }: StoredRecord): number {
  return (tombstone ? tombstoneKeySize : revisionKeySize) + size
}

/**
 * The estimated memory use of a store. The `deletion…` fields are the additional memory that
 * deleting every key would need.
 */
export interface StoreMemory extends MemoryUse {
  readonly deletionHeapBytes: number
  readonly deletionBufferBytes: number
}

/** The estimated V8 heap cost of a key: its B+tree entry, hash map entry and string header. */
const keyHeapBytes = 150
/** The estimated V8 heap cost of a record. */
const recordHeapBytes = 90
/** The size of an encoded tombstone, excluding its key. */
const tombstoneOverheadBytes = 4

export function estimateMemory({ tree, records, sizeBytes }: StoreState): StoreMemory {
  const { size, liveCount, totalKeyLength } = tree
  const averageKeySize = size === 0 ? 0 : Math.round(totalKeyLength / size)
  return {
    heapBytes: size * keyHeapBytes + totalKeyLength + records.length * recordHeapBytes,
    bufferBytes: sizeBytes,
    // Each deletion needs a record, a slot in the response and a slot in the list of changes.
    deletionHeapBytes: liveCount * (recordHeapBytes + 16),
    deletionBufferBytes: liveCount * (averageKeySize + tombstoneOverheadBytes),
  }
}
