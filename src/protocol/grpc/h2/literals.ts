// literals.ts: header fields that are written out (RFC 7541 §6.2), and which of them the peer is to
// keep in its table.
import { fieldOverheadBytes, isFieldValue } from './field.js'

export type HeaderField = readonly [name: string, value: string]

/** Size of a table before anybody said otherwise, in bytes as fields count. */
export const defaultTableBytes = 4096

/** Fields that are different every time would only fill the table. */
const changing: ReadonlySet<string> = new Set([
  'content-length',
  'date',
  'etag',
  'grpc-message',
  'grpc-timeout',
  'last-modified',
])

/** Of a field in the table: half a dozen of the longest are to fit. */
const tableFieldBytesMax = 512

export function isWorthKeeping(name: string, value: string): boolean {
  const size = name.length + value.length + fieldOverheadBytes
  return !changing.has(name) && !name.endsWith('-bin') && size <= tableFieldBytesMax
}

/**
 * The head of a first call, without the tables of HpackEncoder: to make them would take a tenth of
 * what a short command has. The peer's table becomes the same.
 */
export function firstHead(fields: readonly HeaderField[]): Buffer {
  let sizeMax = 0
  for (const [name, value] of fields) sizeMax += 5 + name.length + 5 + value.length
  const block = Buffer.allocUnsafe(sizeMax)
  let at = 0
  for (const [name, value] of fields) {
    if (!isFieldValue(value))
      throw new TypeError(`no header field: ${JSON.stringify([name, value])}`)
    // Everybody has these two in a table that never changes.
    const isKnown = name === ':method' || name === ':scheme'
    block[at++] = isKnown || !isWorthKeeping(name, value) ? 0 : 0x40
    at = putText(block, putText(block, at, name), value)
  }
  return block.subarray(0, at)
}

/** In the lower `bits` of a byte whose upper ones are `pattern`, and as many more as it needs. */
export function putNumber(
  block: Buffer,
  start: number,
  pattern: number,
  bits: number,
  n: number,
): number {
  const most = (1 << bits) - 1
  let at = start
  if (n < most) {
    block[at++] = pattern | n
    return at
  }
  block[at++] = pattern | most
  let rest = n - most
  for (; rest >= 0x80; rest >>>= 7) block[at++] = 0x80 | (rest & 0x7f)
  block[at++] = rest
  return at
}

export function putText(block: Buffer, start: number, text: string): number {
  const at = putNumber(block, start, 0, 7, text.length)
  return at + block.write(text, at, 'latin1')
}
