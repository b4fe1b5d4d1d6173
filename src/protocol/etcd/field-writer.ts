// This module writes protobuf fields by hand, for cases in which the generated codecs are too slow
// to run or to load. A tag is the field number times eight, plus 2 for a length-delimited field or
// 0 for a varint. Each `write` function returns the offset just past the bytes that it wrote.
import { varintSize, writeVarint, writeVarint64 } from './varint.js'

/** Up to this many bytes, a loop copies faster than `Uint8Array.set`. */
const loopCopyBytesMax = 16

/** Returns the encoded size of a length-delimited field that has `length` bytes of content. */
export function bytesFieldSize(length: number, tag = 2): number {
  return (tag < 0x80 ? 1 : varintSize(tag)) + varintSize(length) + length
}

/** Writes a length-delimited field. */
export function writeBytesField(
  target: Uint8Array,
  offset: number,
  tag: number,
  bytes: Uint8Array,
): number {
  let start = offset + 1
  if (tag < 0x80) target[offset] = tag
  else start = writeVarint(target, offset, tag)
  return writeRawBytes(target, writeVarint(target, start, bytes.length), bytes)
}

/** Copies bytes that are already encoded. */
export function writeRawBytes(target: Uint8Array, offset: number, bytes: Uint8Array): number {
  const size = bytes.length
  if (size > loopCopyBytesMax) target.set(bytes, offset)
  // `i < size`, so the byte exists.
  else for (let i = 0; i < size; i++) target[offset + i] = bytes[i] as number
  return offset + size
}

/**
 * An encoded message, such as a stored `KeyValue` or its leading fields, that can copy itself
 * into an enclosing message.
 */
export interface EncodedMessage {
  readonly size: number
  /** Copies the message to `target` and returns the offset just past the copy. */
  copyTo(target: Buffer, offset: number): number
}

/** Writes `message` as a length-delimited field. `tag` must fit in one byte. */
export function writeMessageField(
  target: Buffer,
  offset: number,
  tag: number,
  message: EncodedMessage,
): number {
  target[offset] = tag
  return message.copyTo(target, writeVarint(target, offset + 1, message.size))
}

/**
 * Returns the encoded size of a varint field that has a one-byte tag. A field whose value is zero
 * is omitted.
 */
export function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value)
}

/** Writes a varint field that has a one-byte tag, or nothing if `value` is zero. */
export function writeNumberField(
  target: Uint8Array,
  offset: number,
  tag: number,
  value: number,
): number {
  if (value === 0) return offset
  target[offset] = tag
  return writeVarint(target, offset + 1, value)
}

/** Writes a 64-bit varint field that has a one-byte tag, or nothing if `value` is zero. */
export function writeInt64Field(
  target: Uint8Array,
  offset: number,
  tag: number,
  value: bigint,
): number {
  if (value === 0n) return offset
  target[offset] = tag
  return writeVarint64(target, offset + 1, value)
}

/** Encodes a length-delimited field. It takes the field number, not the tag. */
export function encodeBytesField(fieldNumber: number, content: Uint8Array): Buffer {
  const tag = fieldNumber * 8 + 2
  const field = Buffer.allocUnsafe(bytesFieldSize(content.length, tag))
  writeBytesField(field, 0, tag, content)
  return field
}

/**
 * Encodes a varint field that has a one-byte tag. `value` must be a non-negative safe integer; zero
 * gives an empty buffer.
 */
export function encodeNumberField(tag: number, value: number): Buffer {
  const field = Buffer.alloc(numberFieldSize(value))
  writeNumberField(field, 0, tag, value)
  return field
}
