// This module encodes and reads the changes in a backup's segments (`.changes` files). They are
// stored as the records of etcd's `key` bucket, byte for byte, so that a database built from them
// has the same hash as the cluster. A record has these fields:
//
//     size:u32    the length of the next two fields; bit 31 is set for a deletion
//     revision    the record's key in the `key` bucket
//     KeyValue    the record's value, a protobuf message
import { type Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { keyValueTag, locateField } from '../../../protocol/etcd/wire.js'
import { CorruptionError } from '../../../storage/errors.js'
import { encodeRevision, revisionKeySize, tombstoneKeySize } from '../../../storage/schema.js'
import type { RecordBlock } from '../../snapshot/keys/key-bucket.js'
import type { Store } from '../store/store.js'
import { type Frame, type FrameChunk, frameKind, readFrameChunks } from './frames.js'

const sizeFieldBytes = 4
const deletionBit = 0x8000_0000

/** Encodes one change. `sub` is its zero-based position within its revision. */
export function encodeRecord(change: Change, sub: number): Buffer[] {
  const { revision, isDeletion } = change
  const value = storedKeyValue(change)
  const key = encodeRevision(revision, sub, isDeletion)
  const size = Buffer.allocUnsafe(sizeFieldBytes)
  size.writeUInt32LE(((key.length + value.length) | (isDeletion ? deletionBit : 0)) >>> 0, 0)
  return [size, key, value]
}

/** Returns the encoded KeyValue that etcd stores for a change. */
export const storedKeyValue = ({ isDeletion, pair: { bytes, from, to } }: Change): Buffer =>
  isDeletion ? keyFieldOf(bytes, from, to) : bytes.subarray(from, to)

/**
 * Extracts the key field. etcd stores only the key for a deletion, whereas the watch event also has
 * the revision.
 */
function keyFieldOf(bytes: Buffer, from: number, to: number): Buffer {
  const field = { tag: 0, from: 0, to: 0 }
  for (let offset = from; offset < to; offset = field.to) {
    locateField(bytes, offset, to, field)
    if (field.tag === keyValueTag.key) return bytes.subarray(offset, field.to)
  }
  return Buffer.alloc(0)
}

/** The change records in one chunk of frames, read without copying. */
export class ChangeBlock implements RecordBlock {
  readonly bytes: Buffer
  readonly #baseOffset: number
  /** For each record, the offset in `bytes` at which its revision starts. */
  readonly #starts: number[] = []
  /** For each record, the offset in `bytes` at which it ends. */
  readonly #ends: number[] = []
  readonly #deletions: boolean[] = []

  /**
   * Includes only records after revision `after`. `Records.read` addresses several files as if they
   * were one large file, and `baseOffset` is the position at which `file` starts in that combined
   * file.
   */
  constructor(
    chunk: Omit<FrameChunk, 'size'>,
    { after, baseOffset, file }: { after: number; baseOffset: number; file: string },
  ) {
    this.bytes = chunk.bytes
    this.#baseOffset = baseOffset + chunk.position
    for (const frame of chunk.frames) {
      if (isChangesFrame(frame)) this.#addFrame(frame, { after, file, position: chunk.position })
    }
  }

  #addFrame(
    frame: Frame,
    { after, file, position }: { after: number; file: string; position: number },
  ) {
    for (let offset = frame.from; offset < frame.to; ) {
      const sizeField = this.bytes.readUInt32LE(offset)
      const start = offset + sizeFieldBytes
      offset = start + (sizeField & ~deletionBit)
      const isDeletion = sizeField >= deletionBit
      if (start + recordKeySize(isDeletion) > offset || offset > frame.to) {
        const expected = 'a record that begins with its revision'
        throw new CorruptionError('backup', {
          file,
          offset: position + start,
          expected,
          found: 'invalid data',
        })
      }
      if (readRevision(this.bytes, start) <= after) continue
      this.#starts.push(start)
      this.#ends.push(offset)
      this.#deletions.push(isDeletion)
    }
  }

  get count(): number {
    return this.#starts.length
  }

  offset(index: number): number {
    return this.#baseOffset + this.keyStart(index)
  }

  keyStart(index: number): number {
    return this.#starts[index] ?? 0
  }

  valueStart(index: number): number {
    return this.keyStart(index) + recordKeySize(this.#deletions[index] === true)
  }

  valueEnd(index: number): number {
    return this.#ends[index] ?? 0
  }
}

export const revisionAt = (block: RecordBlock, index: number): number =>
  readRevision(block.bytes, block.keyStart(index))

/** Reads the main revision of a record's key. Unlike `decodeRevision`, it allocates nothing. */
const readRevision = (bytes: Buffer, offset: number): number =>
  bytes.readUInt32BE(offset) * 2 ** 32 + bytes.readUInt32BE(offset + 4)

export const isDeletionAt = (block: RecordBlock, index: number): boolean =>
  block.valueStart(index) - block.keyStart(index) === tombstoneKeySize

export function changeAt(block: RecordBlock, index: number): Change {
  const pair = new KeyValueView(block.bytes, block.valueStart(index), block.valueEnd(index))
  return { revision: revisionAt(block, index), isDeletion: isDeletionAt(block, index), pair }
}

/** An offset in a segment at which reading can start. */
export interface SeekPoint {
  readonly position: number
  /** The last complete revision before this point, or 0 if the segment has none there. */
  readonly lastRevision: number
}

interface SegmentRef {
  readonly name: string
  readonly validSize: number
  readonly scan?: { readonly seekPoints: readonly SeekPoint[] } | undefined
}

/**
 * Yields the records of a segment after revision `after`. `baseOffset` is added to the offset of
 * every record. With `reusesBuffer`, each block is valid only until the next is requested.
 */
export async function* readChangeBlocks(
  store: Store,
  segment: SegmentRef,
  {
    after,
    baseOffset,
    reusesBuffer,
  }: { after: number; baseOffset: number; reusesBuffer?: boolean },
): AsyncGenerator<ChangeBlock, void, undefined> {
  const file = `${store.name}/${segment.name}`
  const start = segment.scan?.seekPoints.findLast(({ lastRevision }) => lastRevision <= after)
  for await (const chunk of readFrameChunks(store, segment, {
    start: start?.position,
    reusesBuffer,
  })) {
    const block = new ChangeBlock(chunk, { after, baseOffset, file })
    if (block.count > 0) yield block
  }
}

const recordKeySize = (isDeletion: boolean): number =>
  isDeletion ? tombstoneKeySize : revisionKeySize

export const isChangesFrame = ({ kind }: Frame): boolean =>
  kind === frameKind.changes || kind === frameKind.partialChanges

/** Returns the revision of the last record in a frame of changes, which always has at least one. */
export function lastRevisionIn({ bytes }: FrameChunk, { from, to }: Frame): number {
  let lastStart = 0
  for (let offset = from; offset < to; ) {
    lastStart = offset + sizeFieldBytes
    offset = lastStart + (bytes.readUInt32LE(offset) & ~deletionBit)
  }
  return readRevision(bytes, lastStart)
}
