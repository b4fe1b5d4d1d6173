// This module parses the values of flags that take a size in bytes.
import { parseSize } from '../../output/text/parse-size.js'
import { ValueError } from '../arguments/flag-values.js'

export function parseSizeBytes(text: string): number {
  const bytes = parseSize(text)
  if (bytes === undefined) throw new ValueError('must be a size, such as 500, 10k or 1M')
  return bytes
}
