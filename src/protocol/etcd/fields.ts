// fields.ts: writes fields of protobuf messages by hand, where the generated code would take too
// long or be too much to load. A tag is the number of the field times eight, plus 2 if a length
// and bytes follow, 0 if a number does. Who writes returns the offset behind what it wrote.
import { varintSize, writeVarint } from './varint.js'

/** Up to this length a loop copies faster than a call into the engine. */
const loopCopyMax = 32

export function fieldSize(length: number, tag = 2): number {
  return (tag < 0x80 ? 1 : varintSize(tag)) + varintSize(length) + length
}

export function writeField(into: Uint8Array, at: number, tag: number, bytes: Uint8Array): number {
  const size = bytes.length
  let start = at + 1
  if (tag < 0x80) into[at] = tag
  else start = writeVarint(into, at, tag)
  start = writeVarint(into, start, size)
  if (size > loopCopyMax) into.set(bytes, start)
  else for (let i = 0; i < size; i++) into[start + i] = bytes[i] as number // i < size
  return start + size
}

/** An encoded message that copies itself into another: a stored pair, or its beginning. */
export interface Encoded {
  readonly size: number
  /** Returns the offset behind the copy. */
  copyTo(target: Buffer, at: number): number
}

export function writeEncoded(into: Buffer, at: number, tag: number, message: Encoded): number {
  into[at] = tag
  return message.copyTo(into, writeVarint(into, at + 1, message.size))
}

/** Size of a number's field with a tag of one byte; zero is left out. */
export function numberSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value)
}

export function writeNumber(into: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at
  into[at] = tag
  return writeVarint(into, at + 1, value)
}

export function bytesField(number: number, content: Uint8Array): Buffer {
  const tag = number * 8 + 2
  const field = Buffer.allocUnsafe(fieldSize(content.length, tag))
  writeField(field, 0, tag, content)
  return field
}

/** `value` is a safe integer >= 0. */
export function numberField(tag: number, value: number): Buffer {
  const field = Buffer.alloc(numberSize(value))
  writeNumber(field, 0, tag, value)
  return field
}
