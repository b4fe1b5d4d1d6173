// This module applies --to-prefix to a file that is not an export, and so has no prefix of its own.
import { childPrefix, type KeyDirectory, startsWith } from '../key-directory.js'

/** Returns the directory that the keys are imported into. An empty `toPrefix` means the root. */
export const destinationDirectory = (toPrefix: Buffer, separator: Buffer): KeyDirectory => ({
  prefix: childPrefix({ prefix: toPrefix, separator }),
  separator,
})

/** Joins the directory and a key with one separator: both `a` and `/a` become `/copy/a`. */
export function keyBelow({ prefix, separator }: KeyDirectory, key: Buffer): Buffer {
  if (prefix.length === 0) return key
  return Buffer.concat([prefix, startsWith(key, separator) ? key.subarray(separator.length) : key])
}
