// pem-file.ts: a file for TLS as it is. The single executable has pem-file-bun.ts in the place of
// this file (packaging/binary.mjs).
import { readFileSync, statSync } from 'node:fs'

/** Throws for what can be read only once, such as a pipe: whoever comes next needs it, too. */
export function readPemFile(name: string): Buffer {
  if (!statSync(name).isFile()) throw new Error(`${name} is not a file`)
  return readFileSync(name)
}
