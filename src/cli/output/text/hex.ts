// This module writes bytes as --hex prints them.

const hexDigits = Buffer.from('0123456789abcdef', 'latin1')

/** Writes `\xHH` for each byte to `target` at `offset`. Returns the offset after the last one. */
export function writeHex(bytes: Uint8Array, target: Buffer, offset: number): number {
  let end = offset
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] ?? 0
    target[end] = 0x5c
    target[end + 1] = 0x78
    target[end + 2] = hexDigits[byte >> 4] ?? 0
    target[end + 3] = hexDigits[byte & 15] ?? 0
    end += 4
  }
  return end
}
