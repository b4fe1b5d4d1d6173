// This module encodes and decodes the records of the write-ahead log (WAL).
//
// A record is a protobuf message in a frame that is aligned to eight bytes:
//
//     offset   size   contents
//     0        8      length field, little-endian: bits 0-55 are n; bits 56-63 are 0x80 | pad,
//                     or 0 if there is no padding
//     8        n      the record: TYPE (tag 0x08), CRC (tag 0x10) and DATA (tag 0x1a)
//     8 + n    pad    zero bytes up to the next multiple of 8
//
// CRC is the running CRC-32C over the data of all records up to and including this one. Entries and
// hard states are encoded by hand, directly into the write buffer, because every write to the store
// passes through here. The bytes match etcd 3.4 to 3.6, which write every scalar even if it is zero
// and omit DATA if it is empty.
import assert from 'node:assert/strict'
import type { ConfState, Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { Metadata, SnapshotRecord } from '../../protocol/etcd/gen/wal.js'
import { readVarint, varintEnd, writeVarint, writeVarint64 } from '../../protocol/etcd/varint.js'
import { crc32c } from '../crc32c.js'

/**
 * Every segment begins with a `crc` record and a `metadata` record. The `crc` record has no data.
 * It states the running checksum, so that a reader can start at any segment. A `state` record
 * (term, vote and commit index) follows the entries of the same save, and a `snapshot` record is
 * written after the .snap file of its index is on disk.
 */
export const RecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const

/** The member and cluster that a WAL belongs to. It is stored at the start of every segment. */
export interface WalMetadata {
  nodeId: bigint
  clusterId: bigint
}

/**
 * The position of a snapshot, from which the WAL can be replayed. The state up to this entry is
 * stored outside the WAL.
 */
export interface SnapshotPosition {
  index: number
  term: number
  /** The Raft configuration at the snapshot. etcd has recorded it since 3.5. */
  confState?: ConfState | undefined
}

export const frameHeaderBytes = 8

/**
 * The maximum overhead around a record's data: the length field, three tags, the type, the CRC, the
 * data length and the padding.
 */
const frameOverheadBytesMax = frameHeaderBytes + 3 + 1 + 5 + 5 + 7

/**
 * The maximum size of an encoded hard state, or of the fields that precede an entry's data. Both
 * consist of tags and 64-bit varints.
 */
export const entryHeaderBytesMax = 64

/** Encodes records into a buffer for one write, and maintains the running checksum across them. */
export class RecordWriter {
  #buffer = Buffer.allocUnsafe(16 * 1024)
  #length = 0
  #crc: number
  readonly #prefix = Buffer.allocUnsafe(entryHeaderBytesMax)

  constructor(crc: number) {
    this.#crc = crc
  }

  get length(): number {
    return this.#length
  }

  /** The running checksum over all records encoded so far. */
  get crc(): number {
    return this.#crc
  }

  /** The encoded frames, as a view that is valid until the next change to this writer. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length)
  }

  /**
   * Discards the encoded frames. The running checksum is kept, unless `crc` resets it to an earlier
   * value.
   */
  clear(crc = this.#crc): void {
    this.#length = 0
    this.#crc = crc
    // Do not keep the memory of one huge batch forever.
    if (this.#buffer.length > retainedBufferBytesMax) this.#buffer = Buffer.allocUnsafe(16 * 1024)
  }

  /**
   * Adds the CRC record that starts a segment. It stores the running checksum without changing it.
   */
  addChecksum(): void {
    this.#addFrame(RecordType.crc, emptyBuffer, emptyBuffer)
  }

  addMetadata({ nodeId, clusterId }: WalMetadata): void {
    const data = Metadata.encode({ NodeID: nodeId, ClusterID: clusterId }).finish()
    this.#addFrame(RecordType.metadata, data, emptyBuffer)
  }

  addSnapshot({ index, term, confState }: SnapshotPosition & { confState?: ConfState }): void {
    const data = SnapshotRecord.encode({ index, term, conf_state: confState }).finish()
    this.#addFrame(RecordType.snapshot, data, emptyBuffer)
  }

  addEntry(entry: Entry): void {
    const headSize = writeEntryHeader(this.#prefix, 0, entry)
    this.#addFrame(RecordType.entry, this.#prefix, entry.Data ?? emptyBuffer, headSize)
  }

  addState({ term, vote, commit }: HardState): void {
    const prefix = this.#prefix
    let offset = writeVarintField(prefix, 0, 0x08, term)
    prefix[offset++] = 0x10
    offset = writeVarint64(prefix, offset, vote)
    offset = writeVarintField(prefix, offset, 0x18, commit)
    this.#addFrame(RecordType.state, prefix, emptyBuffer, offset)
  }

  /**
   * Adds a record whose data is the first `headSize` bytes of `head` followed by `tail`. Both are
   * copied.
   */
  #addFrame(type: number, head: Uint8Array, tail: Uint8Array, headSize = head.length): void {
    const size = headSize + tail.length
    this.#reserve(size + frameOverheadBytesMax)
    const buffer = this.#buffer
    const start = this.#length
    if (size > 0) this.#crc = crc32c(tail, crc32c(head, this.#crc, headSize))
    let offset = start + frameHeaderBytes
    buffer[offset++] = 0x08
    buffer[offset++] = type
    buffer[offset++] = 0x10
    offset = writeVarint(buffer, offset, this.#crc)
    if (size > 0) {
      buffer[offset++] = 0x1a
      offset = writeVarint(buffer, offset, size)
      // `head` has only a few bytes, so a loop is faster than `set()`.
      for (let i = 0; i < headSize; i++) buffer[offset++] = head[i] as number
      buffer.set(tail, offset)
      offset += tail.length
    }
    const recordBytes = offset - start - frameHeaderBytes
    const pad = (8 - (recordBytes % 8)) % 8
    for (let i = 0; i < pad; i++) buffer[offset++] = 0
    putUint32(buffer, start, recordBytes)
    putUint32(buffer, start + 4, pad === 0 ? 0 : (0x80 | pad) << 24)
    this.#length = offset
  }

  #reserve(extraBytes: number): void {
    const needed = this.#length + extraBytes
    if (needed <= this.#buffer.length) return
    const newBuffer = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2))
    this.#buffer.copy(newBuffer, 0, 0, this.#length)
    this.#buffer = newBuffer
  }
}

/** A buffer that has grown beyond this size is released after the write that needed it. */
const retainedBufferBytesMax = 8 * 1024 * 1024

const emptyBuffer = Buffer.alloc(0)

/**
 * Writes the fields of an encoded entry that precede its data, and returns the offset just past
 * them.
 */
export function writeEntryHeader(buffer: Buffer, start: number, entry: Entry): number {
  const { Type, Term, Index, Data } = entry
  let offset = writeVarintField(buffer, start, 0x08, Type)
  offset = writeVarintField(buffer, offset, 0x10, Term)
  offset = writeVarintField(buffer, offset, 0x18, Index)
  const isEmpty = Data === undefined || Data.length === 0
  return isEmpty ? offset : writeVarintField(buffer, offset, 0x22, Data.length)
}

function putUint32(buffer: Buffer, offset: number, value: number): void {
  buffer[offset] = value
  buffer[offset + 1] = value >>> 8
  buffer[offset + 2] = value >>> 16
  buffer[offset + 3] = value >>> 24
}

function writeVarintField(buffer: Buffer, offset: number, tag: number, value: number): number {
  // `assert(condition, message)` is avoided here because it would build the message for every field
  // of every entry.
  if (!Number.isSafeInteger(value) || value < 0) assert.fail(`${value} does not fit a record`)
  buffer[offset] = tag
  return writeVarint(buffer, offset + 1, value)
}

export interface FrameHeader {
  recordBytes: number
  /** The number of zero bytes after the record. */
  padBytes: number
}

/**
 * Reads the length field at `offset`. Returns undefined if it is zero, which marks the end of a
 * segment's data.
 */
export function readFrameHeader(buffer: Buffer, offset: number): FrameHeader | undefined {
  const low = buffer.readUInt32LE(offset)
  const high = buffer.readUInt32LE(offset + 4)
  if (low === 0 && high === 0) return undefined
  const topByte = high >>> 24
  return {
    recordBytes: low + (high & 0xffffff) * 2 ** 32,
    padBytes: (topByte & 0x80) === 0 ? 0 : topByte & 0x07,
  }
}

export interface LogRecord {
  type: number
  crc: number
  data: Buffer
}

/**
 * Decodes the record in [start, end) of `buffer`, or returns undefined if it is malformed. The
 * record's data is a view of `buffer`.
 */
export function decodeRecord(buffer: Buffer, start: number, end: number): LogRecord | undefined {
  const record: LogRecord = { type: 0, crc: 0, data: emptyBuffer }
  let offset = start
  while (offset < end) {
    const tag = tryReadVarint(buffer, offset, end)
    if (tag === undefined || tag.value < 8) return undefined
    const fieldNumber = Math.floor(tag.value / 8)
    const wireType = tag.value % 8
    const scalar =
      wireType === 0 || wireType === 2 ? tryReadVarint(buffer, tag.endOffset, end) : undefined
    const next = fieldEnd(wireType, tag.endOffset, scalar)
    if (next === undefined || next > end) return undefined
    if (fieldNumber <= 3 && wireType !== (fieldNumber === 3 ? 2 : 0)) return undefined
    if (scalar !== undefined) {
      if (fieldNumber === 1) record.type = scalar.value
      if (fieldNumber === 2) record.crc = scalar.value
      if (fieldNumber === 3) record.data = buffer.subarray(scalar.endOffset, next)
    }
    offset = next
  }
  return record
}

/**
 * Returns the end offset of a field's value, or undefined for an unsupported wire type. The
 * protobuf wire types are 0 (varint), 1 (64 bits), 2 (length-delimited) and 5 (32 bits).
 */
function fieldEnd(
  wireType: number,
  offset: number,
  scalar: Varint | undefined,
): number | undefined {
  switch (wireType) {
    case 0:
      return scalar?.endOffset
    case 1:
      return offset + 8
    case 2:
      return scalar && scalar.endOffset + scalar.value
    case 5:
      return offset + 4
    default:
      return undefined
  }
}

interface Varint {
  value: number
  endOffset: number
}

function tryReadVarint(buffer: Buffer, start: number, end: number): Varint | undefined {
  const next = varintEnd(buffer, start, end)
  return next < 0 ? undefined : { value: readVarint(buffer, start, next), endOffset: next }
}
