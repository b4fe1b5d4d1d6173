// key-value.ts: mvccpb.KeyValue in its canonical form (fields in number order, zero fields left
// out), written by hand straight into a block. These are the bytes of the key bucket, of HashKV and
// of every answer, so that a value is encoded once, when it is put.
//
//     0a key  10 create_revision  18 mod_revision  20 version  2a value  30 lease
//
// A tombstone is stored with its key alone.
import { fieldSize, numberSize, writeField, writeNumber } from '../../protocol/etcd/fields.js'
import {
  readVarint,
  readVarint64,
  varintEnd,
  varintSize64,
  writeVarint64,
} from '../../protocol/etcd/varint.js'

interface KeyValueFields {
  readonly createRevision: number
  readonly mod: number
  readonly version: number
  readonly lease: bigint
}

const keyTag = 0x0a
const createTag = 0x10
const modTag = 0x18
const versionTag = 0x20
const valueTag = 0x2a
const leaseTag = 0x30
const bytesFieldSize = (size: number): number => (size === 0 ? 0 : fieldSize(size))

export function keyValueSize(keySize: number, valueSize: number, fields: KeyValueFields): number {
  return (
    bytesFieldSize(keySize) +
    numberSize(fields.createRevision) +
    numberSize(fields.mod) +
    numberSize(fields.version) +
    bytesFieldSize(valueSize) +
    (fields.lease === 0n ? 0 : 1 + varintSize64(fields.lease))
  )
}

/** Writes what keyValueSize() measured; returns the offset behind it. */
export function writeKeyValue(
  target: Uint8Array,
  at: number,
  { key, value, fields }: { key: Uint8Array; value: Uint8Array; fields: KeyValueFields },
): number {
  let offset = writeBytes(target, at, keyTag, key)
  offset = writeNumber(target, offset, createTag, fields.createRevision)
  offset = writeNumber(target, offset, modTag, fields.mod)
  offset = writeNumber(target, offset, versionTag, fields.version)
  offset = writeBytes(target, offset, valueTag, value)
  if (fields.lease === 0n) return offset
  target[offset] = leaseTag
  return writeVarint64(target, offset + 1, fields.lease)
}

export const tombstoneSize = (keySize: number): number => bytesFieldSize(keySize)

export function writeTombstone(target: Uint8Array, at: number, key: Uint8Array): number {
  return writeBytes(target, at, keyTag, key)
}

/** The bytes of one record, after its key: [start, end) of a block. */
export interface FieldBytes {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

export const createRevisionOf = (fields: FieldBytes): number => numberOf(fields, createTag)
export const versionOf = (fields: FieldBytes): number => numberOf(fields, versionTag)

export function leaseOf(fields: FieldBytes): bigint {
  const at = fieldAt(fields, leaseTag)
  return at < 0 ? 0n : readLease({ bytes: fields.bytes, offset: at, end: fields.end })
}

/** [start, end) of the value; empty if there is none. */
export function valueBounds(fields: FieldBytes): [start: number, end: number] {
  const at = fieldAt(fields, valueTag)
  if (at < 0) return [fields.end, fields.end]
  const reader = { bytes: fields.bytes, offset: at + 1, end: fields.end }
  const size = nextNumber(reader)
  return [reader.offset, reader.offset + size]
}

/** Where value and lease begin, which come last. */
export function headEnd({ bytes, start, end }: FieldBytes): number {
  let at = start
  while (at < end && (bytes[at] as number) < valueTag) {
    do at++
    while ((bytes[at] as number) >= 128)
    at++
  }
  return at
}

/** Bytes of the key field, behind which the others begin. */
export const keyFieldSize = (keySize: number): number => bytesFieldSize(keySize)

function numberOf(fields: FieldBytes, tag: number): number {
  const at = fieldAt(fields, tag)
  return at < 0 ? 0 : nextNumber({ bytes: fields.bytes, offset: at + 1, end: fields.end })
}

/** Where the field with that tag begins; -1 if it is left out. Tags rise. */
function fieldAt({ bytes, start, end }: FieldBytes, tag: number): number {
  let at = start
  while (at < end) {
    const found = bytes[at] as number // within the block
    if (found === tag) return at
    if (found > tag) return -1
    if (found === valueTag) {
      const reader = { bytes, offset: at + 1, end }
      at = nextNumber(reader)
      at += reader.offset
    } else {
      do at++
      while ((bytes[at] as number) >= 128)
      at++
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
  const reader = { bytes, offset: start, end }
  const keySize = skipBytes(reader, keyTag)
  const keyEnd = reader.offset
  const createRevision = readNumber(reader, createTag)
  const mod = readNumber(reader, modTag)
  const version = readNumber(reader, versionTag)
  const valueSize = skipBytes(reader, valueTag)
  const lease = readLease(reader)
  // A number too large for its type, a wrong order, an explicit zero or a cut all change the size.
  if (!isSafe(createRevision) || !isSafe(mod) || !isSafe(version)) return undefined
  const fields = { createRevision, mod, version, lease }
  if (keyValueSize(keySize, valueSize, fields) !== end - start) return undefined
  return reader.offset === end ? { keyStart: keyEnd - keySize, keyEnd, fields } : undefined
}

const isSafe = Number.isSafeInteger

interface Reader {
  readonly bytes: Uint8Array
  offset: number
  readonly end: number
}

function readNumber(reader: Reader, tag: number): number {
  if (!isAt(reader, tag)) return 0
  reader.offset++
  return nextNumber(reader)
}

const isAt = ({ bytes, offset, end }: Reader, tag: number): boolean =>
  offset < end && bytes[offset] === tag

/** NaN when it has no end. */
function nextNumber(reader: Reader): number {
  const { bytes, offset } = reader
  const first = bytes[offset]
  if (first !== undefined && first < 0x80) {
    reader.offset++
    return first
  }
  const end = varintEnd(bytes, offset, reader.end)
  if (end < 0) return Number.NaN
  reader.offset = end
  return readVarint(bytes, offset, end)
}

/** How many bytes they are; the offset is behind them then. */
function skipBytes(reader: Reader, tag: number): number {
  if (!isAt(reader, tag)) return 0
  reader.offset++
  const size = nextNumber(reader)
  reader.offset += size
  return size
}

function readLease(reader: Reader): bigint {
  if (!isAt(reader, leaseTag)) return 0n
  const { bytes, offset } = reader
  const end = varintEnd(bytes, offset + 1, reader.end)
  reader.offset = end < 0 ? reader.end + 1 : end
  return readVarint64(bytes, offset + 1, end)
}

function writeBytes(target: Uint8Array, at: number, tag: number, bytes: Uint8Array): number {
  return bytes.length === 0 ? at : writeField(target, at, tag, bytes)
}
