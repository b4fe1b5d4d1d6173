// This module computes who may read and write which keys, for the UIs' access view. It reads the
// users and roles as `auth export` does, and judges them as `auth who-can` does.

import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import {
  type AccessType,
  effectiveRoles,
  mergeGrants,
  permissionTypes,
  toGrants,
} from '../../../../data/access/access-state.js'
import { readClusterAccess } from '../../../../data/access/cluster-access.js'
import { findCoveringGrants } from '../../../../data/access/covering-grants.js'
import type { Permission } from '../../../../protocol/etcd/gen/auth.js'
import { type KeyRange, rangesOverlap } from '../../../../protocol/etcd/key-range.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { formatGrant, formatGrantedRange } from '../../../output/text/grant-text.js'
import type { AllowedUser, Methods, PermissionTable } from '../protocol.js'

/** The maximum number of users and of ranges in the table. Each pair of them is a cell. */
const maxTableSize = 500

/** All users and roles of a cluster. Unlike the stored roles, these include what root may do. */
export interface EffectiveAccess {
  readonly isEnabled: boolean
  readonly users: ReadonlyMap<string, readonly string[]>
  readonly roles: ReadonlyMap<string, readonly Permission[]>
}

export async function readEffectiveAccess(
  { auth }: Connection,
  callOptions: CallOptions,
): Promise<EffectiveAccess> {
  const { isEnabled, users, roles } = await readClusterAccess(auth, callOptions)
  const stored = new Map<string, Permission[]>()
  for (const [role, grants] of roles) {
    stored.set(
      role,
      grants.map(({ access, ...range }) => ({ permType: permissionTypes[access], ...range })),
    )
  }
  return { isEnabled, users, roles: effectiveRoles(stored, [...users.values()].flat()) }
}

export function buildPermissionTable({
  isEnabled,
  users,
  roles,
}: EffectiveAccess): PermissionTable {
  // etcd 3.4 stores a range that ends before its start, although it contains no key.
  const allRanges = [...mergeGrants(toGrants([...roles.values()].flat())).values()].filter(
    (range) => rangesOverlap(range, range),
  )
  const ranges = allRanges.slice(0, maxTableSize)
  const accessTo = (range: KeyRange, names: readonly string[]): AccessType | null => {
    const canRead = findCoveringGrants(roles, names, { operation: 'read', range }) !== undefined
    const canWrite = findCoveringGrants(roles, names, { operation: 'write', range }) !== undefined
    if (canRead) return canWrite ? 'readwrite' : 'read'
    return canWrite ? 'write' : null
  }
  return {
    isEnabled,
    ranges: ranges.map(formatGrantedRange),
    rangeCount: allRanges.length,
    users: [...users].slice(0, maxTableSize).map(([name, names]) => ({
      name,
      roles: [...names],
      access: ranges.map((range) => accessTo(range, names)),
    })),
    userCount: users.size,
    roles: Array.from(roles, ([name, permissions]) => ({
      name,
      grants: toGrants(permissions).map(formatGrant),
    })),
  }
}

export function findAllowedUsers(
  { users, roles }: EffectiveAccess,
  { operation, key }: Methods['whoCan']['params'],
): AllowedUser[] {
  const range = { key: argToBytes(key), range_end: Buffer.alloc(0) }
  return [...users].flatMap(([name, names]) => {
    // One grant is enough to cover a single key, so each role is checked by itself.
    const allowingRoles = names.filter((role) =>
      findCoveringGrants(roles, [role], { operation, range }),
    )
    return allowingRoles.length === 0 ? [] : [{ name, roles: allowingRoles }]
  })
}
