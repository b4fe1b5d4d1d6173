// This module defines the contents of a `Cache` at one revision, and compares them with the
// server's keys without reading any values.

import type { PackedMap } from './packed-map.js'
import type { PackedValue } from './packed-page.js'

export interface CacheContents<T> {
  readonly entries: PackedMap<T>
  /** Keys that have never had a valid value, with their modification revisions. */
  readonly invalidKeys: Map<string, number>
  readonly revision: number
}

/** The server's summary of the cached key range, against which the cache is checked. */
export interface RangeSummary {
  readonly count: number
  /** The most recently modified keys, newest first. */
  readonly newest: readonly { readonly key: string; readonly modRevision: number }[]
}

export interface CacheUpdate<T> {
  readonly key: string
  readonly isDeletion: boolean
  readonly modRevision: number
  /** Undefined if the value is invalid or the key was deleted. */
  readonly parsed: PackedValue<T> | undefined
}

/**
 * Stores a put in the contents. If the new value is invalid, the key keeps its value from `old`.
 */
export function applyPut<T>(
  { entries, invalidKeys }: Pick<CacheContents<T>, 'entries' | 'invalidKeys'>,
  { key, modRevision, parsed, old }: Omit<CacheUpdate<T>, 'isDeletion'> & { old: PackedMap<T> },
): void {
  if (parsed !== undefined) entries.set(key, modRevision, parsed)
  // The key exists in `old`, so its value is a T.
  else if (old.revisionOf(key) > 0) entries.set(key, modRevision, { value: old.get(key) as T })
  else invalidKeys.set(key, modRevision)
  if (invalidKeys.size > 0 && entries.revisionOf(key) > 0) invalidKeys.delete(key)
}

/**
 * Returns whether the contents match the summary, as far as that can be determined without values.
 */
export function matchesSummary(
  { entries, invalidKeys }: Pick<CacheContents<unknown>, 'entries' | 'invalidKeys'>,
  { count, newest }: RangeSummary,
): boolean {
  if (entries.size + invalidKeys.size !== count) return false
  const revisionOf = (key: string) => entries.revisionOf(key) || invalidKeys.get(key)
  if (newest.some(({ key, modRevision }) => revisionOf(key) !== modRevision)) return false
  // The cache must have no other key that is as new. The oldest revision in the summary is
  // excluded, because its keys may be listed only in part.
  const oldestListed = newest.at(-1)?.modRevision ?? 0
  let newerCount = newest.filter(({ modRevision }) => modRevision > oldestListed).length
  newerCount -= entries.countNewerThan(oldestListed)
  for (const modRevision of invalidKeys.values()) if (modRevision > oldestListed) newerCount--
  return newerCount === 0
}
