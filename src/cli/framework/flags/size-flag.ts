// This module parses the values of flags that take a size in bytes.
import { ValueError } from '../arguments/flag-values.js'

const bytesPerUnit: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9 }

/**
 * Parses a size such as `500`, `10k` or `1M` into bytes. As in the output, units are decimal (10k
 * is 10,000), unless an `i` follows (10Ki is 10,240).
 */
export function parseSizeBytes(text: string): number {
  const [, digits, unit = '', binary] = /^(\d+(?:\.\d+)?)\s*([kmg]?)(i?)b?$/i.exec(text) ?? []
  if (digits === undefined) throw new ValueError('must be a size, such as 500, 10k or 1M')
  const factor = bytesPerUnit[unit.toLowerCase()] ?? 1
  return Number(digits) * (binary ? 1024 ** Math.round(Math.log10(factor) / 3) : factor)
}
