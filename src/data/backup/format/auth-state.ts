// This module reduces the users and roles of a snapshot or a cluster to an `AuthState`, and
// compares such states. The auth revision alone does not identify them: two clusters that were
// restored from one snapshot can reach the same revision by different changes.
import { createHash } from 'node:crypto'
import type { Database } from '../../../storage/bbolt/reader.js'
import {
  authKey,
  decodeFlag,
  decodeRole,
  decodeUint64,
  decodeUser,
} from '../../../storage/schema.js'
import {
  type AccessState,
  compareNames,
  type Grant,
  mergeGrants,
  root,
  sortedByName,
  toGrants,
} from '../../access/access-state.js'
import type { AuthState } from './segment-header.js'

/** Digests are compared only if both states have one. */
export const isSameAuth = (one: AuthState, other: AuthState): boolean =>
  one.isEnabled === other.isEnabled &&
  one.revision === other.revision &&
  (one.digest === undefined || other.digest === undefined || one.digest === other.digest)

/**
 * Persisted format: the SHA-256 of the users and roles. It leaves out the passwords, which a
 * cluster does not report, and the grants of the role root, for which etcd reports a constant.
 */
export function digestOfAccess({ users, roles }: Pick<AccessState, 'users' | 'roles'>): string {
  const grantsOf = (grants: readonly Grant[]) =>
    [...mergeGrants(grants)].map(([range, { access }]) => [range, access])
  const content = [
    sortedByName(users).map(([name, userRoles]) => [name, userRoles.toSorted(compareNames)]),
    sortedByName(roles).map(([name, grants]) => [name, name === root ? [] : grantsOf(grants)]),
  ]
  return createHash('sha256').update(JSON.stringify(content)).digest('hex')
}

export async function readAuthState(database: Database): Promise<Required<AuthState>> {
  const enabled = await database.get('auth', authKey.enabled)
  const revision = await database.get('auth', authKey.revision)
  const users = await readBucket(database, 'authUsers', (value) => decodeUser(value)?.roles)
  const roles = await readBucket(database, 'authRoles', (value) =>
    toGrants(decodeRole(value)?.keyPermission ?? []),
  )
  return {
    isEnabled: enabled !== undefined && decodeFlag(enabled) === true,
    revision: (revision && decodeUint64(revision)) ?? 0,
    digest: digestOfAccess({ users, roles }),
  }
}

async function readBucket<Item>(
  database: Database,
  bucket: 'authUsers' | 'authRoles',
  decode: (value: Buffer) => readonly Item[] | undefined,
): Promise<Map<string, readonly Item[]>> {
  const byName = new Map<string, readonly Item[]>()
  for await (const leaf of database.leaves(bucket)) {
    for (const { key, value } of leaf) byName.set(key.toString(), decode(value) ?? [])
  }
  return byName
}
