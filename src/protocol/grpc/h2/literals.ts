// This module encodes HPACK literal header fields (RFC 7541 §6.2), and decides which fields are
// worth adding to the peer's dynamic table.
import { fieldOverheadBytes, isValidFieldValue } from './field.js'

export type HeaderField = readonly [name: string, value: string]

/** The default SETTINGS_HEADER_TABLE_SIZE. */
export const defaultTableBytes = 4096

/** Fields whose value changes with every message. Indexing them would only fill up the table. */
const volatileNames: ReadonlySet<string> = new Set([
  'content-length',
  'date',
  'etag',
  'grpc-message',
  'grpc-timeout',
  'last-modified',
])

/**
 * The size limit for an indexed field. Eight fields of this size fill a table of the default size.
 */
const maxIndexedFieldBytes = 512

/** Returns whether a field should be added to the dynamic table. */
export function shouldIndex(name: string, value: string): boolean {
  const size = name.length + value.length + fieldOverheadBytes
  return !volatileNames.has(name) && !name.endsWith('-bin') && size <= maxIndexedFieldBytes
}

/**
 * Encodes the headers of a connection's first call without `HpackEncoder`, whose setup would take a
 * tenth of the run time of a short CLI command such as `tsctl get`. The peer's dynamic table ends
 * up the same as with the encoder.
 */
export function encodeFirstHeaders(fields: readonly HeaderField[]): Buffer {
  let maxSize = 0
  for (const [name, value] of fields) maxSize += 5 + name.length + 5 + value.length
  const block = Buffer.allocUnsafe(maxSize)
  let offset = 0
  for (const [name, value] of fields) {
    if (!isValidFieldValue(value))
      throw new TypeError(`invalid header field ${JSON.stringify(name)}`)
    // :method and :scheme are in the static table, so they are kept out of the dynamic table, as
    // `HpackEncoder` would do. The first byte of a literal field is 0x40 if the field is added to
    // the dynamic table, and 0 otherwise.
    const isStatic = name === ':method' || name === ':scheme'
    block[offset++] = isStatic || !shouldIndex(name, value) ? 0 : 0x40
    offset = writeString(block, writeString(block, offset, name), value)
  }
  return block.subarray(0, offset)
}

/**
 * Writes an HPACK integer (RFC 7541 §5.1) that starts in the low `prefixBits` bits of a byte whose
 * high bits are `pattern`. Returns the offset after it.
 */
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

/**
 * Writes an HPACK string literal without Huffman coding (RFC 7541 §5.2). Returns the offset after
 * it.
 */
export function writeString(block: Buffer, start: number, text: string): number {
  const offset = writeInteger(block, start, 0, 7, text.length)
  return offset + block.write(text, offset, 'latin1')
}
