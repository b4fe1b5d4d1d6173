// This module decides which results a live update makes stale. It is pure and uses no Node APIs,
// because the web UI also runs it in the browser.
import type { DirectoryEntry, LiveUpdate } from '../protocol.js'

type Changes = Pick<LiveUpdate, 'rows'>

/** Returns whether a key below one of `prefixes` may have changed. */
export const affectsPrefixes = ({ rows }: Changes, prefixes: readonly string[]): boolean =>
  rows?.some(({ key }) => prefixes.some((prefix) => key.startsWith(prefix))) ?? true

/** Returns whether a subdirectory of `prefix` may have been added to `names`, or removed. */
export function affectsSubdirectories(
  { rows }: Changes,
  { prefix, names }: { prefix: string; names: readonly string[] },
): boolean {
  if (rows === undefined) return true
  return rows.some(({ key, value }) => {
    const entry = entryOfKey(key, prefix)
    return entry?.isDirectory && (value === undefined || !names.includes(entry.path))
  })
}

/** Returns the entry of the directory `prefix` that is or contains `key`, if there is one. */
export function entryOfKey(key: string, prefix: string): DirectoryEntry | undefined {
  if (!key.startsWith(prefix)) return undefined
  const end = key.indexOf('/', prefix.length + (key.startsWith('/', prefix.length) ? 1 : 0))
  return end < 0
    ? { path: key, isDirectory: false }
    : { path: key.slice(0, end + 1), isDirectory: true }
}
