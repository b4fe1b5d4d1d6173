// This module reads the small files that a command needs before it connects, such as contexts and
// certificates. It avoids node:fs/promises, which would take longer to load than to use.
import { readFile } from 'node:fs/promises'
import { readRegularFile, sizeOf } from './regular-file.js'

export const isMissingOrEmpty = (path: string): boolean => sizeOf(path) === 0

/** Returns whether the file has content that can be read twice, unlike that of a pipe. */
export function isRegularFile(path: string): boolean {
  const size = sizeOf(path)
  return size > 0 && size !== Number.POSITIVE_INFINITY
}

/** `readFile` reads a pipe, and repeats a failed read, so that both runtimes have its errors. */
export const readSmallFile = (path: string): Promise<Buffer> =>
  isRegularFile(path) ? readRegularFile(path).catch(() => readFile(path)) : readFile(path)
