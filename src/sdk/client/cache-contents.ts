// This module defines the contents of a `Cache` at one revision, and compares them with the
// server's keys without reading any values.

import { isUtf8 } from 'node:buffer'
import type { PackedMap } from './packed-map.js'
import type { PackedValue } from './packed-page.js'

export interface CacheContents<T> {
  readonly entries: PackedMap<T>
  /**
   * The keys that exist but have never had a valid value (one that the cache's `parse` or `schema`
   * accepts) or are not UTF-8, with their modification revisions.
   */
  readonly invalidKeys: Map<string, number>
  readonly revision: number
}

/** The server's summary of the cached key range, against which the cache is checked. */
interface RangeSummary {
  readonly keyCount: number
  /** The most recently modified keys, newest first. */
  readonly newestKeys: readonly { readonly key: string; readonly modRevision: number }[]
}

export interface CacheUpdate<T> {
  readonly key: string
  readonly isDeletion: boolean
  readonly modRevision: number
  /** Undefined if the value is invalid or the key was deleted. */
  readonly parsed: PackedValue<T> | undefined
}

/** A lone surrogate, with which no text that was decoded from UTF-8 begins. */
const binaryKeyMarker = '\udc00'

/**
 * Returns the text of a key. Keys that are not UTF-8 would lose their differences in decoding, so
 * each of them gets a unique name for `invalidKeys` instead, which `isBinaryKey` recognizes.
 */
export function cacheKeyOf(bytes: Buffer, from: number, to: number): string {
  const text = bytes.toString('utf8', from, to)
  if (!text.includes('\ufffd') || isUtf8(bytes.subarray(from, to))) return text
  return binaryKeyMarker + bytes.toString('latin1', from, to)
}

export const isBinaryKey = (key: string): boolean => key.startsWith(binaryKeyMarker)

/**
 * Stores a put in the contents. If the new value is invalid, the key keeps its value from
 * `previousEntries`. A key that has no such earlier value is recorded in `invalidKeys` instead.
 */
export function applyPut<T>(
  { entries, invalidKeys }: Pick<CacheContents<T>, 'entries' | 'invalidKeys'>,
  {
    key,
    modRevision,
    parsed,
    previousEntries,
  }: Omit<CacheUpdate<T>, 'isDeletion'> & { previousEntries: PackedMap<T> },
): void {
  if (parsed !== undefined) entries.set(key, modRevision, parsed)
  // The key exists in `previousEntries`, so its value is a T.
  else if (previousEntries.revisionOf(key) > 0)
    entries.set(key, modRevision, { value: previousEntries.get(key) as T })
  else invalidKeys.set(key, modRevision)
  if (invalidKeys.size > 0 && entries.revisionOf(key) > 0) invalidKeys.delete(key)
}

/**
 * Returns whether the contents match the summary, as far as that can be determined without values.
 */
export function matchesSummary(
  { entries, invalidKeys }: Pick<CacheContents<unknown>, 'entries' | 'invalidKeys'>,
  { keyCount, newestKeys }: RangeSummary,
): boolean {
  if (entries.size + invalidKeys.size !== keyCount) return false
  const revisionOf = (key: string) => invalidKeys.get(key) ?? entries.revisionOf(key)
  if (newestKeys.some(({ key, modRevision }) => revisionOf(key) !== modRevision)) return false
  // The cache must not have more recently modified keys than the summary lists, so compare their
  // numbers. Keys at the oldest listed revision are not counted, because the summary may list only
  // some of them.
  const oldestListed = newestKeys.at(-1)?.modRevision ?? 0
  let newerCount = newestKeys.filter(({ modRevision }) => modRevision > oldestListed).length
  newerCount -= entries.countNewerThan(oldestListed)
  for (const modRevision of invalidKeys.values()) if (modRevision > oldestListed) newerCount--
  return newerCount === 0
}
