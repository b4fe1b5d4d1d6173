// This module converts an `AccessState` to the content of an access file, for `auth export`.
import { isUtf8 } from 'node:buffer'
import { openEnd } from '../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { type AccessState, compareNames, mergeGrants, root, sortedByName } from './access-state.js'

/**
 * Public format: the keys of a permission. A string is a prefix that ends with a slash. A field
 * whose bytes are not text is written with the suffix Base64.
 */
export type RangeNotation =
  | string
  | { key: Buffer }
  | { prefix: Buffer }
  | { from: Buffer; to?: Buffer }

/** Public format: what `auth export` writes. schemas/access.schema.json describes all fields. */
export type AccessDocument = {
  enabled: boolean
  roles: Record<string, Record<string, RangeNotation>[]>
  users: Record<string, { roles: string[] }>
}

/** Returns the shortest notation that is parsed to exactly this range. */
export function toRangeNotation({ key, range_end: end }: KeyRange): RangeNotation {
  if (end.length === 0) return { key }
  const prefix = key.equals(openEnd) && end.equals(openEnd) ? Buffer.alloc(0) : key
  const range = prefixRange(prefix)
  if (range.key.equals(key) && range.range_end.equals(end))
    return isUtf8(prefix) && prefix.at(-1) === 0x2f ? prefix.toString() : { prefix }
  return end.equals(openEnd) ? { from: key } : { from: key, to: end }
}

/** The role root is left out, because etcd gives it full access whatever is stored for it. */
export function toAccessDocument({ isEnabled, roles, users }: AccessState): AccessDocument {
  const roleEntries = sortedByName(roles)
    .filter(([name]) => name !== root)
    .map(([name, grants]) => [
      name,
      Array.from(mergeGrants(grants).values(), (grant) => ({
        [grant.access]: toRangeNotation(grant),
      })),
    ])
  const userEntries = sortedByName(users).map(([name, userRoles]) => [
    name,
    { roles: userRoles.toSorted(compareNames) },
  ])
  return {
    enabled: isEnabled,
    roles: Object.fromEntries(roleEntries),
    users: Object.fromEntries(userEntries),
  }
}
