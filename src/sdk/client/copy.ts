// copy.ts: keys with their values as they were at one revision, and how two such copies are
// compared without their values.

import type { PackedMap } from './packed-map.js'
import type { Packed } from './packed-page.js'

export interface Copy<T> {
  readonly kept: PackedMap<T>
  /** Keys whose value was never valid, with the revision of their change. */
  readonly hidden: Map<string, number>
  readonly revision: number
}

/** What a cluster says of the same keys, by which a copy is compared with them. */
export interface State {
  readonly count: number
  /** Those that were changed last, the newest first. */
  readonly newest: readonly { readonly key: string; readonly modRevision: number }[]
}

export interface Changed<T> {
  readonly key: string
  readonly isDeletion: boolean
  readonly modRevision: number
  /** undefined: the value is not valid. */
  readonly parsed: Packed<T> | undefined
}

/** Without a valid value that of `old` stays. */
export function place<T>(
  { kept, hidden }: Pick<Copy<T>, 'kept' | 'hidden'>,
  { key, modRevision, parsed, old }: Omit<Changed<T>, 'isDeletion'> & { old: PackedMap<T> },
): void {
  if (parsed !== undefined) kept.set(key, modRevision, parsed)
  // It is there, so it has a value of this type.
  else if (old.revisionOf(key) > 0) kept.set(key, modRevision, { value: old.get(key) as T })
  else hidden.set(key, modRevision)
  if (hidden.size > 0 && kept.revisionOf(key) > 0) hidden.delete(key)
}

/** As far as can be told without the values. */
export function isCopyOf(
  { kept, hidden }: Pick<Copy<unknown>, 'kept' | 'hidden'>,
  { count, newest }: State,
): boolean {
  if (kept.size + hidden.size !== count) return false
  const revisionOf = (key: string) => kept.revisionOf(key) || hidden.get(key)
  if (newest.some(({ key, modRevision }) => revisionOf(key) !== modRevision)) return false
  // And no other key of the copy is as new. Of the last revision only some may have been told.
  const last = newest.at(-1)?.modRevision ?? 0
  let newerCount = newest.filter(({ modRevision }) => modRevision > last).length
  newerCount -= kept.newerThan(last)
  for (const modRevision of hidden.values()) if (modRevision > last) newerCount--
  return newerCount === 0
}
