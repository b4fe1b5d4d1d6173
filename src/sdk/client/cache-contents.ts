// copy.ts: keys with their values as they were at one revision, and how two such copies are
// compared without their values.

import type { PackedMap } from './packed-map.js'
import type { PackedValue } from './packed-page.js'

export interface CacheContents<T> {
  readonly entries: PackedMap<T>
  /** Keys whose value was never valid, with the revision of their change. */
  readonly invalidKeys: Map<string, number>
  readonly revision: number
}

/** What a cluster says of the same keys, by which a copy is compared with them. */
export interface RangeSummary {
  readonly count: number
  /** Those that were changed last, the newest first. */
  readonly newest: readonly { readonly key: string; readonly modRevision: number }[]
}

export interface CacheUpdate<T> {
  readonly key: string
  readonly isDeletion: boolean
  readonly modRevision: number
  /** undefined: the value is not valid. */
  readonly parsed: PackedValue<T> | undefined
}

/** Without a valid value that of `old` stays. */
export function applyPut<T>(
  { entries, invalidKeys }: Pick<CacheContents<T>, 'entries' | 'invalidKeys'>,
  { key, modRevision, parsed, old }: Omit<CacheUpdate<T>, 'isDeletion'> & { old: PackedMap<T> },
): void {
  if (parsed !== undefined) entries.set(key, modRevision, parsed)
  // It is there, so it has a value of this type.
  else if (old.revisionOf(key) > 0) entries.set(key, modRevision, { value: old.get(key) as T })
  else invalidKeys.set(key, modRevision)
  if (invalidKeys.size > 0 && entries.revisionOf(key) > 0) invalidKeys.delete(key)
}

/** As far as can be told without the values. */
export function matchesSummary(
  { entries, invalidKeys }: Pick<CacheContents<unknown>, 'entries' | 'invalidKeys'>,
  { count, newest }: RangeSummary,
): boolean {
  if (entries.size + invalidKeys.size !== count) return false
  const revisionOf = (key: string) => entries.revisionOf(key) || invalidKeys.get(key)
  if (newest.some(({ key, modRevision }) => revisionOf(key) !== modRevision)) return false
  // And no other key of the copy is as new. Of the last revision only some may have been told.
  const oldestListed = newest.at(-1)?.modRevision ?? 0
  let newerCount = newest.filter(({ modRevision }) => modRevision > oldestListed).length
  newerCount -= entries.countNewerThan(oldestListed)
  for (const modRevision of invalidKeys.values()) if (modRevision > oldestListed) newerCount--
  return newerCount === 0
}
