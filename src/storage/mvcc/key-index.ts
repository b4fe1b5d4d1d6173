// key-index.ts: one record (Stored), and every record of one key in revision order (KeyIndex).
//
// A life (etcd says generation) opens with a put and ends with a delete, marked †:
//
//     put@2 put@4 delete@6 put@9     older = [2 4 6†]  latest = 9
//
// A read at 5 finds 4, a read at 7 finds nothing, a read at 9 finds 9. Most keys have one record
// and most reads want the latest, so it stands apart from the list of older ones.
// Invariant: revisions rise through `older` and on to `latest`; a record of version 1 follows
// nothing or a tombstone.
//
// Keys are kept as latin1 strings: one character a byte, which the engine stores in one byte and
// compares like memcmp, several times faster than Buffer.compare.

import { varintSize } from '../../protocol/etcd/varint.js'
import {
  decodeCreateRevision,
  decodeLeaseId,
  decodeVersion,
  type FieldBytes,
  keyFieldSize,
  valueBounds,
  valueFieldOffset,
} from './key-value.js'
import type { SlabBlock } from './slab.js'

interface RecordFields {
  readonly index: KeyIndex
  readonly main: number
  readonly sub: number
  readonly tombstone: boolean
}

/**
 * One change of one key. There may be millions, so what its bytes say is read from them when
 * somebody asks: with those facts as fields a record took half as much again of V8's heap.
 */
export class StoredRecord {
  /** The key's records, this one among them until a compaction drops it. */
  readonly index: KeyIndex
  readonly main: number
  /** Twice the sub-revision, and one more for a tombstone. */
  private readonly subAndTombstone: number
  /** Length of the encoded KeyValue. */
  readonly size: number
  private block: SlabBlock
  private offset: number

  constructor(fields: RecordFields, location: { block: SlabBlock; offset: number; size: number }) {
    this.index = fields.index
    this.main = fields.main
    this.subAndTombstone = 2 * fields.sub + (fields.tombstone ? 1 : 0)
    this.size = location.size
    this.block = location.block
    this.offset = location.offset
  }

  get sub(): number {
    return Math.floor(this.subAndTombstone / 2)
  }

  get tombstone(): boolean {
    return this.subAndTombstone % 2 === 1
  }

  /** 0 for a tombstone. */
  get createRevision(): number {
    return decodeCreateRevision(this.fieldBytes)
  }

  /** 1 when created, one more with each put; 0 for a tombstone. */
  get version(): number {
    return decodeVersion(this.fieldBytes)
  }

  get lease(): bigint {
    return decodeLeaseId(this.fieldBytes)
  }

  /** The key as a latin1 string; every record of a key has the same one. */
  get keyText(): string {
    return this.index.key
  }

  get key(): Buffer {
    const size = this.index.key.length
    const start = this.offset + (size === 0 ? 0 : 1 + varintSize(size))
    return this.block.bytes.subarray(start, start + size)
  }

  get value(): Buffer {
    const [start, end] = valueBounds(this.fieldBytes)
    return this.block.bytes.subarray(start, end)
  }

  private get fieldBytes(): FieldBytes {
    const { offset } = this
    const start = offset + keyFieldSize(this.index.key.length)
    return { bytes: this.block.bytes, start, end: offset + this.size }
  }

  /** The canonical mvccpb.KeyValue, a view; a tombstone has its key alone. */
  get encoded(): Buffer {
    return this.block.bytes.subarray(this.offset, this.offset + this.size)
  }

  /** Size of the encoded bytes before the value and the lease. */
  get headSize(): number {
    return valueFieldOffset(this.fieldBytes) - this.offset
  }

  /** Copies the encoded bytes without making a view; returns the offset behind them. */
  copyTo(target: Buffer, targetOffset: number, size = this.size): number {
    this.block.bytes.copy(target, targetOffset, this.offset, this.offset + size)
    return targetOffset + size
  }

  /** A compaction drops this record; its block may become worth leaving. */
  release(): void {
    this.block.liveBytes -= this.size
  }

  get isInSparseBlock(): boolean {
    return this.block.isSparse
  }

  get slabBlock(): SlabBlock {
    return this.block
  }

  /** Moves the bytes to a block with room, so that the old one can go. */
  moveTo(block: SlabBlock, offset: number): void {
    this.copyTo(block.bytes, offset)
    this.release()
    this.block = block
    this.offset = offset
  }
}

/** Up to here a list of older records is made anew for each, so that it has no room to spare. */
const exactCapacityMax = 16

export class KeyIndex {
  readonly key: string
  latest: StoredRecord | undefined
  /** One without a list around it: most keys that were changed at all were changed once. */
  private older: StoredRecord | StoredRecord[] | undefined

  constructor(key: string) {
    this.key = key
  }

  get isEmpty(): boolean {
    return this.latest === undefined
  }

  /** Whether the key exists at the newest revision. */
  get isLive(): boolean {
    return this.latest !== undefined && !this.latest.tombstone
  }

  /** The record must be newer than all others. */
  append(record: StoredRecord): void {
    const { latest, older } = this
    this.latest = record
    if (latest === undefined) return
    if (older === undefined) this.older = latest
    else if (!Array.isArray(older)) this.older = [older, latest]
    else if (older.length < exactCapacityMax) this.older = older.concat(latest)
    else older.push(latest)
  }

  /** The newest record at or before a revision, be it a tombstone. */
  newestAt(main: number): StoredRecord | undefined {
    const { latest, older } = this
    if (latest === undefined || latest.main <= main) return latest
    if (Array.isArray(older)) return older[revisionLowerBound(older, main + 1) - 1]
    return older !== undefined && older.main <= main ? older : undefined
  }

  /** The key's state at a revision; undefined if it does not exist then. */
  at(main: number): StoredRecord | undefined {
    const record = this.newestAt(main)
    return record === undefined || record.tombstone ? undefined : record
  }

  /** Visits records of `main` and later, oldest first, until `visit` answers false. */
  visitSince(main: number, visit: (record: StoredRecord) => boolean): void {
    const { latest } = this
    if (latest === undefined || latest.main < main) return
    const older = this.olderList
    for (let i = revisionLowerBound(older, main); i < older.length; i++) {
      if (!visit(older[i] as StoredRecord)) return // i < length
    }
    visit(latest)
  }

  get oldest(): StoredRecord | undefined {
    const { older } = this
    return (Array.isArray(older) ? older[0] : older) ?? this.latest
  }

  private get olderList(): readonly StoredRecord[] {
    const { older } = this
    if (older === undefined) return []
    return Array.isArray(older) ? older : [older]
  }

  /**
   * Forgets what no read at `main` or later needs: all but the newest record at or before it, and
   * that one too if it is a tombstone older than `main`. A tombstone exactly at `main` stays until
   * the next compaction, so that a watcher which starts there sees the deletion.
   */
  compact(main: number): void {
    const isObsolete = (record: StoredRecord) => record.tombstone && record.main < main
    const { latest } = this
    if (latest === undefined) return
    if (latest.main <= main) {
      this.older = undefined
      if (isObsolete(latest)) this.latest = undefined
      return
    }
    const older = this.olderList
    const next = revisionLowerBound(older, main + 1)
    const newest = older[next - 1]
    if (newest === undefined) return
    const remaining = older.slice(isObsolete(newest) ? next : next - 1)
    this.older = remaining.length > 1 ? remaining : remaining[0]
  }
}

/**
 * The two numbers that name one change. `main` counts the transactions that changed something (an
 * empty store is at 1, the first write makes 2); `sub` counts the changes within one transaction
 * from 0. Records, events and the key bucket all stand in this order.
 */
export interface Revision {
  readonly main: number
  readonly sub: number
}

/** Below zero: a is the older one; zero: the same change. */
export function compareRevisions(a: Revision, b: Revision): number {
  return a.main - b.main || a.sub - b.sub
}

/** Index of the first element of at least revision `main`, in a list in revision order. */
export function revisionLowerBound(list: readonly Revision[], main: number): number {
  let low = 0
  let high = list.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((list[middle] as Revision).main < main)
      low = middle + 1 // middle < high <= length
    else high = middle
  }
  return low
}
