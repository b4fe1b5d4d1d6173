// This module encodes and parses `mvccpb.KeyValue` by hand, in its canonical form: fields in
// ascending order, with zero values omitted. The same bytes serve the `key` bucket, HashKV and
// every response, so a key-value is encoded only once, when it is put.
//
//     field      key    create_revision   mod_revision   version   value   lease
//     tag byte   0x0a   0x10              0x18           0x20      0x2a    0x30
//
// A tombstone contains only the key.
import {
  bytesFieldSize as fieldSize,
  numberFieldSize,
  writeBytesField,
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

/** Writes a `KeyValue`, whose size `keyValueSize` computes, and returns the offset just past it. */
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

/** The range [start, end) of `bytes` that holds a record's fields after the key. */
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

/** Returns the range [start, end) of the value, which is empty if there is no value. */
export function valueBounds(fields: FieldBytes): [start: number, end: number] {
  const position = findField(fields, valueTag)
  if (position < 0) return [fields.end, fields.end]
  const cursor = { bytes: fields.bytes, offset: position + 1, end: fields.end }
  const size = readNextVarint(cursor)
  return [cursor.offset, cursor.offset + size]
}

/** Returns the offset at which the last two fields, the value and the lease, start. */
export function valueFieldOffset({ bytes, start, end }: FieldBytes): number {
  let position = start
  while (position < end && (bytes[position] as number) < valueTag) {
    do position++
    while ((bytes[position] as number) >= 128)
    position++
  }
  return position
}

/** Returns the encoded size of the key field, which the other fields follow. */
export const keyFieldSize = (keySize: number): number => bytesFieldSize(keySize)

function decodeNumberField(fields: FieldBytes, tag: number): number {
  const position = findField(fields, tag)
  return position < 0
    ? 0
    : readNextVarint({ bytes: fields.bytes, offset: position + 1, end: fields.end })
}

/**
 * Returns the offset of the field with this tag, or -1 if it is omitted. It relies on the tags
 * being in ascending order.
 */
function findField({ bytes, start, end }: FieldBytes, tag: number): number {
  let position = start
  while (position < end) {
    // The offset is within the record, so the byte exists.
    const currentTag = bytes[position] as number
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
  /** The start offset of the key; `keyEnd` is its end offset. */
  readonly keyStart: number
  readonly keyEnd: number
  readonly fields: KeyValueFields
}

/**
 * Parses the `KeyValue` between the offsets `start` and `end` of `bytes`. Returns undefined unless
 * the encoding is canonical. etcd and this store write only that form, and HashKV gives the same
 * result everywhere only for that form.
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
  // An out-of-range number, misordered fields, an explicit zero and truncation all cause a size
  // mismatch.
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

/** Reads a varint and advances past it. Returns NaN if it is unterminated. */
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

/**
 * Skips the length-delimited field with this tag and returns its length, or 0 if the field is
 * absent.
 */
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
  return bytes.length === 0 ? position : writeBytesField(target, position, tag, bytes)
}
