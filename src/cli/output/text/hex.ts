// This module writes bytes as --hex prints them.

const hexDigits = Buffer.from('0123456789abcdef', 'latin1')

/**
 * Writes `\xHH` for each byte of `span` to `target` at `offset`. Returns the offset after the last
 * byte written.
 */
export function writeHex(
  bytes: Uint8Array,
  span: { from: number; to: number },
  target: Buffer,
  offset: number,
): number {
  let end = offset
  for (let i = span.from; i < span.to; i++) {
    const byte = bytes[i] ?? 0
    target[end] = 0x5c
    target[end + 1] = 0x78
    target[end + 2] = hexDigits[byte >> 4] ?? 0
    target[end + 3] = hexDigits[byte & 15] ?? 0
    end += 4
  }
  return end
}
