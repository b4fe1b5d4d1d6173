// This module reads a data directory, for tests which check that it has not changed.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'

/** Returns the hash of each file by its relative path. The files of the lock are left out. */
export function hashFiles(dir: string): Record<string, string> {
  const names = existsSync(dir) ? readdirSync(dir, { recursive: true, encoding: 'utf8' }) : []
  const hash = (name: string) =>
    createHash('sha1')
      .update(readFileSync(path.join(dir, name)))
      .digest('hex')
  return Object.fromEntries(
    names
      .filter((name) => !/tsctl\.(lock|spare)$/.test(name))
      .filter((name) => statSync(path.join(dir, name)).isFile())
      .map((name) => [name, hash(name)]),
  )
}
