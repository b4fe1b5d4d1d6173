// This module parses the sizes that users type, in flags and in conditions.

/** `P` and `E` must be capitals, because `720p` and `5e` are not sizes. */
const sizePattern = /^(\d+(?:\.\d+)?)\s*([kmgtKMGTPE]?)([iI]?)[bB]?$/

const units = ['', 'K', 'M', 'G', 'T', 'P', 'E']

/**
 * Parses a size such as `500`, `10k` or `1M` into bytes. As in the output, units are decimal (10k
 * is 10,000), unless an `i` follows (10Ki is 10,240). Returns undefined for any other text.
 */
export function parseSize(text: string): number | undefined {
  const [, digits, unit = '', binary] = sizePattern.exec(text) ?? []
  if (digits === undefined) return undefined
  return Number(digits) * (binary ? 1024 : 1000) ** units.indexOf(unit.toUpperCase())
}
