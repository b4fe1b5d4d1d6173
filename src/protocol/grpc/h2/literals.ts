// literals.ts: header fields that are written out (RFC 7541 §6.2), and which of them the peer is to
// keep in its table.
import { fieldOverheadBytes, isValidFieldValue } from './field.js'

export type HeaderField = readonly [name: string, value: string]

/** Size of a table before anybody said otherwise, in bytes as fields count. */
export const defaultTableBytes = 4096

/** Fields that are different every time would only fill the table. */
const volatileNames: ReadonlySet<string> = new Set([
  'content-length',
  'date',
  'etag',
  'grpc-message',
  'grpc-timeout',
  'last-modified',
])

/** Of a field in the table: half a dozen of the longest are to fit. */
const maxIndexedFieldBytes = 512

export function shouldIndex(name: string, value: string): boolean {
  const size = name.length + value.length + fieldOverheadBytes
  return !volatileNames.has(name) && !name.endsWith('-bin') && size <= maxIndexedFieldBytes
}

/**
 * The head of a first call, without the tables of HpackEncoder: to make them would take a tenth of
 * what a short command has. The peer's table becomes the same.
 */
export function encodeFirstHeaders(fields: readonly HeaderField[]): Buffer {
  let maxSize = 0
  for (const [name, value] of fields) maxSize += 5 + name.length + 5 + value.length
  const block = Buffer.allocUnsafe(maxSize)
  let offset = 0
  for (const [name, value] of fields) {
    if (!isValidFieldValue(value))
      throw new TypeError(`no header field: ${JSON.stringify([name, value])}`)
    // Everybody has these two in a table that never changes.
    const isStatic = name === ':method' || name === ':scheme'
    block[offset++] = isStatic || !shouldIndex(name, value) ? 0 : 0x40
    offset = writeString(block, writeString(block, offset, name), value)
  }
  return block.subarray(0, offset)
}

/** In the lower `bits` of a byte whose upper ones are `pattern`, and as many more as it needs. */
export function writeInteger(
  block: Buffer,
  start: number,
  pattern: number,
  prefixBits: number,
  value: number,
): number {
  const prefixMax = (1 << prefixBits) - 1
  let offset = start
  if (value < prefixMax) {
    block[offset++] = pattern | value
    return offset
  }
  block[offset++] = pattern | prefixMax
  let remainder = value - prefixMax
  for (; remainder >= 0x80; remainder >>>= 7) block[offset++] = 0x80 | (remainder & 0x7f)
  block[offset++] = remainder
  return offset
}

export function writeString(block: Buffer, start: number, text: string): number {
  const offset = writeInteger(block, start, 0, 7, text.length)
  return offset + block.write(text, offset, 'latin1')
}
