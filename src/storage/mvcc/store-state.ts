// store-state.ts: what a store is made of, shared by the files that read, write, hash and compact
// it. The two indexes always hold the same records, except that a compaction under way has already
// taken out of `tree` what is still in `records`.

import { revisionKeySize, tombstoneKeySize } from '../schema.js'
import type { StoredRecord } from './key-index.js'
import { Slab } from './slab.js'
import { TreeIndex } from './tree-index.js'

export interface StoreState {
  readonly tree: TreeIndex
  readonly slab: Slab
  /** In revision order; only ever appended to. A compaction puts a new list in its place. */
  records: StoredRecord[]
  /** Main revision of the newest change; 1 when nothing was ever written. */
  revision: number
  /** Oldest revision that can be read; -1: never compacted. Invariant: <= revision. */
  compactRevision: number
  /** Size of all records as items of the key bucket. */
  bytes: number
}

export function newStoreState(): StoreState {
  return {
    tree: new TreeIndex(),
    slab: new Slab(),
    records: [],
    revision: 1,
    compactRevision: -1,
    bytes: 0,
  }
}

export function appendRecord(state: StoreState, record: StoredRecord): void {
  state.records.push(record)
  state.bytes += bucketItemBytes(record)
}

/** What a record takes in the key bucket, its key included. */
export function bucketItemBytes({ tombstone, size }: StoredRecord): number {
  return (tombstone ? tombstoneKeySize : revisionKeySize) + size
}

export interface StoreMemory {
  /** In V8's heap. */
  readonly heapBytes: number
  /** In buffers. */
  readonly bufferBytes: number
  readonly deletionHeapBytes: number
  readonly deletionBufferBytes: number
}

/** Of V8's heap: a key's entry in both indexes and the head of its text; and a record. */
const keyHeapBytes = 150
const recordHeapBytes = 90
/** A tombstone beside its key. */
const tombstoneOverheadBytes = 4

export function estimateMemory({ tree, records, bytes }: StoreState): StoreMemory {
  const { size, liveCount, totalKeyLength } = tree
  const averageKeySize = size === 0 ? 0 : totalKeyLength / size
  return {
    heapBytes: size * keyHeapBytes + totalKeyLength + records.length * recordHeapBytes,
    bufferBytes: bytes,
    // The record, and its place in the answer and in the list of changes.
    deletionHeapBytes: liveCount * (recordHeapBytes + 16),
    deletionBufferBytes: liveCount * (averageKeySize + tombstoneOverheadBytes),
  }
}
