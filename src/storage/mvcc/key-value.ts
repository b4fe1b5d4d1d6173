// key-value.ts: mvccpb.KeyValue in its canonical form (fields in number order, zero fields left
// out), written by hand straight into a block. These are the bytes of the key bucket, of HashKV and
// of every answer, so that a value is encoded once, when it is put.
//
//     0a key  10 create_revision  18 mod_revision  20 version  2a value  30 lease
//
// A tombstone is stored with its key alone.
import {
  fieldSize,
  numberFieldSize,
  writeField,
  writeNumberField,
} from '../../protocol/etcd/field-writer.js'
import {
  readVarint,
  readVarint64,
  varintEnd,
  varintSize64,
  writeVarint64,
} from '../../protocol/etcd/varint.js'

interface KeyValueFields {
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: bigint
}

const keyTag = 0x0a
const createRevisionTag = 0x10
const modRevisionTag = 0x18
const versionTag = 0x20
const valueTag = 0x2a
const leaseTag = 0x30
const bytesFieldSize = (size: number): number => (size === 0 ? 0 : fieldSize(size))

export function keyValueSize(keySize: number, valueSize: number, fields: KeyValueFields): number {
  return (
    bytesFieldSize(keySize) +
    numberFieldSize(fields.createRevision) +
    numberFieldSize(fields.modRevision) +
    numberFieldSize(fields.version) +
    bytesFieldSize(valueSize) +
    (fields.lease === 0n ? 0 : 1 + varintSize64(fields.lease))
  )
}

/** Writes what keyValueSize() measured; returns the offset behind it. */
export function writeKeyValue(
  target: Uint8Array,
  position: number,
  { key, value, fields }: { key: Uint8Array; value: Uint8Array; fields: KeyValueFields },
): number {
  let offset = writeBytes(target, position, keyTag, key)
  offset = writeNumberField(target, offset, createRevisionTag, fields.createRevision)
  offset = writeNumberField(target, offset, modRevisionTag, fields.modRevision)
  offset = writeNumberField(target, offset, versionTag, fields.version)
  offset = writeBytes(target, offset, valueTag, value)
  if (fields.lease === 0n) return offset
  target[offset] = leaseTag
  return writeVarint64(target, offset + 1, fields.lease)
}

export const tombstoneSize = (keySize: number): number => bytesFieldSize(keySize)

export function writeTombstone(target: Uint8Array, position: number, key: Uint8Array): number {
  return writeBytes(target, position, keyTag, key)
}

/** The bytes of one record, after its key: [start, end) of a block. */
export interface FieldBytes {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

export const decodeCreateRevision = (fields: FieldBytes): number =>
  decodeNumberField(fields, createRevisionTag)
export const decodeVersion = (fields: FieldBytes): number => decodeNumberField(fields, versionTag)

export function decodeLeaseId(fields: FieldBytes): bigint {
  const position = findField(fields, leaseTag)
  return position < 0 ? 0n : readLease({ bytes: fields.bytes, offset: position, end: fields.end })
}

/** [start, end) of the value; empty if there is none. */
export function valueBounds(fields: FieldBytes): [start: number, end: number] {
  const position = findField(fields, valueTag)
  if (position < 0) return [fields.end, fields.end]
  const cursor = { bytes: fields.bytes, offset: position + 1, end: fields.end }
  const size = readNextVarint(cursor)
  return [cursor.offset, cursor.offset + size]
}

/** Where value and lease begin, which come last. */
export function valueFieldOffset({ bytes, start, end }: FieldBytes): number {
  let position = start
  while (position < end && (bytes[position] as number) < valueTag) {
    do position++
    while ((bytes[position] as number) >= 128)
    position++
  }
  return position
}

/** Bytes of the key field, behind which the others begin. */
export const keyFieldSize = (keySize: number): number => bytesFieldSize(keySize)

function decodeNumberField(fields: FieldBytes, tag: number): number {
  const position = findField(fields, tag)
  return position < 0
    ? 0
    : readNextVarint({ bytes: fields.bytes, offset: position + 1, end: fields.end })
}

/** Where the field with that tag begins; -1 if it is left out. Tags rise. */
function findField({ bytes, start, end }: FieldBytes, tag: number): number {
  let position = start
  while (position < end) {
    const currentTag = bytes[position] as number // within the block
    if (currentTag === tag) return position
    if (currentTag > tag) return -1
    if (currentTag === valueTag) {
      const cursor = { bytes, offset: position + 1, end }
      position = readNextVarint(cursor)
      position += cursor.offset
    } else {
      do position++
      while ((bytes[position] as number) >= 128)
      position++
    }
  }
  return -1
}

export interface ParsedKeyValue {
  /** Where the key stands. */
  readonly keyStart: number
  readonly keyEnd: number
  readonly fields: KeyValueFields
}

/**
 * Reads the record of the key bucket that stands in `bytes` from `start` to `end`. Only canonical
 * bytes pass: what etcd and this store write, and the one form of which HashKV has the same opinion
 * everywhere.
 */
export function parseKeyValue(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): ParsedKeyValue | undefined {
  const cursor = { bytes, offset: start, end }
  const keySize = skipBytes(cursor, keyTag)
  const keyEnd = cursor.offset
  const createRevision = readNumberField(cursor, createRevisionTag)
  const modRevision = readNumberField(cursor, modRevisionTag)
  const version = readNumberField(cursor, versionTag)
  const valueSize = skipBytes(cursor, valueTag)
  const lease = readLease(cursor)
  // A number too large for its type, a wrong order, an explicit zero or a cut all change the size.
  if (!isSafeInteger(createRevision) || !isSafeInteger(modRevision) || !isSafeInteger(version))
    return undefined
  const fields = { createRevision, modRevision, version, lease }
  if (keyValueSize(keySize, valueSize, fields) !== end - start) return undefined
  return cursor.offset === end ? { keyStart: keyEnd - keySize, keyEnd, fields } : undefined
}

const isSafeInteger = Number.isSafeInteger

interface Cursor {
  readonly bytes: Uint8Array
  offset: number
  readonly end: number
}

function readNumberField(cursor: Cursor, tag: number): number {
  if (!isAtTag(cursor, tag)) return 0
  cursor.offset++
  return readNextVarint(cursor)
}

const isAtTag = ({ bytes, offset, end }: Cursor, tag: number): boolean =>
  offset < end && bytes[offset] === tag

/** NaN when it has no end. */
function readNextVarint(cursor: Cursor): number {
  const { bytes, offset } = cursor
  const first = bytes[offset]
  if (first !== undefined && first < 0x80) {
    cursor.offset++
    return first
  }
  const end = varintEnd(bytes, offset, cursor.end)
  if (end < 0) return Number.NaN
  cursor.offset = end
  return readVarint(bytes, offset, end)
}

/** How many bytes they are; the offset is behind them then. */
function skipBytes(cursor: Cursor, tag: number): number {
  if (!isAtTag(cursor, tag)) return 0
  cursor.offset++
  const size = readNextVarint(cursor)
  cursor.offset += size
  return size
}

function readLease(cursor: Cursor): bigint {
  if (!isAtTag(cursor, leaseTag)) return 0n
  const { bytes, offset } = cursor
  const end = varintEnd(bytes, offset + 1, cursor.end)
  cursor.offset = end < 0 ? cursor.end + 1 : end
  return readVarint64(bytes, offset + 1, end)
}

function writeBytes(target: Uint8Array, position: number, tag: number, bytes: Uint8Array): number {
  return bytes.length === 0 ? position : writeField(target, position, tag, bytes)
}
