// This module reads a TLS certificate or key file for the fast path. The single executable replaces
// it with a Bun-specific version at build time.
import { readFileSync, statSync } from 'node:fs'

/**
 * Reads a regular file. Throws for anything that can be read only once, such as a pipe, because the
 * full CLI may need to read it again.
 */
export function readPemFile(name: string): Buffer {
  if (!statSync(name).isFile()) throw new Error(`${name} is not a file`)
  return readFileSync(name)
}
