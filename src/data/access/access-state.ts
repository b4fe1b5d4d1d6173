// This module defines `AccessState`: the users, roles and permissions of a cluster, and whether
// authentication is enabled. It also normalizes a role's permissions for comparison.

import { type Permission, Permission_Type } from '../../protocol/etcd/gen/auth.js'
import { openEnd } from '../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'

/** The name of the user and of the role that etcd gives full access. */
export const root = 'root'

export const accessTypes = ['read', 'write', 'readwrite'] as const
export type AccessType = (typeof accessTypes)[number]

export const permissionTypes: Readonly<Record<AccessType, Permission_Type>> = {
  read: Permission_Type.READ,
  write: Permission_Type.WRITE,
  readwrite: Permission_Type.READWRITE,
}

export interface Grant extends KeyRange {
  readonly access: AccessType
}

export interface AccessState {
  readonly isEnabled: boolean
  /** The grants of each role as etcd stores them, so a range may appear more than once. */
  readonly roles: ReadonlyMap<string, readonly Grant[]>
  /** The roles of each user. Nothing else about a user can be read from a cluster. */
  readonly users: ReadonlyMap<string, readonly string[]>
}

/** Converts stored permissions. One of an unknown type grants nothing, and is left out. */
export const toGrants = (permissions: readonly Permission[]): Grant[] =>
  permissions.flatMap(({ permType, key, range_end }) => {
    const access = accessTypes.find((type) => permissionTypes[type] === permType)
    return access === undefined ? [] : [{ access, key, range_end }]
  })

/**
 * Returns what each role allows, given the stored permissions and the roles of the users. etcd
 * recognizes the role root by its name: it gives full access whatever is stored for it, and can be
 * granted without having been added.
 */
export function effectiveRoles(
  stored: ReadonlyMap<string, readonly Permission[]>,
  grantedRoles: readonly string[],
): ReadonlyMap<string, readonly Permission[]> {
  if (!stored.has(root) && !grantedRoles.includes(root)) return stored
  const allKeys = { key: openEnd, range_end: openEnd }
  return new Map(stored).set(root, [{ permType: Permission_Type.READWRITE, ...allKeys }])
}

export const rangeId = ({ key, range_end: end }: KeyRange): string =>
  `${key.toString('hex')}-${end.toString('hex')}`

/**
 * Merges the grants of each range into one, so that read and write become readwrite. The result is
 * indexed by `rangeId` and is in key order.
 */
export function mergeGrants<G extends Grant>(grants: readonly G[]): ReadonlyMap<string, G> {
  const merged = new Map<string, G>()
  const sorted = grants.toSorted((a, b) => a.key.compare(b.key) || a.range_end.compare(b.range_end))
  for (const grant of sorted) {
    const other = merged.get(rangeId(grant))
    const isMixed = other !== undefined && other.access !== grant.access
    merged.set(rangeId(grant), isMixed ? { ...grant, access: 'readwrite' } : grant)
  }
  return merged
}

/** Compares names by their bytes, as etcd orders them. */
export const compareNames = (a: string, b: string): number => Buffer.from(a).compare(Buffer.from(b))

export const sortedByName = <T>(byName: ReadonlyMap<string, T>): [string, T][] =>
  [...byName].sort(([a], [b]) => compareNames(a, b))
