// fields.ts: writes fields of protobuf messages by hand, where the generated code would take too
// long or be too much to load. A tag is the number of the field times eight, plus 2 if a length
// and bytes follow, 0 if a number does. Who writes returns the offset behind what it wrote.
import { varintSize, writeVarint } from './varint.js'

/** Up to this length a loop copies faster than a call into the engine. */
const loopCopyBytesMax = 32

export function fieldSize(length: number, tag = 2): number {
  return (tag < 0x80 ? 1 : varintSize(tag)) + varintSize(length) + length
}

export function writeField(
  target: Uint8Array,
  offset: number,
  tag: number,
  bytes: Uint8Array,
): number {
  const size = bytes.length
  let start = offset + 1
  if (tag < 0x80) target[offset] = tag
  else start = writeVarint(target, offset, tag)
  start = writeVarint(target, start, size)
  if (size > loopCopyBytesMax) target.set(bytes, start)
  else for (let i = 0; i < size; i++) target[start + i] = bytes[i] as number // i < size
  return start + size
}

/** An encoded message that copies itself into another: a stored pair, or its beginning. */
export interface EncodedMessage {
  readonly size: number
  /** Returns the offset behind the copy. */
  copyTo(target: Buffer, offset: number): number
}

export function writeMessageField(
  target: Buffer,
  offset: number,
  tag: number,
  message: EncodedMessage,
): number {
  target[offset] = tag
  return message.copyTo(target, writeVarint(target, offset + 1, message.size))
}

/** Size of a number's field with a tag of one byte; zero is left out. */
export function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value)
}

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

export function encodeBytesField(fieldNumber: number, content: Uint8Array): Buffer {
  const tag = fieldNumber * 8 + 2
  const field = Buffer.allocUnsafe(fieldSize(content.length, tag))
  writeField(field, 0, tag, content)
  return field
}

/** `value` is a safe integer >= 0. */
export function encodeNumberField(tag: number, value: number): Buffer {
  const field = Buffer.alloc(numberFieldSize(value))
  writeNumberField(field, 0, tag, value)
  return field
}
