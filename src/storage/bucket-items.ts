// This module encodes users, roles and leases as the sorted items of their buckets.
import type { AuthRecords } from './auth/store.js'
import type { Item } from './bbolt/page.js'
import * as schema from './schema.js'

export const sortByKey = (items: Item[]): Item[] =>
  items.sort((a, b) => Buffer.compare(a.key, b.key))

/** As in etcd, the enabled flag is stored only after it has been set once. */
export function encodeAuthBuckets({
  enabled,
  revision,
  users,
  roles,
}: AuthRecords): Record<'auth' | 'authRoles' | 'authUsers', Item[]> {
  const flag =
    enabled === undefined
      ? []
      : [{ key: schema.authKey.enabled, value: schema.encodeFlag(enabled) }]
  return {
    auth: [...flag, { key: schema.authKey.revision, value: schema.encodeUint64(revision) }],
    authRoles: roles.map((role) => ({ key: role.name, value: schema.encodeRole(role) })),
    authUsers: users.map((user) => ({ key: user.name, value: schema.encodeUser(user) })),
  }
}

export const encodeLeaseBucket = (leases: readonly schema.LeaseRecord[]): Item[] =>
  sortByKey(
    leases.map((lease) => ({
      key: schema.encodeLeaseKey(lease.id),
      value: schema.encodeLease(lease),
    })),
  )
