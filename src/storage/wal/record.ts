// record.ts: one record of the log as bytes, both ways.
//
// A record is a protobuf message in a frame that starts and ends on a multiple of eight bytes:
//
//     offset 0   u64 LE  length word: bits 0-55 = n, bits 56-63 = 0, or 0x80 | pad
//     offset 8   n       08 TYPE  10 CRC  [1a LENGTH DATA]
//     8 + n      pad     zeros, (8 - n mod 8) mod 8 of them
//
// CRC is the running CRC-32C over the data of all records so far, this one included. Entries and
// states are encoded here by hand, straight into the buffer that goes to disk: every write to
// the store passes through. The bytes are those of etcd 3.4 to 3.6, which write each scalar even
// when it is zero and leave DATA out when it is empty.
import assert from 'node:assert/strict'
import type { ConfState, Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { Metadata, SnapshotRecord } from '../../protocol/etcd/gen/wal.js'
import { readVarint, varintEnd, writeVarint, writeVarint64 } from '../../protocol/etcd/varint.js'
import { crc32c } from '../crc32c.js'

export const RecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const

/** Whose log it is; stands at the head of every segment. */
export interface WalMetadata {
  nodeId: bigint
  clusterId: bigint
}

/** A snapshot that the log may be read from: the state after this entry is kept elsewhere. */
export interface SnapshotPosition {
  index: number
  term: number
  /** Who had a vote then; etcd notes it since 3.5. */
  confState?: ConfState | undefined
}

export const frameHeaderBytes = 8

/** Most bytes around the data of a record: length word, three tags, type, crc, length, padding. */
const frameOverheadBytesMax = frameHeaderBytes + 3 + 1 + 5 + 5 + 7

/** Most bytes of an entry before its data, or of a state: tags and varints of 64 bits. */
export const entryHeaderBytesMax = 64

/** Collects frames for one write. The running checksum goes on from frame to frame. */
export class RecordWriter {
  #buffer = Buffer.allocUnsafe(16 * 1024)
  length = 0
  /** Running checksum over all records written so far. */
  crc: number
  readonly #prefix = Buffer.allocUnsafe(entryHeaderBytesMax)

  constructor(crc: number) {
    this.crc = crc
  }

  /** What was collected; a view that is good until the next change. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.length)
  }

  /** Forgets what was collected. The running checksum stays, or returns to an earlier value. */
  clear(crc = this.crc): void {
    this.length = 0
    this.crc = crc
    // One huge batch must not keep its memory for ever.
    if (this.#buffer.length > retainedBufferBytesMax) this.#buffer = Buffer.allocUnsafe(16 * 1024)
  }

  /** The record that opens a segment: carries the running value, adds nothing to it. */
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

  /** Adds a record whose data is `headSize` bytes of `head`, and `tail`. Neither is kept. */
  #addFrame(type: number, head: Uint8Array, tail: Uint8Array, headSize = head.length): void {
    const size = headSize + tail.length
    this.#reserve(size + frameOverheadBytesMax)
    const buffer = this.#buffer
    const start = this.length
    if (size > 0) this.crc = crc32c(tail, crc32c(head, this.crc, headSize))
    let offset = start + frameHeaderBytes
    buffer[offset++] = 0x08
    buffer[offset++] = type
    buffer[offset++] = 0x10
    offset = writeVarint(buffer, offset, this.crc)
    if (size > 0) {
      buffer[offset++] = 0x1a
      offset = writeVarint(buffer, offset, size)
      // A head has a few bytes, for which a call of set() costs more than this.
      for (let i = 0; i < headSize; i++) buffer[offset++] = head[i] as number
      buffer.set(tail, offset)
      offset += tail.length
    }
    const recordBytes = offset - start - frameHeaderBytes
    const pad = (8 - (recordBytes % 8)) % 8
    for (let i = 0; i < pad; i++) buffer[offset++] = 0
    putUint32(buffer, start, recordBytes)
    putUint32(buffer, start + 4, pad === 0 ? 0 : (0x80 | pad) << 24)
    this.length = offset
  }

  #reserve(extraBytes: number): void {
    const needed = this.length + extraBytes
    if (needed <= this.#buffer.length) return
    const newBuffer = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2))
    this.#buffer.copy(newBuffer, 0, 0, this.length)
    this.#buffer = newBuffer
  }
}

/** A buffer that grew beyond this is given back after the write it was needed for. */
const retainedBufferBytesMax = 4 * 1024 * 1024

const emptyBuffer = Buffer.alloc(0)

/** Writes all of an encoded entry that comes before its data; returns where that ends. */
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
  // Not assert() itself: it would have the text made for every field of every entry.
  if (!Number.isSafeInteger(value) || value < 0) assert.fail(`${value} does not fit a record`)
  buffer[offset] = tag
  return writeVarint(buffer, offset + 1, value)
}

export interface FrameHeader {
  recordBytes: number
  /** Bytes of zeros after it. */
  padBytes: number
}

/** Reads the length word at `at`; undefined where it is zero, which ends a segment's data. */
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

/** Decodes the record in [start, end) of `buffer`; its data stays a view. Undefined: not one. */
export function decodeRecord(buffer: Buffer, start: number, end: number): LogRecord | undefined {
  const record: LogRecord = { type: 0, crc: 0, data: emptyBuffer }
  let offset = start
  while (offset < end) {
    const tag = tryReadVarint(buffer, offset, end)
    if (tag === undefined || tag.value < 8) return undefined
    const fieldNumber = Math.floor(tag.value / 8)
    const wireType = tag.value % 8
    const scalar =
      wireType === 0 || wireType === 2 ? tryReadVarint(buffer, tag.next, end) : undefined
    const next = fieldEnd(wireType, tag.next, scalar)
    if (next === undefined || next > end) return undefined
    if (fieldNumber <= 3 && wireType !== (fieldNumber === 3 ? 2 : 0)) return undefined
    if (scalar !== undefined) {
      if (fieldNumber === 1) record.type = scalar.value
      if (fieldNumber === 2) record.crc = scalar.value
      if (fieldNumber === 3) record.data = buffer.subarray(scalar.next, next)
    }
    offset = next
  }
  return record
}

/** Where a field's value ends; undefined for a wire type that no message uses. */
function fieldEnd(
  wireType: number,
  offset: number,
  scalar: Varint | undefined,
): number | undefined {
  switch (wireType) {
    case 0:
      return scalar?.next
    case 1:
      return offset + 8
    case 2:
      return scalar && scalar.next + scalar.value
    case 5:
      return offset + 4
    default:
      return undefined
  }
}

interface Varint {
  value: number
  next: number
}

function tryReadVarint(buffer: Buffer, start: number, end: number): Varint | undefined {
  const next = varintEnd(buffer, start, end)
  return next < 0 ? undefined : { value: readVarint(buffer, start, next), next }
}
