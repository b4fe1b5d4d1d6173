// This module decides whether a set of roles allows an operation on a key range, and by which
// grants. As in etcd, several grants may cover a range together.
import { type Permission, Permission_Type } from '../../protocol/etcd/gen/auth.js'
import { keyAfter, openEnd } from '../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import { permissionTypes } from './access-state.js'

/** One permission, with the role that holds it. */
export interface RoleGrant {
  readonly role: string
  readonly permission: Permission
}

/**
 * Returns the grants by which the roles `names` allow the operation on the whole range, or
 * undefined if they do not. `roles` is the result of `effectiveRoles()`.
 */
export function findCoveringGrants(
  roles: ReadonlyMap<string, readonly Permission[]>,
  names: readonly string[],
  { operation, range }: { readonly operation: 'read' | 'write'; readonly range: KeyRange },
): readonly RoleGrant[] | undefined {
  const allowsOperation = ({ permType }: Permission): boolean =>
    permType === permissionTypes[operation] || permType === Permission_Type.READWRITE
  const grants = names.flatMap((role) =>
    (roles.get(role) ?? []).filter(allowsOperation).map((permission) => ({ role, permission })),
  )
  return coverRange(range, grants)
}

/**
 * Returns the fewest grants that cover the range, in key order, or undefined if part of it is not
 * covered.
 */
function coverRange(
  range: KeyRange,
  grants: readonly RoleGrant[],
): readonly RoleGrant[] | undefined {
  const coveringGrants: RoleGrant[] = []
  const end = exclusiveEnd(range)
  let cursor: Buffer | undefined = range.key.equals(openEnd) ? Buffer.alloc(0) : range.key
  while (cursor !== undefined && (end === undefined || Buffer.compare(cursor, end) < 0)) {
    const from: Buffer = cursor
    const candidates = grants.filter(({ permission }) => isInside(from, permission))
    const best = candidates.reduce<RoleGrant | undefined>(
      (furthest, next) => (furthest && extendsAtLeastAsFar(furthest, next) ? furthest : next),
      undefined,
    )
    if (best === undefined) return undefined
    coveringGrants.push(best)
    cursor = exclusiveEnd(best.permission)
  }
  return coveringGrants
}

/** Returns the exclusive end of a range, or undefined if it is unbounded. */
function exclusiveEnd({ key, range_end: end }: KeyRange): Buffer | undefined {
  if (end.length === 0) return keyAfter(key)
  return end.equals(openEnd) ? undefined : end
}

function isInside(key: Buffer, permission: Permission): boolean {
  const end = exclusiveEnd(permission)
  const start = permission.key.equals(openEnd) ? Buffer.alloc(0) : permission.key
  return Buffer.compare(start, key) <= 0 && (end === undefined || Buffer.compare(key, end) < 0)
}

function extendsAtLeastAsFar(grant: RoleGrant, other: RoleGrant): boolean {
  const [end, otherEnd] = [exclusiveEnd(grant.permission), exclusiveEnd(other.permission)]
  return end === undefined || (otherEnd !== undefined && Buffer.compare(end, otherEnd) >= 0)
}
