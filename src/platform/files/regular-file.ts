// This module has the two operations from which `small-file.ts` is built. The single-executable
// build replaces it with `regular-file-bun.ts`.
import { existsSync, readFileSync, statSync } from 'node:fs'

/** Returns the size in bytes: 0 for a missing file, and Infinity if it is not a regular file. */
export function sizeOf(path: string): number {
  if (!existsSync(path)) return 0
  const stats = statSync(path)
  return stats.isFile() ? stats.size : Number.POSITIVE_INFINITY
}

export const readRegularFile = async (path: string): Promise<Buffer> => readFileSync(path)
