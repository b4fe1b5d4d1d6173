// This module finds keys that a user with limited permissions may read. etcd checks permissions
// before revisions, so even a read that only tests a revision has to name such a key.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { Permission } from '../../../protocol/etcd/gen/auth.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { buildPermittedKeys } from '../../../storage/auth/permission-range.js'
import { effectiveRoles, root } from '../../access/access-state.js'

/** Returns the permissions of each role of a user. Every user may read those of their own. */
export async function fetchOwnRoles(
  auth: Connection['auth'],
  name: string,
  call: CallOptions,
): Promise<ReadonlyMap<string, readonly Permission[]>> {
  const { roles } = await auth.userGet({ name }, call)
  // The role root may never have been added, and `effectiveRoles` ignores what is stored for it.
  const stored = roles
    .filter((role) => role !== root)
    .map(async (role) => [role, (await auth.roleGet({ role }, call)).perm] as const)
  return effectiveRoles(new Map(await Promise.all(stored)), roles)
}

/** Returns the keys that the roles allow together. */
export const permittedKeysOf = (roles: ReadonlyMap<string, readonly Permission[]>) =>
  buildPermittedKeys([...roles.values()].flat())

/**
 * Returns the ranges that the user's roles allow to read, in key order. The name of a user with a
 * certificate or a token is not known: the result is then empty.
 */
export async function fetchPermittedRanges(
  { auth, userName: name }: Pick<Connection, 'auth' | 'userName'>,
  call: CallOptions,
): Promise<readonly KeyRange[]> {
  if (name === undefined) return []
  return permittedKeysOf(await fetchOwnRoles(auth, name, call)).read.partsOf(openEnd, openEnd)
}
