// A `Directory` holds the files of a data directory in memory, by their relative paths.
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'

export type Directory = Map<string, Buffer>

export const databaseName = 'member/snap/db'

export function writeDirectory(dir: string, files: Directory): void {
  mkdirSync(path.join(dir, 'member/snap'), { recursive: true, mode: 0o700 })
  for (const [name, bytes] of files) {
    mkdirSync(path.dirname(path.join(dir, name)), { recursive: true, mode: 0o700 })
    writeFileSync(path.join(dir, name), bytes, { mode: 0o600 })
  }
}

const listNames = (dir: string) => readdirSync(dir, { recursive: true, encoding: 'utf8' }).sort()

export function readDirectory(dir: string, pattern: RegExp): Directory {
  const names = listNames(dir).filter((name) => pattern.test(name))
  return new Map(names.map((name) => [name, readFileSync(path.join(dir, name))]))
}

/** The times of the folders also reveal a file that was created and removed again. */
export const listChangeTimes = (dir: string): string =>
  ['.', ...listNames(dir)].map((name) => `${name} ${statSync(path.join(dir, name)).ctimeMs}`).join()

export const hasContents = (dir: string, files: Directory): boolean =>
  [...files].every(([name, bytes]) => readFileSync(path.join(dir, name)).equals(bytes))
