// `LeafStore` holds the records from which a snapshot is assembled: the leaves of the damaged
// database, followed by new leaves in a `Scratch`. The two share one range of offsets.
import assert from 'node:assert'
import { countWhile } from '../../../platform/count-while.js'
import type { FileHandle } from '../../../platform/files/files.js'
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import {
  type Item,
  pageFlag,
  pageHeaderSize,
  recordSize,
  writeLeafItems,
  writePageHeader,
} from '../../../storage/bbolt/page.js'
import { keyValueSize, parseKeyValue, writeKeyValue } from '../../../storage/mvcc/key-value.js'
import { decodeRevision, type RevisionKey } from '../../../storage/schema.js'
import { SnapshotError } from '../../snapshot/errors.js'
import type { RevisionRange } from '../report.js'
import { describeKeyLeaf, type KeyLeaf, tryParseLeaf } from './key-leaf.js'
import type { PageScan } from './page-scan.js'
import type { Scratch } from './scratch.js'

/** An item of the `key` bucket, with its decoded revision. */
export interface KeyRecord extends RevisionKey {
  readonly key: Buffer
  readonly value: Buffer
}

export function recordAt(leaf: Leaf, index: number): KeyRecord {
  const { main, sub, tombstone } = revisionOf(leaf, index)
  return { main, sub, tombstone, key: leaf.key(index), value: leaf.value(index) }
}

export function revisionOf(leaf: Leaf, index: number): RevisionKey {
  const revision = decodeRevision(leaf.bytes, leaf.keyStart(index), leaf.valueStart(index))
  assert(revision !== undefined, 'a KeyLeaf has only valid records')
  return revision
}

/** Returns a copy of a put's record with another value. */
export function withValue(record: Item, value: Uint8Array): Item {
  const parsed = parseKeyValue(record.value)
  assert(parsed !== undefined, 'a KeyLeaf has only valid records')
  const { keyStart, keyEnd, fields } = parsed
  const key = record.value.subarray(keyStart, keyEnd)
  const encoded = Buffer.allocUnsafe(keyValueSize(key.length, value.length, fields))
  writeKeyValue(encoded, 0, { key, value, fields })
  return { key: Buffer.from(record.key), value: encoded }
}

export const viewOf = ({ value }: KeyRecord): KeyValueView =>
  new KeyValueView(value, 0, value.length)

/** Returns the number by which `readItem` finds an item. It is the position of its element. */
export const locationOf = (leaf: Leaf, index: number): number =>
  (leaf.offset(0) - leaf.keyStart(0) + pageHeaderSize) / recordSize + index

/** Locations have 32 bits. */
export const storeBytesMax = 2 ** 32 * recordSize
const batchBytes = 512 * 1024
const newLeafBytes = 32 * 1024

export class LeafStore {
  readonly #database: FileHandle
  readonly #temp: Scratch
  readonly #tempOffset: number
  #end: number

  constructor({ handle, pageCount, pageSizeBytes }: PageScan, temp: Scratch) {
    this.#database = handle
    this.#temp = temp
    // The unused page keeps `scan` from merging reads of the two files.
    this.#tempOffset = (pageCount + 1) * pageSizeBytes
    this.#end = this.#tempOffset
  }

  /** Stores valid records, which are in revision order, as new leaves. */
  async append(items: readonly Item[]): Promise<KeyLeaf[]> {
    const leaves: KeyLeaf[] = []
    let start = 0
    let sizeBytes = pageHeaderSize
    for (const [index, { key, value }] of items.entries()) {
      sizeBytes += recordSize + key.length + value.length
      if (sizeBytes < newLeafBytes && index < items.length - 1) continue
      leaves.push(await this.#appendLeaf(items.slice(start, index + 1), sizeBytes))
      start = index + 1
      sizeBytes = pageHeaderSize
    }
    return leaves
  }

  /** Yields the leaves in batches. A batch is valid until the next one is requested. */
  async *scan(leaves: readonly KeyLeaf[]): AsyncGenerator<readonly Leaf[]> {
    let memory = Buffer.alloc(0)
    for (let start = 0, end = 0; start < leaves.length; start = end) {
      let sizeBytes = 0
      while (end < leaves.length && sizeBytes < batchBytes) {
        sizeBytes += leaves[end++]?.sizeBytes ?? 0
      }
      if (memory.length < sizeBytes) memory = Buffer.allocUnsafe(sizeBytes)
      yield await this.#readBatch(leaves.slice(start, end), memory)
    }
  }

  /** Returns the records of one leaf, which the caller may keep. */
  async readRecords(keyLeaf: KeyLeaf): Promise<KeyRecord[]> {
    const data = Buffer.allocUnsafe(keyLeaf.sizeBytes)
    await this.#read(data, keyLeaf.offset)
    const leaf = parseAgain(data, keyLeaf)
    const records: KeyRecord[] = []
    for (let index = 0; index < leaf.count; index++) records.push(recordAt(leaf, index))
    return records
  }

  async readItem(location: number): Promise<{ key: Buffer; value: Buffer }> {
    const element = Buffer.allocUnsafe(recordSize)
    await this.#read(element, location * recordSize)
    const keySize = element.readUInt32LE(8)
    const bytes = Buffer.allocUnsafe(keySize + element.readUInt32LE(12))
    await this.#read(bytes, location * recordSize + element.readUInt32LE(4))
    return { key: bytes.subarray(0, keySize), value: bytes.subarray(keySize) }
  }

  /** Returns leaves with exactly the records that the ordered `leaves` have in the range. */
  async slice(leaves: readonly KeyLeaf[], { from, to }: RevisionRange): Promise<KeyLeaf[]> {
    const start = countWhile(leaves, ({ lastMain }) => lastMain < from)
    const end = countWhile(leaves, ({ firstMain }) => firstMain <= to)
    const result: KeyLeaf[] = []
    for (const leaf of leaves.slice(start, end)) {
      if (leaf.firstMain >= from && leaf.lastMain <= to) result.push(leaf)
      else result.push(...(await this.filter(leaf, ({ main }) => main >= from && main <= to)))
    }
    return result
  }

  /** Returns leaves with the records of `leaf` that `isKept` accepts. */
  async filter(leaf: KeyLeaf, isKept: (record: KeyRecord) => boolean): Promise<KeyLeaf[]> {
    const records = await this.readRecords(leaf)
    const kept = records.filter(isKept)
    return kept.length === records.length ? [leaf] : this.append(kept)
  }

  async #appendLeaf(items: readonly Item[], sizeBytes: number): Promise<KeyLeaf> {
    const data = Buffer.allocUnsafe(Math.ceil(sizeBytes / recordSize) * recordSize)
    const offset = this.#end
    this.#end += data.length
    if (this.#end > storeBytesMax) throw new SnapshotError('cannot salvage more than 64 GiB')
    writePageHeader(data, { id: 0, flags: pageFlag.leaf, count: items.length, overflow: 0 })
    const buffers: Uint8Array[] = []
    for (const { key, value } of items) buffers.push(key, value)
    writeLeafItems(data, { sizes: buffers.map(({ length }) => length), buffers }, 0)
    await this.#temp.write([data], offset - this.#tempOffset)
    const leaf = tryParseLeaf(data, { offset })
    const description = leaf && describeKeyLeaf(leaf, offset)
    assert(description !== undefined, 'the records are valid and in order')
    return description
  }

  /** Reads the leaves into `memory`, with one call for those that are adjacent in their file. */
  async #readBatch(leaves: readonly KeyLeaf[], memory: Buffer): Promise<Leaf[]> {
    let readBytes = 0
    let position = 0
    for (const [index, { offset, sizeBytes }] of leaves.entries()) {
      position += sizeBytes
      if (leaves[index + 1]?.offset === offset + sizeBytes) continue
      const target = memory.subarray(readBytes, position)
      await this.#read(target, offset + sizeBytes - target.length)
      readBytes = position
    }
    position = 0
    return leaves.map((leaf) => {
      position += leaf.sizeBytes
      return parseAgain(memory.subarray(position - leaf.sizeBytes, position), leaf)
    })
  }

  #read(target: Buffer, offset: number): Promise<number> {
    return offset < this.#tempOffset
      ? this.#database.read(target, offset)
      : this.#temp.read(target, offset - this.#tempOffset)
  }
}

function parseAgain(data: Buffer, { offset, firstMain }: KeyLeaf): Leaf {
  const leaf = tryParseLeaf(data, { offset })
  if (leaf !== undefined && leaf.count > 0) {
    if (decodeRevision(data, leaf.keyStart(0), leaf.valueStart(0))?.main === firstMain) return leaf
  }
  throw new SnapshotError('the database changed while it was read; stop etcd, or use a copy')
}
